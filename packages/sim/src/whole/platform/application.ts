import type { Job, JobRun, JobTrouble, PlatformSignal, Store, Tenure } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import { WholeLivenessFailure } from "../checks/liveness.ts";
import { type JobPlan, periodOf } from "../plan/deploy-plan.ts";
import { type Life, usPerMs } from "../ports/timeline.ts";
import { outcomeOf } from "../store/clients/client.ts";
import { recoveryMs } from "./checkers/conditions.ts";
import { quietMs } from "./checkers/reports.ts";
import type { SlotChecker } from "./checkers/slots.ts";
import { defaultTtlMs, type TurnChecker } from "./checkers/turns.ts";
import type { DeployContext } from "./context.ts";
import { wallStartMs } from "./machine.ts";

/** What an application knows of its process. */
interface Host {
  readonly name: string;
  readonly life: Life;
  readonly version: number;
  /** When the library last reported a `WorkFailure`. */
  readonly failureToldMs: number;
  /** Blocks the event loop. */
  block(ms: number): void;
  /** The `onError` of a job is called. */
  heard(error: unknown, job: string, slot: number | undefined): void;
}

/** A run of a job that is under way. */
export interface RunUnderWay {
  readonly job: JobPlan;
  readonly startMs: number;
  /** Whether it must end undisturbed and be recorded, although the group is about to stop. */
  isProtected: boolean;
}

/** What the work of a job throws. */
export class WorkFailure extends Error {}

/** The code of the user's in one process: it uses the store as the guides say, and tells the checkers. */
export class Application {
  readonly runs: Set<RunUnderWay> = new Set();
  readonly store: Store;
  isLeading = false;
  readonly #world: DeployContext;
  readonly #host: Host;
  readonly #jobs: Job[] = [];
  #isClosing = false;

  constructor(world: DeployContext, host: Host, store: Store) {
    this.#world = world;
    this.#host = host;
    this.store = store;
    const { taskBlockMs, takesLocks, leaseTtlsMs, keyTtlMs } = world.plan;
    for (const [job, checker] of world.checkers.jobs) this.#schedule(job, checker);
    if (taskBlockMs !== undefined) this.#spawn(this.#lead());
    if (takesLocks) this.#spawn(this.#takeLocks());
    for (const ttlMs of leaseTtlsMs) this.#spawn(this.#holdLeases(ttlMs));
    if (keyTtlMs !== undefined) this.#spawn(this.#putKey(keyTtlMs));
  }

