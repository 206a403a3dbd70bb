import type { LogIndex, NodeId, Status, Term } from "@quorate/core";
import type { FailingTask } from "./background.ts";
import type { ReplicaFigures } from "./figures.ts";
import type { FileTrouble } from "./file-watch.ts";
import type { FormingStatus } from "./forming.ts";
import type { Observations } from "./observations.ts";
import type { HandoverNews, SlowMember } from "./slowness.ts";

/** What a replica reports about itself, in addition to the status of its core. */
export interface ReplicaStatus extends Status, ReplicaFigures, Observations {
  readonly clusterId: string;
  /** `running` accepts work; `full` refuses proposals until the disk has free space; the others are final. */
  readonly state: "running" | "full" | "removed" | "failed" | "closed";
  /** Why the replica failed; undefined unless `state` is "failed". */
  readonly failure: string | undefined;
  /**
   * Why this replica last stopped being leader, as reported by `role-changed`; undefined if it never did.
   * The core's `stepDownReason` names only the immediate cause, which for a leadership transfer is a newer
   * term.
   */
  readonly leadershipEnd: LeadershipEnd | undefined;
  /** The peers that this replica is connected to. */
  readonly connected: readonly NodeId[];
  /** Calls that wait for an answer; `calls` are membership changes and leadership transfers. */
  readonly pending: {
    readonly proposals: number;
    readonly reads: number;
    readonly calls: number;
  };
  /** Snapshots being sent to followers, and the one being received. */
  readonly snapshots: {
    readonly sending: readonly SnapshotSending[];
    readonly receiving: SnapshotReceiving | undefined;
  };
  /** Bytes of the commands that wait for an answer, including those that other nodes forwarded here. */
  readonly proposalBytes: number;
  /** Bytes that were handed to the disk and are not durable yet. */
  readonly unpersistedBytes: number;
  /**
   * Bytes of committed entries that wait for the state machine, or slightly more. Does not include what was
   * in the log when the replica started.
   */
  readonly unappliedBytes: number;
  /**
   * Which members have the same state as this replica; undefined as long as there is no digest of its state.
   */
  readonly digest: DigestStatus | undefined;
  /** What does not fit on the full disk; undefined unless `state` is "full". */
  readonly diskLacks: DiskLack | undefined;
  /** How much memory the state and the log take. */
  readonly memory: MemoryUse;
  /** The status of this replica's instance. Undefined unless the group forms itself. */
  readonly forming?: FormingStatus | undefined;
  /** The format of typed state; undefined for other state machines. A store has a status of its own. */
  readonly format?: FormatStatus | undefined;
  /** Defined if the state is a database with a schema. @internal */
  readonly database?: DatabaseStatus | undefined;
  /** Says which step of a database's schema has failed, and why, if one has. @internal */
  readonly failedStep?: string | undefined;
  /** The work in the background that keeps failing or hangs, if any does. @internal */
  readonly failingTasks?: readonly FailingTask[] | undefined;
  /** The files of the log that were deleted or moved, if any were. @internal */
  readonly fileTrouble?: FileTrouble | undefined;
  /** Defined at a leader whose table of idempotency keys is nearly full. @internal */
  readonly keyTable?: KeyTableStatus | undefined;
  /** The voters that the leader has found to be slow, if any. It tells all voters. @internal */
  readonly slowMembers?: readonly SlowMember[] | undefined;
  /** True if this replica is a witness, and otherwise undefined. */
  readonly isWitness?: boolean | undefined;
  /** The members that this replica knows to be witnesses, if any are. @internal */
  readonly witnesses?: readonly NodeId[] | undefined;
  /** True while this replica founds no group, because several founders are witnesses. @internal */
  readonly refusesFounding?: boolean | undefined;
  /** What this leader knows to be wrong with a witness. @internal */
  readonly witnessTrouble?: WitnessTrouble | undefined;
  /** In a replica that a host has given out: whether this is the status of a copy on that host. @internal */
  readonly hosted?: "copy" | "absent" | undefined;
  /** The latest handover that this replica has begun or was told of, unless it has failed. @internal */
  readonly lastHandover?: HandoverNews | undefined;
}

/** What a replica's database is like. */
export interface DatabaseStatus {
  /** The size of its files. */
  readonly diskBytes: number;
  /** How many steps this version of the program has in its schema, and how many of them have run. */
  readonly stepCount: number;
  readonly doneStepCount: number;
}

/** Which format a group uses, as one of its members sees it. */
export interface FormatStatus {
  readonly used: number;
  /** The newest format that this member agrees to use. */
  readonly newest: number;
  /**
   * The members that keep the group from using the format `newest`. Each is listed with the newest
   * format that it agrees to, or with 0 if it does not answer.
   */
  readonly waitsFor: readonly { readonly id: NodeId; readonly newest: number }[];
}

