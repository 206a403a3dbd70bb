// A structured clone takes about a microsecond for each small object, which would be a fifth of a write.
// A flat list of primitive values takes a tenth of that, and fits any channel. Packing also copies a
// call's arguments at once, and unpacking creates objects of the receiver's realm, which Jest needs.
//
// A batch is not packed into bytes, since threads copy strings faster than JavaScript can encode them.
import { isError, type Presentation, presentationOf, presented, RaftError } from "@quorate/core";
import { type Subcode, subcodeOf, withSubcode } from "@quorate/runtime";
import {
  AccessError,
  type AccessErrorCode,
  CompactedError,
  operationCountMax,
  Writer,
} from "@quorate/store";
import { commonKeys, commonShapes, type Maker } from "./shapes.ts";

/** Packed values, followed by one array that has the contents of all their byte arrays. */
export type Batch = readonly (
  | string
  | number
  | bigint
  | boolean
  | undefined
  | null
  | Uint8Array
  | SharedArrayBuffer
)[];

/**
 * Every object is written as `null` and one of these tags. The tags from `firstShape` on stand for the
 * `commonShapes`, and then for the lists of keys that the batch has defined with `newShape`, in their order.
 */
const tags = {
  null: 0,
  array: 1,
  bytes: 2,
  map: 3,
  error: 4,
  sameError: 5,
  newShape: 6,
  firstShape: 7,
} as const;

/** How deep values may be nested, which finds circles. Each level of a transaction takes two. */
const depthMax = 4 * operationCountMax;

/** Returns the names of the fields of `value`, with those that it inherits and the getters of its class. */
export function keysOf(value: object): string[] {
  const keys = Object.keys(value);
  let holder = Reflect.getPrototypeOf(value);
  // The last prototype is that of all objects, in whichever realm.
  while (
    holder !== null &&
    holder !== Object.prototype &&
    Reflect.getPrototypeOf(holder) !== null
  ) {
    for (const [key, field] of Object.entries(Object.getOwnPropertyDescriptors(holder))) {
      if ((field.enumerable === true || "get" in field) && !keys.includes(key)) keys.push(key);
    }
    holder = Reflect.getPrototypeOf(holder);
  }
  return keys;
}

/** What an item of a batch takes beside its contents, in bytes. */
const itemBytes = 8;

/** Whether the plain data in `value` has more than about `bytes`. It looks no further than that. */
export function isLargerThan(bytes: number, value: unknown): boolean {
  return bytesLeftAfter(value, bytes, 0) < 0;
}

/** Returns about how many bytes the plain data in `value` has. It looks no further than `bytesMax`. */
export function sizeOf(value: unknown, bytesMax: number): number {
  return bytesMax - bytesLeftAfter(value, bytesMax, 0);
}

function bytesLeftAfter(value: unknown, bytes: number, depth: number): number {
  let leftBytes = bytes - itemBytes;
  if (typeof value === "string") return leftBytes - value.length;
  if (typeof value !== "object" || value === null || depth > depthMax) return leftBytes;
  if (value instanceof Uint8Array) return leftBytes - value.length;
  for (const inner of Array.isArray(value) ? value : Object.values(value)) {
    if ((leftBytes = bytesLeftAfter(inner, leftBytes, depth + 1)) < 0) break;
  }
  return leftBytes;
}

/** Returns `value` as the other side of a link would get it. Throws as `Packer.add` does. */
export function copyOf<Value>(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  const flat = Reflect.getPrototypeOf(value) === Object.prototype && flatCopyOf(value);
  if (flat) return flat;
  const packer = new Packer();
  packer.add([value]);
  return new Unpacker(packer.finish()).next();
}

/** Copies an object that has only primitive values and bytes, as a put has. That is faster than packing. */
function flatCopyOf<Value extends object>(value: Value): Value | undefined {
  const copy = { ...value };
  for (const key in copy) {
    const field = copy[key];
    if (field instanceof Uint8Array) Reflect.set(copy, key, new Uint8Array(field));
    else if (!isPrimitive(field)) return undefined;
  }
  return copy;
}

/** Collects values for one batch. */
export class Packer {
  readonly #items: Batch[number][] = [];
  readonly #shapes: (readonly string[])[] = commonKeys.slice();
  #bytes: Writer | undefined;
  #textLength = 0;
  /** The error that was added last. Calls that are refused together share theirs, and it crosses once. */
  #error: Error | undefined;

  /** Roughly how much memory the batch takes on its way. */
  get byteCount(): number {
    return itemBytes * this.#items.length + this.#textLength + (this.#bytes?.length ?? 0);
  }

