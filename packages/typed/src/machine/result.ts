import { ignoreError, isError, RaftError } from "@quorate/core";
import { decodeData } from "../values/decoder.ts";
import { encodeData } from "../values/encoder.ts";
import { fieldOf, isObject, itemsOf } from "../values/plain.ts";

/** A class of errors. */
export type ErrorClass = abstract new (...args: never[]) => Error;

const builtIn = { Error, RangeError, ReferenceError, SyntaxError, TypeError, URIError };

/** Whether `error`, which was decoded from a result, has a class of the program's own. */
export function hasOwnClass(error: Error): boolean {
  const prototype: unknown = Object.getPrototypeOf(error);
  const others = [...Object.values(builtIn), AggregateError, EvalError, RaftError];
  return others.every((kind) => kind.prototype !== prototype);
}

/** The built-in classes of errors and a program's own, by name. Throws `invalid_options`. */
export function errorClassesOf(
  own: Readonly<Record<string, ErrorClass>> | undefined,
): ReadonlyMap<string, ErrorClass> {
  const classes = new Map(Object.entries<ErrorClass>({ ...builtIn, ...own }));
  for (const [name, kind] of classes) {
    if (kind === Error || kind?.prototype instanceof Error) continue;
    throw new RaftError("invalid_options", `errors.${name} must be a class that extends Error`);
  }
  return classes;
}

/** How a command ended. */
export interface TypedResult {
  readonly isThrown: boolean;
  readonly value: unknown;
}

/** The longest result, which has to fit into a frame, and into what a session keeps. */
const resultBytesMax = 1024 * 1024;

/**
 * The length of every encoded error. Sessions forget results by their lengths, which must therefore be the
 * same on all replicas, whereas messages differ between versions of a program, and of Node.js.
 */
const errorBytes = 1024;

const kinds = { returned: 0, thrown: 1, error: 2 } as const;

/** The result of a command that returned `value`. Throws if that is too large, or not plain data. */
export function encodeReturned(value: unknown): Uint8Array {
  const bytes = encodeAnswer(value);
  if (bytes.length <= resultBytesMax) return bytes;
  throw new RangeError(
    `the result has more than ${resultBytesMax} bytes: fetch it with a query instead`,
  );
}

/** The result of a query that has answered with `value`, which has no limit. Throws if that is not plain data. */
export function encodeAnswer(value: unknown): Uint8Array {
  return encodeData([kinds.returned, value]);
}

/** The result of a command that threw `thrown`, without the parts that cannot be sent. Never throws. */
export function encodeThrown(
  thrown: unknown,
  classes: ReadonlyMap<string, ErrorClass>,
): Uint8Array {
  try {
    return isError(thrown) ? encodeError(thrown, classes) : padded([kinds.thrown, thrown]);
  } catch (error) {
    ignoreError(error);
    return encodeError(new Error("the command threw something that cannot be sent"), classes);
  }
}

function encodeError(error: Error, classes: ReadonlyMap<string, ErrorClass>): Uint8Array {
  let closest: readonly [string, ErrorClass] = ["Error", Error];
  for (const known of classes) {
    if (error instanceof known[1] && known[1].prototype instanceof closest[1]) closest = known;
  }
  const fields = new Map<string, unknown>();
  const parts = [kinds.error, closest[0], error.name, error.message.slice(0, 300), fields];
  let bytes = padded(parts);
  for (const key of Object.keys(error)) {
    try {
      fields.set(key, Reflect.get(error, key));
      bytes = padded(parts);
    } catch (failure) {
      ignoreError(failure);
      fields.delete(key);
    }
  }
  return bytes;
}

/** `parts` as a list of `errorBytes`, filled up with two runs of zeros. Throws if they are too long. */
function padded(parts: readonly unknown[]): Uint8Array {
  const encode = (first: number, second: number): Uint8Array =>
    encodeData([...parts, new Uint8Array(first), new Uint8Array(second)]);
  // The length of the first run takes one byte or two; the second makes up for that.
  const first = errorBytes - 1 - encode(0, 0).length;
  return encode(first, first < 0x80 ? 1 : 0);
}

/** Whether `result` says that its function has thrown, without decoding what the function has returned. */
export function isThrown(result: Uint8Array): boolean {
  // The kind follows the tag of the list, its length and the tag of an integer.
  return result[3] !== kinds.returned;
}

/** Returns what was returned, or throws what was thrown. */
export function valueOf(result: TypedResult): unknown {
  if (result.isThrown) throw result.value;
  return result.value;
}

/**
 * Decodes the result of a command. An error is recreated without calling the constructor of its
 * class in `classes`. Throws `malformed` if the bytes are not a result.
 */
export function decodeTypedResult(
  bytes: Uint8Array,
  classes: ReadonlyMap<string, ErrorClass>,
): TypedResult {
  const [kind, value, name, message, fields] = itemsOf(decodeData(bytes));
  if (kind === kinds.returned || kind === kinds.thrown) {
    return { isThrown: kind === kinds.thrown, value };
  }
  const hasTexts = typeof value === "string" && typeof message === "string";
  if (kind !== kinds.error || !hasTexts || !(fields instanceof Map)) {
    throw new RaftError("malformed", "this is no result of replicated(…)", { outcome: "unknown" });
  }
  const error = new Error(message);
  const prototype: unknown = classes.get(value)?.prototype;
  if (isObject(prototype)) Reflect.setPrototypeOf(error, prototype);
  Reflect.defineProperty(error, "name", { ...fieldOf(name), enumerable: false });
  for (const [key, field] of fields) Reflect.defineProperty(error, String(key), fieldOf(field));
  return { isThrown: true, value: error };
}
