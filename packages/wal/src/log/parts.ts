import type { HardState } from "@quorate/core";
import type { Disk, DiskFile } from "../files/disk.ts";
import type { WalIdentity } from "../files/header.ts";
import type { Reserve } from "../files/reserve.ts";
import type { Segment } from "../segments/file.ts";
import type { SegmentLengths } from "../segments/lengths.ts";
import type { OpenSegment } from "../segments/next.ts";
import type { SnapshotStore } from "../snapshots/store.ts";
import type { LogShape } from "./shape.ts";

/** What a log is made of when it is opened. */
export interface WalParts {
  readonly disk: Disk;
  readonly identity: WalIdentity;
  readonly incarnation: Uint8Array;
  readonly lengths: SegmentLengths;
  /** See `WalOptions.now`. @internal */
  readonly now?: (() => number) | undefined;
  /** See `WalOptions.keepsVersion3`. */
  readonly keepsVersion3: () => boolean;
  /** See `WalOptions.canCompact`. @internal */
  readonly canCompact?: boolean | undefined;
  /** The segments that hold batches, in order. */
  readonly segments: Segment[];
  /** The file of the last segment, or undefined if there are no segments. */
  readonly file: DiskFile | undefined;
  readonly spare: OpenSegment | undefined;
  /** The reserve, whose `spareBytes` the log sets if it finds that overwriting takes space too. */
  readonly reserve: Pick<Reserve, "isWhole" | "spareBytes">;
  /**
   * The stored snapshots. The newest must cover all entries that were compacted away, or are about
   * to be.
   */
  readonly snapshots: Pick<SnapshotStore, "newest">;
  readonly shape: LogShape;
  readonly hardState: HardState;
  /** The number of the next batch. */
  readonly nextNumber: number;
}
