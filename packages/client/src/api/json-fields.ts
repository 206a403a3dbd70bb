import { shown } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import { ApiError } from "./error.ts";

/**
 * The fields of a JSON object from outside, taken one by one. Each method throws `invalid_argument` if the
 * field exists and has another type; null counts as absent.
 */
export class JsonFields {
  readonly #fields: Map<string, unknown>;
  /** The position of the object, for messages: empty, or for example `by.`. */
  readonly #path: string;

  constructor(fields: Map<string, unknown>, path: string) {
    this.#fields = fields;
    this.#path = path;
  }

  /** Parses the object in `bytes`; it has no fields if they are empty. Throws `invalid_argument`. */
  static parse(bytes: Uint8Array): JsonFields {
    if (bytes.length === 0) return new JsonFields(new Map(), "");
    let value: unknown;
    try {
      value = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(bytes));
    } catch {
      throw new ApiError("invalid_argument", "the body is not JSON");
    }
    return JsonFields.of(value, "");
  }

  /** The fields of `value`, which is at `path`. Throws `invalid_argument` if it is not an object. */
  static of(value: unknown, path: string): JsonFields {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      const what = path === "" ? "the body" : path;
      throw new ApiError("invalid_argument", `${what} must be an object`);
    }
    return new JsonFields(new Map(Object.entries(value)), path === "" ? "" : `${path}.`);
  }

  /** The integer in field `name`, at least `least` if that is given. */
  integer(name: string, least?: number): number | undefined {
    const what = least === undefined ? "a safe integer" : `an integer of at least ${least}`;
    return this.#take(name, what, (value): value is number => {
      return Number.isSafeInteger(value) && Number(value) >= (least ?? -Infinity);
    });
  }

  /** The integer of at least 0 in field `name`, which is required. */
  count(name: string): number {
    return this.require(name, this.integer(name, 0));
  }

  /** The bytes in field `name`: see `bufferAt`. */
  buffer(name: string): Buffer | undefined {
    const value = this.#fields.get(name) ?? undefined;
    this.#fields.delete(name);
    return value === undefined ? undefined : bufferAt(value, `${this.#path}${name}`);
  }

  bytes(name: string): ByteString | undefined {
    return this.buffer(name)?.toString("latin1");
  }

  text(name: string): string | undefined {
    return this.#take(name, "a string", (value): value is string => typeof value === "string");
  }

  boolean(name: string): boolean | undefined {
    return this.#take(name, "true or false", (value): value is boolean => {
      return typeof value === "boolean";
    });
  }

  /** The object in field `name`. */
  object(name: string): JsonFields | undefined {
    const value = this.#take(name, "an object", (found): found is object => {
      return typeof found === "object";
    });
    return value === undefined ? undefined : JsonFields.of(value, `${this.#path}${name}`);
  }

  /** The object in field `name`, as JSON again. */
  json(name: string): string | undefined {
    const value = this.#take(name, "an object", (found): found is object => {
      return typeof found === "object";
    });
    try {
      return value && JSON.stringify(value);
    } catch {
      throw this.invalid(name, "is nested too deeply");
    }
  }

  /** The items of the list in field `name`, each with its position. */
  list(name: string): readonly { readonly value: unknown; readonly path: string }[] | undefined {
    const list = this.#take(name, "a list", (value): value is unknown[] => Array.isArray(value));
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

  #take<T>(name: string, what: string, isRight: (value: unknown) => value is T): T | undefined {
    const value = this.#fields.get(name) ?? undefined;
    this.#fields.delete(name);
    if (value === undefined || isRight(value)) return value;
    throw new ApiError("invalid_argument", `${this.#path}${name} must be ${what}`);
  }
}

/** The bytes of `value` at `path`: the UTF-8 of a text, or `{"base64"}`. Throws `invalid_argument`. */
export function bufferAt(value: unknown, path: string): Buffer {
  if (typeof value === "string" && !/\p{Surrogate}/u.test(value)) return Buffer.from(value);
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
