import { checkKey, put } from "../values/plain.ts";
import { Draft, objectTarget } from "./draft.ts";
import { forEachPair, hasKey, keysIn, type Pairs, removeKey, valueAt, withPair } from "./pairs.ts";

/** Stands for the value of a deleted key in a description. */
const gone = Symbol("deleted");

/** The draft of an object, a map or a set: changes of single keys, which cost the same at any size. */
export abstract class Overlay extends Draft {
  readonly face: object = new Proxy(objectTarget, this);
  /** Keys of the base that have lost their place. One that is written again comes last. */
  #deleted: Pairs;
  #written: Pairs;

  contains(key: unknown): boolean {
    return hasKey(this.#written, key) || this.isInPlace(key);
  }

  read(key: unknown): unknown {
    if (hasKey(this.#written, key)) return this.owner.show(valueAt(this.#written, key), this, key);
    if (!this.isInPlace(key)) return undefined;
    const { base } = this;
    if (base instanceof Set) return key;
    const value: unknown = base instanceof Map ? base.get(key) : Reflect.get(base, String(key));
    return this.owner.show(value, this, key);
  }

  write(key: unknown, value: unknown): void {
    checkKey(key);
    this.#written = withPair(this.#written ?? this.newPairs(), key, this.owner.hold(value));
  }

  remove(key: unknown): boolean {
    const wasWritten = removeKey(this.#written, key);
    if (!this.isInPlace(key)) return wasWritten;
    this.#deleted = withPair(this.#deleted ?? this.newPairs(), key, gone);
    return true;
  }

  /** In the order in which they were added. Like that of a `Map`, it sees what changes meanwhile. */
  *keys(): Generator {
    for (const key of this.baseKeys()) if (!hasKey(this.#deleted, key)) yield key;
    for (const key of keysIn(this.#written)) if (!this.isInPlace(key)) yield key;
  }

  changedKeys(): readonly unknown[] {
    const keys: unknown[] = [];
    forEachPair(this.#deleted, (_, key) => keys.push(key));
    forEachPair(this.#written, (_, key) => hasKey(this.#deleted, key) || keys.push(key));
    return keys;
  }

  prepare(adopt: (value: unknown) => unknown): void {
    forEachPair(this.#written, (value, key) => withPair(this.#written, key, adopt(value)));
  }

  describe(description: unknown[]): void {
    for (const pairs of [this.#deleted, this.#written]) {
      forEachPair(pairs, (value, key) => description.push(key, value));
    }
  }

  commit(): void {
    const { base } = this;
    forEachPair(this.#deleted, (_, key) =>
      isCollection(base) ? base.delete(key) : Reflect.deleteProperty(base, String(key)),
    );
    forEachPair(this.#written, (value, key) => put(base, key, value));
  }

  /** The keys of the base, in their order. Those that have lost their place may be left out. */
  protected baseKeys(): Iterable<unknown> {
    return isCollection(this.base) ? this.base.keys() : Object.keys(this.base);
  }

  /** What holds the first change. The keys of a collection need a map, since they can be `NaN` or -0. */
  protected newPairs(): Pairs {
    return isCollection(this.base) ? new Map() : undefined;
  }

  /** Whether the base has `key`, and the key has kept its place. */
  protected isInPlace(key: unknown): boolean {
    if (hasKey(this.#deleted, key)) return false;
    const { base } = this;
    return isCollection(base) ? base.has(key) : typeof key === "string" && Object.hasOwn(base, key);
  }
}

function isCollection(value: object): value is Map<unknown, unknown> | Set<unknown> {
  return value instanceof Map || value instanceof Set;
}
