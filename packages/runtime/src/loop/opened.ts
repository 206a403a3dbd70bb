import type { RaftNode, Storage } from "@quorate/core";
import type { MissingFileFinder, Reserve, SnapshotStore, Wal } from "@quorate/wal";
import type { BaseOptions, Entries } from "../base/resources.ts";
import type { DigestBudget } from "../digests/schedule.ts";
import type { ProcessHealth } from "../health/process.ts";
import type { ElectionQueue } from "../leadership/election-queue.ts";
import type { Membership } from "../members/table.ts";
import type { CountedNetwork } from "../network/counted.ts";

/** The options of a replica, with those that only its assembly and its loop need. */
export interface LoopOptions<Query = unknown, Answer = unknown> extends BaseOptions<Query, Answer> {
  /** Measures for all replicas of a host. */
  readonly hostHealth?: ProcessHealth | undefined;
  /** The time that the digests of all replicas of a host may take. */
  readonly digestBudget?: DigestBudget | undefined;
  /** Where the replicas of a host wait before they start an election. */
  readonly elections?: ElectionQueue | undefined;
  /** Releases the lock that `lockDisk` took. Never rejects. */
  readonly unlockDisk?: (() => Promise<void>) | undefined;
}

/** The options of a replica that is open. Its network counts frames, and has every optional method. */
export interface RunningOptions extends LoopOptions {
  readonly network: CountedNetwork;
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
  /** Present only if the disk has `saveOutside`. */
  readonly finder: MissingFileFinder | undefined;
  /** The membership at the node's `appliedIndex`. */
  readonly membership: Membership;
}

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
