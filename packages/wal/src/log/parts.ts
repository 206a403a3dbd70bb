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
  /** See `WalOptions`. */
  readonly keepsVersion3: () => boolean;
  /** The segments that hold batches, in order. */
  readonly segments: Segment[];
  /** The file of the last of these; undefined if there are none. */
  readonly file: DiskFile | undefined;
  readonly spare: OpenSegment | undefined;
  /** Is told if overwriting takes room, too. */
  readonly reserve: Pick<Reserve, "isWhole" | "spareBytes">;
  /** What was compacted away, or is about to be, must be covered by one of these. */
  readonly snapshots: Pick<SnapshotStore, "newest">;
  readonly shape: LogShape;
  readonly hardState: HardState;
  /** The number of the next batch. */
  readonly nextNumber: number;
}
