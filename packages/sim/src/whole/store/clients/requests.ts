import {
  anonymous,
  byteArrayOf,
  type Caller,
  type Bytes,
  type Comparison,
  endOfKeys,
  type KeyRange,
  type LeaseId,
  type Operation,
  prefixRange,
  type PutOperation,
  type RangeRequest,
  type Revision,
  type ScanRequest,
} from "@quorate/store";
import type { Draw } from "../../../engine/draw.ts";
import type { State } from "../model/state.ts";
import { isInvalid } from "../model/transaction.ts";

/** Few keys, so that calls meet; some are prefixes of others, and some are no text. */
export const keys: readonly string[] = [
  "\0",
  "a",
  "a\0",
  "a/1",
  "a/2",
  "a\xff",
  "b",
  "\xc3\xa9",
  "\xff",
];

/** The users that clients add, and log in as. */
export const userNames: readonly string[] = ["root", "ann", "bob"];

/** Draws requests that are likely to matter in the state that the store is in. */
export class Requests {
  readonly #draw: Draw;
  readonly #store: { readonly state: State };

  constructor(draw: Draw, store: { readonly state: State }) {
    this.#draw = draw;
    this.#store = store;
  }

  keyRange(): KeyRange {
    const key = this.#draw.pick(keys);
    return this.#draw.pick([
      { key },
      { key },
      prefixRange(key.slice(0, 1)),
      { key, end: this.#draw.pick(keys) },
      { key, end: endOfKeys },
      prefixRange(""),
    ]);
  }

  /** Often one at either end of the history, or just beyond. */
  revision(): Revision {
    const { revision, compactedRevision } = this.#store.state;
    const kept = this.#draw.between(Math.min(compactedRevision, revision), revision);
    const near = this.#draw.pick([compactedRevision, kept, kept, revision]);
    return Math.max(1, near + this.#draw.pick([-1, 0, 0, 0, 0, 1]));
  }

  /** One of a few ids, so that they are used again. */
  leaseId(): LeaseId {
    return this.#draw.pick(["0", "7", "f"]).repeat(15) + this.#draw.between(1, 3);
  }

  /** Mostly a lease that exists. */
  lease(): LeaseId {
    const { leases } = this.#store.state;
    return leases.length > 0 && this.#draw.chance(900)
      ? this.#draw.pick(leases).id
      : this.leaseId();
  }

  /** Mostly a user who has just logged in; also one with a certificate, an old login, or none. */
  caller(): Caller {
    const draw = this.#draw;
    const { revision } = this.#store.state.rules;
    if (draw.chance(50)) return anonymous;
    const user = draw.chance(20) ? "" : draw.pick([...userNames, "ann", "ann", "bob"]);
    return {
      user,
      since: draw.pick([0, 0, revision, revision, revision, draw.between(1, revision)]),
    };
  }

  scan(): ScanRequest {
    const draw = this.#draw;
    return {
      ...this.keyRange(),
      revision: this.#sometimes(300, this.revision()),
      limit: this.#sometimes(400, draw.below(5)),
      descending: draw.chance(300),
      keysOnly: draw.chance(200),
    };
  }

  range(): RangeRequest {
    const draw = this.#draw;
    const sortBy = draw.pick(["key", "version", "createRevision", "modRevision", "value"] as const);
    return {
      ...this.scan(),
      bytesMax: this.#sometimes(150, draw.below(20)),
      sortBy: this.#sometimes(400, sortBy),
      count: this.#sometimes(400, draw.pick(["also", "also", "only"] as const)),
      modRevisionMin: this.#sometimes(100, this.revision()),
      modRevisionMax: this.#sometimes(100, this.revision()),
      createRevisionMin: this.#sometimes(100, this.revision()),
      createRevisionMax: this.#sometimes(100, this.revision()),
    };
  }

  put(lease?: LeaseId): PutOperation {
    const draw = this.#draw;
    const keepValue = draw.chance(50);
    const keepLease = lease === undefined && draw.chance(80);
    const mayExpire = lease === undefined && !keepLease && this.#store.state.format > 2;
    return {
      kind: "put",
      key: draw.pick(keys),
      value: keepValue ? "" : this.#value(),
      lease,
      ttlMs: mayExpire ? this.#sometimes(200, draw.between(1, draw.pick([10, 1000]))) : undefined,
      keepValue,
      keepLease,
      previous: draw.chance(300),
    };
  }

  /** Now and then one that breaks a rule. */
  operation(): Operation {
    if (this.#draw.chance(10)) return this.#atLimit();
    for (;;) {
      const operation = this.#operation(0);
      if (!isInvalid(operation) || this.#draw.chance(200)) return operation;
    }
  }

  /** A transaction that changes nothing. */
  query(): Operation {
    const branch = (): Operation[] => {
      return Array.from({ length: this.#draw.below(2) }, () => ({
        kind: "range",
        ...this.range(),
      }));
    };
    const comparisons = Array.from({ length: this.#draw.below(2) }, () => this.#comparison());
    return { kind: "transaction", comparisons, success: branch(), failure: branch() };
  }

  #operation(depth: number): Operation {
    const draw = this.#draw;
    if (draw.chance([500, 250, 100][depth] ?? 0)) {
      const branch = (): Operation[] => {
        return Array.from({ length: draw.below(4) }, () => this.#operation(depth + 1));
      };
      const comparisons = Array.from({ length: draw.below(3) }, () => this.#comparison());
      return { kind: "transaction", comparisons, success: branch(), failure: branch() };
    }
    if (draw.chance(depth === 0 ? 30 : 250)) return { kind: "range", ...this.range() };
    if (draw.chance(170)) return { kind: "delete", ...this.keyRange(), previous: draw.chance(400) };
    return this.put(this.#sometimes(150, this.lease()));
  }

  /** A put without a key, or a transaction with as many operations as it may have, or one more. */
  #atLimit(): Operation {
    if (this.#draw.chance(300)) return { ...this.put(), key: "" };
    const empty = { kind: "transaction", comparisons: [], success: [], failure: [] } as const;
    const failure = Array.from({ length: this.#draw.between(127, 128) }, () => empty);
    return { ...empty, success: [{ ...empty, failure }] };
  }

  #comparison(): Comparison {
    const draw = this.#draw;
    const range = this.keyRange();
    const found = this.#store.state.keys.find(({ key }) => key >= range.key);
    const known = this.#sometimes(700, found);
    const is = draw.pick(["=", "=", "!=", "<", ">"] as const);
    const target = draw.pick([
      "version",
      "createRevision",
      "modRevision",
      "value",
      "lease",
    ] as const);
    if (target === "value") return { ...range, is, target, operand: known?.value ?? "" };
    if (target === "lease") return { ...range, is, target, operand: known?.lease ?? "" };
    return { ...range, is, target, operand: known?.[target] ?? 0 };
  }

  #value(): Bytes {
    const draw = this.#draw;
    const text = draw.chance(50) ? "" : `${draw.pick(["", "\xfe"])}${draw.below(10_000)}`;
    const value = text.padEnd(draw.chance(20) ? 300 : 0, ".");
    return draw.chance(200) ? byteArrayOf(value) : value;
  }

  #sometimes<T>(perMille: number, value: T): T | undefined {
    return this.#draw.chance(perMille) ? value : undefined;
  }
}
