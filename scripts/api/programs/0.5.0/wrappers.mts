// `exactlyOnce` as an argument of another function.
import assert from "node:assert/strict";
import { exactlyOnce, type StateMachine } from "quorate";

const machines: StateMachine<string, number>[] = [
  { apply: (entries) => entries.map(({ data }) => data), query: (text) => text.length },
];
const wrapped = machines.map(exactlyOnce);
const typed: StateMachine<string, number>[] = wrapped;
const length: number = await wrapped[0].query("abc");
assert.equal(await typed[0].query("xyz"), length);
