import {
  type ByteString,
  type Comparison,
  counterIn,
  type KeyValue,
  type Operation,
  prefixRange,
  type Revision,
  transactionIf,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { divide, kindInKey, kindOf, type LimitKind, recordPrefix } from "./division.ts";
import { type Moment, momentOf, msBetween, never } from "./moment.ts";
import type { LimitCall } from "./rate-limit.ts";
import { Share, type ShareRenewal, validMs } from "./share.ts";

/** Further processes and further kinds get no share, so that the records stay cheap to read. */
const shareCountMax = 100;
const kindCountMax = 64;
/** After how many milliseconds without a call of its kind a share is given back. */
const unwantedMs = 600_000;

/**
 * How a renewal has ended. It is `contended` if another process has written a record meanwhile, and the
 * shares are `lost` for good if all their records are gone.
 */
type Renewal = "renewed" | "contended" | "lost";

/** For each kind of limit, the most parts of one key's tolerance that calls take which are not counted. */
export type UsedParts = ReadonlyMap<LimitKind, number>;

/** The record of a share, of this process or of another. */
interface SeenRecord extends Pick<KeyValue, "createRevision" | "modRevision"> {
  readonly kind: LimitKind | undefined;
  readonly parts: number;
  /** When this process first saw the record at its `modRevision`. */
  readonly seenMs: number;
}

/** The shares of one process. The records of a kind never add up to more than the whole. */
export class Shares {
  /** Whether a call has wanted a share, or a longer window, since the last renewal read the records. */
  isRenewalDue = false;
  readonly #connection: Connection;
  readonly #onDue: () => void;
  readonly #byKind = new Map<LimitKind, Share>();
  #records = new Map<ByteString, SeenRecord>();
  /** When the last successful renewal was sent. */
  #renewed = never;

  constructor(connection: Connection, onDue: () => void) {
    this.#connection = connection;
    this.#onDue = onDue;
  }

  /** The longest window of any share. */
  get windowMs(): number {
    return Math.max(0, ...[...this.#byKind.values()].map((share) => share.wantedWindowMs));
  }

  areValid(now: Moment): boolean {
    return msBetween(this.#renewed, now) < validMs;
  }

  /** Returns the share for `call`, which is empty until a renewal has filled it. */
  want(call: LimitCall, nowMs: number): Share | undefined {
    const kind = kindOf(call);
    let share = this.#byKind.get(kind);
    if (share === undefined) {
      if (this.#byKind.size >= kindCountMax) return undefined;
      share = new Share(this.#connection.leaseIds.next(), kind);
      this.#byKind.set(kind, share);
    }
    share.wantedAtMs = nowMs;
    if (call.windowMs > share.wantedWindowMs) {
      share.wantedWindowMs = call.windowMs;
      this.isRenewalDue = true;
      this.#onDue();
    }
    return share;
  }

  /** Renews all records in one write, and moves each share towards an even one. Rejects as a write does. */
  async renew(usedParts: () => UsedParts): Promise<Renewal> {
    const { raw, platform } = this.#connection;
    this.isRenewalDue = false;
    const all = prefixRange(recordPrefix);
    const { entries, revision } = await raw.range(all);
    const sent = momentOf(platform.clock);
    this.isRenewalDue = false;
    this.#see(entries, sent.nowMs);
    if (this.#byKind.size === 0) return "lost";

    const target = "modRevision";
    const comparisons: Comparison[] = [];
    const renewals: ShareRenewal[] = [];
    let used: UsedParts | undefined;
    for (const share of this.#byKind.values()) {
      const { key, kind } = share;
      const own = this.#records.get(key);
      const parts = this.#partsFor(share, sent.nowMs);
      if (parts === undefined) continue;
      renewals.push(
        share.renew(parts, own?.parts ?? 0, () => (used ??= usedParts()).get(kind) ?? 0),
      );
      // This comparison keeps a renewal that has timed out from overwriting a later one.
      comparisons.push({ key, target, is: "=", operand: own?.modRevision ?? 0 });
    }
    if (renewals.length === 0) return "renewed";
    const grows = renewals.some((renewal) => renewal.grows);
    if (grows) comparisons.push({ ...all, target, is: "<", operand: revision + 1 });
    const success = renewals.map(({ put }) => put);
    const written = await raw.write(transactionIf(comparisons, success));
    if (written.result.kind !== "transaction" || !written.result.succeeded) return "contended";
    for (const renewal of renewals) renewal.onWritten(written.revision);
    this.#renewed = sent;
    return "renewed";
  }

  /** Returns the write that gives up all shares, except for the parts that are `used`. */
  release(used: UsedParts): Operation {
    const shares = [...this.#byKind.values()];
    const success = shares.map((share) => share.release(used.get(share.kind) ?? 0));
    return transactionIf([], success);
  }

  /** Takes in the records, and drops the shares whose records are gone, or empty and no longer wanted. */
  #see(entries: readonly KeyValue[], nowMs: number): void {
    const earlier = this.#records;
    this.#records = new Map();
    for (const { key, value, createRevision, modRevision } of entries) {
      const known = earlier.get(key);
      const seenMs = known?.modRevision === modRevision ? known.seenMs : nowMs;
      const parts = Math.max(0, counterIn(value) ?? 0);
      this.#records.set(key, { kind: kindInKey(key), parts, createRevision, modRevision, seenMs });
    }
    for (const share of this.#byKind.values()) {
      const own = this.#records.get(share.key);
      const isReturned = !isWanted(share, nowMs) && (own?.parts ?? 0) === 0;
      if (isReturned || (own === undefined && share.wasRecorded)) this.#byKind.delete(share.kind);
    }
  }

  /** Returns how many parts `share` should have, or undefined if it gets no record. */
  #partsFor(share: Share, nowMs: number): number | undefined {
    const own = this.#records.get(share.key);
    const createdAt: Revision = own?.createRevision ?? Infinity;
    const others = [...this.#records.values()]
      .filter((record) => record !== own && (record.kind ?? share.kind) === share.kind)
      .map(({ parts, seenMs, createRevision }) => {
        return { parts, isLiving: nowMs - seenMs < validMs, isOlder: createRevision < createdAt };
      });
    share.isCrowdedOut = own === undefined && others.length >= shareCountMax;
    if (share.isCrowdedOut) return undefined;
    share.division = divide(share.kind, others);
    return isWanted(share, nowMs) ? share.division.parts : 0;
  }
}

function isWanted(share: Share, nowMs: number): boolean {
  return nowMs - share.wantedAtMs < unwantedMs;
}