/** The latest digest of a replica's state, and how it compares with those of the other members. */
export interface DigestStatus {
  /** The index of the entry after which the digest was computed. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The digest, in hexadecimal. */
  readonly digest: string;
  /** The members whose state was the same, at the latest index for which both have a digest. */
  readonly agree: readonly NodeId[];
  /** The members whose state was different, at the latest index for which both have a digest. */
  readonly differ: readonly NodeId[];
  /** The members without a digest to compare with: they are behind, not connected, or do not compute one. */
  readonly unknown: readonly NodeId[];
}

/** What is wrong with the witness `id`. */
export interface WitnessTrouble {
  readonly id: NodeId;
  /** Why the group does not take it. */
  readonly refusal?: string | undefined;
  /**
   * Present while the group cannot rely on the witness, since it lacks disk space (`room`) or throughput (`rate`).
   * Those words, and `roomBytes`, are in the JSON that other releases read.
   */
  readonly behind?:
    | {
        readonly cause: "rate" | "room";
        readonly forMs: number;
        /** How much the witness has last offered to take. */
        readonly roomBytes: number | undefined;
      }
    | undefined;
  /** Present while commits wait for it, but it may not skip the entries that it lacks until `awaited` hold them. */
  readonly blockedSkip?:
    | {
        readonly awaited: readonly NodeId[];
        /** Whether the leader's log no longer has those entries. Otherwise the witness is sent them meanwhile. */
        readonly isCompacted: boolean;
        readonly forMs: number;
      }
    | undefined;
  /** Present while its log grows, because the voters `lacking` do not follow. */
  readonly growth?:
    | {
        readonly lacking: readonly NodeId[];
        readonly forMs: number;
        /** How many entries were committed in that time, and at what rate. */
        readonly entryCount: number;
        readonly bytesPerMs: number;
        /** How much the witness has last offered to take. */
        readonly roomBytes: number | undefined;
        /** How long ago a command was refused because it exceeded that offer. */
        readonly refusedAgoMs: number | undefined;
      }
    | undefined;
}

/** Why a replica stopped being leader. */
export type LeadershipEnd =
  /** Another node is in a newer term. */
  | "newer-term"
  /** The leader had not heard from a majority for an election timeout. */
  | "no-quorum"
  /** The configuration excluded the leader. */
  | "removed"
  /** The code that drives the core asked the leader to step down. */
  | "asked"
  /** A write to the leader's disk took too long. */
  | "disk-stuck"
  /** The leader's event loop was repeatedly late, by more than followers wait. */
  | "event-loop-lag"
  /** The leader's disk was full, and another member took over. */
  | "disk-full"
  /** The replica is being closed, or has failed. */
  | "shutting-down"
  /**
   * The leadership was transferred: by `transferLeadership`, or to a voter that has a higher priority, is
   * much faster, or reaches more members.
   */
  | "transferred";

/** What does not fit on a full disk. */
export type DiskLack =
  /** Another file, whatever its size: the file system has no inodes left. */
  | "files"
  /** A snapshot, even though the reserve was released for it: the reserve is too small for the state. */
  | "snapshot"
  /** Entries that were already accepted, and votes. */
  | "entries"
  /** The next segment of the log, though the reserve is there again. */
  | "segment"
  /** The reserve. */
  | "reserve";

/** What a replica keeps in memory. */
export interface MemoryUse {
  /**
   * The size of the state, in bytes: what the state machine says or, if it does not, about as much as its
   * latest snapshot and the commands after it. 0 if it is durable by itself.
   */
  readonly stateBytes: number;
  /** The size of the log in memory, in bytes. */
  readonly logBytes: number;
  /** The limit for `stateBytes` and `logBytes` together. Undefined if there is none. */
  readonly bytesMax: number | undefined;
  /** Whether the process has next to no memory left, whatever the state and the log take. */
  readonly isExhausted: boolean;
}

/** The progress of a snapshot that is being sent to a follower. */
export interface SnapshotSending {
  readonly peer: NodeId;
  readonly index: LogIndex;
  /**
   * How many bytes the follower has acknowledged. `bytes` is the total length, or 0 if that is
   * unknown.
   */
  readonly ackedBytes: number;
  readonly bytes: number;
}

/** The progress of a snapshot that is being received, for status reports. */
export interface SnapshotReceiving {
  readonly from: NodeId;
  readonly index: LogIndex;
  /** How many bytes have been written. `bytes` is the total length, or 0 if that is unknown. */
  readonly receivedBytes: number;
  readonly bytes: number;
}

/** What a table of idempotency keys and sessions holds. */
export interface KeyTableStatus {
  readonly count: number;
  /** The size of the remembered results. */
  readonly bytes: number;
  /** How long ago the key or session that will be forgotten next was used, in milliseconds. */
  readonly oldestMs: number;
}
