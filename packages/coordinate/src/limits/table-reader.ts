import { ignoreError } from "@quorate/core";
import type { CounterTable, Revision } from "@quorate/store";
import type { StorePlatform } from "../front/platform.ts";
import { type Moment, never } from "./moment.ts";
import type { Tally } from "./tally.ts";

/** How long to wait before asking again if the member has no table, in milliseconds. */
const retryMs = 2000;

/** Reads counts from the table that the process's own member keeps. A client has no such table. */
export class TableReader {
  readonly #platform: StorePlatform;
  #table: CounterTable | undefined;
  #asksFromMs = -Infinity;
  /** The table is known to have all that the group had counted at this moment. */
  #current = never;
  /** The latest answer of the group, which the table may not have reached. */
  #answer = { revision: 0, asked: never };

  constructor(platform: StorePlatform) {
    this.#platform = platform;
  }

  /** Call this when the group has answered a write or a linearizable read that was made at `asked`. */
  onAnswer(revision: Revision, asked: Moment): void {
    if (asked.nowMs > this.#answer.asked.nowMs) this.#answer = { revision, asked };
  }

  /** Brings `tally` up to date. Returns a moment until which its count then has all that was counted. */
  update(tally: Tally, now: Moment): Moment {
    const reading = this.#table?.read(tally.key);
    if (reading === undefined) {
      this.#open(now.nowMs);
      return never;
    }
    if (reading.revision >= this.#answer.revision) this.#current = this.#answer.asked;
    return tally.see(reading, now) ? this.#current : never;
  }

  /** Asks the member for a table, unless there is one. */
  #open(nowMs: number): void {
    const { counterTable, clock } = this.#platform;
    if (counterTable === undefined || nowMs < this.#asksFromMs) return;
    if (this.#table?.isRetired === false) return;
    this.#table = undefined;
    this.#current = never;
    this.#asksFromMs = Infinity;
    // Calls work without a table, and report by themselves what is wrong with the member.
    void counterTable()
      .catch(ignoreError)
      .then((table) => {
        this.#table = table;
        this.#asksFromMs = table === undefined ? clock.now() + retryMs : -Infinity;
      });
  }
}
