import { shown } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import { ApiError } from "../error.ts";
import { encodeKey } from "../key-path.ts";

/**
 * The parameters of a query, taken one by one like `JsonFields`. Unlike `URLSearchParams`, it keeps bytes
 * that are not UTF-8. Everything here throws `invalid_argument`.
 */
export class QueryFields {
  readonly #fields = new Map<string, ByteString>();

  constructor(query: string) {
    if (query === "") return;
    for (const part of query.split("&")) {
      if (part === "") continue;
      const [name = "", ...value] = part.split("=").map(unescaped);
      if (this.#fields.has(name)) throw this.invalid(name, "is given twice");
      this.#fields.set(name, value.join("="));
    }
  }

  bytes(name: string): ByteString | undefined {
    const value = this.#fields.get(name);
    this.#fields.delete(name);
    return value;
  }

  text(name: string): string | undefined {
    return this.bytes(name);
  }

  integer(name: string, least: number): number | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const value = /^\d{1,16}$/.test(text) ? Number(text) : -1;
    if (Number.isSafeInteger(value) && value >= least) return value;
    throw this.invalid(name, `is ${shown(text)}, must be an integer of at least ${least}`);
  }

  /** Takes a boolean parameter. A name without a value means true. */
  boolean(name: string): boolean | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    if (["", "true", "false"].includes(text)) return text !== "false";
    throw this.invalid(name, `is ${shown(text)}, must be true or false`);
  }

  /** The error for a parameter with a `problem`. */
  invalid(name: string, problem: string): ApiError {
    return new ApiError("invalid_argument", `${name} ${problem}`);
  }

  /** Throws if any parameter was not taken. */
  finish(): void {
    if (this.#fields.size === 0) return;
    const [name = ""] = this.#fields.keys();
    throw new ApiError("invalid_argument", `unknown parameter ${shown(name)}`);
  }
}

/** The bytes of a part of a query. `+` is a space, as forms and `URLSearchParams` write it. */
function unescaped(text: string): ByteString {
  if (/[^\x21-\x7e]|%(?![0-9a-f]{2})/i.test(text)) {
    throw new ApiError("invalid_argument", `${shown(text)} in the query must be percent-encoded`);
  }
  return text
    .replaceAll("+", " ")
    .replaceAll(/%../g, (byte) => String.fromCharCode(Number.parseInt(byte.slice(1), 16)));
}

/** What a query says; what is undefined is left out. */
export type QueryValues = Readonly<Record<string, ByteString | number | boolean | undefined>>;

/** A request target from which `QueryFields` takes `values` again. */
export function targetOf(path: string, values: QueryValues): string {
  const parts = Object.entries(values)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeKey(Buffer.from(String(value), "latin1"))}`);
  return parts.length === 0 ? path : `${path}?${parts.join("&")}`;
}
