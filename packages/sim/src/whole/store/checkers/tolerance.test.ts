import { newEntry, RaftError } from "@quorate/core";
import { encodeStoreCommand, type Step } from "@quorate/store";
import { beforeEach, describe, expect, test } from "vitest";
import { ReferenceStore } from "../model/reference-store.ts";
import { checkReading } from "./counter-table.ts";
import { ToleranceChecker } from "./tolerance.ts";

const options = { key: "visitor", limit: 10, windowMs: 5000, tolerance: 0.5 };
const allowed = { allowed: true, count: 0, remaining: 0, retryAfterMs: 0, resetMs: 1 };
const refused = { ...allowed, allowed: false };
let nowMs: number;
let reference: ReferenceStore;
let checker: ToleranceChecker;

beforeEach(() => {
  nowMs = 0;
  reference = new ReferenceStore(() => ({ worldMs: nowMs, fastestMs: nowMs }));
  commit({ kind: "upgrade", limits: { countMax: 100, bytesMax: 100_000 } });
  checker = new ToleranceChecker(reference, options);
  count(0);
});

function commit(step: Step): void {
  const index = reference.steps.length + 1;
  reference.take(newEntry({ term: 1, index }, "command", encodeStoreCommand([step])));
}

const count = (by: number): void => commit({ kind: "increment", key: options.key, by });
const reset = (): void =>
  commit({ kind: "write", operation: { kind: "delete", key: options.key } });
const allow = (cost: number): void => checker.called(cost)(allowed);
const refuse = (cost: number): void => checker.called(cost)(refused);

describe("the bound", () => {
  test("holds for a whole windowMs, also for calls that are never counted", () => {
    allow(15);
    nowMs = 5000;
    expect(() => allow(1)).toThrow("allows 16 in one window");
  });

  test("leaves out earlier calls if a window lasts longer", () => {
    allow(15);
    nowMs = 5001;
    allow(15);
    expect(() => allow(1)).toThrow("allows 16");
  });

  test("grows by a refund", () => {
    allow(15);
    count(-2);
    allow(2);
    expect(() => allow(1)).toThrow("allows 16");
  });

  test("begins anew after a reset, without the calls that began before it", () => {
    allow(15);
    const answered = checker.called(5);
    reset();
    count(0);
    answered(allowed);
    allow(15);
    expect(() => allow(1)).toThrow("allows 16");
  });

  test("leaves out a call that is excused", () => {
    allow(15);
    checker.called(1)(allowed, true);
    expect(checker.peak).toBe(15);
  });
});

describe("a refusal", () => {
  beforeEach(() => {
    allow(10);
    count(8);
  });

  test("needs a counter without room for its cost", () => {
    refuse(3);
    expect(() => refuse(2)).toThrow("refuses a cost of 2 at a count of at most 8");
  });

  test("may rely on a count from a second before its call, and no earlier", () => {
    reset();
    nowMs = 1000;
    const answered = checker.called(3);
    nowMs = 1001;
    answered(refused);
    expect(() => refuse(3)).toThrow("at most 0");
  });
});

describe("the counter", () => {
  test("may count a call in the next window, but not twice", () => {
    allow(3);
    count(2);
    expect(checker.uncountedCost).toBe(1);
    reset();
    count(1);
    expect(checker.uncountedCost).toBe(0);
    count(1);
    expect(() => checker.check()).toThrow("has counted 4, and allowed at most 3");
  });

  test.each([refused, new RaftError("unavailable", "no leader", { outcome: "not-applied" })])(
    "may count a call of unknown outcome, but none that is told %o",
    (told) => {
      checker.called(10)(new RaftError("closed", "it is lost", { outcome: "unknown" }));
      const answered = checker.called(1);
      count(11);
      checker.check();
      expect(() => answered(told)).toThrow("has counted 11, and allowed at most 10");
    },
  );
});

test("a table may show the count of its revision or of a later one, and no other", () => {
  count(1);
  count(1);
  const { revision } = reference.state;
  const read =
    (value: number, ahead = 0) =>
    () =>
      checkReading(reference, options.key, {
        revision: revision + ahead,
        value,
        endWallMs: Infinity,
      });
  count(1);
  for (const right of [read(2), read(3)]) expect(right).not.toThrow();
  for (const wrong of [read(0), read(1), read(4), read(3, 2)]) expect(wrong).toThrow("the table");
  reset();
  expect(read(0)).not.toThrow();
});
