import type { NodeId } from "@quorate/core";
import type { Network } from "@quorate/runtime";

/**
 * The one address at which an instance is reached for as long as it runs. It serves both the questions of
 * other instances, which need no node id, and the peers of the current replica. Only callers that know the
 * group's secret get through.
 */
export interface Endpoint {
  /**
   * Where the others reach this instance. It may change until the first discovery has succeeded or failed.
   */
  readonly address: string;
  /** Begins to listen. `answer` may reject only with a `RaftError`, which is passed on to the asker. */
  open(answer: (question: Uint8Array) => Promise<Uint8Array>): Promise<void>;
  /**
   * Returns the candidates: the addresses at which instances may be, perhaps including this one. The list
   * may be stale, partial or empty. The call settles within some seconds, and an error's message names a
   * remedy.
   */
  discover(): Promise<readonly string[]>;
  /** Whether discovery is known to look up a platform's service, and not the names of other machines. */
  readonly namesService?: boolean;
  /** Whether the last answer of `discover` is known to lack candidates, because a part of it has failed. */
  isPartial?(): boolean;
  /**
   * Whether the platform has named `address` as that of an instance which exists. If such an address refuses
   * connections, a proxy or a firewall may be doing so for an instance that runs. In a list that a person has
   * written, a refusal only shows that the instance has not started.
   */
  isExpected?(address: string): boolean;
  /**
   * Sends one question to `address`, without retrying. Rejects with `unavailable` if nothing listens there,
   * and with `deadline_exceeded` if there is no connection within `times.connect` or no answer within
   * `timeoutMs`. Any other code means that the listener is not an instance of this cluster. The error's
   * reason must then complete the sentence "discovery names ADDRESS, but …".
   */
  ask(address: string, question: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /**
   * Creates the network for the next replica, once the previous one is closed. Closing the network leaves
   * the endpoint open. While `isSpare` holds for a peer, a broken connection to it may be detected later.
   */
  network(id: NodeId, isSpare?: (peer: NodeId) => boolean): Network;
  /** Ends all open questions and frees all resources. It is safe to call at any time. */
  close(): Promise<void>;
}

/**
 * The folders of all instances of a group, if every instance can reach and lock each of them, as on one
 * machine. A log then outlives its process, so the group can always recover its majority.
 */
export interface FolderPool {
  /** Whether some folder has a log that no process is using. */
  hasFreeLog(): Promise<boolean>;
  /**
   * Gives back the instance's folder and takes one again, to which the instance's disk leads afterwards. If
   * no log is in use at that moment, the new folder has the best log, ready to be continued, and all other
   * logs are set aside. Once `isWanted` returns false, the call may resolve without a folder.
   *
   * Resolves with a result only if this call has chosen the best log. Its `doubt` says why that log may lack
   * acknowledged writes, and is undefined if the logs prove that it lacks none.
   */
  exchange(isWanted: () => boolean): Promise<{ readonly doubt: string | undefined } | undefined>;
}
