import { RaftError } from "@quorate/core";
import {
  type ByteString,
  type Comparison,
  counterIn,
  type KeyValue,
  prefixRange,
  type RawStore,
  type Revision,
  ttlMsMax,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";

const prefix = "_quorate/limits/";
/** The number of parts of the whole tolerance. Every number up to 16 divides it. Part of the format. */
const wholeParts = 720_720;
/** A process takes at most one of so many shares, so that a second and a third need not wait for theirs. */
export const shareCountMin = 3;
/** Further processes get no share, so that the records stay cheap to read. */
const shareCountMax = 100;
/** For how long after a renewal was sent the share may be used, in milliseconds. */
const validMs = 6000;

/**
 * How a renewal has ended. It is `contended` if another process has written its record meanwhile, and the
 * share is `lost` for good if its own record is gone.
 */
type Renewal = "renewed" | "contended" | "lost";

/**
 * The fraction of every tolerance that one process may use. Each process has a record of its share in the
 * store, and the records never add up to more than the whole. A record outlives the use of its share by the
 * longest window, so it still covers the calls that a killed process has allowed and never reported.
 */
export class Share {
  /**
   * The revision at which the share last grew. Another process may have used that part until then, so
   * counts from earlier revisions must not be relied on.
   */
  grownAt: Revision = 0;
  /** The key of the record, which no other share ever has. */
  readonly #key: ByteString;
  readonly #connection: Connection;
  /** How many parts may be used. The record never has fewer. */
  #parts = 0;
  /** How many parts the record has at least, if it exists. */
  #recordedParts = 0;
  /** When the last successful renewal was sent, by both clocks. */
  #renewed = { nowMs: -Infinity, wallMs: -Infinity };
  /** The longest window that the record outlives, or 0 until the record has been written. */
  #windowMs = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#key = prefix + connection.leaseIds.next();
  }

  get isEmpty(): boolean {
    return this.#parts === 0;
  }

  /** Whether the share may be used. Only the time of day shows that a machine was suspended. */
  isValid(nowMs: number): boolean {
    const wallMs = this.#connection.platform.clock.wall();
    return Math.max(nowMs - this.#renewed.nowMs, wallMs - this.#renewed.wallMs) < validMs;
  }

  /** How many of the `excess` calls that a window tolerates belong to this share. */
  of(excess: number, windowMs: number): number {
    if (windowMs > this.#windowMs) return 0;
    return Math.floor((excess * this.#parts) / wholeParts);
  }

  /**
   * Renews the record, and moves the share towards an equal one for all processes. `usedFraction` returns
   * how much of a tolerance is taken by calls that the group has not counted. Rejects as a write does.
   */
  async renew(windowMs: number, usedFraction: () => number): Promise<Renewal> {
    const { raw, platform, implicitLeases } = this.#connection;
    if (!implicitLeases.isPossible) {
      throw new RaftError("unsupported_version", "this raw store has no puts with a time to live");
    }
    const key = this.#key;
    const records = prefixRange(prefix);
    const { entries, revision } = await raw.range(records);
    const own = entries.find((entry) => entry.key === key);
    if (own === undefined && this.#windowMs > 0) return "lost";
    const others = entries.filter((entry) => entry !== own);
    if (own === undefined && others.length >= shareCountMax) return "renewed";

    const recorded = own === undefined ? 0 : partsIn(own);
    const free = others.reduce((left, other) => left - partsIn(other), wholeParts);
    const equal = Math.floor(wholeParts / Math.max(shareCountMin, others.length + 1));
    const parts = Math.max(0, Math.min(equal, free));
    // A share shrinks here first. Its record follows as the group counts what the larger share has allowed.
    this.#parts = Math.min(this.#parts, parts, recorded);
    const used = parts < recorded ? Math.min(recorded, Math.ceil(usedFraction() * wholeParts)) : 0;
    const kept = Math.max(parts, used);

    // The first comparison keeps a renewal that has timed out from overwriting a later one.
    const target = "modRevision";
    const comparisons: Comparison[] = [{ key, target, is: "=", operand: own?.modRevision ?? 0 }];
    if (kept > recorded) comparisons.push({ ...records, target, is: "<", operand: revision + 1 });
    this.#recordedParts = Math.min(kept, recorded);
    const sent = { nowMs: platform.clock.now(), wallMs: platform.clock.wall() };
    const written = await this.#record(comparisons, kept, windowMs);
    if (written.result.kind !== "transaction" || !written.result.succeeded) return "contended";

    if (parts > this.#parts) this.grownAt = written.revision;
    this.#parts = parts;
    this.#recordedParts = kept;
    this.#windowMs = windowMs;
    this.#renewed = sent;
    return "renewed";
  }

  /**
   * Gives up the share for good, except for the `usedFraction` that covers calls which the group has not
   * counted. Never rejects, since the record also expires by itself.
   */
  async release(usedFraction: number): Promise<void> {
    const key = this.#key;
    const kept = Math.min(this.#recordedParts, Math.ceil(usedFraction * wholeParts));
    const releasing =
      kept === 0
        ? this.#connection.raw.write({ kind: "delete", key })
        : this.#record([{ key, target: "version", is: ">", operand: 0 }], kept, this.#windowMs);
    await releasing.catch(() => {});
  }

  #record(
    comparisons: Comparison[],
    parts: number,
    windowMs: number,
  ): ReturnType<RawStore["write"]> {
    // Doubling the time of validity allows for clocks that run at different rates.
    const ttlMs = Math.min(ttlMsMax, 2 * validMs + (parts > 0 ? windowMs : 0));
    const success = [{ kind: "put", key: this.#key, value: String(parts), ttlMs }] as const;
    return this.#connection.raw.write({ kind: "transaction", comparisons, success, failure: [] });
  }
}

function partsIn(record: KeyValue): number {
  return Math.max(0, counterIn(record.value) ?? 0);
}
