import { buffer } from "node:stream/consumers";
import { connectStore } from "@quorate/client";
import type { Store } from "@quorate/coordinate";
import type { BackupTarget } from "@quorate/forming";
import { freePorts, newSecret } from "@quorate/node";
import { ProcessGroup } from "../../../../scripts/processes/group.ts";
import { type InstanceStoreOptions, type MemberStore, openStore } from "../../src/open-store.ts";

/** Any two values of different columns are together in some row. */
export const combinations = [
  ["function", "object", "thread", "direct", "insecure"],
  ["function", "folder", "no thread", "socket", "secret"],
  ["function", "none", "thread", "socket", "secret"],
  ["address", "object", "no thread", "socket", "insecure"],
  ["address", "folder", "thread", "direct", "secret"],
  ["address", "none", "no thread", "direct", "insecure"],
  ["local", "object", "thread", "socket", "secret"],
  ["local", "folder", "thread", "socket", "insecure"],
  ["local", "none", "no thread", "direct", "secret"],
] as const;

/** What `discover` and `backup` are, where the member runs, how it is called, and how it is secured. */
export type Combination = (typeof combinations)[number];

/** A file as a library lists it, which refers back to its bucket. */
interface StoredFile {
  readonly name: string;
  readonly bytes: number;
  readonly content: Buffer;
  readonly bucket: object;
}

function newTarget(): BackupTarget {
  const files = new Map<string, StoredFile>();
  return {
    list: async () => [...files.values()],
    read: async (name, offset, length) =>
      files.get(name)?.content.subarray(offset, offset + length) ?? new Uint8Array(),
    remove: async (name) => void files.delete(name),
    async create(name, chunks) {
      const content = await buffer(chunks);
      const file = { name, bytes: content.length, content, bucket: files };
      return !files.has(name) && files.set(name, file).has(name);
    },
  };
}

/** Opens an instance in an empty directory, and the store through which it is to be called. */
type Opener = (
  more?: Partial<InstanceStoreOptions>,
) => Promise<{ member: MemberStore; store: Store }>;

/** Returns an opener whose instances share their backup target, and are closed through `atEnd`. */
export function openerOf(
  [discovery, target, thread, way, security]: Combination,
  atEnd: (close: () => Promise<void>) => void,
): Opener {
  const processes = new ProcessGroup();
  atEnd(() => processes.close());
  const backup = { object: newTarget(), folder: processes.directory(), none: undefined }[target];
  const trust = security === "secret" ? { secret: newSecret() } : { insecure: true };
  return async (more) => {
    const [listen, dataDir] = [`127.0.0.1:${(await freePorts(1)).join()}`, processes.directory()];
    const discover = { function: async () => [listen], address: listen, local: "local" }[discovery];
    const member = await openStore({
      ...{ discover, listen, dataDir, backup, expect: 1, thread: thread === "thread" },
      ...{
        segmentBytes: 65_536,
        history: { bytesMax: 2 ** 24 },
        callTimeoutMs: 60_000,
        onError() {},
      },
      ...trust,
      ...more,
    });
    atEnd(() => member.close());
    if (way === "direct") return { member, store: member };
    const store = await connectStore({ endpoints: [`dir:${dataDir}`], timeoutMs: 60_000 });
    atEnd(() => store.close());
    return { member, store };
  };
}