  /** Roughly how much work it is to unpack the batch, in items. */
  get size(): number {
    return this.#items.length + ((this.#textLength + (this.#bytes?.length ?? 0)) >>> 7);
  }

  /**
   * Adds copies of `values`, or none of them if it throws. An instance of a class becomes a plain object
   * with the fields of `keysOf`. A function or a symbol becomes an empty object, for the receiver's checks to
   * refuse. Throws `invalid_argument` for a circle, and passes on what a getter throws.
   */
  add(values: readonly unknown[]): void {
    const itemCount = this.#items.length;
    const shapeCount = this.#shapes.length;
    const byteCount = this.#bytes?.length ?? 0;
    const textLength = this.#textLength;
    try {
      for (const value of values) this.#add(value, 0);
    } catch (error) {
      this.#items.length = itemCount;
      this.#shapes.length = shapeCount;
      this.#textLength = textLength;
      this.#error = undefined;
      if (this.#bytes !== undefined) this.#bytes.length = byteCount;
      throw error;
    }
  }

  /** Returns the batch. The packer must not be used afterwards. */
  finish(): Batch {
    this.#items.push(this.#bytes?.take());
    return this.#items;
  }

  #add(value: unknown, depth: number): void {
    switch (typeof value) {
      case "string":
        this.#textLength += value.length;
        return void this.#items.push(value);
      case "number":
      case "bigint":
      case "boolean":
      case "undefined":
        return void this.#items.push(value);
      case "object":
        return value === null ? void this.#items.push(null, tags.null) : this.#object(value, depth);
      default:
        return this.#fields({}, [], depth);
    }
  }

  #object(value: object, depth: number): void {
    if (depth > depthMax) {
      throw new RaftError("invalid_argument", "an argument contains itself, or is nested too deep");
    }
    const items = this.#items;
    if (Array.isArray(value)) {
      items.push(null, tags.array, value.length);
      for (const item of value) this.#add(item, depth + 1);
    } else if (Reflect.getPrototypeOf(value) === Object.prototype) {
      this.#fields(value, Object.keys(value), depth);
    } else if (value instanceof Uint8Array) {
      items.push(null, tags.bytes, value.length);
      (this.#bytes ??= new Writer()).raw(value);
    } else if (value instanceof Map) {
      items.push(null, tags.map);
      this.#add([...value], depth + 1);
    } else if (value === this.#error) items.push(null, tags.sameError);
    else if (isError(value)) {
      items.push(null, tags.error);
      this.#object(fieldsOf(value), depth);
      this.#error = value;
    } else if (isSharedMemory(value)) items.push(value);
    else this.#fields(value, keysOf(value), depth);
  }

  #fields(value: object, keys: readonly string[], depth: number): void {
    const shape = this.#shapeOf(keys);
    if (shape >= 0) this.#items.push(null, tags.firstShape + shape);
    else {
      this.#shapes.push(keys);
      this.#items.push(null, tags.newShape, keys.length);
      for (const key of keys) this.#items.push(key);
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `Reflect.get` is much slower
    for (const key of keys) this.#add((value as Record<string, unknown>)[key], depth + 1);
  }

  /** A batch has few shapes, so a search is faster than any index. */
  #shapeOf(keys: readonly string[]): number {
    return this.#shapes.findIndex((known) => {
      if (known.length !== keys.length) return false;
      for (let at = 0; at < keys.length; at++) if (known[at] !== keys[at]) return false;
      return true;
    });
  }
}

/** Shared memory crosses as it is. A browser may lack its class. */
function isSharedMemory(value: object): value is SharedArrayBuffer {
  return typeof SharedArrayBuffer === "function" && value instanceof SharedArrayBuffer;
}

/** Reads the values of a batch that a `Packer` has made. It trusts the batch. */
export class Unpacker {
  readonly #batch: Batch;
  readonly #shapes: Maker[] = commonShapes.slice();
  #at = 0;
  #byteAt = 0;
  #error: Error | undefined;

  constructor(batch: Batch) {
    this.#batch = batch;
  }

  get hasNext(): boolean {
    return this.#at < this.#batch.length - 1;
  }

