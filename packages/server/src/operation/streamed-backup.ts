// A backup goes straight from the state machine to the connection. A copy on the member's disk could fill that
// disk, and the client would hear nothing until the copy was complete.
import { once } from "node:events";
import { PassThrough } from "node:stream";
import { assert, ignoreError, isError } from "@quorate/core";
import { type AbortSignalLike, backUpTo, type Disk, type DiskFile } from "@quorate/runtime";
import type { OperatedReplica } from "../http/admin-calls.ts";
import type { StreamedBody } from "../http/answer.ts";

/**
 * Begins a backup of `replica`, and resolves with its file once that has a first byte. Until then it rejects as
 * `backUpReplica` does. After a later failure, the chunks end with the error.
 */
export async function streamBackup(
  replica: OperatedReplica,
  signal: AbortSignalLike,
): Promise<StreamedBody> {
  const file = new PassThrough().on("error", ignoreError);
  backUpTo(replica, diskInto(file), { signal }).then(
    () => file.end(),
    (error: unknown) => file.destroy(isError(error) ? error : new Error(String(error))),
  );
  await once(file, "readable");
  return { bytes: undefined, chunks: file, close: async () => void file.destroy() };
}

/** A disk for one snapshot, whose writer only ever appends to its file. */
function diskInto(stream: PassThrough): Disk {
  const closed = new AbortController();
  stream.once("close", () => closed.abort());
  let size = 0;
  const file: DiskFile = {
    async write(offset, chunks) {
      assert(offset === size, "a snapshot is written from its beginning to its end");
      // The writer uses its chunks again, so they are copied.
      const bytes = Buffer.concat(chunks);
      size += bytes.length;
      if (!stream.write(bytes)) await once(stream, "drain", { signal: closed.signal });
    },
    size: async () => size,
    sync: nothing,
    close: nothing,
    read: unused,
    writeSynced: unused,
    truncate: unused,
  };
  return {
    create: async () => file,
    list: async () => [],
    rename: nothing,
    remove: nothing,
    syncDirectory: nothing,
    open: unused,
  };
}

async function nothing(): Promise<void> {}

async function unused(): Promise<never> {
  assert(false, "the writer of a snapshot only appends");
}
