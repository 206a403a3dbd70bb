import type { NodeId } from "@quorate/core";
import type { MissingEntries } from "@quorate/wal";

/** Describes damage in the log that was repaired. */
export interface Mended {
  /** Where the damage was: the file and the byte offset. */
  readonly place: string;
  /**
   * The entries that were fetched from another member, and the id of that member. Undefined if the
   * repair needed none.
   */
  readonly lent: (MissingEntries & { readonly by: NodeId }) | undefined;
}

/** Entries that this node has lost, and that it must get from other members. */
export interface Missing extends MissingEntries {
  /** Where the entries were: the file and the byte offset. */
  readonly place: string;
}
