import type { NodeId } from "@quorate/core";
import type { Network } from "@quorate/runtime";

/**
 * The one place at which an instance is reached, for as long as it runs: by questions of instances that know
 * no id, and by the peers of whichever replica it has. Only those that know the group's secret get through.
 */
export interface Endpoint {
  /** Where the others reach it. It may change until the first discovery has succeeded or failed. */
  readonly address: string;
  /** Begins to listen. `answer` rejects only with a `RaftError`, and the asker then gets that. */
  open(answer: (question: Uint8Array) => Promise<Uint8Array>): Promise<void>;
  /**
   * The addresses at which instances may be, perhaps also this one's. It may be stale, partial or empty.
   * Settles within some seconds. The message of an error says what to do.
   */
  discover(): Promise<readonly string[]>;
  /**
   * Asks the instance at `address`, once. Rejects with `unavailable` if nothing listens there, and with
   * `deadline_exceeded` if there is no answer within `timeoutMs` milliseconds, for whatever reason, or no
   * connection within `times.connect`. Any other code means that what is there is none of ours; the reason
   * then completes "…, but".
   */
  ask(address: string, question: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /**
   * The network of the next replica, once the last is closed. Closing it leaves the endpoint open. While the
   * connection to a peer `isSpare`, the network may take longer to find out that it is broken.
   */
  network(id: NodeId, isSpare?: (peer: NodeId) => boolean): Network;
  /** Ends all questions, and frees everything. Safe to call at any time. */
  close(): Promise<void>;
}

/**
 * The folders of all instances of a group, where each can reach and lock them all, as on one machine. No log
 * is lost with its process then, so neither is a majority.
 */
export interface FolderPool {
  /** Whether a folder has a log, but no process. */
  hasFreeLog(): Promise<boolean>;
  /**
   * Gives back the instance's folder, and takes one again: the instance's disk leads to that one afterwards.
   * If no log is in use meanwhile, it is the best one, ready to be continued, and all others are set aside.
   * Once `isWanted` is false, it may resolve without a folder.
   */
  exchange(isWanted: () => boolean): Promise<void>;
}
