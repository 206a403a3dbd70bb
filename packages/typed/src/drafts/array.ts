import { shortened } from "@quorate/core";
import { checkLength, fieldOf } from "../values/plain.ts";
import { type Draft, type DraftBoundary, PlainTraps, type Target, targetOf } from "./draft.ts";

/**
 * The draft of an array, which is also the handler of its proxy. It has no holes, since a snapshot would fill
 * them: what was never written is `undefined`.
 */
export class ArrayDraft extends PlainTraps implements Draft, ProxyHandler<Target> {
  readonly face: object;
  readonly #base: unknown[];
  readonly #boundary: DraftBoundary;
  /** The items are the first `#keptCount` of the base, with `#written` over them, and then `#tail`. */
  #keptCount: number;
  readonly #written = new Map<number, unknown>();
  #tail: unknown[] = [];

  constructor(base: unknown[], boundary: DraftBoundary) {
    super();
    this.#base = base;
    this.#boundary = boundary;
    this.#keptCount = base.length;
    this.face = new Proxy(targetOf(base), this);
  }

  get #length(): number {
    return this.#keptCount + this.#tail.length;
  }

  get(target: Target, key: string | symbol): unknown {
    if (key === "length") return this.#length;
    const index = indexOf(key);
    if (index !== undefined) return this.#boundary.show(this.#itemAt(index), index);
    if (key === "shift" || key === "unshift" || key === "splice") {
      return (...args: unknown[]) => this.#move(key, args);
    }
    return key === "__proto__" ? undefined : Reflect.get(target.before, key);
  }

  set(_: Target, key: string | symbol, value: unknown): boolean {
    if (key === "length") {
      this.#resize(Number(value));
      return true;
    }
    const index = indexOf(key);
    if (index === undefined) {
      throw new TypeError(`an array in the state has no field ${shortened(String(key))}`);
    }
    if (index >= this.#length) this.#resize(index + 1);
    if (index < this.#keptCount) this.#written.set(index, this.#boundary.hold(value));
    else this.#tail[index - this.#keptCount] = this.#boundary.hold(value);
    return true;
  }

  has(target: Target, key: string | symbol): boolean {
    const index = indexOf(key);
    return index === undefined ? key in target.before : index < this.#length;
  }

  deleteProperty(target: Target, key: string | symbol): boolean {
    if ((indexOf(key) ?? Infinity) < this.#length) this.set(target, key, undefined);
    return key !== "length";
  }

  ownKeys(): string[] {
    return [...Array.from({ length: this.#length }, (_, index) => String(index)), "length"];
  }

  getOwnPropertyDescriptor(target: Target, key: string | symbol): PropertyDescriptor | undefined {
    if (key === "length") return { value: this.#length, writable: true };
    return (indexOf(key) ?? Infinity) < this.#length ? fieldOf(this.get(target, key)) : undefined;
  }

  changedKeys(): readonly unknown[] | "all" {
    if (this.#keptCount < this.#base.length) return "all";
    return [...this.#written.keys(), ...this.#tail.map((_, at) => this.#keptCount + at)];
  }

  prepare(adopt: (value: unknown) => unknown): unknown {
    checkLength(this.#length);
    for (const [index, value] of this.#written) {
      if (index < this.#keptCount) this.#written.set(index, adopt(value));
      else this.#written.delete(index);
    }
    this.#tail = this.#tail.map((value) => adopt(value));
    return [this.#keptCount, this.#written, this.#tail];
  }

  commit(): void {
    const base = this.#base;
    for (const [index, value] of this.#written) base[index] = value;
    let length = this.#keptCount;
    for (const value of this.#tail) base[length++] = value;
    base.length = length;
  }

  #itemAt(index: number): unknown {
    if (index >= this.#keptCount) return this.#tail[index - this.#keptCount];
    return this.#written.has(index) ? this.#written.get(index) : this.#base[index];
  }

  #resize(length: number): void {
    checkLength(length);
    this.#keptCount = Math.min(this.#keptCount, length);
    while (this.#length < length) this.#tail.push(undefined);
    this.#tail.length = length - this.#keptCount;
  }

  /** Through the proxy, these methods would make a draft of every item that they move. */
  #move(method: "shift" | "unshift" | "splice", args: readonly unknown[]): unknown {
    if (this.#keptCount > 0) {
      const kept = this.#base.slice(0, this.#keptCount);
      for (const [index, value] of this.#written) if (index < kept.length) kept[index] = value;
      this.#tail = kept.concat(this.#tail);
      this.#keptCount = 0;
    }
    const boundary = this.#boundary;
    if (method === "shift") return boundary.show(this.#tail.shift(), 0);
    const held = args.map((value) => boundary.hold(value));
    const result: unknown = Reflect.apply(this.#tail[method], this.#tail, held);
    return Array.isArray(result) ? result.map((value, at) => boundary.show(value, at)) : result;
  }
}

function indexOf(key: string | symbol): number | undefined {
  if (typeof key === "symbol") return undefined;
  const index = Number(key) >>> 0;
  return String(index) === key ? index : undefined;
}
