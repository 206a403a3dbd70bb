import { ignoreError, none } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";

/** From how many entries, or bytes of them, a new process restores a snapshot sooner than it applies them. */
const entryCountMin = 500;
const entryBytesMin = 1024 * 1024;
/** How large they must be beside the last snapshot, so that a large state is not written for each joiner. */
const shareMin = 1 / 4;

/** Takes a snapshot after the newest, if a node without a log would then catch up sooner. Never rejects. */
export async function prepareForJoiner({
  node,
  store,
  snapshots,
}: ComponentsWith<"snapshots">): Promise<void> {
  const { newest } = store;
  const index = newest?.snapshot.index ?? none;
  const bytes = snapshots.compactor.bytesAfter(index);
  const isLong = node.appliedIndex - index >= entryCountMin || bytes >= entryBytesMin;
  // After a start, the log in memory may reach back to the beginning again.
  snapshots.compactor.compact();
  if (!isLong || bytes < shareMin * (newest?.contentBytes ?? 0)) return;
  // A failure is reported elsewhere, and the log will do.
  await snapshots.snapshotter.take().catch(ignoreError);
}
