// The frames that an episode loses on purpose, to decide who has which entries. Heartbeats and calls still arrive.
import type { LogIndex } from "@quorate/core";
import { decodeBatch, type Frame } from "@quorate/wire";

/** Whether `frame` has an entry after `index` that changes the members. */
export function hasChangeAfter({ type, payload }: Frame, index: LogIndex): boolean {
  if (type !== "raft") return false;
  return decodeBatch(payload).some(
    (message) =>
      message.kind === "append-entries" &&
      message.entries.some((entry) => entry.kind === "conf-change" && entry.index > index),
  );
}

/** Whether `frame` has entries for a log that ends at `index`. Others are rejected, which tells where it ends. */
export function extendsLog({ type, payload }: Frame, index: LogIndex): boolean {
  if (type !== "raft") return false;
  return decodeBatch(payload).some(
    (message) =>
      message.kind === "append-entries" &&
      message.entries.length > 0 &&
      message.prev.index <= index,
  );
}
