import type { Job, JobRun, JobTrouble, PlatformSignal, Store, Tenure } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { whenAborted } from "@quorate/runtime";
import type { Draw } from "../../../src/engine/draw.ts";
import { WholeLivenessFailure } from "../../../src/whole/checks/liveness.ts";
import { type JobPlan, periodOf } from "./plan.ts";
import { type Life, usPerMs } from "../../../src/whole/ports/timeline.ts";
import { outcomeOf } from "../../../src/whole/store/clients/client.ts";
import { type Conditions, recoveryMs } from "./checkers/conditions.ts";
import { type Group, keyPrefix } from "./checkers/origins.ts";
import { quietMs } from "./checkers/reports.ts";
import type { SlotChecker } from "./checkers/slots.ts";
import { defaultTtlMs, type TurnChecker } from "./checkers/turns.ts";
import type { PlatformContext, Setup } from "./context.ts";
import { wallStartMs } from "./ports/machine.ts";
import { serveVisitors, type SharedStateDeps, shareState } from "./shared-state.ts";
import type { EventLoop } from "./thread/event-loop.ts";

/** A time for which the thread of an application is blocked, while its member goes on. */
export interface Hang {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The default time to live of a lead, in milliseconds. It is half of that of a lock. */
const leadTtlMs = 5000;

/** The share of its time to live for which a lease must outlast a hang. */
const hangShare = 0.4;

/** What an application knows of its process. */
interface ApplicationDeps {
  readonly number: number;
  readonly name: string;
  readonly loops: { readonly application: EventLoop };
  readonly isExiting: boolean;
  readonly hang: Hang | undefined;
  readonly setup: Setup;
  readonly draw: Draw;
  readonly group: Group;
  /** When the library last reported a `WorkFailure`. */
  readonly failureToldMs: number;
  /** Blocks the event loop. */
  block(ms: number): void;
  /** The `onError` of a job is called. */
  onWarning(error: unknown, job: string, slot: number | undefined): void;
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
  /** When the latest run of any job began. */
  lastStartMs: number = -Infinity;
  readonly #world: PlatformContext;
  readonly #process: ApplicationDeps;
  readonly #life: Life;
  readonly #jobs: Job[] = [];
  /** The signals of the locks and leads that it was given, until their work has ended. */
  readonly #tenures = new Set<PlatformSignal>();
  /** The signals of its leases and of its runs, until it has seen them end. */
  readonly #leased = new Set<PlatformSignal>();
  #isClosing = false;
  #hasFailed = false;

  constructor(world: PlatformContext, process: ApplicationDeps, store: Store) {
    this.#world = world;
    this.#process = process;
    this.#life = process.loops.application.life;
    this.store = store;
    const { writesKeys, sharesState, taskBlockMs, takesLocks, leaseTtlsMs, keyTtlMs } = world.plan;
    for (const [job, checker] of world.checkers.jobs) this.#schedule(job, checker);
    if (taskBlockMs !== undefined) this.#spawn(this.#lead());
    if (writesKeys) this.#spawn(this.#writeKeys());
    if (sharesState) this.#spawn(shareState(this.#sharedStateDeps()));
    if (world.plan.hasVisitors) this.#spawn(serveVisitors(this.#sharedStateDeps()));
    if (takesLocks) this.#spawn(this.#takeLocks());
    for (const ttlMs of leaseTtlsMs) this.#spawn(this.#holdLeases(ttlMs));
    if (keyTtlMs !== undefined) this.#spawn(this.#putKey(keyTtlMs));
  }

  /** Whether it has a lock or the lead, as far as it knows. */
  get holdsAny(): boolean {
    return [...this.#tenures].some(({ aborted }) => !aborted);
  }

  /** Whether it counts on any lease: that of a lock, of the lead, of a run, or one of its own. */
  get reliesOnLease(): boolean {
    return this.holdsAny || [...this.#leased].some(({ aborted }) => !aborted);
  }

  /** The process exits. */
  onExit(): void {
    if (this.#tenures.size > 0) this.#world.count("exited-with-lock");
    if (this.runs.size > 0) this.#world.count("exited-during-run");
  }

  /** The member's thread has died, so the application makes no more calls. */
  onFailed(): void {
    this.#isClosing = this.#hasFailed = true;
  }

  /** What the guide does at SIGTERM. */
  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop()));
    this.#isClosing = true;
    await this.store.close();
  }

  /** The keys that all processes have written, by a linearizable read. */
  async keys(): Promise<ReadonlySet<string>> {
    const keys = new Set<string>();
    for await (const { key } of this.store.list(keyPrefix)) keys.add(key);
    return keys;
  }

