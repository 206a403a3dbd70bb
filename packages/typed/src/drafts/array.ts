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
  /**
   * The items are `#keptCount` of the base after its first `#droppedCount`, with `#written` over them, and then
   * `#tail`. While items are dropped, none of the base is written.
   */
  #keptCount = this.base.length;
  #droppedCount = 0;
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
    else if (index < this.#keptCount && this.#droppedCount > 0) this.#detach();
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
    description.push(this.#droppedCount, this.#keptCount, this.#tail);
    this.#forEachWritten((value, index) => description.push(index, value));
  }

  commit(): void {
    const { base } = this;
    if (this.#droppedCount > 0) base.splice(0, this.#droppedCount);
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
    if (hasKey(this.#written, index)) return valueAt(this.#written, index);
    return this.base[this.#droppedCount + index];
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
    // The first `push` to an empty array would allocate capacity for 17 items.
    const tail = (this.#tail ??= [undefined]);
    while (this.#length() < length) tail.push(undefined);
    tail.length = length - this.#keptCount;
  }

  /** Moves all items into the tail, and returns that. */
  #detach(): unknown[] {
    if (this.#keptCount === 0) return (this.#tail ??= []);
    const kept = this.base.slice(this.#droppedCount, this.#droppedCount + this.#keptCount);
    this.#forEachWritten((value, index) => (kept[index] = value));
    this.#keptCount = 0;
    this.#droppedCount = 0;
    this.#written = undefined;
    return (this.#tail = this.#tail === undefined ? kept : kept.concat(this.#tail));
  }

  /** Through the proxy, these methods would make a draft of every item that they move. */
  #move(method: "shift" | "unshift" | "splice", args: readonly unknown[]): unknown {
    if (method === "shift") {
      const [first] = this.#drop(1) ?? [this.#detach().shift()];
      return this.owner.show(first, this, 0);
    }
    const isTrim = method === "splice" && args.length === 2 && args[0] === 0;
    let result: unknown = isTrim ? this.#drop(args[1]) : undefined;
    if (result === undefined) {
      const tail = this.#detach();
      const held = args.map((value) => this.owner.hold(value));
      result = Reflect.apply(tail[method], tail, held);
    }
    return Array.isArray(result)
      ? result.map((value, at) => this.owner.show(value, this, at))
      : result;
  }

  /** Removes the first `count` items and returns them, if that is possible without copying the others. */
  #drop(count: unknown): unknown[] | undefined {
    if (typeof count !== "number" || !Number.isInteger(count)) return undefined;
    if (count < 1 || count > this.#keptCount || this.#written !== undefined) return undefined;
    this.#keptCount -= count;
    this.#droppedCount += count;
    return this.base.slice(this.#droppedCount - count, this.#droppedCount);
  }
}

function indexOf(key: string | symbol): number | undefined {
  if (typeof key === "symbol") return undefined;
  const index = Number(key) >>> 0;
  return String(index) === key ? index : undefined;
}
