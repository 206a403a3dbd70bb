import { shortened } from "@quorate/core";
import { checkLength, fieldOf } from "../values/plain.ts";
import { arrayTarget, Draft } from "./draft.ts";
import { forEachPair, hasKey, keysIn, type Pairs, valueAt, withPair } from "./pairs.ts";

/** With more written items than this, a draft copies the whole array, which takes far less memory per item. */
const writtenCountMax = 65_536;

/**
 * The draft of an array, with the traps of its proxy. It has no holes, since a snapshot would fill them: what
 * was never written is `undefined`.
 */
export class ArrayDraft extends Draft<unknown[]> implements ProxyHandler<object> {
  readonly face: object = new Proxy(arrayTarget, this);
  /** The items are the first `#keptCount` of the base, with `#written` over them, and then `#tail`. */
  #keptCount = this.base.length;
  #written: Pairs;
  #tail: unknown[] | undefined;

  get(_: object, key: string | symbol): unknown {
    if (key === "length") return this.#length();
    const index = indexOf(key);
    if (index !== undefined) return this.owner.show(this.#itemAt(index), this, index);
    if (key === "shift" || key === "unshift" || key === "splice") {
      return (...args: unknown[]) => this.#move(key, args);
    }
    return key === "__proto__" ? undefined : Reflect.get(this.base, key);
  }

  set(_: object, key: string | symbol, value: unknown): boolean {
    if (key === "length") {
      this.#resize(Number(value));
      return true;
    }
    const index = indexOf(key);
    if (index === undefined) {
      throw new TypeError(`an array in the state has no field ${shortened(String(key))}`);
    }
    if (index >= this.#length()) this.#resize(index + 1);
    const held = this.owner.hold(value);
    if (index < this.#keptCount) this.#written = withPair(this.#written, index, held);
    else if (this.#tail !== undefined) this.#tail[index - this.#keptCount] = held;
    if (this.#written instanceof Map && this.#written.size > writtenCountMax) this.#detach();
    return true;
  }

  has(_: object, key: string | symbol): boolean {
    const index = indexOf(key);
    return index === undefined ? key in this.base : index < this.#length();
  }

  deleteProperty(target: object, key: string | symbol): boolean {
    if ((indexOf(key) ?? Infinity) < this.#length()) this.set(target, key, undefined);
    return key !== "length";
  }

  ownKeys(): string[] {
    return [...Array.from({ length: this.#length() }, (_, index) => String(index)), "length"];
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    if (key === "length") return { value: this.#length(), writable: true };
    return (indexOf(key) ?? Infinity) < this.#length() ? fieldOf(this.get(target, key)) : undefined;
  }

  changedKeys(): readonly unknown[] | "all" {
    if (this.#keptCount < this.base.length) return "all";
    return [...keysIn(this.#written), ...(this.#tail ?? []).map((_, at) => this.#keptCount + at)];
  }

  prepare(adopt: (value: unknown) => unknown): void {
    checkLength(this.#length());
    this.#forEachWritten((value, index) => withPair(this.#written, index, adopt(value)));
    this.#tail?.forEach((value, at, tail) => (tail[at] = adopt(value)));
  }

  describe(description: unknown[]): void {
    description.push(this.#keptCount, this.#tail);
    this.#forEachWritten((value, index) => description.push(index, value));
  }

  commit(): void {
    const { base } = this;
    this.#forEachWritten((value, index) => (base[index] = value));
    let length = this.#keptCount;
    for (const value of this.#tail ?? []) base[length++] = value;
    base.length = length;
  }

  #length(): number {
    return this.#keptCount + (this.#tail?.length ?? 0);
  }

  #itemAt(index: number): unknown {
    if (index >= this.#keptCount) return this.#tail?.[index - this.#keptCount];
    return hasKey(this.#written, index) ? valueAt(this.#written, index) : this.base[index];
  }

  /** Leaves out the written items that a shorter length has cut off. */
  #forEachWritten(visit: (value: unknown, index: number) => void): void {
    forEachPair(this.#written, (value, key) => {
      if (Number(key) < this.#keptCount) visit(value, Number(key));
    });
  }

  #resize(length: number): void {
    checkLength(length);
    this.#keptCount = Math.min(this.#keptCount, length);
    // The first `push` to an empty array would make room for 17 items.
    const tail = (this.#tail ??= [undefined]);
    while (this.#length() < length) tail.push(undefined);
    tail.length = length - this.#keptCount;
  }

  /** Moves all items into the tail, and returns that. */
  #detach(): unknown[] {
    if (this.#keptCount === 0) return (this.#tail ??= []);
    const kept = this.base.slice(0, this.#keptCount);
    this.#forEachWritten((value, index) => (kept[index] = value));
    this.#keptCount = 0;
    this.#written = undefined;
    return (this.#tail = this.#tail === undefined ? kept : kept.concat(this.#tail));
  }

  /** Through the proxy, these methods would make a draft of every item that they move. */
  #move(method: "shift" | "unshift" | "splice", args: readonly unknown[]): unknown {
    const tail = this.#detach();
    if (method === "shift") return this.owner.show(tail.shift(), this, 0);
    const held = args.map((value) => this.owner.hold(value));
    const result: unknown = Reflect.apply(tail[method], tail, held);
    return Array.isArray(result)
      ? result.map((value, at) => this.owner.show(value, this, at))
      : result;
  }
}

function indexOf(key: string | symbol): number | undefined {
  if (typeof key === "symbol") return undefined;
  const index = Number(key) >>> 0;
  return String(index) === key ? index : undefined;
}
