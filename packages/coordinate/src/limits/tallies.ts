import {
  type ByteString,
  endOfKeys,
  isInRange,
  type Operation,
  type Revision,
} from "@quorate/store";
import { type LimitKind, wholeParts } from "./division.ts";
import type { UsedParts } from "./shares.ts";
import { Tally } from "./tally.ts";

/** Of how many keys a process keeps a tally. */
export const tallyCountMax = 50_000;
/** How many of its latest other writes a process remembers by their keys. */
const writtenCountMax = 1024;

/** The tallies of one process. Those that only save a read are forgotten when there are too many. */
export class Tallies {
  /** A count from this revision on has all that a forgotten tally knew, and all forgotten writes. */
  #forgottenAt: Revision = 0;
  /** The revisions of this process's latest writes, for tallies that are added later. */
  #written = new Map<ByteString, Revision>();
  readonly #byKey = new Map<ByteString, Tally>();
  /** No tally has a key outside these two, which spares most deletions of a range a search. */
  #firstKey: ByteString = endOfKeys;
  #lastKey: ByteString = "";
  #crowdedUntilMs = -Infinity;

  get(key: ByteString): Tally | undefined {
    return this.#byKey.get(key);
  }

  /** Returns a new tally, or undefined if there are too many. */
  add(key: ByteString, nowMs: number): Tally | undefined {
    if (this.#byKey.size >= tallyCountMax && nowMs >= this.#crowdedUntilMs) {
      this.#forgetOldest(nowMs);
    }
    if (this.#byKey.size >= tallyCountMax) return undefined;
    const tally = new Tally(key, Math.max(this.#forgottenAt, this.#written.get(key) ?? 0));
    this.#byKey.set(key, tally);
    if (key < this.#firstKey) this.#firstKey = key;
    if (key > this.#lastKey) this.#lastKey = key;
    return tally;
  }

  /** Notes a write of this process, so that no count from before `revision` is used for its keys. */
  onWritten(operation: Operation, revision: Revision): void {
    for (const tally of this.changedBy(operation)) {
      tally.changedAt = Math.max(tally.changedAt, revision);
    }
    this.#remember(operation, revision);
    if (this.#written.size < writtenCountMax) return;
    this.#forgottenAt = Math.max(this.#forgottenAt, ...this.#written.values());
    this.#written = new Map();
  }

  /** The tallies of the keys that `operation` may put or delete. */
  changedBy(operation: Operation): Tally[] {
    if (operation.kind === "range") return [];
    if (operation.kind === "transaction") {
      return [...operation.success, ...operation.failure].flatMap((inner) => this.changedBy(inner));
    }
    if (operation.kind === "delete" && operation.end !== undefined) {
      if (operation.end <= this.#firstKey || operation.key > this.#lastKey) return [];
      return [...this.#byKey.values()].filter(({ key }) => isInRange(operation, key));
    }
    const tally = this.#byKey.get(operation.key);
    return tally === undefined ? [] : [tally];
  }

  /** What the calls take that the group has not counted, now or once those on their way have arrived. */
  usedParts(nowMs: number, when: "now" | "once-sent"): UsedParts {
    const used = new Map<LimitKind, number>();
    for (const tally of this.#byKey.values()) {
      const cost = tally.uncounted(nowMs) - (when === "now" ? 0 : tally.sending);
      if (cost === 0) continue;
      const parts = Math.ceil((cost * wholeParts) / tally.excess);
      used.set(tally.kind, Math.max(parts, used.get(tally.kind) ?? 0));
    }
    return used;
  }

  #remember(operation: Operation, revision: Revision): void {
    if (operation.kind === "transaction") {
      for (const inner of operation.success) this.#remember(inner, revision);
      for (const inner of operation.failure) this.#remember(inner, revision);
    } else if (operation.kind === "delete" && operation.end !== undefined) {
      this.#forgottenAt = Math.max(this.#forgottenAt, revision);
    } else if (operation.kind !== "range") {
      this.#written.set(operation.key, Math.max(revision, this.#written.get(operation.key) ?? 0));
    }
  }

  #forgetOldest(nowMs: number): void {
    for (const tally of this.#byKey.values()) {
      if (tally.callCount > 0 || tally.uncounted(nowMs) > 0) continue;
      this.#byKey.delete(tally.key);
      this.#forgottenAt = Math.max(this.#forgottenAt, tally.revision, tally.changedAt);
      if (this.#byKey.size <= 0.9 * tallyCountMax) return;
    }
    // Nearly all tallies are needed, and searching them again for every call would be slow.
    this.#crowdedUntilMs = nowMs + 1000;
  }
}
