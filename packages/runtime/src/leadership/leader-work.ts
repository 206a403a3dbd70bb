// Runs a function of the user's for as long as this replica leads, which is what `whileLeader` of `quorate`
// offers. The function starts once the replica has applied all entries of earlier terms. Its signal aborts when
// the leadership ends, and if it throws, it is restarted with exponential backoff.
//
// An *instance* is a process in a group that forms itself. It is *held back* while another group may take the
// place of its own, and must then not act as the leader.
import { type LogIndex, RaftError, type Term } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { ReplicaEvent } from "../api/replica-event.ts";
import type { Replica } from "../api/replica.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { passive, takingWarn } from "../base/events.ts";
import type { InstanceLife } from "../inner/life.ts";
import { type Backoff, backoffMs } from "../time/backoff.ts";
import { Scope } from "../time/scope.ts";
import { innerOf } from "../inner/replica.ts";

/**
 * The pause before work that has thrown starts again. It is short again after a long run. The values are
 * empirical.
 */
const restarts: Backoff = { firstMs: 1000, longestMs: 30_000 };

/** The pause between checks whether a new leader is ready. Most are ready within a round trip. */
const readinessPolls: Backoff = { firstMs: 1, longestMs: 100 };

/**
 * Work that goes on for this many milliseconds after its signal has aborted causes a warning. The value is
 * empirical.
 */
const lingeringMs = 10_000;

const ofLeadership: ReadonlySet<ReplicaEvent["kind"]> = new Set([
  "role-changed",
  "leader-changed",
  "failed",
  "removed",
]);

/** What the work of a leader needs of its platform. */
export interface LeaderWorkDeps<Signal> {
  readonly clock: Clock;
  newAbortController(): { readonly signal: Signal; abort(reason: unknown): void };
  /** Gets the warnings, unless the replica has a function of its own for them. */
  readonly warn: (error: unknown) => void;
}

/**
 * An unbroken time in which the replica acts as the leader. An instance that is held back for a while has two
 * of them in one term.
 */
interface Tenure {
  readonly term: Term;
  /** Tells apart the groups of an instance, whose terms can have the same number. */
  readonly originCount: number | undefined;
  /** Once the replica has applied this entry of the term, it has applied all earlier terms. */
  readonly readyIndex: LogIndex;
  /** Whether the work has returned. */
  isDone: boolean;
  failureCount: number;
  pollCount: number;
}

/** One call of `whileLeader`. One loop starts every run, so the runs of that call cannot overlap. */
export class LeaderWork<Signal> {
  readonly #replica: Pick<Replica<never, unknown>, "status" | "subscribe">;
  readonly #work: (context: { readonly signal: Signal; readonly term: Term }) => unknown;
  readonly #deps: LeaderWorkDeps<Signal>;
  readonly #life: InstanceLife | undefined;
  readonly #scope: Scope;
  readonly #unsubscribe: () => void;
  readonly #ended: Promise<void>;
  #warn: (error: unknown) => void;
  #tenure: Tenure | undefined;
  /** Aborts the signal of the latest run, which may have returned. Undefined once that has been done. */
  #abortRun: ((reason: RaftError) => void) | undefined;

  constructor(
    replica: Pick<Replica<never, unknown>, "status" | "subscribe">,
    work: (context: { readonly signal: Signal; readonly term: Term }) => unknown,
    deps: LeaderWorkDeps<Signal>,
  ) {
    this.#replica = replica;
    this.#work = work;
    this.#deps = deps;
    this.#warn = deps.warn;
    this.#life = innerOf(replica).life;
    this.#scope = new Scope(deps.clock);
    const listener = passive(({ kind }) => {
      if (ofLeadership.has(kind)) this.#onChange();
    });
    this.#unsubscribe = replica.subscribe(takingWarn(listener, (warn) => (this.#warn = warn)));
    this.#life?.heldBackListeners?.add(this.#onChange);
    // The loop starts later, so that the caller has `stop` before the work can begin.
    this.#ended = Promise.resolve().then(() => this.#loop());
  }

  /** Aborts the work for good, and resolves once it has ended. */
  stop(): Promise<void> {
    this.#scope.stop();
    this.#unsubscribe();
    this.#life?.heldBackListeners?.delete(this.#onChange);
    this.#abortRun?.(new RaftError("aborted", "the work of whileLeader was stopped"));
    return this.#ended;
  }

  readonly #onChange = (): void => {
    this.#refresh();
    this.#scope.wake();
  };

  async #loop(): Promise<void> {
    const scope = this.#scope;
    while (scope.isRunning) {
      const { appliedIndex } = this.#refresh();
      const tenure = this.#tenure;
      if (tenure === undefined || tenure.isDone) await scope.idle(Infinity);
      else if (appliedIndex < tenure.readyIndex || this.#life?.isRejoining === true) {
        await scope.sleep(backoffMs(++tenure.pollCount, readinessPolls), { keepAlive: false });
      } else await this.#run(tenure);
    }
  }

  /** Brings the tenure up to date, and aborts a run that has outlasted it. Returns the status. */
  #refresh(): ReplicaStatus {
    const status = this.#replica.status();
    const { state, role, term, last } = status;
    const { originCount, isHeldBack = false } = this.#life ?? {};
    const isRunning = state === "running" || state === "full";
    const leads = role === "leader" && isRunning && !isHeldBack && status.isWitness !== true;
    const before = this.#tenure;
    if (!leads) this.#tenure = undefined;
    else if (before?.term !== term || before.originCount !== originCount) {
      const readyIndex = last.index;
      this.#tenure = {
        term,
        originCount,
        readyIndex,
        isDone: false,
        failureCount: 0,
        pollCount: 0,
      };
    }
    if (before !== undefined && this.#tenure !== before) {
      const reason = `this replica no longer acts as the leader of term ${before.term}`;
      this.#abortRun?.(new RaftError("leadership_lost", reason));
    }
    return status;
  }

  async #run(tenure: Tenure): Promise<void> {
    const { term } = tenure;
    const { clock } = this.#deps;
    const controller = this.#deps.newAbortController();
    const running = new Scope(clock);
    const startMs = clock.now();
    this.#abortRun = (reason) => {
      this.#abortRun = undefined;
      controller.abort(reason);
      void this.#warnIfLingering(running, term);
    };
    let failure: { readonly error: unknown } | undefined;
    try {
      await this.#work({ signal: controller.signal, term });
    } catch (error) {
      failure = { error };
    }
    running.stop();
    // A command can learn of the end of a leadership a moment before the listeners do.
    this.#refresh();
    if (this.#abortRun === undefined) return;
    tenure.isDone = failure === undefined;
    if (failure === undefined) return;
    // Whatever the run has left behind, such as a timer, must not go on beside the next run.
    this.#abortRun(
      new RaftError("aborted", "the work of whileLeader has thrown, and starts again"),
    );
    this.#warn(failure.error);
    if (clock.now() - startMs > restarts.longestMs) tenure.failureCount = 0;
    await this.#scope.sleep(backoffMs(++tenure.failureCount, restarts), { keepAlive: false });
  }

  async #warnIfLingering(running: Scope, term: Term): Promise<void> {
    await running.sleep(lingeringMs, { keepAlive: false });
    if (!running.isRunning) return;
    const reason =
      `the work of whileLeader for term ${term} goes on ${lingeringMs / 1000} s after its signal has ` +
      "aborted, and the next run waits for it: pass the signal to whatever the work awaits";
    this.#warn(new RaftError("deadline_exceeded", reason));
  }
}
