import { expected } from "@quorate/core";
import { machineFailureOf } from "../api/failure.ts";
import type { Clock } from "../api/ports.ts";
import type { StateMachine } from "../api/state-machine.ts";
import type { ReplicaBase } from "../base/resources.ts";
import { digestEveryCountOf } from "../options/digests.ts";
import { Scope } from "../time/scope.ts";
import { ApplyBacklog } from "./apply-backlog.ts";
import { ApplyQueue, type ApplyQueueDeps, type ExclusiveTask } from "./apply-queue.ts";
import { closeWaitMs } from "./close-wait.ts";
import { ApplyLag } from "./lag.ts";
import { ApplyPace } from "./pace.ts";

/** The longest time slice of a state machine, in milliseconds. */
const sliceMsMax = 50;

/** An election timeout has at least this many time slices. */
const slicesPerTimeout = 20;

/** On a host, a time slice is this many times shorter, since each group's state machine gets one in turn. */
const hostDivisor = 4;

/** Who is told what the state machine has done. */
export type ApplyListener = Pick<ApplyQueueDeps, "onEntriesApplied" | "onRestored" | "onApplied">;

/** What the state machine's room reports to the loop, and to the monitor of this voter's health. */
export interface StateHooks extends ApplyListener {
  /** A call of `apply` took `ms`, and ended at `now`. */
  readonly onTimed: (ms: number, now: number) => void;
}

/** The only access to the state machine, and the measurements of its speed. */
export class StateParts {
  readonly queue: ApplyQueue<unknown, unknown>;
  readonly backlog: ApplyBacklog;
  readonly pace: ApplyPace;
  readonly lag: ApplyLag;
  /** Runs `task` while the state machine applies nothing. */
  readonly interrupt: (task: ExclusiveTask) => void;
  readonly #clock: Clock;

  /** `machine` is the user's state machine inside all that guards or measures it. */
  constructor(
    { options, node, loop }: ReplicaBase,
    machine: Pick<StateMachine<unknown, unknown>, "apply" | "query" | "snapshots">,
    { onTimed, onEntriesApplied, onRestored, onApplied }: StateHooks,
  ) {
    const { clock, tickMs, electionTimeoutTicks, liveness } = options;
    const ownSliceMs = Math.min(sliceMsMax, (tickMs * electionTimeoutTicks) / slicesPerTimeout);
    const sliceMs = liveness === undefined ? ownSliceMs : ownSliceMs / hostDivisor;
    this.pace = new ApplyPace(clock, sliceMs, loop.wake, onTimed);
    this.lag = new ApplyLag(electionTimeoutTicks, node);
    this.backlog = new ApplyBacklog(node, options.unappliedBytesMax);
    const deps: ApplyQueueDeps = {
      onEntriesApplied,
      onRestored,
      onApplied,
      onFailed: (error, work) => loop.fail(machineFailureOf(error, work)),
      pace: this.pace,
      resume: loop.resume,
    };
    this.queue = new ApplyQueue(machine, deps, node.appliedIndex, digestEveryCountOf(options));
    this.interrupt = (task) => {
      this.queue.interrupt(task);
      loop.wake();
    };
    this.#clock = clock;
  }

  /** Applies what is queued, and answers the reads that have waited for it. */
  flush(): void {
    this.queue.run();
    this.backlog.count();
  }

  /**
   * Stops calling the state machine, and waits for the call that is running. The wait has no deadline if that
   * call writes: the next replica on the same database would otherwise apply the same commands beside it.
   */
  stop(): Promise<unknown> {
    const stopped = this.queue.stop();
    const { running } = this.queue;
    if (running === undefined || running === "apply" || running === "restore") return stopped;
    return Scope.ofCall(this.#clock, {}, closeWaitMs)
      .wait("the state machine", stopped)
      .catch(expected);
  }
}
