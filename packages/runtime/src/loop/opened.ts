import type { Entry, RaftNode, Storage } from "@quorate/core";
import type { Reserve, SnapshotStore, Wal } from "@quorate/wal";
import type { InnerCompanion } from "../api/companion.ts";
import type { Liveness } from "../api/liveness.ts";
import type { ProcessHealth } from "../health/process.ts";
import type { Membership } from "../members/table.ts";
import type { CountedNetwork } from "../network/counted.ts";
import type { CompleteReplicaOptions } from "../options/replica.ts";

/**
 * The options of a replica, with the additions for a member of a group that forms itself
 * (`instance`) and for a copy on a host (`liveness` and `hostHealth`).
 */
export interface LoopOptions<Query, Answer> extends CompleteReplicaOptions<Query, Answer> {
  readonly instance?: InnerCompanion<Query, Answer> | undefined;
  readonly liveness?: Liveness | undefined;
  readonly hostHealth?: ProcessHealth | undefined;
  /** Releases the lock that `lockDisk` took. Never rejects. */
  readonly unlockDisk?: (() => Promise<void>) | undefined;
}

/**
 * The objects that a replica creates from its disk when it opens. They are kept as long as the
 * replica runs. The entries that were read are therefore not among them: those must leave memory
 * when they leave the log.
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

/**
 * The entries that were read from the disk, some of which may already be applied, or be hollow. No
 * closure may capture this, since that would keep the entries in memory.
 */
export type Entries = Iterable<Entry>;

/** All entries of `storage`, including those of its outline. They can be iterated any number of times. */
export function entriesOf({ outline, entries }: Storage): Entries {
  if (outline === undefined) return entries;
  return {
    *[Symbol.iterator]() {
      for (let index = outline.firstIndex; index <= outline.lastIndex; index++) {
        yield outline.at(index);
      }
      yield* entries;
    },
  };
}
