import type { NodeId } from "@quorate/core";
import type { Replica } from "@quorate/runtime";
import type { GroupId } from "./ids.ts";

/** Where the copies of one group are, as far as this host knows now. All that routing needs. */
export interface GroupPlace {
  readonly id: GroupId;
  readonly name: string;
  /** The hosts that hold a copy, or are getting one. Empty once the group is removed. */
  readonly hosts: readonly NodeId[];
  /** The copy on this host, while it is open. It may still be joining, or have failed. */
  readonly copy: Replica<unknown, unknown> | undefined;
  /** Whether that copy may yet be replaced, since the group has not begun. No listener is told. */
  readonly isProvisional?: boolean;
  /** Calls `listener` whenever any of this changes, until the returned function is called. */
  onChange(listener: () => void): () => void;
}
