import type { Choices } from "./choices.ts";
import { hasBackwardRange, hasNegativeRevision, hasOverlookedOverlap } from "./operations.ts";
import { bytes, type Message, messageOf, textOf } from "./step.ts";

const int64Max = "9223372036854775807";
const int64Min = "-9223372036854775808";

/** Numbers at which some representation ends. */
const oddNumbers: readonly string[] = [
  ...["-1", "-2", "2147483648", "4294967296", "4294967297"],
  ...["9007199254740991", "9007199254740993", int64Max, int64Min],
];

/** The ids of lasting leases. */
export const leaseIds: readonly string[] = [
  "1",
  "255",
  "9007199254740993",
  int64Max,
  "-7",
  int64Min,
];

/** Neighbours in the order of bytes, ends of that order, and bytes that are no text, or sort otherwise. */
const allKeys: readonly string[] = [
  ...["a", "a\0", "a/", "a/b", "a0", "aa", "a\xff", "a\xff\xff", "b", "b\0", "c", "z"],
  ...["\0", "\0\0", "\x01", "\x7f", "\x80", "\xc3\xa9", "\xef\xbf\xbd", "\xf0\x9f\x98\x80"],
  ...["\xff", "\xff\xff", "__proto__", "k".repeat(1024)],
];

const values: readonly string[] = ["", "0", "1", "10", "2", "v", "\0", "\xff\xfe", '{"a":1}'];

/** The limits with which both servers are started. */
export interface Limits {
  readonly operationCountMax: number;
  readonly requestBytesMax: number;
}

/** Draws the requests of the service KV, and the parts of which others are made too. */
export class KvDraws {
  /** The store's revision, as far as answers have told. */
  revision = 1;
  compactedRevision = 0;
  /** Whether access is. */
  isControlled = false;
  readonly #choices: Choices;
  readonly #limits: Limits;
  readonly #keys: readonly string[];
  /** How often a part of a request is invalid or odd, in percent. */
  readonly #oddness: number;

  constructor(choices: Choices, limits: Limits) {
    this.#choices = choices;
    this.#limits = limits;
    const share = choices.pick([15, 30, 45, 100]);
    this.#keys = ["a", ...allKeys.slice(1).filter(() => choices.chance(share))];
    this.#oddness = choices.pick([0.5, 2, 6]);
  }

  /** Whether to make the next part odd. */
  isOdd(): boolean {
    return this.#choices.chance(this.#oddness);
  }

  key(): string {
    return bytes(
      this.isOdd() ? this.#choices.pick(["", ...allKeys]) : this.#choices.pick(this.#keys),
    );
  }

  value(): string {
    return bytes(this.#choices.pick(values));
  }

  /** A key, and mostly an end. While access is controlled, that is seldom before the key. */
  span(): Message {
    for (;;) {
      const span = this.#span();
      if (!this.isControlled || !hasBackwardRange(span) || this.#choices.chance(0.5)) return span;
    }
  }

  #span(): Message {
    const choices = this.#choices;
    const key = this.key();
    const after = (tail: string): string => bytes(atob(key) + tail);
    return choices.weighted<Message>(
      [30, () => ({ key })],
      [25, () => ({ key, range_end: this.key() })],
      [12, () => ({ key, range_end: bytes("\0") })],
      [15, () => ({ key: bytes("\0"), range_end: bytes("\0") })],
      [8, () => ({ key: bytes("a"), range_end: bytes(choices.pick(["b", "a0", "z"])) })],
      [10, () => ({ key, range_end: after(choices.pick(["", "\0", "\xff", "\xff\xff\xff"])) })],
    );
  }

  /** Mostly one that can be read, often one at the edge of those. */
  someRevision(): string {
    const choices = this.#choices;
    if (this.isOdd()) return choices.pick(oddNumbers);
    const [low, high] = [this.compactedRevision, this.revision];
    return String(
      choices.weighted(
        [5, () => low + choices.below(high - low + 1)],
        [4, () => Math.max(0, high - choices.below(6))],
        [1, () => high + 1 + choices.below(2)],
        [2, () => low - 1 + choices.below(3)],
      ),
    );
  }

  lease(): string {
    return this.isOdd() ? this.#choices.pick(["0", "-1", "404"]) : this.#choices.pick(leaseIds);
  }

  /** One of `count` values of an enumeration, or none of them. */
  choice(count: number): number {
    return this.isOdd() ? this.#choices.pick([count, 99, -1]) : this.#choices.below(count);
  }

  range(): Message {
    const choices = this.#choices;
    const bound = (): string | undefined => choices.maybe(8, () => this.someRevision());
    return {
      ...this.span(),
      limit: choices.maybe(35, () =>
        this.isOdd() ? choices.pick(oddNumbers) : String(choices.below(5)),
      ),
      revision: choices.maybe(25, () => this.someRevision()),
      sort_order: choices.maybe(40, () => this.choice(3)),
      sort_target: choices.maybe(40, () => this.choice(5)),
      serializable: choices.flag(15),
      keys_only: choices.flag(15),
      count_only: choices.flag(10),
      min_mod_revision: bound(),
      max_mod_revision: bound(),
      min_create_revision: bound(),
      max_create_revision: bound(),
    };
  }

  put(): Message {
    const choices = this.#choices;
    const [keepsValue, keepsLease] = [choices.flag(7), choices.flag(7)];
    return {
      key: this.key(),
      value: keepsValue && !this.isOdd() ? undefined : this.value(),
      lease: keepsLease && !this.isOdd() ? undefined : choices.maybe(15, () => this.lease()),
      prev_kv: choices.flag(35),
      ignore_value: keepsValue,
      ignore_lease: keepsLease,
    };
  }

  /** A put of a value so large that a few make fragments, or near the limit of requests. */
  largePut(): Message {
    const { requestBytesMax } = this.#limits;
    const length = this.#choices.weighted(
      [6, () => Math.floor(requestBytesMax * 0.9)],
      [1, () => requestBytesMax - 1200],
      [1, () => requestBytesMax + 1],
      [1, () => requestBytesMax + 600_000],
    );
    return { key: this.key(), value: bytes("x".repeat(length)) };
  }

