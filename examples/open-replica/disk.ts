import fs from "node:fs/promises";
import { join } from "node:path";
import { type Disk, type DiskFile, RaftError } from "quorate";

function failed(cause: Error): never {
  throw new RaftError("storage_failed", cause.message, { cause });
}

function fullOrFailed(cause: NodeJS.ErrnoException): never {
  if (cause.code !== "ENOSPC" && cause.code !== "EDQUOT") failed(cause);
  throw new RaftError("disk_full", cause.message, { cause });
}

/** Returns a disk that keeps its files in `folder`, which must exist. */
export function folderDisk(folder: string): Disk {
  return {
    opensTwice: true,
    list: () => fs.readdir(folder).catch(failed),
    create: (name) => fs.open(join(folder, name), "wx+", 0o600).then(fileOf, fullOrFailed),
    open: (name) => fs.open(join(folder, name), "r+").then(fileOf, failed),
    rename: (from, to) => fs.rename(join(folder, from), join(folder, to)).catch(fullOrFailed),
    remove: (name) => fs.unlink(join(folder, name)).catch(failed),
    async syncDirectory() {
      if (process.platform === "win32") return; // Windows cannot sync a directory.
      const handle = await fs.open(folder).catch(failed);
      try {
        await handle.sync().catch(failed);
      } finally {
        await handle.close().catch(failed);
      }
    },
  };
}

function fileOf(handle: fs.FileHandle): DiskFile {
  const file: DiskFile = {
    size: () => handle.stat().then(({ size }) => size, failed),
    async read(offset, length) {
      const bytes = new Uint8Array(length);
      for (let done = 0; done < length;) {
        const { bytesRead } = await handle
          .read(bytes, done, length - done, offset + done)
          .catch(failed);
        if (bytesRead === 0) return bytes.subarray(0, done);
        done += bytesRead;
      }
      return bytes;
    },
    async write(offset, chunks) {
      const bytes = Buffer.concat(chunks);
      for (let done = 0; done < bytes.length;) {
        const wrote = await handle
          .write(bytes, done, bytes.length - done, offset + done)
          .catch(fullOrFailed);
        done += wrote.bytesWritten;
      }
    },
    // A failed sync is final even on a full disk, since the system may have dropped the data.
    sync: () => handle.datasync().catch(failed),
    writeSynced: (offset, chunks) => file.write(offset, chunks).then(() => file.sync()),
    truncate: (size) => handle.truncate(size).catch(fullOrFailed),
    close: () => handle.close().catch(failed),
  };
  return file;
}
