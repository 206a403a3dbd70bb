import { ignoreError, type LogIndex, none } from "@quorate/core";
import type { StoredSnapshot } from "@quorate/wal";
import type { Snapshotter } from "./snapshotter.ts";

/** From how many entries, or bytes of them, a new process restores a snapshot sooner than it applies them. */
const entryCountMin = 500;
const entryBytesMin = 1024 * 1024;
/** How large they must be beside the last snapshot, so that a large state is not written for each joiner. */
const shareMin = 1 / 4;

/** Takes a snapshot after the `newest`, if a node without a log would then catch up sooner. Never rejects. */
export async function prepareForJoiner(
  snapshotter: Pick<Snapshotter, "bytesAfter" | "compact" | "take">,
  newest: StoredSnapshot | undefined,
  appliedIndex: LogIndex,
): Promise<void> {
  const index = newest?.snapshot.index ?? none;
  const bytes = snapshotter.bytesAfter(index);
  const isLong = appliedIndex - index >= entryCountMin || bytes >= entryBytesMin;
  // After a start, the log in memory may reach back to the beginning again.
  snapshotter.compact();
  if (!isLong || bytes < shareMin * (newest?.contentBytes ?? 0)) return;
  // A failure is reported elsewhere, and the log will do.
  await snapshotter.take().catch(ignoreError);
}
