// A backup can go straight from the state machine to a connection. A copy on the member's disk could fill that
// disk, and the receiver would hear nothing until the copy was complete.
import { assert } from "@quorate/core";
import type { Disk, DiskFile } from "@quorate/wal";
import { Pipe } from "../time/pipe.ts";
import { type BackupOptions, backUpTo } from "../inner/replica.ts";

/**
 * Begins a backup of `replica`, and returns the pipe from which the bytes of its file are read. A read rejects
 * as `backUpReplica` does. Failing the pipe ends the backup.
 */
export function pipeBackup(replica: object, options: BackupOptions): Pipe {
  const pipe = new Pipe();
  backUpTo(replica, diskInto(pipe), options).then(
    () => pipe.end(),
    (error: unknown) => pipe.fail(error),
  );
  return pipe;
}

/** A disk for one snapshot, whose writer only ever appends to its file. */
function diskInto(pipe: Pipe): Disk {
  let size = 0;
  const file: DiskFile = {
    write(offset, chunks) {
      assert(offset === size, "a snapshot is written from its beginning to its end");
      // The writer uses its chunks again, so they are copied.
      const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
      for (const chunk of chunks) {
        bytes.set(chunk, size - offset);
        size += chunk.length;
      }
      return pipe.write(bytes);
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
