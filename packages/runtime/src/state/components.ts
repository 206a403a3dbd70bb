import { expected } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { digestEveryCountOf } from "../options/digests.ts";
import { Scope } from "../time/scope.ts";
import { ApplyBacklog } from "./apply-backlog.ts";
import { ApplyQueue, type CalledMachine, type ExclusiveTask } from "./apply-queue.ts";
import { closeWaitMs } from "./close-wait.ts";
import { ApplyLag } from "./lag.ts";
import { ApplyPace } from "./pace.ts";

/** The longest time slice of a state machine, in milliseconds. */
const sliceMsMax = 50;

/** An election timeout has at least this many time slices. */
const slicesPerTimeout = 20;

/** On a host, a time slice is this many times shorter, since each group's state machine gets one in turn. */
const hostDivisor = 4;

type UsedComponents = ComponentsWith<"leadership">;

/** The only access to the state machine, and the measurements of its speed. */
export class StateComponents {
  readonly queue: ApplyQueue<unknown, unknown>;
  readonly backlog: ApplyBacklog;
  readonly pace: ApplyPace;
  readonly lag: ApplyLag;
  readonly #components: UsedComponents;

  /** `machine` is the user's state machine inside all that guards or measures it. */
  constructor(components: UsedComponents, machine: CalledMachine<unknown, unknown>) {
    const { options, node, loop } = components;
    const { electionTimeoutMs, electionTimeoutTicks, liveness } = options;
    const ownSliceMs = Math.min(sliceMsMax, electionTimeoutMs / slicesPerTimeout);
    const sliceMs = liveness === undefined ? ownSliceMs : ownSliceMs / hostDivisor;
    this.pace = new ApplyPace(components, sliceMs);
    this.lag = new ApplyLag(electionTimeoutTicks, node);
    this.backlog = new ApplyBacklog(node, options.unappliedBytesMax);
    const restEveryCount = digestEveryCountOf(options);
    this.queue = new ApplyQueue(machine, loop, node.appliedIndex, restEveryCount, this.pace);
    this.#components = components;
  }

  /** Queues `task` to run while the state machine applies nothing, and makes sure that it runs. */
  interrupt(task: ExclusiveTask): void {
    this.queue.interrupt(task);
    this.#components.loop.wake();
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
    return Scope.ofCall(this.#components.clock, {}, closeWaitMs)
      .wait("the state machine", stopped)
      .catch(expected);
  }
}
