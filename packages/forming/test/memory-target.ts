import { assert, RaftError } from "@quorate/core";
import { isPlainName } from "@quorate/wal";
import { type BackupFile, filesIn } from "../src/backup/layout.ts";
import type { BackupTarget } from "../src/backup/target.ts";

/** A backup target in memory. */
export class MemoryTarget implements BackupTarget {
  readonly files: Map<string, Uint8Array>;
  /** Called before each call takes effect, with the name of its file. It may delay the call, or fail it. */
  before: (method: keyof BackupTarget, name: string) => void | Promise<void> = () => {};

  /** Targets that share their `files` are one target, which some instances may fail to reach. */
  constructor(files: Map<string, Uint8Array> = new Map()) {
    this.files = files;
  }

  /** The newest comes first. */
  get backups(): readonly BackupFile[] {
    return filesIn(this.#listed).backups;
  }

  /** Makes all calls fail. */
  fail(): void {
    this.before = () => Promise.reject(new Error("no route"));
  }

  repair(): void {
    this.before = () => {};
  }

  /** Replaces the content of a file by what `change` makes of a copy. */
  change(name: string | undefined, change: (bytes: Uint8Array) => Uint8Array): void {
    const bytes = this.files.get(name ?? "");
    assert(name !== undefined && bytes !== undefined, "the file exists");
    this.files.set(name, change(bytes.slice()));
  }

  async list(): Promise<{ name: string; bytes: number }[]> {
    await this.before("list", "");
    // A directory lists no other files.
    return this.#listed.filter(({ name }) => /\.(json|snap|abandoned)$/.test(name));
  }

  async read(name: string, offset: number, length: number): Promise<Uint8Array> {
    await this.before("read", name);
    const bytes = this.files.get(name);
    if (bytes === undefined) throw new RaftError("storage_failed", "no such file");
    if (offset + length > bytes.length) {
      throw new RaftError("storage_failed", "the file is shorter");
    }
    return bytes.subarray(offset, offset + length);
  }

  async create(name: string, chunks: AsyncIterable<Uint8Array>, bytes: number): Promise<boolean> {
    assert(isPlainName(name), "a file of a target has a plain name");
    const content = new Uint8Array(bytes);
    let offset = 0;
    for await (const chunk of chunks) {
      content.set(chunk, offset);
      offset += chunk.length;
    }
    assert(offset === bytes, "a file has the announced length");
    await this.before("create", name);
    if (this.files.has(name)) return false;
    this.files.set(name, content);
    return true;
  }

  async remove(name: string): Promise<void> {
    await this.before("remove", name);
    this.files.delete(name);
  }

  get #listed(): { name: string; bytes: number }[] {
    return Array.from(this.files, ([name, { length }]) => ({ name, bytes: length }));
  }
}
