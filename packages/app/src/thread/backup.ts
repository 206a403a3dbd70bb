// A backup target that is an object of the user's stays on the application's thread. The member's thread
// calls it through the link, and hands over a file one chunk at a time, when the target asks for that.
import type { Link } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import type { BackupTarget } from "@quorate/forming";

type ListedFile = Awaited<ReturnType<BackupTarget["list"]>>[number];

/** What the member's thread calls on the application's. */
interface TargetProtocol {
  listBackups(): readonly ListedFile[];
  readBackup(name: string, offset: number, length: number): Uint8Array;
  createBackup(name: string, upload: number, bytes: number): boolean;
  removeBackup(name: string): void;
}

/** What the application's thread calls on the member's while it creates a file. */
interface UploadProtocol {
  /** Answers with undefined after the last chunk. */
  nextBackupChunk(upload: number): Uint8Array | undefined;
}

/** Lets the member's thread use `target`. */
export function serveTarget(link: Link, target: BackupTarget): void {
  const remote = link.remote<UploadProtocol>();
  async function* chunksOf(upload: number): AsyncGenerator<Uint8Array> {
    for (let chunk; (chunk = await remote.waitFor("nextBackupChunk", [upload])) !== undefined;) {
      yield chunk;
    }
  }
  link.serve<TargetProtocol>({
    listBackups: async () => {
      const files = await target.list();
      // A library's objects may refer to one another, and the link refuses a circle.
      return Array.isArray(files) ? files.map(plainFile) : files;
    },
    readBackup: ([name, offset, length]) => target.read(name, offset, length),
    createBackup: ([name, upload, bytes]) => target.create(name, chunksOf(upload), bytes),
    removeBackup: async ([name]) => {
      await target.remove(name);
    },
  });
}

function plainFile({ name, bytes }: ListedFile): ListedFile {
  return { name, bytes };
}

/** Returns the target that the other side of `link` serves. */
export function remoteTarget(link: Link): BackupTarget {
  const remote = link.remote<TargetProtocol>();
  const uploads = new Map<number, AsyncIterator<Uint8Array>>();
  let lastUpload = 0;
  link.serve<UploadProtocol>({
    async nextBackupChunk([upload]) {
      const chunks = uploads.get(upload);
      if (chunks === undefined) {
        throw new RaftError("closed", "create must read its chunks before it returns");
      }
      const next = await chunks.next();
      return next.done === true ? undefined : next.value;
    },
  });
  return {
    list: () => remote.waitFor("listBackups", []),
    read: (name, offset, length) => remote.waitFor("readBackup", [name, offset, length]),
    create(name, chunks, bytes) {
      const upload = ++lastUpload;
      uploads.set(upload, chunks[Symbol.asyncIterator]());
      const creating = remote.waitFor("createBackup", [name, upload, bytes]);
      return creating.finally(() => uploads.delete(upload));
    },
    remove: (name) => remote.waitFor("removeBackup", [name]),
  };
}