  /** What the guide does at SIGTERM. */
  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop()));
    this.#isClosing = true;
    await this.store.close();
  }

  #schedule(job: JobPlan, checker: SlotChecker): void {
    const { name, retries, lateMsMax, ttlMs } = job;
    const hear = (error: unknown, { slot }: JobTrouble): void =>
      this.#host.heard(error, name, slot);
    const onError = job.hasOnError ? hear : undefined;
    const options = { retries, retryDelayMs: 1000, lateMsMax, ttlMs, onError };
    const work = (run: JobRun): Promise<void> => this.#work(job, checker, run);
    this.#jobs.push(
      this.store.schedule(String(periodOf(job, this.#host.version)), name, work, options),
    );
  }

  async #work(
    job: JobPlan,
    checker: SlotChecker,
    { attempt, signal, ...given }: JobRun,
  ): Promise<void> {
    const world = this.#world;
    const { conditions } = world;
    if (!this.#host.life.isAlive) return;
    const slot = given.slot - wallStartMs;
    const run = { job, startMs: conditions.now(), isProtected: false };
    const fails = world.draw.chance(job.failurePerMille);
    const isDisturbed = (): boolean =>
      !run.isProtected && conditions.hadOutage(run.startMs - job.ttlMs);
    const mayBeRepeated = (): boolean =>
      fails ||
      isDisturbed() ||
      conditions.deaths.some(({ process }) => process === this.#host.name && !run.isProtected);
    this.#tell(`starts attempt ${attempt} at slot ${slot} of ${job.name}`);
    world.count(attempt === 1 ? "job-started" : "job-retried");
    this.#check(() => checker.started({ slot, attempt, mayBeRepeated }));
    this.runs.add(run);
    await this.#sleep(job.runMs);
    this.runs.delete(run);
    if (signal.aborted && !isDisturbed()) this.#lost(`its run of ${job.name}`, signal);
    if (!fails) return;
    this.#spawn(this.#sleep(1).then(() => this.#demandFailureReport(job, run.startMs)));
    throw new WorkFailure("the work fails");
  }

  #demandFailureReport({ name, hasOnError }: JobPlan, startMs: number): void {
    // An `onError` hears of each failure.
    if (this.#host.failureToldMs >= startMs - (hasOnError ? 0 : quietMs)) return;
    throw new WholeLivenessFailure(
      "not-reported",
      `${this.#host.name} is not told that ${name} fails`,
    );
  }

  async #lead(): Promise<void> {
    const { checkers } = this.#world;
    const leave = checkers.lead.waits(this.#host.life);
    const task = async (tenure: Tenure): Promise<void> => {
      this.#world.count("lock-led");
      this.isLeading = true;
      if (this.#world.taskBlockMs > 0) this.#host.block(this.#world.taskBlockMs);
      await this.#hold("the lead", checkers.lead, tenure, abortOf(tenure.signal));
      this.isLeading = false;
    };
    await this.store.lead("mailer", task).finally(leave);
  }

  async #takeLocks(): Promise<void> {
    const { checkers, draw } = this.#world;
    while (!this.#isClosing) {
      const leave = checkers.lock.waits(this.#host.life);
      const work = (tenure: Tenure): Promise<void> => {
        this.#world.count("lock-held");
        return this.#hold("the lock", checkers.lock, tenure, this.#sleep(draw.between(1, 1000)));
      };
      await outcomeOf(this.store.withLock("invoices", work, { timeoutMs: Infinity }));
      leave();
      await this.#sleep(draw.between(1, 6000));
    }
  }

  async #hold(
    what: string,
    checker: TurnChecker,
    { fence, signal }: Tenure,
    end: Promise<void>,
  ): Promise<void> {
    const { conditions } = this.#world;
    const { life } = this.#host;
    const believes = (): boolean => life.isAlive && !signal.aborted;
    this.#tell(`has ${what}, with fence ${fence}`);
    this.#check(() => checker.admitted({ fence, believes, isExcused: () => false }));
    await end;
    if (!signal.aborted || this.#isClosing) return;
    this.#world.count("lock-lost");
    const fromMs = conditions.now() - defaultTtlMs - recoveryMs;
    if (!conditions.hadOutage(fromMs)) this.#lost(what, signal);
  }

  async #holdLeases(ttlMs: number): Promise<void> {
    const { conditions, expiry } = this.#world;
    for (; !this.#isClosing; await this.#sleep(1000)) {
      const calledMs = conditions.now();
      const lease = await outcomeOf(this.store.lease({ ttlMs }));
      if (lease instanceof RaftError) continue;
      expiry.promised(lease.id, calledMs + ttlMs);
      await abortOf(lease.signal);
      if (this.#isClosing) return;
      this.#world.count("lease-lost");
      const fromMs = conditions.now() - ttlMs - recoveryMs;
      // A short lease need not outlast an election.
      const isExcused =
        conditions.hadOutage(fromMs) || (ttlMs < defaultTtlMs && conditions.electionMs >= fromMs);
      if (!isExcused) this.#lost(`a lease of ${ttlMs} ms`, lease.signal);
    }
  }

  async #putKey(ttlMs: number): Promise<void> {
    const { conditions, expiry } = this.#world;
    for (let count = 1; !this.#isClosing; count++) {
      const key = `sessions/${this.#host.name}/${count}`;
      const calledMs = conditions.now();
      if (!((await outcomeOf(this.store.put(key, count, { ttlMs }))) instanceof RaftError)) {
        expiry.put(key, calledMs, ttlMs);
        return;
      }
      await this.#sleep(1000);
    }
  }

  #lost(what: string, { reason }: PlatformSignal): void {
    const message = `${this.#host.name} loses ${what} without need: ${String(reason)}`;
    this.#world.broken(new WholeLivenessFailure("lease-lost", message));
  }

  #tell(text: string): void {
    this.#world.tell(() => `${this.#host.name} ${text}`);
  }

  /** The library would take a violation for an error of the user's. */
  #check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#world.broken(error);
    }
  }

  #spawn(work: Promise<void>): void {
    work.catch((error: unknown) => this.#world.broken(error));
  }

  #sleep(ms: number): Promise<void> {
    const { timeline } = this.#world;
    return new Promise((resolve) => timeline.add(ms * usPerMs, "timer", resolve, this.#host.life));
  }
}

function abortOf(signal: PlatformSignal): Promise<void> {
  return new Promise((resolve) => (signal.aborted ? resolve() : void whenAborted(signal, resolve)));
}
