import { assert, isSafe, joinChunks, RaftError } from "@quorate/core";
import { type Disk, type DiskFile, isPlainName } from "../files/disk.ts";
import { MemoryFile, type SurvivesSector } from "./memory-file.ts";

/** One call that changes the disk, or makes a change durable. */
export interface DiskOperation {
  /** The number of this operation on its disk, counted from 1. */
  readonly number: number;
  readonly kind: "create" | "write" | "truncate" | "sync" | "rename" | "remove" | "sync-directory";
  /** The name of the file. For a rename it is the old name, and for the directory it is empty. */
  readonly name: string;
}

/**
 * What can go wrong with an operation:
 *
 * - `fail`: the operation rejects with `storage_failed`. A write is then half done. After a failed
 *   sync, the file's unsynced bytes will never be durable, however often it is synced again.
 * - `full`: the operation rejects with `disk_full`, and has done nothing.
 * - `kill-before` and `kill-after`: the process ends just before or just after the operation takes
 *   effect.
 */
export type DiskFault = "fail" | "full" | "kill-before" | "kill-after";

/** Something that was not synced when the power failed. */
export type UnsyncedPart =
  /** The `sector`-th 512 bytes of a file. */
  | { readonly kind: "sector"; readonly name: string; readonly sector: number }
  /** The length of a file. */
  | { readonly kind: "size"; readonly name: string }
  /** A name that was created, renamed or removed. */
  | { readonly kind: "name"; readonly name: string };

/** How a memory disk behaves. */
export interface MemoryDiskOptions {
  /**
   * The most bytes that all files may have together. What would exceed it rejects with `disk_full`.
   *
   * @default no limit
   */
  readonly capacityBytes?: number;
  /**
   * Whether overwriting takes as much space as writing, since the old bytes are freed only afterwards: as on
   * btrfs, ZFS, or XFS for a copied file.
   *
   * @default false
   */
  readonly copiesOnWrite?: boolean;
  /**
   * Whether a file that is removed while it is open keeps its name and its space until it is closed, and
   * cannot be opened, renamed or removed again: as on Windows with FAT.
   *
   * @default false
   * @internal
   */
  readonly delaysRemovals?: boolean;
}

/** A change of names that has not been synced. */
type NameChange =
  | { readonly kind: "create" | "remove"; readonly name: string; readonly file: MemoryFile }
  | {
      readonly kind: "rename";
      readonly name: string;
      readonly to: string;
      readonly file: MemoryFile;
    };

/**
 * A disk in memory that keeps no more than a real one promises (see `Disk`). One object is the disk
 * as one process sees it: `afterKill` and `afterPowerLoss` return what the next process finds. The
 * object itself stays as it was, so that many continuations can be tried from one point.
 *
 * As on Windows, an open file can be renamed or removed, but nothing can be renamed over it.
 */
export class MemoryDisk implements Disk {
  /** Called before every operation. Returns what goes wrong with it, if anything. */
  intercept: ((operation: DiskOperation) => DiskFault | undefined) | undefined;
  /** The maximum size of all files together, in bytes. It may be changed at any time. */
  capacityBytes: number;
  readonly copiesOnWrite: boolean;
  /** @internal */
  readonly opensTwice: boolean = true;
  /**
   * Whether a call that breaks the contract of `Disk` fails an assertion, and whether a sync of the directory
   * that follows a failed one succeeds without making any name durable. The simulator and our harnesses set
   * this. It is no default, since the tests of users may make such calls.
   *
   * @internal
   */
  isStrict: boolean = false;
  readonly #delaysRemovals: boolean;
  #operationCount = 0;
  #isDead = false;
  /** Set on a strict disk once a sync of the directory has failed. The next process starts without it. */
  #ignoresSyncOfNames = false;
  readonly #names = new Map<string, MemoryFile>();
  readonly #durableNames = new Map<string, MemoryFile>();
  #nameChanges: NameChange[] = [];
  /** How many handles each open file has. */
  readonly #handleCounts = new Map<MemoryFile, number>();
  /** The names of files that were removed while they were open, and still are. */
  readonly #pendingRemovals = new Map<MemoryFile, string>();

  /** An empty disk. */
  constructor(options: MemoryDiskOptions = {}) {
    this.capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
    this.copiesOnWrite = options.copiesOnWrite ?? false;
    this.#delaysRemovals = options.delaysRemovals ?? false;
  }

