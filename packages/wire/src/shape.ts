import { RaftError } from "@quorate/core";

/** Returns a copy of a JSON value with only what its type has. Throws `malformed`, naming the field. */
export type Shape<Value> = (value: unknown, name: string) => Value;

function wrong(name: string, what: string): RaftError {
  return new RaftError("malformed", `${name} must be ${what}`);
}

/** An id, an index or a count. */
export const whole: Shape<number> = (value, name) => {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw wrong(name, "an integer of at least 0");
};

/** A time or a size. Sums of them stay finite. */
export const figure: Shape<number> = (value, name) => {
  if (typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  throw wrong(name, "a number");
};

/** A limit. JSON has null for an infinite one. */
export const limit: Shape<number> = (value, name) =>
  value === null || (typeof value === "number" && value > Number.MAX_SAFE_INTEGER)
    ? Infinity
    : figure(value, name);

/** True or false. */
export const flag: Shape<boolean> = (value, name) => {
  if (typeof value === "boolean") return value;
  throw wrong(name, "true or false");
};

/** A string of at most `lengthMax` characters. */
export function textUpTo(lengthMax: number): Shape<string> {
  return (value, name) => {
    if (typeof value === "string" && value.length <= lengthMax) return value;
    throw wrong(name, `a string of at most ${lengthMax} characters`);
  };
}

/** Any string. */
export const text: Shape<string> = textUpTo(2 ** 20);

/** One of `choices`. */
export function oneOf<const Choice>(...choices: readonly Choice[]): Shape<Choice> {
  return (value, name) => {
    const choice = choices.find((each) => each === value);
    if (choice !== undefined) return choice;
    throw wrong(name, `one of ${choices.join(", ")}`);
  };
}

/** One of a set of words to which later versions may add, so it passes for a member of any set. */
export const word: Shape<never> = (value, name) => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- readers expect words of later versions
  if (typeof value === "string" && /^[a-z][a-z\d_-]{0,63}$/.test(value)) return value as never;
  throw wrong(name, "a word");
};

/** `shape`, or absent. */
export function optional<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return (value, name) => (value === undefined ? undefined : shape(value, name));
}

/** At most `countMax` items of `shape`. */
export function listOf<Item>(shape: Shape<Item>, countMax: number = 1024): Shape<readonly Item[]> {
  return (value, name) => {
    if (Array.isArray(value) && value.length <= countMax) {
      return value.map((item) => shape(item, name));
    }
    throw wrong(name, `a list of at most ${countMax} items`);
  };
}

/** An object. The compiler demands a shape for each field of its type; other fields are dropped. */
export function objectOf<Value>(shapes: {
  readonly [Name in keyof Required<Value>]: Shape<Value[Name]>;
}): Shape<Value> {
  const fields = Object.entries<Shape<unknown>>(shapes);
  return (value, name) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      throw wrong(name, "an object");
    }
    const copy: Record<string, unknown> = {};
    for (const [field, shape] of fields) {
      const checked = shape(Reflect.get(value, field), field);
      if (checked !== undefined) copy[field] = checked;
    }
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- each field has passed its shape
    return copy as Value;
  };
}

/** One of several objects, by its field `kind`. */
export function kindOf<Value extends { readonly kind: string }>(shapes: {
  readonly [Kind in Value["kind"]]: Shape<Extract<Value, { readonly kind: Kind }>>;
}): Shape<Value> {
  const head = objectOf<{ kind: Value["kind"] }>({ kind: oneOf(...Object.keys(shapes)) });
  return (value, name) => shapes[head(value, name).kind](value, name);
}
