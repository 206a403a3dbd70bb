import { expect, test } from "vitest";
import { faultFigures } from "./faults.ts";
import { isMissed } from "./targets.ts";
import type { Timing } from "./tasks.ts";

const [fast, slow, failed] = [{ ms: 65 }, { ms: 66 }, { ms: 1, failure: "timeout (unknown)" }];

test.each<[string, (startMs: number) => Timing, readonly string[]]>([
  ["recover just in time", (ms) => (ms < 30_000 ? slow : fast), []],
  ["recover too late", (ms) => (ms <= 30_000 ? slow : fast), ["usual after"]],
  ["are slow now and then", (ms) => (ms % 1000 === 0 ? slow : fast), ["usual after"]],
  ["become slow again", (ms) => (ms < 55_000 ? fast : slow), ["90 % at the end"]],
  ["fail before the handover", (ms) => (ms < 20_000 ? failed : fast), []],
  ["fail during the handover", (ms) => (ms === 20_000 ? failed : fast), ["failed from handover"]],
])("the targets judge calls that %s", (_, timingAt, missed) => {
  const calls = Array.from({ length: 2400 }, (__, number) => {
    const startMs = 25 * number;
    return { number, kind: "write", id: 1, startMs, ...timingAt(startMs) } as const;
  });
  const figures = faultFigures({ usualMs: 10, calls, handoverMs: 20_000, termCount: 1 });
  expect(figures.filter(isMissed).map(({ name }) => name)).toEqual(missed);
});
