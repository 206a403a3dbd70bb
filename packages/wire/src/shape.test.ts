import { expect, test } from "vitest";
import {
  anything,
  decodeJson,
  figure,
  flag,
  integer,
  integerFrom,
  kindOf,
  lenient,
  lenientFlag,
  limit,
  listOf,
  nullish,
  objectOf,
  objectWith,
  oneOf,
  optional,
  type Shape,
  text,
  textUpTo,
  tupleWith,
  whole,
  word,
} from "./shape.ts";

function decoded(shape: Shape<unknown>, json: string): unknown {
  return decodeJson(json, "it", shape, (problem) => ({ problem }));
}

function field(shape: Shape<unknown>): Shape<unknown> {
  return objectOf<{ a: unknown }>({ a: shape });
}

const pair = tupleWith<[number, string]>(whole, text);
const open = objectWith<{ a: number; b: number }>({ a: whole });
const signal = kindOf<{ kind: "stop" } | { kind: "go"; speed: number }>({
  stop: objectOf({ kind: oneOf("stop") }),
  go: objectOf({ kind: oneOf("go"), speed: whole }),
});

test.each<[string, Shape<unknown>, string, unknown]>([
  ["integer accepts a negative number", integer, "-1", -1],
  ["whole accepts 0", whole, "0", 0],
  ["figure accepts a fraction", figure, "0.5", 0.5],
  ["limit reads null as infinity", limit, "null", Infinity],
  ["lenientFlag reads 1 as false", lenientFlag, "1", false],
  ["textUpTo accepts its limit", textUpTo(2), '"ab"', "ab"],
  ["word accepts an unknown identifier", word, '"of-tomorrow"', "of-tomorrow"],
  ["oneOf accepts a falsy choice", oneOf(0, 1), "0", 0],
  ["optional leaves a missing field out", field(optional(whole)), "{}", {}],
  ["nullish leaves null out", field(nullish(whole)), '{"a":null}', {}],
  ["lenient leaves a wrong field out", field(lenient(whole)), '{"a":"1"}', {}],
  ["listOf converts each item", listOf(limit, 2), "[1,null]", [1, Infinity]],
  ["tupleWith keeps further items", pair, '[1,"a",2]', [1, "a", 2]],
  ["objectOf drops unknown fields", field(whole), '{"a":1,"c":2}', { a: 1 }],
  ["objectWith keeps unknown fields", open, '{"a":1,"c":2}', { a: 1, c: 2 }],
  ["kindOf chooses by the kind", signal, '{"kind":"stop","speed":1}', { kind: "stop" }],
])("%s", (_, shape, json, value) => {
  expect(decoded(shape, json)).toStrictEqual(value);
});

test.each<[string, string, Shape<unknown>]>([
  ["{secret", "it is not JSON", anything],
  ["9007199254740992", "it must be a safe integer", integer],
  ["0", "it must be an integer of at least 1", integerFrom(1)],
  ["0.5", "it must be an integer of at least 0", whole],
  ["-1e300", "it must be a number", limit],
  ["1", "it must be true or false", flag],
  ['"abc"', "it must be a string of at most 2 characters", textUpTo(2)],
  ['"two words"', "it must be a word", word],
  ['{"a":null}', "a must be a string", field(optional(text))],
  ['{"a":0}', "a must be a string", field(nullish(text))],
  ["{}", "it must be a list", listOf(whole)],
  ["[1,2,3]", "it must be a list of at most 2 items", listOf(whole, 2)],
  ["[1]", "it must be a string", pair],
  ['{"0":1,"1":"a"}', "it must be a list", pair],
  ["[]", "it must be an object", field(anything)],
  ["null", "it must be an object", open],
  ['{"b":1}', "a must be an integer of at least 0", open],
  ['{"kind":"toString"}', "kind must be one of stop, go", signal],
])("%s is refused because %s", (json, problem, shape) => {
  expect(decoded(shape, json)).toStrictEqual({ problem });
});

test("another error within a shape is not taken for a mismatch", () => {
  const broken = lenient(() => {
    throw new RangeError("a defect");
  });
  expect(() => decoded(broken, "1")).toThrow(RangeError);
});