  /** How many operations there were. */
  get operationCount(): number {
    return this.#operationCount;
  }

  /** Whether the process was killed: then every call rejects with `storage_failed`. */
  get isDead(): boolean {
    return this.#isDead;
  }

  /** The total length of all files, in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (const file of this.#names.values()) bytes += file.size;
    return bytes;
  }

  /** What the next process finds if this one is killed: everything, synced or not. */
  afterKill(): MemoryDisk {
    const next = this.#emptyCopy();
    const copies = new Map<MemoryFile, MemoryFile>();
    const copyOf = (file: MemoryFile): MemoryFile =>
      copies.getOrInsertComputed(file, () => file.clone());
    for (const [name, file] of this.#names) next.#names.set(name, copyOf(file));
    for (const [name, file] of this.#durableNames) next.#durableNames.set(name, copyOf(file));
    next.#nameChanges = this.#nameChanges.map((change) => ({
      ...change,
      file: copyOf(change.file),
    }));
    for (const [file, name] of this.#pendingRemovals) {
      next.#change({ kind: "remove", name, file: copyOf(file) });
    }
    return next;
  }

  /** What the next process finds if the power fails: what was synced, and what `survives` of the rest. */
  afterPowerLoss(survives: (part: UnsyncedPart) => boolean): MemoryDisk {
    const next = this.#emptyCopy();
    const names = new Map(this.#durableNames);
    for (const change of this.#nameChanges) {
      if (survives({ kind: "name", name: change.name })) applyTo(names, change);
    }
    for (const [name, file] of names) {
      const survivesSector: SurvivesSector = (sector) => survives({ kind: "sector", name, sector });
      const left = file.afterPowerLoss(survivesSector, () => survives({ kind: "size", name }));
      next.#names.set(name, left);
      next.#durableNames.set(name, left);
    }
    return next;
  }

  /** The bytes of a file as a process reads them. The file must exist. */
  readFile(name: string): Uint8Array {
    const file = this.#names.get(name);
    assert(file !== undefined, `the file ${name} exists`);
    return file.read(0, file.size);
  }

  /** Sets the bytes of a file, durably, as damage or outside interference would. It need not exist. */
  writeFile(name: string, bytes: Uint8Array): void {
    const file = new MemoryFile();
    file.write(0, bytes);
    file.sync();
    this.#names.set(name, file);
    this.#durableNames.set(name, file);
  }

  async list(): Promise<readonly string[]> {
    this.#checkAlive();
    return [...this.#names.keys()];
  }

  async freeBytes(): Promise<number> {
    return Math.max(0, this.capacityBytes - this.bytes);
  }

  async create(name: string): Promise<DiskFile> {
    this.#checkNames(name);
    return this.#operate("create", name, () => {
      if (this.#names.has(name)) throw failed(`creating ${name}: the file exists`);
      const file = new MemoryFile();
      this.#change({ kind: "create", name, file });
      return this.#handle(name, file);
    });
  }

  async open(name: string): Promise<DiskFile> {
    this.#checkNames(name);
    this.#checkAlive();
    return this.#handle(name, this.#find(name));
  }

  async rename(from: string, to: string): Promise<void> {
    this.#checkNames(from, to);
    this.#operate("rename", from, () => {
      const file = this.#find(from);
      const replaced = this.#names.get(to);
      if (replaced !== undefined && this.#handleCounts.has(replaced)) {
        throw failed(`renaming ${from}: ${to} is open`);
      }
      this.#change({ kind: "rename", name: from, to, file });
    });
  }

  async remove(name: string): Promise<void> {
    this.#checkNames(name);
    this.#operate("remove", name, () => {
      const file = this.#find(name);
      const isDelayed = this.#delaysRemovals && this.#handleCounts.has(file);
      if (isDelayed) this.#pendingRemovals.set(file, name);
      else this.#change({ kind: "remove", name, file });
    });
  }

  async syncDirectory(): Promise<void> {
    const sync = (): void => {
      if (this.#ignoresSyncOfNames) return;
      for (const change of this.#nameChanges) applyTo(this.#durableNames, change);
      this.#nameChanges = [];
    };
    this.#operate("sync-directory", "", sync, () => {
      this.#ignoresSyncOfNames = this.isStrict;
    });
  }

  #emptyCopy(): MemoryDisk {
    const copy = new MemoryDisk(this);
    copy.isStrict = this.isStrict;
    return copy;
  }

  #demand(condition: boolean, claim: string): void {
    assert(condition || !this.isStrict, claim);
  }

  #checkNames(...names: readonly string[]): void {
    this.#demand(names.every(isPlainName), "a file of a disk has a plain name");
  }

  #handle(name: string, file: MemoryFile): DiskFile {
    let isOpen = true;
    this.#handleCounts.set(file, (this.#handleCounts.get(file) ?? 0) + 1);
    const check = (...sizes: readonly number[]): void => {
      this.#checkAlive();
      assert(isOpen, `the file ${name} is open`);
      this.#demand(sizes.every(isSafe), "offsets and lengths are whole numbers");
    };
    const write: DiskFile["write"] = async (offset, chunks) => {
      check(offset);
      const bytes = joinChunks(chunks);
      const put = (length: number): void => {
        this.#checkSpace(this.copiesOnWrite ? length : offset + length - file.size);
        file.write(offset, bytes.subarray(0, length));
      };
      this.#operate(
        "write",
        name,
        () => put(bytes.length),
        () => put(bytes.length >> 1),
      );
    };
    const sync: DiskFile["sync"] = async () => {
      check();
      this.#operate(
        "sync",
        name,
        () => file.sync(),
        () => file.failSync(),
      );
    };
    return {
      size: async () => {
        check();
        return file.size;
      },
      read: async (offset, length, spare) => {
        check(offset, length);
        this.#demand((spare?.length ?? length) >= length, "the spare memory is long enough");
        const bytes = file.read(offset, length);
        spare?.set(bytes);
        return spare?.subarray(0, bytes.length) ?? bytes;
      },
      write,
      sync,
      writeSynced: async (offset, chunks) => {
        await write(offset, chunks);
        await sync();
      },
      truncate: async (size) => {
        check(size);
        this.#operate("truncate", name, () => {
          this.#checkSpace(size - file.size);
          file.truncate(size);
        });
      },
      close: async () => {
        check();
        isOpen = false;
        this.#onClosed(file);
      },
    };
  }

  #onClosed(file: MemoryFile): void {
    const count = (this.#handleCounts.get(file) ?? 0) - 1;
    if (count > 0) {
      this.#handleCounts.set(file, count);
      return;
    }
    this.#handleCounts.delete(file);
    const name = this.#pendingRemovals.get(file);
    this.#pendingRemovals.delete(file);
    if (name !== undefined) this.#change({ kind: "remove", name, file });
  }

  /** Performs one operation, or lets it go wrong; `onFail` does what a failure leaves behind. */
  #operate<T>(kind: DiskOperation["kind"], name: string, effect: () => T, onFail?: () => void): T {
    this.#checkAlive();
    this.#operationCount++;
    const fault = this.intercept?.({ number: this.#operationCount, kind, name });
    if (fault === "kill-before") this.#die();
    if (fault === "full") throw full();
    if (fault === "fail") {
      onFail?.();
      throw failed(`${kind} ${name}: input/output error`);
    }
    const result = effect();
    if (fault === "kill-after") this.#die();
    return result;
  }

  #change(change: NameChange): void {
    applyTo(this.#names, change);
    this.#nameChanges.push(change);
  }

  #find(name: string): MemoryFile {
    const file = this.#names.get(name);
    if (file === undefined) throw failed(`${name}: there is no such file`);
    if (this.#pendingRemovals.has(file)) throw failed(`${name}: the file is being removed`);
    return file;
  }

  #checkSpace(growth: number): void {
    if (growth > 0 && this.bytes + growth > this.capacityBytes) throw full();
  }

  #checkAlive(): void {
    if (this.#isDead) this.#die();
  }

  #die(): never {
    this.#isDead = true;
    throw failed("the process was killed");
  }
}

function applyTo(names: Map<string, MemoryFile>, change: NameChange): void {
  if (change.kind === "create") {
    names.set(change.name, change.file);
  } else {
    if (names.get(change.name) === change.file) names.delete(change.name);
    if (change.kind === "rename") names.set(change.to, change.file);
  }
}

function failed(detail: string): RaftError {
  return new RaftError("storage_failed", detail);
}

function full(): RaftError {
  return new RaftError("disk_full", "there is no room on the disk");
}
