import { expected } from "@quorate/core";
import type { AbortSignalLike } from "@quorate/runtime";
import { type Disk, SerialQueue } from "@quorate/wal";
import { crc32c, encodeUtf8 } from "@quorate/wire";
import { lastNumberIn } from "./layout.ts";
import type { TargetScan } from "./rights.ts";

/** The name of the file. A directory that has only this file counts as empty. */
export const watchFileName = "instance.watched";

/** What the file needs from its instance. */
interface WatchFileDeps {
  /** Once it aborts, no change is accepted. */
  readonly signal: AbortSignalLike;
  /** Called if a write fails for another reason than the disk. */
  onBroken(error: unknown): void;
}

/** How many digits each number in the file has, so that a line covers the one that it overwrites. */
const digitCount = 16;

/**
 * The file in which an instance notes for how long it has watched a claim. The file is never synced, and
 * errors of the disk are ignored: an old line is still true, and a lost or damaged one only costs time.
 */
export class WatchFile {
  readonly #disk: Disk;
  readonly #setting: number;
  readonly #deps: WatchFileDeps;
  readonly #turns = new SerialQueue();
  /** What the file should hold. It is empty if there should be no file, and undefined at the start. */
  #line: string | undefined;
  #isQueued = false;

  /** `setting` is the checksum of the setting for the target. */
  constructor(disk: Disk, setting: number, deps: WatchFileDeps) {
    this.#disk = disk;
    this.#setting = setting;
    this.#deps = deps;
  }

  /**
   * Resolves with the milliseconds that an earlier process has noted for the newest claim of `scan`. That
   * is 0 once this process has called `write` or `clear`.
   */
  async read(scan: TargetScan): Promise<number> {
    if (this.#line !== undefined || this.#deps.signal.aborted) return 0;
    const { length } = this.#lineOf(scan, 0);
    const line = await this.#turns.take(() => this.#load(length)).catch(expected);
    if (typeof line !== "string") return 0;
    const forMs = Number(line.slice(0, digitCount));
    return forMs > 0 && line === this.#lineOf(scan, forMs) ? forMs : 0;
  }

  /** Notes that the newest claim of `scan` has been watched for `forMs`. Does not wait for the disk. */
  write(scan: TargetScan, forMs: number): void {
    this.#set(forMs > 0 ? this.#lineOf(scan, forMs) : "");
  }

  /** Removes the file. Does not wait for the disk. */
  clear(): void {
    this.#set("");
  }

  /** Resolves once the file is no longer in use. */
  idle(): Promise<void> {
    return this.#turns.take(async () => {});
  }

  /** The checksum covers the whole claim, since a target that was emptied or put back uses numbers again. */
  #lineOf(scan: TargetScan, forMs: number): string {
    const numbers = [Math.floor(forMs), lastNumberIn(scan), scan.claim?.writtenAt ?? 0];
    const covered = JSON.stringify([numbers, this.#setting, scan.isDamaged, scan.claim]);
    const fields = [...numbers, crc32c(encodeUtf8(covered, Infinity))];
    return `${fields.map((field) => String(field).padStart(digitCount, "0")).join(" ")}\n`;
  }

  #set(line: string): void {
    // An instance that stops aborts its calls of the target, which is no failure of the target.
    if (line === this.#line || this.#deps.signal.aborted) return;
    this.#line = line;
    if (this.#isQueued) return;
    this.#isQueued = true;
    const storing = this.#turns.take(() => {
      this.#isQueued = false;
      return this.#store(this.#line ?? "");
    });
    storing.catch(expected).catch((error: unknown) => this.#deps.onBroken(error));
  }

  async #load(length: number): Promise<string> {
    if (!(await this.#exists())) return "";
    const file = await this.#disk.open(watchFileName);
    try {
      return String.fromCodePoint(...(await file.read(0, length)));
    } finally {
      await file.close();
    }
  }

  async #store(line: string): Promise<void> {
    const [disk, exists] = [this.#disk, await this.#exists()];
    if (line === "") {
      if (exists) await disk.remove(watchFileName);
      return;
    }
    const file = await (exists ? disk.open(watchFileName) : disk.create(watchFileName));
    try {
      await file.write(0, [encodeUtf8(line, Infinity)]);
    } finally {
      await file.close();
    }
  }

  async #exists(): Promise<boolean> {
    return (await this.#disk.list()).includes(watchFileName);
  }
}
