import type { Entry, RaftNode } from "@quorate/core";
import type { Reserve, SnapshotStore, Wal } from "@quorate/wal";
import type { InnerCompanion } from "../api/companion.ts";
import type { Liveness } from "../api/liveness.ts";
import type { Membership } from "../members/table.ts";
import type { CountedNetwork } from "../network/counted.ts";
import type { CompleteReplicaOptions } from "../options/replica.ts";

/** The options of a replica, and what it has beyond them in a group that forms itself, or on a host. */
export interface LoopOptions<Query, Answer> extends CompleteReplicaOptions<Query, Answer> {
  readonly instance?: InnerCompanion<Query, Answer> | undefined;
  readonly liveness?: Liveness | undefined;
}

/**
 * What a replica created from its disk. It is kept as long as the replica runs, so the entries that were read
 * are no part of it: they must leave the memory when they leave the log.
 */
export interface Opened {
  readonly node: RaftNode;
  readonly log: Wal;
  readonly store: SnapshotStore;
  readonly reserve: Reserve;
  /** The membership at the node's `appliedIndex`. */
  readonly membership: Membership;
  /** The network, with its counters. */
  readonly network: CountedNetwork;
}

/** The entries that were read from the disk, some of which may be applied. No closure may use them. */
export type Entries = readonly Entry[];
