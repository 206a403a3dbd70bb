import { ignoreError, shown } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import {
  anyObject,
  anything,
  checkShape,
  decodeJson,
  flag,
  integer,
  integerFrom,
  listOf,
  type Shape,
  text,
} from "@quorate/wire";
import { ApiError } from "./error.ts";

const strictDecoder = new TextDecoder("utf-8", { fatal: true });
const anyList = listOf(anything);
const objectOrList: Shape<object> = (value, name) =>
  Array.isArray(value) ? value : anyObject(value, name);

/**
 * Applies shapes to the fields of an HTTP body one by one, where the fields that are allowed depend on
 * those that are present. It shares methods with `QueryFields`, so that one function can read a body or a
 * query. Each method throws `invalid_argument` if the field has another type; null counts as absent.
 */
export class JsonFields {
  readonly #fields: Map<string, unknown>;
  /** The position of the object, for messages: empty, or for example `by.`. */
  readonly #path: string;

  constructor(fields: Map<string, unknown>, path: string) {
    this.#fields = fields;
    this.#path = path;
  }

  /** Parses the object in `body`; it has no fields if that is empty. Throws `invalid_argument`. */
  static parse(body: Uint8Array | string): JsonFields {
    if (body.length === 0) return new JsonFields(new Map(), "");
    const json = typeof body === "string" ? body : textOf(body);
    return JsonFields.of(decodeJson(json, "the body", anything, refuse), "");
  }

  /** The fields of `value`, which is at `path`. Throws `invalid_argument` if it is not an object. */
  static of(value: unknown, path: string): JsonFields {
    const object = checkShape(value, path === "" ? "the body" : path, anyObject, refuse);
    return new JsonFields(new Map(Object.entries(object)), path === "" ? "" : `${path}.`);
  }

  /** The integer in field `name`, at least `least` if that is given. */
  integer(name: string, least?: number): number | undefined {
    return this.#take(name, least === undefined ? integer : integerFrom(least));
  }

  /** The integer of at least 0 in field `name`, which is required. */
  count(name: string): number {
    return this.require(name, this.integer(name, 0));
  }

  /** The integer of at least 0 in field `name`. Null is refused, since it would silently be no condition. */
  condition(name: string): number | undefined {
    if (this.#fields.get(name) !== null) return this.integer(name, 0);
    return refuse(`${this.#path}${name} is null: leave it out for no condition`);
  }

  /** The bytes in field `name`: see `bufferAt`. */
  buffer(name: string): Buffer | undefined {
    return this.#take(name, bufferAt);
  }

  bytes(name: string): ByteString | undefined {
    return this.buffer(name)?.toString("latin1");
  }

  text(name: string): string | undefined {
    return this.#take(name, text);
  }

  boolean(name: string): boolean | undefined {
    return this.#take(name, flag);
  }

  /** The object in field `name`. */
  object(name: string): JsonFields | undefined {
    return this.#take(name, (value, path) => JsonFields.of(value, path));
  }

  /** The object in field `name`, as JSON again. */
  json(name: string): string | undefined {
    const value = this.#take(name, objectOrList);
    try {
      return value && JSON.stringify(value);
    } catch {
      throw this.invalid(name, "is nested too deeply");
    }
  }

  /** The items of the list in field `name`, each with its position. */
  list(name: string): readonly { readonly value: unknown; readonly path: string }[] | undefined {
    const list = this.#take(name, anyList);
    return list?.map((value, at) => ({ value, path: `${this.#path}${name}[${at}]` }));
  }

  /** The objects of the list in field `name`. Throws `too_large` if there are more than `countMax`. */
  objects(name: string, countMax: number = Infinity): readonly JsonFields[] | undefined {
    const list = this.#fields.get(name);
    if (Array.isArray(list) && list.length > countMax) {
      throw new ApiError("too_large", `${this.#path}${name} has more than ${countMax} items`);
    }
    return this.list(name)?.map(({ value, path }) => JsonFields.of(value, path));
  }

  /** The error for a field with a `problem`. */
  invalid(name: string, problem: string): ApiError {
    return new ApiError("invalid_argument", `${this.#path}${name} ${problem}`);
  }

  /**
   * Returns `value`, the value of field `name`, which is required. Throws `invalid_argument` if it is
   * missing.
   */
  require<T>(name: string, value: T | undefined): T {
    if (value !== undefined) return value;
    throw new ApiError("invalid_argument", `${this.#path}${name} is missing`);
  }

  /** Throws `invalid_argument` if any field was not taken. */
  finish(): void {
    const [name] = this.#fields.keys();
    if (name === undefined) return;
    throw new ApiError("invalid_argument", `unknown field ${shown(this.#path + name)}`);
  }

  #take<Value>(name: string, shape: Shape<Value>): Value | undefined {
    const value = this.#fields.get(name) ?? undefined;
    this.#fields.delete(name);
    return value === undefined ? undefined : checkShape(value, this.#path + name, shape, refuse);
  }
}

function textOf(bytes: Uint8Array): string {
  try {
    return strictDecoder.decode(bytes);
  } catch (error) {
    ignoreError(error);
    return refuse("the body is not JSON");
  }
}

function refuse(problem: string): never {
  throw new ApiError("invalid_argument", problem);
}

/** The bytes of `value` at `path`: the UTF-8 of a text, or `{"base64"}`. Throws `invalid_argument`. */
export function bufferAt(value: unknown, path: string): Buffer {
  if (typeof value === "string" && value.isWellFormed()) return Buffer.from(value);
  if (typeof value === "object" && value !== null && "base64" in value) {
    const buffer = Buffer.from(typeof value.base64 === "string" ? value.base64 : "", "base64");
    // Node.js skips what is not base64.
    if (buffer.toString("base64") === value.base64 && Object.keys(value).length === 1) {
      return buffer;
    }
  }
  throw new ApiError(
    "invalid_argument",
    `${path} must be a string of Unicode, or {"base64": "…"} with padding`,
  );
}
