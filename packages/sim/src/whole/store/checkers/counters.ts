import type { RateLimit, StoreEntry } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { byteStringOf, type KeyValue } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import type { State } from "../model/state.ts";
import { textOf } from "./call.ts";

/** An update that appends its name to the list in a key, and what it was told, if anything. */
export interface Append {
  readonly name: string;
  /** Those of one store are in the order of their calls. */
  readonly store: number;
  told: StoreEntry<unknown> | RaftError | undefined;
}

/**
 * I18 for `update`: each put of `key` appends one name to what was there. An update is told its own put, and
 * has none if it was not applied. Those that one store has acknowledged are in the order of their calls.
 */
export function checkAppends(state: State, key: string, appends: readonly Append[]): void {
  const puts = new Map<string, KeyValue>();
  for (const { kind, entry, previous } of state.moments.flatMap(({ changes }) => changes)) {
    if (kind !== "put" || entry.key !== key) continue;
    const [name = "", ...rest] = namesIn(entry).toReversed();
    if (puts.has(name) || textOf(rest.toReversed()) !== textOf(namesIn(previous))) {
      throw new Violation("I18", `update ${name} is repeated, or undoes another`);
    }
    puts.set(name, entry);
  }
  const lastOf = new Map<number, number>();
  for (const { name, store, told } of appends) {
    const put = puts.get(name);
    if (told instanceof RaftError && told.outcome === "not-applied" && put !== undefined) {
      throw new Violation("I18", `update ${name} is applied, but was told ${told.message}`);
    }
    if (told === undefined || told instanceof RaftError) continue;
    const expected = put && {
      key,
      value: namesIn(put),
      revision: put.modRevision,
      createRevision: put.createRevision,
      version: put.version,
      lease: put.lease || undefined,
    };
    if (textOf(told) !== textOf(expected)) {
      throw new Violation("I18", `update ${name} is told ${textOf(told)}, not ${textOf(expected)}`);
    }
    if (told.revision < (lastOf.get(store) ?? 0)) {
      throw new Violation("I18", `update ${name} overtakes an earlier one of its store`);
    }
    lastOf.set(store, told.revision);
  }
}

function namesIn(entry: KeyValue | undefined): string[] {
  return entry === undefined ? [] : (byteStringOf(entry.value).match(/[\d.]+/g) ?? []);
}

/** I18 for `rateLimit`: no window allows more than its limit, and only a full one refuses. */
export class RateLimitChecker {
  readonly #key: string;
  readonly #limit: number;
  readonly #windowMs: number;
  #allowedCost = 0;

  constructor(key: string, limit: number, windowMs: number) {
    this.#key = key;
    this.#limit = limit;
    this.#windowMs = windowMs;
  }

  /** A call has ended, during which the store had `states`. */
  answered(cost: number, told: RateLimit, states: readonly State[]): void {
    const counts = states.map(({ keys }) =>
      Number(keys.find(({ key }) => key === this.#key)?.value),
    );
    const isTrue = counts.includes(told.allowed ? told.count : told.count - cost);
    const isTimely =
      told.allowed || (told.retryAfterMs > 0 && told.retryAfterMs <= this.#windowMs + 1);
    if (!isTrue || !isTimely || told.allowed !== told.count <= this.#limit) {
      throw new Violation(
        "I18",
        `a call of ${cost} is told ${textOf(told)}; the key had ${textOf(counts)}`,
      );
    }
    if (told.allowed) this.#allowedCost += cost;
    const windows = (states.at(-1)?.moments ?? [])
      .flatMap(({ changes }) => changes)
      .filter(({ entry }) => entry.key === this.#key && entry.version === 1);
    if (this.#allowedCost <= windows.length * this.#limit) return;
    throw new Violation(
      "I18",
      `${windows.length} windows of ${this.#limit} allow ${this.#allowedCost}`,
    );
  }
}
