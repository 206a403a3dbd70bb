import type { NodeId } from "@quorate/core";
import type { MissingEntries } from "@quorate/wal";

/** Damage that was repaired. */
export interface Mended {
  /** The file and the byte. */
  readonly place: string;
  /** Which entries came from another member, and from which one; undefined if none were needed. */
  readonly lent: (MissingEntries & { readonly by: NodeId }) | undefined;
}

/** Entries that this node has lost, and that it must get from other members. */
export interface Missing extends MissingEntries {
  /** The file and the byte where they were. */
  readonly place: string;
}