  deleteRange(): Message {
    const span = this.#choices.chance(60) ? { key: this.key() } : this.span();
    return { ...span, prev_kv: this.#choices.flag(50) };
  }

  /** Seldom one after which the stores are known to differ, since that ends the episode. */
  txn(): Message {
    for (;;) {
      const txn = this.#txn(0);
      const isParting = hasOverlookedOverlap(txn) || hasNegativeRevision(txn);
      if (!isParting || this.#choices.chance(0.5)) return txn;
    }
  }

  #txn(depth: number): Message {
    const choices = this.#choices;
    if (this.isOdd() && choices.chance(30)) return this.#longTxn(depth);
    const isReading = choices.chance(15);
    const branch = (): Message[] =>
      choices.some(depth === 0 ? 4 : 2, () =>
        isReading ? { request_range: this.range() } : this.#operation(depth),
      );
    return {
      compare: choices.some(2, () => this.#compare()),
      success: branch(),
      failure: branch(),
    };
  }

  compact(): Message {
    // Only a physical compaction has happened for sure when etcd answers.
    return { revision: this.someRevision(), physical: this.#choices.flag(70) };
  }

  /** Takes note of a compaction that has succeeded. */
  compacted(request: Message): void {
    this.compactedRevision = Number(textOf(request["revision"]));
  }

  /** One with about as many parts as are allowed, some of them nested. */
  #longTxn(depth: number): Message {
    const choices = this.#choices;
    const length = this.#limits.operationCountMax - 2 + choices.below(4);
    const key = bytes("a");
    const part = choices.pick(["compare", "success", "failure"]);
    const item = part === "compare" ? { key } : { request_range: { key, count_only: true } };
    const nested = depth < 2 && choices.chance(50) ? [{ request_txn: this.#txn(depth + 1) }] : [];
    return { success: nested, failure: nested, [part]: Array.from({ length }, () => item) };
  }

  #operation(depth: number): Message {
    if (this.isOdd() && this.#choices.chance(20)) return {};
    return this.#choices.weighted<Message>(
      [4, () => ({ request_range: this.range() })],
      [5, () => ({ request_put: this.put() })],
      [2, () => ({ request_delete_range: this.deleteRange() })],
      [depth < 3 ? 2 : 0, () => ({ request_txn: this.#txn(depth + 1) })],
    );
  }

  #compare(): Message {
    const choices = this.#choices;
    const target = this.choice(5);
    const revision = (): string => (choices.chance(30) ? "0" : this.someRevision());
    const operands = [
      () => ({ version: this.isOdd() ? choices.pick(oddNumbers) : String(choices.below(4)) }),
      () => ({ create_revision: revision() }),
      () => ({ mod_revision: revision() }),
      () => ({ value: this.value() }),
      () => ({ lease: choices.chance(40) ? "0" : this.lease() }),
    ];
    // An operand may be of another kind than the target, or missing.
    const operand = operands[this.isOdd() ? choices.below(6) : target];
    const span = choices.chance(70) ? { key: this.key() } : this.span();
    return { ...span, result: this.choice(4), target, ...messageOf(operand?.()) };
  }
}
