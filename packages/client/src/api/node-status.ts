import type { Finding, ReplicaStatus } from "@quorate/runtime";
import type { StoreStatus } from "@quorate/store";

/** The answer to `GET /v1/status`: the replica's status, and the process that hosts it. */
export interface NodeStatus extends ReplicaStatus {
  /** The version of the server. */
  readonly version: string;
  /** Findings that explain the numbers, most important first; empty if all is well. */
  readonly findings: readonly Finding[];
  /** What became of the entry that was asked about; undefined if there was none. */
  readonly indexFindings?: readonly Finding[] | undefined;
  /** Its format, revisions, keys, leases and watches; undefined if the server has no store. */
  readonly store?: StoreStatus | undefined;
  /** The process id of the server. */
  readonly pid: number;
}
