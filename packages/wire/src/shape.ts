// Decodes JSON that another process wrote. A format is described as a shape, composed of those in
// this file, and the compiler checks the shape against the type that it stands for.

/**
 * Checks a parsed JSON value, and returns it as a `Value`. `name` is what a message calls the value.
 * Only shapes call shapes. Other code uses `decodeJson` or `checkShape`, which handle a mismatch.
 */
export type Shape<Value> = (value: unknown, name: string) => Value;

/**
 * Decides what happens to a value that does not have its shape: it throws the caller's own error, or
 * returns a substitute. `problem` is a sentence such as "term must be a number". It never quotes the
 * value, which may be a secret.
 */
type OnMismatch<Substitute> = (problem: string) => Substitute;

/** Carries a problem from a nested shape up to `checkShape`. */
class Mismatch extends Error {}

/** Parses `json`, and checks the result against `shape`. Invalid JSON counts as a mismatch. */
export function decodeJson<Value, Substitute = never>(
  json: string,
  name: string,
  shape: Shape<Value>,
  onMismatch: OnMismatch<Substitute>,
): Value | Substitute {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return onMismatch(`${name} is not JSON`);
  }
  return checkShape(value, name, shape, onMismatch);
}

/** Checks a value that is already parsed against `shape`. */
export function checkShape<Value, Substitute = never>(
  value: unknown,
  name: string,
  shape: Shape<Value>,
  onMismatch: OnMismatch<Substitute>,
): Value | Substitute {
  try {
    return shape(value, name);
  } catch (error) {
    if (error instanceof Mismatch) return onMismatch(error.message);
    throw error;
  }
}

/** Refuses a value from within a shape. `expected` completes the sentence "`name` must be …". */
export function mismatch(name: string, expected: string): never {
  throw new Mismatch(`${name} must be ${expected}`);
}

/** Any value, unchecked. */
export const anything: Shape<unknown> = (value) => value;

/** A safe integer, which may be negative. */
export const integer: Shape<number> = (value, name) =>
  typeof value === "number" && Number.isSafeInteger(value)
    ? value
    : mismatch(name, "a safe integer");

/** A safe integer of at least `least`. */
export function integerFrom(least: number): Shape<number> {
  return (value, name) =>
    typeof value === "number" && Number.isSafeInteger(value) && value >= least
      ? value
      : mismatch(name, `an integer of at least ${least}`);
}

/** A safe integer of at least 0, such as an index or a count. */
export const whole: Shape<number> = integerFrom(0);

/** A time or a size. It may have a fraction, and is small enough that sums stay finite. */
export const figure: Shape<number> = (value, name) =>
  typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER
    ? value
    : mismatch(name, "a number");

/** A `figure` that may be infinite. `JSON.stringify` writes infinity as null. */
export const limit: Shape<number> = (value, name) =>
  value === null || (typeof value === "number" && value > Number.MAX_SAFE_INTEGER)
    ? Infinity
    : figure(value, name);

/** True or false. */
export const flag: Shape<boolean> = (value, name) =>
  typeof value === "boolean" ? value : mismatch(name, "true or false");

/** A flag that is never refused: everything but true, and a missing field too, counts as false. */
export const lenientFlag: Shape<boolean> = (value) => value === true;

/** Any string. */
export const text: Shape<string> = (value, name) =>
  typeof value === "string" ? value : mismatch(name, "a string");

/** A string of at most `lengthMax` characters. */
export function textUpTo(lengthMax: number): Shape<string> {
  return (value, name) =>
    typeof value === "string" && value.length <= lengthMax
      ? value
      : mismatch(name, `a string of at most ${lengthMax} characters`);
}

/** A string that matches `pattern`. `expected` describes the pattern in messages. */
export function textMatching(pattern: RegExp, expected: string): Shape<string> {
  return (value, name) =>
    typeof value === "string" && pattern.test(value) ? value : mismatch(name, expected);
}

