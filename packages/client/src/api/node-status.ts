import type { Finding, ReplicaStatus } from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";

/** The answer to `GET /v1/status`: the replica's status, and the process that runs it. */
export interface NodeStatus extends ReplicaStatus {
  /** The version of the server. */
  readonly version: string;
  /** Findings that explain the numbers, most important first; empty if all is well. */
  readonly findings: readonly Finding[];
  /** What became of the entry that the request asked about. Undefined if it asked about none. */
  readonly indexFindings?: readonly Finding[] | undefined;
  /**
   * The store's format, revisions, keys, leases and watches. Undefined if the server has no store.
   */
  readonly store?: StoreStatus | undefined;
  /** The process id of the server. */
  readonly pid: number;
}
