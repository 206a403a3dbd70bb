/**
 * Proves that a process on this machine has ended.
 *
 * That a process id is unused proves something only about a process that ran here, and nothing that the
 * kernel shows tells "here" from a virtual machine that was resumed from the same snapshot. So each process
 * draws a name, and registers it in a file that only its own machine has. The file has a fixed number of
 * slots, so it needs no cleaning; a name that is overwritten can no longer be proved to be gone.
 *
 * A slot has a digest of the name and the scope, the process id, and a process group that must end as well.
 *
 * @module
 */
import { createHash, randomBytes } from "node:crypto";
import { closeSync, constants, fstatSync, openSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { ignoreError } from "@quorate/core";
import { isUnused, type ProcessTable, processTable } from "./process-table.ts";

const slotCount = 4096;
const digestBytes = 24;
const pidOffset = digestBytes;
const groupOffset = pidOffset + 4;
const slotBytes = groupOffset + 4;
/** How many names are drawn to find a slot whose process has ended. */
const drawCountMax = 8;
const unknownGroup = -1;
const namePattern = /^([1-9]\d{0,8})-(\d{1,15})-([0-9a-f]{16})$/;

/** The name of this process, and what it can see of others with its user, machine and namespaces. */
export class LocalProcesses {
  readonly self: string;
  readonly #table: ProcessTable | undefined;
  /** Stays open, so that `outlivedBy` cannot fail for want of a descriptor. */
  readonly #file: number | undefined;

  constructor(table: ProcessTable | undefined) {
    this.#table = table;
    this.#file = table === undefined ? undefined : openSlots(table.directory);
    const draw = (): string =>
      `${process.pid}-${table?.start ?? 0}-${randomBytes(8).toString("hex")}`;
    const isFree = (name: string): boolean => {
      const pid = this.#read(name).readInt32LE(pidOffset);
      return pid <= 0 || isUnused(pid);
    };
    let name = draw();
    for (let count = 1; count < drawCountMax && !isFree(name); count++) name = draw();
    this.self = name;
    this.outlivedBy("nothing");
  }

  /** "unknown" for a process that did not run here, and for any text that is no name. */
  stateOf(name: string): "running" | "gone" | "unknown" {
    const [, pid, start] = namePattern.exec(name) ?? [];
    if (pid === undefined || this.#table === undefined) return "unknown";
    const hasEnded = this.#table.hasEnded(Number(pid), Number(start));
    // Only now: a process changes its slot for as long as it runs.
    const slot = this.#read(name);
    if (!this.#digestOf(name).equals(slot.subarray(0, digestBytes))) return "unknown";
    const group = slot.readInt32LE(groupOffset);
    return hasEnded && (group === 0 || (group > 1 && isUnused(-group))) ? "gone" : "running";
  }

  /**
   * From now on, this process is gone only once the process group `group` has ended too; with "unknown",
   * never. Throws what the file system does, if others might then think otherwise.
   */
  outlivedBy(group: number | "unknown" | "nothing"): void {
    if (this.#file === undefined) return;
    const slot = Buffer.alloc(slotBytes);
    this.#digestOf(this.self).copy(slot);
    slot.writeInt32LE(process.pid, pidOffset);
    if (group !== "nothing") {
      slot.writeInt32LE(group === "unknown" ? unknownGroup : group, groupOffset);
    }
    try {
      writeSync(this.#file, slot, 0, slotBytes, positionOf(this.self));
    } catch (error) {
      // In a full file system, the process was never registered.
      if (this.stateOf(this.self) !== "unknown") throw error;
    }
  }

  /** Zeros if it cannot be read. */
  #read(name: string): Buffer {
    const slot = Buffer.alloc(slotBytes);
    try {
      if (this.#file !== undefined) readSync(this.#file, slot, 0, slotBytes, positionOf(name));
    } catch (error) {
      ignoreError(error);
      slot.fill(0);
    }
    return slot;
  }

  #digestOf(name: string): Buffer {
    const text = `${name} ${this.#table?.scope ?? ""}`;
    return createHash("sha256").update(text).digest().subarray(0, digestBytes);
  }
}

const shared: unique symbol = Symbol.for("quorate.localProcesses.1");

/** The one that all copies of the library in this thread share. Its first use registers the process. */
export function localProcesses(): LocalProcesses {
  const holder: typeof globalThis & { [shared]?: LocalProcesses } = globalThis;
  return (holder[shared] ??= new LocalProcesses(processTable()));
}

function positionOf(name: string): number {
  return (Number.parseInt(name.slice(-4), 16) % slotCount) * slotBytes;
}

/** Undefined unless it is a file that only this user can write. */
function openSlots(directory: string): number | undefined {
  try {
    const user = process.geteuid?.();
    const { O_RDWR, O_CREAT, O_NOFOLLOW } = constants;
    const path = join(directory, `quorate-processes-${user ?? 0}`);
    const file = openSync(path, O_RDWR | O_CREAT | O_NOFOLLOW, 0o600);
    const stat = fstatSync(file);
    const isOwn = user === undefined || (stat.uid === user && (stat.mode & 0o022) === 0);
    if (stat.isFile() && stat.nlink === 1 && isOwn) return file;
    closeSync(file);
  } catch (error) {
    // Without it, a process counts until its lease ends.
    ignoreError(error);
  }
  return undefined;
}
