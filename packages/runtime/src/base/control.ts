import type { Message, RaftError } from "@quorate/core";
import type { CallOptions } from "../api/replica.ts";

/** What the parts of a replica may ask of its loop. These are properties, so that parts can share them. */
export interface LoopControl {
  /** Schedules a pump, because the core has new work. */
  readonly wake: () => void;
  /**
   * Runs `work` as a separate event of the loop. Use it for work that continues after a timer or
   * I/O.
   */
  readonly resume: (work: () => void) => void;
  /**
   * Runs `work` as `resume` does. If the work needs a pump, the pump runs immediately, because no
   * further events are expected to arrive with it.
   */
  readonly resumeAtOnce: (work: () => void) => void;
  /** Makes sure that a pump flushes the messages that wait in the frame sender. */
  readonly send: () => void;
  /** Sends `messages` without a pump, after the appends that the core has handed out. */
  readonly sendNow: (messages: readonly Message[]) => void;
  /** Stops the replica with `error`, because it cannot continue. */
  readonly fail: (error: Error) => void;
  /** Stops the replica because its disk has failed with `error`. */
  readonly onStorageFailed: (error: unknown) => void;
  /** Makes an idle group take ticks again. */
  readonly stir: () => void;
  /** The Readys up to `number` are durable, so their `messages` may leave. */
  readonly onPersisted: (number: number, messages: readonly Message[]) => void;
  readonly onFull: () => void;
  readonly onRecovered: () => void;
  /** Whether the replica refuses commands for lack of room on its disk. */
  readonly isDiskFull: () => boolean;
  /**
   * Returns why the replica does not accept a call with `options` now, or undefined if it accepts
   * the call.
   */
  readonly refusalOf: (options: CallOptions) => RaftError | undefined;
  /**
   * Whether this node is a leader with a full disk that has fallen silent so that another can take
   * over. Such a leader starts no reads.
   */
  readonly isSilent: () => boolean;
  /**
   * Whether answers may still be sent to other nodes, which is so unless the replica has failed.
   */
  readonly maySend: () => boolean;
}
