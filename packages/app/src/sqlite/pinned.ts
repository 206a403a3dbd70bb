import { type FileHandle, open } from "node:fs/promises";
import { DatabaseSync } from "node:sqlite";
import { assert, RaftError } from "@quorate/core";
import type { PinnedState } from "@quorate/runtime";
import type { Checkpoints } from "./checkpoints.ts";
import { numberOf } from "./sizes.ts";

const chunkBytes = 256 * 1024;
/** The lengths of the header of a `-wal` file, and of the header before each page in it, which has its number. */
const headerBytes = { file: 32, frame: 24 };

/**
 * Pins the database at `path`, which is open as `file`, without a copy. A read transaction keeps the `-wal` file
 * from beginning anew, and checkpoints from passing it. So the state is the file, with the pages that the `-wal` file
 * has up to that transaction laid over it, and whatever a checkpoint writes meanwhile is among those pages.
 * `giveBack` is called when `file` is no longer needed.
 */
export async function pinPages(
  path: string,
  file: FileHandle,
  giveBack: () => Promise<unknown>,
  checkpoints: Checkpoints,
): Promise<PinnedState> {
  const removeReader = checkpoints.addReader();
  let reader: DatabaseSync | undefined;
  let opened: FileHandle | undefined;
  const release = async (): Promise<void> => {
    reader?.close();
    removeReader();
    await Promise.all([opened?.close(), giveBack()]);
  };
  try {
    const wal = (opened = await open(`${path}-wal`, "r"));
    reader = new DatabaseSync(path, { readOnly: true, timeout: 1000 });
    reader.exec("BEGIN; SELECT count(*) FROM sqlite_schema");
    const { log, left } = checkpoints.pages();
    assert(log >= 0, "SQLite tells the length of the -wal file");
    const pageBytes = numberOf(reader, "page_size");
    const bytes = pageBytes * numberOf(reader, "page_count");
    return {
      async *chunks() {
        const places = await placesIn(wal, pageBytes, log - left, log);
        for (let start = 0; start < bytes; start += chunkBytes) {
          // The file may end before pages that are in the `-wal` file, or are free.
          const chunk = Buffer.alloc(Math.min(chunkBytes, bytes - start));
          await file.read(chunk, 0, chunk.length, start);
          for (let at = 0; at < chunk.length; at += pageBytes) {
            const place = places.get((start + at) / pageBytes + 1);
            if (place !== undefined) await fill(chunk.subarray(at, at + pageBytes), wal, place);
          }
          if (!reader?.isOpen) throw new RaftError("aborted", "the copy is no longer needed");
          yield chunk;
        }
      },
      release,
    };
  } catch (error) {
    await release();
    throw error;
  }
}

/** `pinned`, whose chunks begin once `prepare` has succeeded. */
export function preparedBy(prepare: () => Promise<void>, pinned: PinnedState): PinnedState {
  let preparing: Promise<void> | undefined;
  return {
    async *chunks() {
      await (preparing ??= prepare().catch((error: unknown) => {
        preparing = undefined;
        throw error;
      }));
      yield* pinned.chunks();
    },
    release: () => pinned.release(),
  };
}

/** For the number of each page in the frames from `first` to before `end`, where its last version is in `wal`. */
async function placesIn(
  wal: FileHandle,
  pageBytes: number,
  first: number,
  end: number,
): Promise<Map<number, number>> {
  const [places, frameBytes] = [new Map<number, number>(), headerBytes.frame + pageBytes];
  const buffer = Buffer.alloc((chunkBytes / pageBytes) * frameBytes);
  for (let frame = first; frame < end; frame += chunkBytes / pageBytes) {
    const frames = buffer.subarray(0, (end - frame) * frameBytes);
    const start = headerBytes.file + frame * frameBytes;
    await fill(frames, wal, start);
    for (let at = 0; at < frames.length; at += frameBytes) {
      places.set(frames.readUint32BE(at), start + at + headerBytes.frame);
    }
  }
  return places;
}

async function fill(bytes: Uint8Array, wal: FileHandle, position: number): Promise<void> {
  const { bytesRead } = await wal.read(bytes, 0, bytes.length, position);
  if (bytesRead < bytes.length) throw new Error("the -wal file of the database was cut short");
}
