import { checkKey, put } from "../values/plain.ts";
import type { Draft, DraftBoundary } from "./draft.ts";

/** The draft of an object, a map or a set: changes of single keys, which cost the same at any size. */
export class Overlay implements Draft {
  readonly face: object;
  readonly #base: object;
  readonly #boundary: DraftBoundary;
  /** Keys of the base that have lost their place. One that is written again comes last. */
  #deleted: Set<unknown> | undefined;
  #written: Map<unknown, unknown> | undefined;
  /** The written keys that follow those of the base. */
  #appended: Set<unknown> | undefined;

  constructor(
    base: object,
    boundary: DraftBoundary,
    faceOf: (overlay: Overlay, base: object) => object,
  ) {
    this.#base = base;
    this.#boundary = boundary;
    this.face = faceOf(this, base);
  }

  get size(): number {
    const size = isCollection(this.#base) ? this.#base.size : Object.keys(this.#base).length;
    return size - (this.#deleted?.size ?? 0) + (this.#appended?.size ?? 0);
  }

  has(key: unknown): boolean {
    return this.#written?.has(key) === true || this.#isInPlace(key);
  }

  get(key: unknown): unknown {
    if (this.#written?.has(key) === true) return this.#boundary.show(this.#written.get(key), key);
    if (!this.#isInPlace(key)) return undefined;
    const base = this.#base;
    if (base instanceof Set) return key;
    return this.#boundary.show(
      base instanceof Map ? base.get(key) : Reflect.get(base, String(key)),
      key,
    );
  }

  set(key: unknown, value: unknown): void {
    checkKey(key);
    if (!this.#isInPlace(key)) (this.#appended ??= new Set()).add(key);
    (this.#written ??= new Map()).set(key, this.#boundary.hold(value));
  }

  delete(key: unknown): boolean {
    this.#written?.delete(key);
    if (!this.#isInPlace(key)) return this.#appended?.delete(key) === true;
    (this.#deleted ??= new Set()).add(key);
    return true;
  }

  /** In the order in which they were added. Like that of a `Map`, it sees what changes meanwhile. */
  *keys(): Generator {
    for (const key of isCollection(this.#base) ? this.#base.keys() : Object.keys(this.#base)) {
      if (this.#deleted?.has(key) !== true) yield key;
    }
    yield* this.#appended ?? [];
  }

  changedKeys(): readonly unknown[] {
    if (this.#deleted === undefined) return [...(this.#written?.keys() ?? [])];
    return [...new Set([...this.#deleted, ...(this.#written?.keys() ?? [])])];
  }

  prepare(adopt: (value: unknown) => unknown): unknown {
    this.#written?.forEach((value, key, written) => written.set(key, adopt(value)));
    return [this.#deleted, this.#written];
  }

  commit(): void {
    const base = this.#base;
    for (const key of this.#deleted ?? []) {
      if (isCollection(base)) base.delete(key);
      else Reflect.deleteProperty(base, String(key));
    }
    this.#written?.forEach((value, key) => put(base, key, value));
  }

  #isInPlace(key: unknown): boolean {
    if (this.#deleted?.has(key) === true) return false;
    const base = this.#base;
    return isCollection(base) ? base.has(key) : typeof key === "string" && Object.hasOwn(base, key);
  }
}

function isCollection(value: object): value is Map<unknown, unknown> | Set<unknown> {
  return value instanceof Map || value instanceof Set;
}
