import { randomFillSync } from "node:crypto";
import { type Entry, newEntry, type Term } from "@quorate/core";
import { openWal, type Wal } from "@quorate/wal";
import { encodedEntryBytes, incarnationBytes } from "@quorate/wire";
import { openNodeDisk } from "@quorate/app";

/** Successive commands that one leader appended. */
export interface EntryRun {
  readonly term: Term;
  readonly count: number;
  /** The size of each command. */
  readonly bytes: number;
}

/** A log that no process is using, which will be written as a group would have written it. */
export interface PreparedLog {
  /** The id of the replica to which the log belongs, and the location of its files. */
  readonly id: number;
  readonly directory: string;
}

/** The end of a log, and the latest term that its node knows. */
export interface LogEnd {
  readonly term: Term;
  readonly lastIndex: number;
}

/** Each entry is preceded by its length. */
const lengthBytes = 4;
/** The maximum size of the commands that are written and synced together. */
const batchBytesMax = 1 << 20;
/** The maximum number of entries that are written and synced together. */
const batchCountMax = 10_000;

/** Finds the end of a log. */
export async function endOf(log: PreparedLog): Promise<LogEnd> {
  return withWal(log, async ({ hardState, lastIndex }) => ({ term: hardState.term, lastIndex }));
}

/**
 * Appends `stretches`, whose terms must not decrease. `isCommitted` means that the node knows that they are
 * committed; a majority must then get the same ones.
 */
export async function extendLog(
  log: PreparedLog,
  stretches: readonly EntryRun[],
  isCommitted: boolean,
): Promise<void> {
  await withWal(log, async (wal) => {
    for (const stretch of stretches) {
      for (const entries of batchesOf(stretch, wal.lastIndex + 1)) {
        await wal.append({ entries, hardState: hardStateAfter(wal, entries, isCommitted) });
      }
    }
  });
}

/** The entries of `stretch`, starting at `firstIndex`, in the batches in which they are written. */
export function* batchesOf(stretch: EntryRun, firstIndex: number): Generator<Entry[], void> {
  const { term, count, bytes } = stretch;
  const data = new Uint8Array(bytes).fill(7);
  const batchCount = Math.max(1, Math.min(batchCountMax, Math.floor(batchBytesMax / (bytes + 1))));
  for (let done = 0; done < count; done += batchCount) {
    yield Array.from({ length: Math.min(batchCount, count - done) }, (_, offset) =>
      newEntry({ term, index: firstIndex + done + offset }, "command", data),
    );
  }
}

/** The size of `stretch` in a log, starting at `firstIndex`, without the heads of batches. */
export function logBytesOf(stretch: EntryRun, firstIndex: number): number {
  let bytes = 0;
  for (const entries of batchesOf(stretch, firstIndex)) {
    for (const entry of entries) bytes += lengthBytes + encodedEntryBytes(entry);
  }
  return bytes;
}

function hardStateAfter(
  { hardState, lastIndex }: Wal,
  entries: readonly Entry[],
  isCommitted: boolean,
) {
  const { term, index } = entries.at(-1) ?? { term: hardState.term, index: lastIndex };
  const isNewTerm = term > hardState.term;
  return {
    term: isNewTerm ? term : hardState.term,
    vote: isNewTerm ? 0 : hardState.vote,
    commitIndex: isCommitted ? index : hardState.commitIndex,
  };
}

async function withWal<T>(log: PreparedLog, use: (wal: Wal) => Promise<T>): Promise<T> {
  const disk = await openNodeDisk(log.directory);
  const { wal, snapshots } = await openWal(disk, {
    identity: { clusterId: "default", nodeId: log.id },
    incarnation: randomFillSync(new Uint8Array(incarnationBytes)),
  });
  try {
    return await use(wal);
  } finally {
    await wal.close();
    await snapshots.close();
  }
}
