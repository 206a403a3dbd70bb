import type { NodeId } from "@quorate/core";
import type { UsedCertificate } from "./certificate.ts";

/** What a replica has counted since it started. The counters only ever increase. */
export interface ReplicaCounters {
  /** Elections in which this replica was a candidate, and those that it won. Pre-votes do not count. */
  readonly elections: { readonly started: number; readonly won: number };
  /** How often a leader became known: a different one, or the same one in another term. */
  readonly leaderChanges: number;
  /**
   * What this replica has handed to its connections. A frame carries several messages of the core,
   * a forwarded command, or a chunk of a snapshot. A frame is dropped if there is no connection, or if it does not
   * fit into the queue.
   */
  readonly sent: {
    readonly frames: number;
    readonly messages: number;
    readonly bytes: number;
    readonly droppedFrames: number;
  };
  /** What this replica has received from other nodes. `bytes` counts only payloads. */
  readonly received: { readonly frames: number; readonly bytes: number };
  /** Snapshots of this replica's own state, and those sent to or received from others. */
  readonly snapshots: {
    readonly taken: number;
    readonly failed: number;
    readonly sent: number;
    readonly givenUp: number;
    readonly received: number;
    readonly restored: number;
  };
  /**
   * The outcomes of the proposals that were made on this replica. A failed proposal counts by the
   * `outcome` of its error. A forwarded proposal counts on the node that forwarded it, and one that
   * was refused because the replica was closed does not count.
   */
  readonly proposals: {
    readonly applied: number;
    readonly notApplied: number;
    readonly unknown: number;
  };
  /** The outcome of the reads on this replica. */
  readonly reads: { readonly answered: number; readonly failed: number };
}

/** What a replica measures for each other member. */
export interface LinkFigures {
  readonly id: NodeId;
  /** The bytes that wait to be sent to the member, or 0 if there is no connection. */
  readonly queuedBytes: number;
  /**
   * The bytes of entries that this leader has applied and that the member is not known to have. The
   * figure may be too high by up to 1/64 of the smallest limit in `SnapshotOptions`. It is 0 on a
   * replica that does not lead.
   */
  readonly lagBytes: number;
}

/** What a replica measures, in addition to the state of its core. */
export interface ReplicaFigures {
  readonly counters: ReplicaCounters;
  /** The figures for each other member, ordered by id. */
  readonly links: readonly LinkFigures[];
  /** The total length of the log's files, in bytes. Files are allocated ahead, so it grows in steps. */
  readonly logBytes: number;
  /** The certificates that this replica uses. */
  readonly certificates: readonly UsedCertificate[];
}
