import { asError, assert, type NodeId, RaftError } from "@quorate/core";
import type { BackupTarget } from "@quorate/forming";
import { isPlainName } from "@quorate/wal";
import type { Draw } from "../../../../src/engine/draw.ts";
import { type Life, type Timeline, usPerMs } from "../../../../src/whole/ports/timeline.ts";

/**
 * The faults with which no write succeeds in time. An unreachable target never answers, and a late one stores
 * each file after its writer has given up.
 */
export const writeFaults = ["full", "unreachable", "refusing", "read-only", "late"] as const;

/** What can be wrong with the backup target. */
export type TargetFault = "slow" | (typeof writeFaults)[number];

/** All faults of the backup target. */
export const targetFaults: readonly TargetFault[] = ["slow", ...writeFaults];

/** Who watches the files of a target. */
export interface TargetObserver {
  stored(name: string, content: Uint8Array): void;
  removed(name: string): void;
  torn(name: string): void;
  emptied(): void;
  copied(source: this, names: readonly string[]): void;
}

/** How long a request and its answer each travel, in milliseconds: usually, and if the target is slow. */
const usualMs = 5;
const slowMs = 400;
/** How long a late write travels, in milliseconds. Its writer waits for 10 s. */
const lateMs = [11_000, 15_000, 40_000, 90_000];

/** A backup target, such as a bucket. A split of the network does not affect it. */
export class SimulatedTarget<Checker extends TargetObserver> {
  /** The value of `QUORATE_BACKUP`. Directories that are not mounted have the same one. */
  readonly setting: string;
  readonly checker: Checker;
  readonly #files = new Map<string, Uint8Array>();
  readonly #timeline: Timeline;
  readonly #draw: Draw;
  #fault: TargetFault | undefined;
  /** The computers that meet with the fault, or undefined if all do. */
  #affected: readonly NodeId[] | undefined;

  constructor(timeline: Timeline, draw: Draw, checker: Checker, setting: string) {
    this.#timeline = timeline;
    this.#draw = draw;
    this.checker = checker;
    this.setting = setting;
  }

  /** The names of all files. */
  get names(): string[] {
    return [...this.#files.keys()];
  }

  /** The names of the backups, the newest first. */
  get backupNames(): string[] {
    return this.names
      .filter((name) => name.endsWith(".snap"))
      .toSorted()
      .toReversed();
  }

  /** Replaces the present fault. The new one is met by the `affected` computers, or else by all. */
  setFault(fault: TargetFault | undefined, affected?: readonly NodeId[]): void {
    this.#fault = fault;
    this.#affected = affected;
  }

  /** Whether the target is slow or fails for the process with `life`. */
  isFaultyFor(life: Life): boolean {
    return this.#faultFor(life) !== undefined;
  }

  /** Whether a write of the process with `life` would succeed in time. */
  worksFor(life: Life): boolean {
    return (this.#faultFor(life) ?? "slow") === "slow";
  }

  /** Cuts off the second half of a file, or changes a byte of its state. */
  tear(name: string, how: "cut" | "changed"): void {
    const content = (this.#files.get(name) ?? new Uint8Array(0)).slice();
    const offset = content.length - 25;
    if (how === "changed") content[offset] = (content[offset] ?? 0) ^ 1;
    this.#files.set(name, how === "cut" ? content.subarray(0, content.length >> 1) : content);
    this.checker.torn(name);
  }

  /** Removes all files, as a person would. */
  empty(): void {
    this.#files.clear();
    this.checker.emptied();
  }

  /** Copies the files with these `names` from `source` into this target, which must be empty. */
  copy(source: SimulatedTarget<Checker>, names: readonly string[]): void {
    for (const [name, content] of source.#files) {
      if (names.includes(name)) this.#files.set(name, content);
    }
    this.checker.copied(source.checker, names);
  }

  /** Returns the target as the process with `life` calls it. */
  portOf(life: Life): BackupTarget {
    return {
      list: () =>
        this.#call(life, () =>
          Array.from(this.#files, ([name, { length }]) => ({ name, bytes: length }))
            // A directory lists no other files.
            .filter(({ name }) => /\.(json|q?snap|abandoned)$/.test(name)),
        ),
      read: (name, offset, length) =>
        this.#call(life, () => {
          const content = this.#files.get(name);
          if (content === undefined) throw new RaftError("storage_failed", "there is no such file");
          if (offset + length > content.length) {
            throw new RaftError("storage_failed", "the file is shorter");
          }
          return content.subarray(offset, offset + length);
        }),
      create: async (name, chunks, bytes) => {
        assert(isPlainName(name), "a file of a target has a plain name");
        const content = new Uint8Array(bytes);
        let offset = 0;
        for await (const chunk of chunks) {
          content.set(chunk, offset);
          offset += chunk.length;
        }
        assert(offset === bytes, "a file has the announced length");
        return this.#create(name, content, life);
      },
      remove: (name) =>
        this.#call(life, () => {
          if (this.#faultFor(life) === "read-only") throw new Error("access is denied");
          if (this.#files.delete(name)) this.checker.removed(name);
        }),
    };
  }

  #faultFor({ node }: Life): TargetFault | undefined {
    return this.#affected?.includes(node) === false ? undefined : this.#fault;
  }

  #create(name: string, content: Uint8Array, life: Life): Promise<boolean> {
    const store = (): boolean => {
      if (this.#faultFor(life) === "read-only") throw new Error("access is denied");
      if (this.#files.has(name)) return false;
      if (this.#faultFor(life) === "full") throw new Error("there is no space left");
      this.#files.set(name, content);
      this.checker.stored(name, content);
      return true;
    };
    return this.#call(life, store, this.#faultFor(life) === "late" ? this.#draw.pick(lateMs) : 0);
  }

  /** A request that is on its way takes effect even if its process ends. */
  #call<Result>(life: Life, work: () => Result, extraMs = 0): Promise<Result> {
    const timeline = this.#timeline;
    const delayUs = (this.#faultFor(life) === "slow" ? slowMs : usualMs) * usPerMs;
    return new Promise((resolve, reject) => {
      if (this.#faultFor(life) === "unreachable" || !life.isAlive) return;
      timeline.add(delayUs + extraMs * usPerMs, "world", () => {
        try {
          if (this.#faultFor(life) === "refusing") throw new Error("the connection was refused");
          const result = work();
          timeline.add(delayUs, "call", () => resolve(result), life);
        } catch (error) {
          timeline.add(delayUs, "call", () => reject(asError(error)), life);
        }
      });
    });
  }
}