  /** Returns the next value. The protocol says what type it has. */
  next<Value>(): Value {
    const item = this.#batch[this.#at++];
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- both sides are of one program
    return (item === null ? this.#object(this.next()) : item) as Value;
  }

  #object(tag: number): unknown {
    if (tag >= tags.firstShape) return this.#shapes[tag - tags.firstShape]?.(this);
    switch (tag) {
      case tags.array:
        return this.#list();
      case tags.bytes: {
        const bytes = this.#batch.at(-1);
        const start = this.#byteAt;
        this.#byteAt += this.next<number>();
        return new Uint8Array(ArrayBuffer.isView(bytes) ? bytes.subarray(start, this.#byteAt) : []);
      }
      case tags.map:
        return new Map(this.next<[unknown, unknown][]>());
      case tags.error:
        return (this.#error = errorOf(this.next()));
      case tags.sameError:
        return this.#error;
      case tags.newShape: {
        const keys = this.#list<string>();
        this.#shapes.push(() => this.#fields(keys));
        return this.#fields(keys);
      }
      default:
        return null;
    }
  }

  #list<Item>(): Item[] {
    // oxlint-disable-next-line unicorn/no-new-array -- the first `push` would allocate 17 items
    const items = new Array<Item>(this.next<number>());
    for (let at = 0; at < items.length; at++) items[at] = this.next();
    return items;
  }

  #fields(keys: readonly string[]): object {
    const object: Record<string, unknown> = {};
    for (const key of keys) {
      const value = this.next();
      // No protocol has such a field, and to assign it would set the prototype.
      if (key !== "__proto__") object[key] = value;
    }
    return object;
  }
}

/** An error as plain data, from which the other side of a link creates an error of the same class. */
type ErrorFields = { readonly cause?: unknown } & (
  | ({
      readonly kind: "raft";
      readonly subcode: Subcode | undefined;
      readonly presentation: Presentation | undefined;
    } & Pick<RaftError, "code" | "reason" | "leader" | "outcome">)
  | ({ readonly kind: "compacted" } & Pick<
      CompactedError,
      "compactedRevision" | "wasRestored" | "reason"
    >)
  | { readonly kind: "access"; readonly flaw: AccessErrorCode }
  /** `own` has the other fields with primitive values, such as the `code` of a system error. */
  | ({ readonly kind: "other"; readonly own: object } & Pick<Error, "name" | "message" | "stack">)
);

/** How many causes of an error are kept. */
const causeCountMax = 8;

/** Returns `error` as plain data. A cause that is neither an error nor a primitive value is left out. */
function fieldsOf(error: Error, causeCount = 0): ErrorFields {
  const { cause } = error;
  const fields = ownFieldsOf(error);
  if (isError(cause) && causeCount < causeCountMax) {
    return { ...fields, cause: fieldsOf(cause, causeCount + 1) };
  }
  return cause !== undefined && isPrimitive(cause) ? { ...fields, cause } : fields;
}

function ownFieldsOf(error: Error): ErrorFields {
  if (error instanceof AccessError) return { kind: "access", flaw: error.flaw };
  if (error instanceof CompactedError) {
    const { compactedRevision, wasRestored, reason } = error;
    return { kind: "compacted", compactedRevision, wasRestored, reason };
  }
  if (error instanceof RaftError) {
    const { code, reason, leader, outcome } = error;
    const hidden = { subcode: subcodeOf(error), presentation: presentationOf(error) };
    return { kind: "raft", code, reason, leader, outcome, ...hidden };
  }
  const own = Object.fromEntries(Object.entries(error).filter(([, value]) => isPrimitive(value)));
  return { kind: "other", own, name: error.name, message: error.message, stack: error.stack ?? "" };
}

/** Creates the error that `fields` describe. */
function errorOf(fields: ErrorFields): Error {
  const { cause } = fields;
  const options = cause === undefined ? {} : { cause: isFields(cause) ? errorOf(cause) : cause };
  if (fields.kind === "access") return new AccessError(fields.flaw);
  if (fields.kind === "compacted") {
    return new CompactedError(fields.compactedRevision, fields.wasRestored, fields.reason);
  }
  if (fields.kind === "raft") {
    const { code, reason, leader, outcome, subcode, presentation } = fields;
    const error = new RaftError(code, reason, { leader, outcome, ...options });
    return presented(withSubcode(subcode, error), presentation);
  }
  const { own, name, message, stack } = fields;
  const error = Object.assign(new Error(message, options), own, { stack });
  return Object.defineProperty(error, "name", { value: name, writable: true, configurable: true });
}

function isFields(cause: unknown): cause is ErrorFields {
  return !isPrimitive(cause);
}

function isPrimitive(value: unknown): boolean {
  return (
    value === null ||
    (typeof value !== "object" && typeof value !== "function" && typeof value !== "symbol")
  );
}
