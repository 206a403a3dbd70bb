import type { ConfState, Entry, EntryId, LogIndex, ReadId, Term } from "@quorate/core";

/** What a step of one node means for the whole group, and cannot be checked by looking at this node alone. */
export type Fact =
  /** The node won `term`, with `log`. */
  | { readonly kind: "elected"; readonly term: Term; readonly log: readonly Entry[] }
  /** The node counted the votes with which it won `term` by `confState`. */
  | { readonly kind: "counted"; readonly term: Term; readonly confState: ConfState }
  /** The node acted as the leader of `term`. */
  | { readonly kind: "leads"; readonly term: Term }
  /**
   * In `term`, the node learned that the entries after index `after` are committed, up to the end of `log`.
   */
  | {
      readonly kind: "committed";
      readonly term: Term;
      readonly after: LogIndex;
      readonly log: readonly Entry[];
      readonly confState: ConfState;
    }
  /** The node stopped leading because the change at `index`, which led to `confState`, removed it. */
  | { readonly kind: "retired"; readonly index: LogIndex; readonly confState: ConfState }
  /** In `term` the node removed entries from the end of its log. */
  | { readonly kind: "removed"; readonly term: Term; readonly entries: readonly Entry[] }
  /** The log contains new entries. */
  | { readonly kind: "appended"; readonly log: readonly Entry[] }
  /** The state machine applied entries. */
  | { readonly kind: "applied"; readonly entries: readonly Entry[] }
  /** A client began a linearizable read at the node. */
  | { readonly kind: "read-began"; readonly readId: ReadId }
  /** A read may proceed at `index`, or has failed if that is `none`. */
  | { readonly kind: "read-ended"; readonly readId: ReadId; readonly index: LogIndex }
  /** A client was told that its command is committed. */
  | { readonly kind: "acknowledged"; readonly id: EntryId };