  async #writeKeys(): Promise<void> {
    const [world, process] = [this.#world, this.#process];
    for (let count = 1; !this.#isClosing; count++) {
      const [key, askedMs] = [`${keyPrefix}${process.name}/${count}`, world.conditions.now()];
      const written = await outcomeOf(this.store.put(key, count));
      if (!(written instanceof RaftError)) {
        world.count("key-written");
        world.rivals.acknowledged(process.group, key, askedMs);
        process.group.acknowledged(key, world.conditions.now());
        world.checkers.revisions.given(process.group, written.revision, askedMs);
      }
      await this.#sleep(process.draw.between(1, 6000));
    }
  }

  #sharedStateDeps(): SharedStateDeps {
    return {
      world: this.#world,
      store: this.store,
      process: this.#process,
      isClosing: () => this.#isClosing,
      sleep: (ms) => this.#sleep(ms),
    };
  }

  #schedule(job: JobPlan, checker: SlotChecker): void {
    const { name, retries, lateMsMax, ttlMs } = job;
    const hear = (error: unknown, { slot }: JobTrouble): void =>
      this.#process.onWarning(error, name, slot);
    const onError = job.hasOnError ? hear : undefined;
    const options = { retries, retryDelayMs: 1000, lateMsMax, ttlMs, onError };
    const work = (run: JobRun): Promise<void> => this.#work(job, checker, run);
    this.#jobs.push(
      this.store.schedule(String(periodOf(job, this.#process.setup.version)), name, work, options),
    );
  }

  async #work(
    job: JobPlan,
    checker: SlotChecker,
    { attempt, signal, ...given }: JobRun,
  ): Promise<void> {
    const world = this.#world;
    const { conditions } = world;
    if (!this.#life.isAlive || this.#process.isExiting) return;
    const slot = given.slot - wallStartMs;
    const run = { job, startMs: conditions.now(), isProtected: false };
    const fails = this.#process.draw.chance(job.failurePerMille);
    const isDisturbed = (): boolean =>
      !run.isProtected &&
      (conditions.hadOutage(run.startMs - job.ttlMs) || this.#wasHung(job.ttlMs, run.startMs));
    const mayBeRepeated = (): boolean =>
      fails ||
      isDisturbed() ||
      conditions.deaths.some(({ process }) => process === this.#process.name && !run.isProtected);
    this.#tell(`starts attempt ${attempt} at slot ${slot} of ${job.name}`);
    world.count(attempt === 1 ? "job-started" : "job-retried");
    world.check(() => {
      const claimant = checker.started(this.#process.group, { slot, attempt, mayBeRepeated });
      if ((claimant ?? this.#process.name) !== this.#process.name) world.count("claim-retracted");
    });
    this.runs.add(run);
    this.lastStartMs = run.startMs;
    this.#leased.add(signal);
    await this.#sleep(job.runMs);
    this.#leased.delete(signal);
    this.runs.delete(run);
    if (signal.aborted && !isDisturbed()) this.#lost(`its run of ${job.name}`, signal);
    if (!fails) return;
    this.#spawn(this.#sleep(1).then(() => this.#demandFailureReport(job, run.startMs)));
    throw new WorkFailure("the work fails");
  }

  #demandFailureReport({ name, hasOnError }: JobPlan, startMs: number): void {
    // An `onError` hears of each failure.
    if (this.#process.failureToldMs >= startMs - (hasOnError ? 0 : quietMs)) return;
    throw new WholeLivenessFailure(
      "not-reported",
      `${this.#process.name} is not told that ${name} fails`,
    );
  }

  async #lead(): Promise<void> {
    const { checkers } = this.#world;
    const leave = checkers.lead.waits(this.#waiter());
    const task = async (tenure: Tenure): Promise<void> => {
      this.#world.count("lock-led");
      this.isLeading = true;
      if (this.#world.taskBlockMs > 0) this.#process.block(this.#world.taskBlockMs);
      await this.#hold("the lead", checkers.lead, tenure, abortOf(tenure.signal));
      this.isLeading = false;
    };
    const leading = this.store.lead("mailer", task).finally(leave);
    await leading.catch((error: unknown) => {
      if (!this.#hasFailed) throw error;
    });
  }

  async #takeLocks(): Promise<void> {
    const { checkers } = this.#world;
    const { draw } = this.#process;
    while (!this.#isClosing) {
      const leave = checkers.lock.waits(this.#waiter());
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
    const life = this.#life;
    const believes = (): boolean => life.isAlive && !signal.aborted;
    this.#tell(`has ${what}, with fence ${fence}`);
    this.#world.check(() =>
      checker.admitted(this.#process.group, { fence, believes, isExempt: () => false }),
    );
    this.#world.check(() => this.#world.rivals.held(what, checker.holdingGroups));
    this.#tenures.add(signal);
    await end;
    this.#tenures.delete(signal);
    if (!signal.aborted || this.#isClosing) return;
    this.#world.count("lock-lost");
    const wasLeadHung =
      what === "the lead" && this.#wasHung(leadTtlMs, this.#world.conditions.now());
    if (!this.#mayLose(defaultTtlMs) && !wasLeadHung) this.#lost(what, signal);
  }

  async #holdLeases(ttlMs: number): Promise<void> {
    const { conditions } = this.#world;
    for (; !this.#isClosing; await this.#sleep(1000)) {
      const calledMs = conditions.now();
      const lease = await outcomeOf(this.store.lease({ ttlMs }));
      if (lease instanceof RaftError) continue;
      this.#process.group.expiry.promised(lease.id, calledMs + ttlMs);
      this.#leased.add(lease.signal);
      await abortOf(lease.signal);
      this.#leased.delete(lease.signal);
      if (this.#isClosing) return;
      this.#world.count("lease-lost");
      if (!this.#mayLose(ttlMs)) this.#lost(`a lease of ${ttlMs} ms`, lease.signal);
    }
  }

  async #putKey(ttlMs: number): Promise<void> {
    const { conditions } = this.#world;
    for (let count = 1; !this.#isClosing; count++) {
      const key = `sessions/${this.#process.name}/${count}`;
      const calledMs = conditions.now();
      if (!((await outcomeOf(this.store.put(key, count, { ttlMs }))) instanceof RaftError)) {
        this.#process.group.expiry.put(key, calledMs, ttlMs);
        return;
      }
      await this.#sleep(1000);
    }
  }

  /** An application that hangs or exits cannot take what it is given, and so does not count as waiting. */
  #waiter(): { readonly isAlive: boolean } {
    const [life, process, { now }] = [this.#life, this.#process, this.#world.conditions];
    return {
      get isAlive() {
        return life.isAlive && !process.isExiting && now() >= (process.hang?.untilMs ?? 0);
      },
    };
  }

  #mayLose(ttlMs: number): boolean {
    const { conditions } = this.#world;
    return mayLoseLease(conditions, ttlMs) || this.#wasHung(ttlMs, conditions.now());
  }

  /** Whether a hang may have cost a lease of `ttlMs` that was in use at `atMs`, or since. */
  #wasHung(ttlMs: number, atMs: number): boolean {
    const { hang } = this.#process;
    if (hang === undefined || hang.untilMs - hang.fromMs <= hangShare * ttlMs) return false;
    return hang.untilMs >= atMs - ttlMs;
  }

  #lost(what: string, { reason }: PlatformSignal): void {
    const message = `${this.#process.name} loses ${what} without need: ${String(reason)}`;
    this.#world.broken(new WholeLivenessFailure("lease-lost", message));
  }

  #tell(text: string): void {
    this.#world.tell(() => `${this.#process.name} ${text}`);
  }

  #spawn(work: Promise<void>): void {
    work.catch((error: unknown) => this.#world.broken(error));
  }

  #sleep(ms: number): Promise<void> {
    const { timeline } = this.#world;
    return new Promise((resolve) => timeline.add(ms * usPerMs, "timer", resolve, this.#life));
  }
}

/**
 * Whether the world has given a reason to lose a lease of `ttlMs` now. A lease with the default time
 * to live must outlast an election, but not a blocked event loop and two elections in a row. A shorter
 * lease need not outlast any election.
 */
function mayLoseLease(conditions: Conditions, ttlMs: number): boolean {
  const fromMs = conditions.now() - ttlMs - recoveryMs;
  if (conditions.hadOutage(fromMs)) return true;
  if (ttlMs < defaultTtlMs) return conditions.electionMs >= fromMs;
  const { secondElectionMs, blockEndMs } = conditions;
  return (
    ttlMs === defaultTtlMs && Math.min(secondElectionMs, blockEndMs) >= conditions.now() - ttlMs
  );
}

function abortOf(signal: PlatformSignal): Promise<void> {
  return new Promise((resolve) => (signal.aborted ? resolve() : void whenAborted(signal, resolve)));
}
