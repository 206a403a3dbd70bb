import type { LogIndex } from "@quorate/core";
import {
  byteStringOf,
  type Comparison,
  type DeleteOperation,
  isSeries,
  type Operation,
  type OperationResult,
  type PutOperation,
  type RawChange,
} from "@quorate/store";
import { has, order, rangeOf } from "./range.ts";
import { type ImplicitLease, type Key, Refusal, type State } from "./state.ts";

const absent = { value: "", createRevision: 0, modRevision: 0, version: 0, lease: "" };
const orders = { "=": [0], "!=": [-1, 1], "<": [-1], ">": [1] };

/** The changes that one command makes to keys. Dropping it undoes them. */
export class NaiveTransaction {
  readonly #before: State;
  readonly #index: LogIndex;
  readonly #changes: RawChange[] = [];
  readonly #begun: ImplicitLease[] = [];
  #keys: readonly Key[];
  /** Whether the keys that it gives a time to live are windows. */
  makesWindows = false;

  constructor(before: State, index: LogIndex) {
    this.#before = before;
    this.#index = index;
    this.#keys = before.keys;
  }

  /** The store after it, with all of its history. */
  get state(): State {
    const [before, keys, changes] = [this.#before, this.#keys, this.#changes];
    if (changes.length === 0) return before;
    const revision = before.revision + 1;
    const moments = [...before.moments, { revision, keys, changes }];
    const all = [...before.implicit, ...this.#begun];
    const implicit = all.filter(({ lease }) => keys.some((key) => key.lease === lease.id));
    const ended = all.filter((one) => !implicit.includes(one)).map(({ lease }) => lease);
    const leases = [...before.leases, ...this.#begun.map(({ lease }) => lease)].filter(
      (lease) => !ended.includes(lease),
    );
    const lastNumber = this.#begun.at(-1)?.number ?? before.lastNumber;
    return { ...before, revision, keys, moments, leases, implicit, lastNumber };
  }

  /** Throws a `Refusal`. */
  run(operation: Operation): OperationResult {
    switch (operation.kind) {
      case "range":
        return { kind: "range", ...rangeOf(this.#before, operation, this.#keys) };
      case "put": {
        const previous = this.#put(operation);
        const lease = operation.ttlMs === undefined ? undefined : this.#begun.at(-1)?.lease.id;
        const told = operation.previous === true ? previous : undefined;
        return { kind: "put", previous: told, ...(lease !== undefined && { lease }) };
      }
      case "delete": {
        const gone = this.delete(({ key }) => has(operation, key));
        const previous = operation.previous === true ? gone : [];
        return { kind: "delete", count: gone.length, previous };
      }
      case "transaction": {
        const succeeded = operation.comparisons.every((each) => this.#holds(each));
        const branch = succeeded ? operation.success : operation.failure;
        return { kind: "transaction", succeeded, results: branch.map((each) => this.run(each)) };
      }
    }
  }

  /** Deletes keys, in order, and returns them. */
  delete(isMeant: (key: Key) => boolean): readonly Key[] {
    const gone = this.#keys.filter(isMeant);
    this.#keys = this.#keys.filter((key) => !isMeant(key));
    const modRevision = this.#before.revision + 1;
    for (const previous of gone) {
      const entry = { ...absent, key: previous.key, modRevision, index: this.#index };
      this.#changes.push({ kind: "delete", entry, previous });
    }
    return gone;
  }

  #put({ key, value, lease = "", ttlMs, keepValue, keepLease }: PutOperation): Key | undefined {
    const previous = this.#keys.find((each) => each.key === key);
    const { leases, revision } = this.#before;
    if (previous === undefined && (keepValue === true || keepLease === true)) {
      throw new Refusal("key_not_found");
    }
    if (lease !== "" && !leases.some(({ id }) => id === lease)) {
      throw new Refusal("lease_not_found");
    }
    const old = previous ?? absent;
    const kept = keepLease === true ? old.lease : lease;
    const entry: Key = {
      key,
      value: keepValue === true ? old.value : byteStringOf(value),
      createRevision: previous?.createRevision ?? revision + 1,
      modRevision: revision + 1,
      version: old.version + 1,
      lease: ttlMs === undefined ? kept : this.#begin(ttlMs),
      index: this.#index,
    };
    const others = this.#keys.filter((each) => each !== previous);
    this.#keys = [...others, entry].sort((a, b) => order(a.key, b.key));
    this.#changes.push({ kind: "put", entry, previous });
    return previous;
  }

  #begin(ttlMs: number): string {
    const { revision, lastNumber, leases, clock } = this.#before;
    const idOf = (number: number): string => ((0x7fn << 56n) | BigInt(number)).toString(16);
    const isTaken = (number: number): boolean => leases.some(({ id }) => id === idOf(number));
    let number = Math.max(revision, this.#begun.at(-1)?.number ?? lastNumber) + 1;
    while (isTaken(number)) number += 1;
    const lease = { id: idOf(number), ttlMs };
    const endsAt = clock?.index === this.#index ? clock.timeMs + ttlMs : Infinity;
    this.#begun.push({ lease, number, isWindow: this.makesWindows, endsAt });
    return lease.id;
  }

  #holds(comparison: Comparison): boolean {
    const { target, operand, is } = comparison;
    const keys = this.#before.keys.filter(({ key }) => has(comparison, key));
    if (keys.length === 0 && target === "value") return false;
    const other = typeof operand === "number" ? operand : byteStringOf(operand);
    const values = keys.length === 0 ? [absent[target]] : keys.map((key) => key[target]);
    const rank = target === "lease" ? signed : (value: string | number) => value;
    return values.every((value) => orders[is].includes(order(rank(value), rank(other))));
  }
}

/** The id of a lease as the number that it stands for. */
function signed(id: string | number): bigint {
  return BigInt.asIntN(64, BigInt(`0x0${id}`));
}

/** Whether an operation breaks a rule, whatever the store holds. */
export function isInvalid(operation: Operation, countMax = 128): boolean {
  if (operation.kind !== "transaction") return operation.kind === "put" && operation.key === "";
  const { comparisons, success, failure } = operation;
  const left = countMax - Math.max(comparisons.length, success.length, failure.length);
  if (left < 0 || [...success, ...failure].some((each) => isInvalid(each, left))) return true;
  return (isSeries(operation) ? [failure] : [success, failure]).some((branch) => {
    return branch.some((one, place) =>
      branch.some((other, at) => at !== place && clash(one, other)),
    );
  });
}

/** Whether `one` may put a key that `other` may put or delete. */
function clash(one: Operation, other: Operation): boolean {
  return writesOf(one).some(({ kind, key }) => {
    return kind === "put" && writesOf(other).some((write) => has(write, key));
  });
}

/** The puts and deletes on all branches of `operation`. */
export function writesOf(operation: Operation): readonly (PutOperation | DeleteOperation)[] {
  if (operation.kind === "range") return [];
  if (operation.kind !== "transaction") return [operation];
  return [...operation.success, ...operation.failure].flatMap(writesOf);
}