/** One of `choices`. */
export function oneOf<const Choice>(...choices: readonly Choice[]): Shape<Choice> {
  return (value, name) =>
    choices.find((each) => each === value) ?? mismatch(name, `one of ${choices.join(", ")}`);
}

/**
 * A member of a union of strings to which later versions may add, such as the codes of errors. Every
 * string that has `shape` is accepted, and the compiler lets the result stand for any such union.
 */
export function openUnion(shape: Shape<string>): Shape<never> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- readers expect words of later versions
  return shape as Shape<never>;
}

/** A member of an open union of short identifiers in lower case. */
export const word: Shape<never> = openUnion(textMatching(/^[a-z][a-z\d_-]{0,63}$/, "a word"));

/** A field that has `shape` or is missing. Null does not count as missing. */
export function optional<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return (value, name) => (value === undefined ? undefined : shape(value, name));
}

/** A field that has `shape`, is missing, or is null, which counts as missing. */
export function nullish<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return (value, name) => (value === undefined || value === null ? undefined : shape(value, name));
}

/** A field that is never refused: it counts as missing unless it has `shape`. */
export function lenient<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return optional((value, name) => checkShape(value, name, shape, () => undefined));
}

/** A list of at most `countMax` items, each of which has `shape`. */
export function listOf<Item>(
  shape: Shape<Item>,
  countMax: number = Infinity,
): Shape<readonly Item[]> {
  const expected = countMax === Infinity ? "a list" : `a list of at most ${countMax} items`;
  return (value, name) =>
    Array.isArray(value) && value.length <= countMax
      ? value.map((item) => shape(item, name))
      : mismatch(name, expected);
}

/** A list whose first items have `shapes`. The list is returned as it is, with any further items. */
export function tupleWith<Value extends readonly unknown[]>(
  ...shapes: { readonly [Place in keyof Value]: Shape<Value[Place]> }
): Shape<Value> {
  return (value, name) => {
    const items: readonly unknown[] = Array.isArray(value) ? value : mismatch(name, "a list");
    shapes.forEach((shape, place) => shape(items[place], name));
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the caller trusts the other items
    return items as Value;
  };
}

/** An object with any fields. A list does not count as an object. */
export const anyObject: Shape<object> = (value, name) =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? value
    : mismatch(name, "an object");

/** A shape for each field of `Value`, including the optional ones. */
type FieldShapes<Value> = { readonly [Name in keyof Required<Value>]: Shape<Value[Name]> };

/** An object of which every field is checked. The result is a copy, without unknown or missing fields. */
export function objectOf<Value>(shapes: FieldShapes<Value>): Shape<Value> {
  const fields = Object.entries<Shape<unknown>>(shapes);
  return (value, name) => {
    const object = anyObject(value, name);
    const copy: Record<string, unknown> = {};
    for (const [field, shape] of fields) {
      const checked = shape(Reflect.get(object, field), field);
      if (checked !== undefined) copy[field] = checked;
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each field has passed its shape
    return copy as Value;
  };
}

/**
 * An object of which only the fields in `shapes` are checked. The object is returned as it is, so the
 * fields of a later version survive when it is passed on or written back.
 */
export function objectWith<Value>(shapes: NoInfer<Partial<FieldShapes<Value>>>): Shape<Value> {
  const fields = Object.entries<Shape<unknown> | undefined>(shapes);
  return (value, name) => {
    const object = anyObject(value, name);
    for (const [field, shape] of fields) shape?.(Reflect.get(object, field), field);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the caller trusts the other fields
    return object as Value;
  };
}

/** One of several objects, chosen by its field `kind`. */
export function kindOf<Value extends { readonly kind: string }>(shapes: {
  readonly [Kind in Value["kind"]]: Shape<Extract<Value, { readonly kind: Kind }>>;
}): Shape<Value> {
  const head = objectOf<{ kind: Value["kind"] }>({ kind: oneOf(...Object.keys(shapes)) });
  return (value, name) => shapes[head(value, name).kind](value, name);
}
