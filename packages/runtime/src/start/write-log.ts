import { at, type Entry, entryBytes, type HardState, newEntry, none } from "@quorate/core";
import { type Disk, openWal, type SnapshotMetadata, type Wal, type WalOptions } from "@quorate/wal";

/** What a new log holds. */
export interface LogContent {
  /** The snapshot that it begins after. At index 0, only its configuration and its members count. */
  readonly metadata: SnapshotMetadata;
  readonly content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /**
   * The entries of another group that follow, and the state at their end. All become committed, and changes
   * of members become entries that do nothing.
   */
  readonly tail?: { readonly entries: readonly Entry[]; readonly hardState: HardState } | undefined;
}

/** The size of a batch in the new log, in bytes. */
const batchBytesMax = 1024 * 1024;

/** Creates a log on an empty `disk`. If it rejects, as `openWal` does, part of the log may be there. */
export async function writeLog(
  disk: Disk,
  options: WalOptions,
  { metadata, content, tail }: LogContent,
): Promise<void> {
  const isAtStart = metadata.snapshot.index === none;
  if (!isAtStart) await storeSnapshot(disk, options, metadata, content);
  // If a snapshot was stored, opening makes the log begin after it.
  const { wal, snapshots } = await openWal(
    disk,
    isAtStart ? { ...options, start: metadata } : options,
  );
  try {
    if (tail !== undefined) await appendAll(wal, tail.entries, tail.hardState);
  } finally {
    await snapshots.close();
    await wal.close();
  }
}

async function storeSnapshot(
  disk: Disk,
  options: WalOptions,
  metadata: SnapshotMetadata,
  content: LogContent["content"],
): Promise<void> {
  const { wal, snapshots } = await openWal(disk, options);
  try {
    const writer = await snapshots.create(metadata);
    for await (const chunk of content) await writer.write(chunk);
    await writer.commit();
  } finally {
    await snapshots.close();
    await wal.close();
  }
}

async function appendAll(wal: Wal, entries: readonly Entry[], hardState: HardState): Promise<void> {
  for (let start = 0; start < entries.length;) {
    const end = batchEnd(entries, start);
    const batch = entries
      .slice(start, end)
      .map((entry) => (entry.kind === "conf-change" ? newEntry(entry, "no-op") : entry));
    const commitIndex = batch.at(-1)?.index ?? none;
    await wal.append({ entries: batch, hardState: { ...hardState, commitIndex } });
    start = end;
  }
  // The term of a snapshot's last entry may be older than the term that the node was in.
  await wal.append({ entries: [], hardState });
}

function batchEnd(entries: readonly Entry[], start: number): number {
  let bytes = entryBytes(at(entries, start));
  let end = start + 1;
  for (; end < entries.length; end++) {
    bytes += entryBytes(at(entries, end));
    if (bytes > batchBytesMax) break;
  }
  return end;
}
