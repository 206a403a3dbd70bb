import { ignoreError } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import { allEnded, Scope } from "@quorate/runtime";
import type { Connection } from "./connection.ts";
import { isHarmless } from "./faults.ts";
import { numberOf } from "./sizes.ts";
import { threads } from "./threads.ts";

/**
 * A checkpoint begins when the `-wal` file has `due` pages, and commands wait for one of `few` at most. If no thread
 * has made one by `overdue` pages, the event loop does. Free pages are returned in steps of `freed`.
 */
const pageCounts = { due: 4000, few: 500, overdue: 40_000, freed: 256 };
/** How many checkpoints run beside the commands, before one for which they wait. */
const passCountMax = 3;
/** How long commands wait for a thread, in milliseconds. It may be busy with other databases. */
const holdMsMax = 500;
/** The pause before free pages are returned, and before a checkpoint is repeated, in milliseconds. */
const pauseMs = 1000;

const clock = new UnfakedClock();

/** Keeps one database file and its `-wal` file small, by checkpoints and by returning free pages to the system. */
export class Checkpoints {
  /** Is pending while commands must wait. */
  hold: Promise<unknown> | undefined;
  /** Ends when the file is closed. */
  readonly scope: Scope = new Scope(clock);
  commitCount = 0;
  readonly #connection: Connection;
  readonly #path: string;
  readonly #fail: (cause: unknown) => void;
  /** How many scans and pinned states read the database. No checkpoint can pass them. */
  #readerCount = 0;
  #running: Promise<void> | undefined;
  #isTidying = false;
  #isTidyingDue = false;
  /** How many pages were returned since the file last shrank. */
  #freedCount = 0;

  /** `fail` gets an error after which writes may be lost. */
  constructor(connection: Connection, path: string, fail: (cause: unknown) => void) {
    this.#connection = connection;
    this.#path = path;
    this.#fail = (cause) => (isHarmless(cause) ? ignoreError(cause) : fail(cause));
    this.#tidySoon();
  }

  onCommit(): void {
    this.#tidySoon();
    // To ask SQLite takes as long as a small commit.
    if (this.commitCount++ % 4 === 0 && this.#isDue()) void this.#begin();
  }

  /** Makes commands wait until `step` has ended, or for `holdMsMax`. */
  async holdFor(step: Promise<unknown>): Promise<void> {
    const hold = Promise.all([this.hold, this.scope.within(holdMsMax, allEnded([step]))]);
    await (this.hold = hold);
    if (this.hold === hold) this.hold = undefined;
  }

  /** Notes a read transaction, until the returned function is called. */
  addReader(): () => void {
    this.#readerCount += 1;
    return () => {
      this.#readerCount -= 1;
      this.#tidySoon();
    };
  }

  /** How many pages the `-wal` file has, and how many of them the database lacks. */
  pages(): { readonly log: number; readonly left: number } {
    const { log, checkpointed } = this.#connection.own("PRAGMA wal_checkpoint(NOOP)").get() ?? {};
    return { log: Number(log), left: Number(log) - Number(checkpointed) };
  }

  /** Ends all work, and leaves little to the checkpoint that SQLite makes when it closes the file. */
  async finish(): Promise<void> {
    this.scope.stop();
    await this.#running;
    if (this.pages().left > pageCounts.few) await this.#pass();
  }

  #isDue(): boolean {
    return this.#isFree() && this.#running === undefined && this.pages().log >= pageCounts.due;
  }

  #isFree(): boolean {
    return this.scope.isRunning && this.#readerCount === 0;
  }

  #begin(): Promise<void> {
    return (this.#running ??= this.#checkpoint()
      .catch(async (error: unknown) => {
        this.#fail(error);
        await this.scope.sleep(pauseMs, { keepAlive: false });
        this.#tidySoon();
        if (this.#isFree() && this.pages().left > pageCounts.overdue) this.#checkpointHere();
      })
      .catch(this.#fail)
      .finally(() => (this.#running = undefined)));
  }

  /**
   * SQLite begins the `-wal` file anew only after a checkpoint has reached its end, which a steady load prevents.
   * So each pass takes what was written during the one before, and commands wait for the last.
   */
  async #checkpoint(): Promise<void> {
    for (let count = 0; count < passCountMax && this.pages().left > pageCounts.few; count++) {
      await this.#pass();
    }
    if (!this.#isFree() || this.pages().left === 0) return;
    const last = this.#pass();
    await this.holdFor(last);
    await last;
  }

  #pass(): Promise<unknown> {
    return threads.checkpoints.run({ kind: "checkpoint", path: this.#path });
  }

  /** Empties the `-wal` file, unless somebody reads it. This needs neither a thread nor a descriptor. */
  #checkpointHere(): void {
    const { database } = this.#connection;
    const timeoutMs = numberOf(database, "busy_timeout");
    try {
      database.exec("PRAGMA busy_timeout = 0; PRAGMA wal_checkpoint(TRUNCATE)");
    } finally {
      database.exec(`PRAGMA busy_timeout = ${timeoutMs}`);
    }
  }

  #tidySoon(): void {
    this.#isTidyingDue = true;
    if (!this.#isTidying) void this.#tidyWhileDue();
  }

  async #tidyWhileDue(): Promise<void> {
    this.#isTidying = true;
    do {
      await this.scope.sleep(pauseMs, { keepAlive: false });
      this.#isTidyingDue = false;
      await this.#tidy().catch(this.#fail);
    } while (this.#isTidyingDue && this.scope.isRunning);
    this.#isTidying = false;
  }

  /** Returns free pages in short steps, and makes a checkpoint that no later commit may come to begin. */
  async #tidy(): Promise<void> {
    const { database } = this.#connection;
    for (;;) {
      await (this.#isDue() ? this.#begin() : this.#running);
      if (!this.#isFree()) return;
      // A file of an earlier release, or an imported one, may be unable to shrink.
      const count =
        numberOf(database, "auto_vacuum") === 2 ? numberOf(database, "freelist_count") : 0;
      if (count === 0) break;
      database.exec(`PRAGMA incremental_vacuum(${pageCounts.freed})`);
      this.#freedCount += Math.min(count, pageCounts.freed);
      await this.scope.sleep(1, { keepAlive: false });
    }
    // The file shrinks only at a checkpoint.
    if (this.#freedCount < pageCounts.freed) return;
    this.#freedCount = 0;
    await this.#begin();
    if (this.#isFree() && this.pages().left === 0) this.#checkpointHere();
  }
}
