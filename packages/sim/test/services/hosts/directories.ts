import type { Disks } from "@quorate/host";
import { allEnded, type Disk } from "@quorate/runtime";
import { guardedDisk } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { Violation } from "../../../src/checking/checker.ts";
import type { Boot, Crash } from "../../../src/whole/computers/computer.ts";
import { TimedDisk } from "../../../src/whole/ports/timed-disk.ts";
import type { Timeline } from "../../../src/whole/ports/timeline.ts";

/** The directories of one computer, which outlast its processes. */
export class Directories {
  /** Has an empty file for each directory, so that creating and removing one can fail like any other call. */
  root: MemoryDisk = new MemoryDisk();
  readonly #contents = new Map<string, MemoryDisk>();
  readonly #copiesOnWrite: boolean;
  #freeBytes = Number.POSITIVE_INFINITY;

  constructor(copiesOnWrite: boolean) {
    this.#copiesOnWrite = copiesOnWrite;
  }

  /** The files in a directory, which need not exist. */
  contentsOf(name: string): MemoryDisk {
    return this.#contents.get(name) ?? this.empty(name);
  }

  /** Loses the files in a directory. */
  empty(name: string): MemoryDisk {
    const memory = new MemoryDisk({
      capacityBytes: this.#freeBytes,
      copiesOnWrite: this.#copiesOnWrite,
      delaysRemovals: true,
    });
    this.#contents.set(name, memory);
    return memory;
  }

  /** Loses a directory for good. Only while no process runs. */
  async lose(name: string): Promise<void> {
    this.#contents.delete(name);
    await allEnded([this.root.remove(name), this.root.syncDirectory()]);
  }

  /** Lets each directory grow by `freeBytes` from now on. */
  setFreeSpace(freeBytes: number): void {
    this.#freeBytes = freeBytes;
    for (const memory of this.#contents.values()) memory.capacityBytes = memory.bytes + freeBytes;
  }

  /** Gives each directory this much more free space. */
  grow(bytes: number): void {
    this.#freeBytes += bytes;
    for (const memory of this.#contents.values()) memory.capacityBytes += bytes;
  }

  /** Leaves what survives the end of a process. */
  end(leftOf: Crash["leftOf"]): void {
    this.root = leftOf(this.root);
    for (const [name, memory] of this.#contents) this.#contents.set(name, leftOf(memory));
  }
}

/** The directories as one process has them: every call takes time, and may fail or be its last. */
export class TimedDisks implements Disks {
  /** Is called before a directory is removed. */
  onRemove: (name: string) => void = () => {};
  readonly #directories: Directories;
  readonly #timed: (memory: MemoryDisk) => TimedDisk;
  readonly #broken: (error: unknown) => void;
  readonly #root: TimedDisk;
  /** Syncs the root. As on a real host, all syncs fail once one has. */
  readonly #guardedRoot: Disk;
  readonly #opened = new Map<string, TimedDisk>();

  constructor(
    directories: Directories,
    timeline: Timeline,
    { life, diskDeps }: Boot,
    broken: (error: unknown) => void,
  ) {
    this.#directories = directories;
    this.#broken = broken;
    let callCount = 0;
    const latency: typeof diskDeps.latency = (call, _, bytes) =>
      diskDeps.latency(call, ++callCount, bytes);
    this.#timed = (memory) => new TimedDisk(memory, timeline, life, { ...diskDeps, latency });
    this.#root = this.#timed(directories.root);
    this.#guardedRoot = guardedDisk(this.#root);
  }

  /** How many calls are in progress, and how many files are open. */
  get useCount(): number {
    return this.#all.reduce((sum, disk) => sum + disk.callCount + disk.openCount, 0);
  }

  /** Completes each call in progress, with or without any effect. Used at the moment of a crash. */
  finish(takesEffect: Crash["takesEffect"]): void {
    for (const disk of this.#all) disk.finish(takesEffect);
  }

  /** Like the real disks, this makes the names durable that an earlier process has left unsynced. */
  async list(): Promise<readonly string[]> {
    await this.#directories.root.syncDirectory();
    return this.#root.list();
  }

  async open(name: string): Promise<Disk> {
    this.#checkUnused(name, "opened");
    if (!(await this.#root.list()).includes(name)) {
      this.#directories.empty(name);
      await (await this.#root.create(name)).close();
    }
    await this.#guardedRoot.syncDirectory();
    const disk = this.#timed(this.#directories.contentsOf(name));
    this.#opened.set(name, disk);
    return disk;
  }

  async remove(name: string): Promise<void> {
    this.#checkUnused(name, "removed");
    this.onRemove(name);
    if ((await this.#root.list()).includes(name)) await this.#root.remove(name);
    await this.#guardedRoot.syncDirectory();
  }

  get #all(): readonly TimedDisk[] {
    return [this.#root, ...this.#opened.values()];
  }

  #checkUnused(name: string, how: string): void {
    const { callCount = 0, openCount = 0 } = this.#opened.get(name) ?? {};
    if (callCount + openCount === 0) return;
    const use = `${callCount} calls and ${openCount} open files`;
    this.#broken(new Violation("contract", `the directory ${name} is ${how} despite ${use}`));
  }
}
