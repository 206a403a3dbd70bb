import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { type Flaw, SimFailure, simulate, Violation } from "@quorate/sim";
import { seedsFor } from "./seeds.ts";

/** Which invariants break if every host has a flaw, until all `expected` are among them. */
function broken(
  flaw: Flaw,
  expected: readonly string[],
  varied: readonly number[] = [],
): ReadonlySet<string> {
  const [invariants, unseen] = [new Set<string>(), new Set(expected)];
  for (const seed of seedsFor(unseen, { varied, thoroughCount: 0, seedMax: 600 })) {
    try {
      simulate(seed, { flaw });
    } catch (error) {
      if (!(error instanceof SimFailure) || !(error.cause instanceof Violation)) throw error;
      expect(error.message).toContain(`npm run sim -- --seed ${seed}`);
      invariants.add(error.cause.invariant);
      unseen.delete(error.cause.invariant);
    }
  }
  return invariants;
}

test("a disk that reports what it does not hold is found out", { timeout: 0 }, () => {
  const expected = ["I6", "I10", "I13"];
  expect([...broken("lying-disk", expected, [1, 2, 34, 72])]).toEqual(
    expect.arrayContaining(expected),
  );
});

test("a node that forgets its vote in a crash is found out", { timeout: 0 }, () => {
  expect(broken("forgets-vote", ["I7"])).toEqual(new Set(["I7"]));
});

test("a host that sends promises before they are durable is found out", { timeout: 0 }, () => {
  const expected = ["I6", "I13"];
  expect([...broken("sends-early", expected, [1, 241, 265])]).toEqual(
    expect.arrayContaining(expected),
  );
});

test("a host cannot send too early what its node holds", () => {
  const [seed, flaw] = [4, "sends-early"] as const;
  expect(() => simulate(seed, { flaw, raft: { holdMessages: false } })).toThrow(SimFailure);
  expect(simulate(seed, { flaw }).coverage.get("restart")).toBeGreaterThan(0);
});

longTest("a failure tells the end of its trace, but not to one who has read it all", () => {
  const [seed, flaw] = [5, "forgets-vote"] as const;
  const failureOf = (writer?: (line: string) => void): string => {
    try {
      simulate(seed, { flaw, writer });
    } catch (error) {
      return error instanceof Error ? error.message : "";
    }
    return "";
  };
  const told = failureOf();
  const lines: string[] = [];
  const [what = ""] = told.split("\n");
  expect(failureOf((line) => lines.push(line))).toBe(what);
  const tail = lines.slice(-40).join("\n");
  expect(told).toBe(`${what}\n${tail}\nrepeat it with: npm run sim -- --seed 5 --print`);
});
