import { expect, test } from "vitest";
import { inSlices } from "./batches.ts";

test("a flood of batches is handled in order, and the event loop gets turns meanwhile", () => {
  let now = 0;
  const deferred: (() => void)[] = [];
  const turns: unknown[][] = [[]];
  const receive = inSlices({ now: () => now, defer: (work) => deferred.push(work) }, ([item]) => {
    now += 15;
    turns.at(-1)?.push(item);
  });
  for (const item of "abcde") receive([item]);
  while (deferred.length > 0) {
    turns.push([]);
    for (const work of deferred.splice(0)) work();
  }
  expect(turns.map((turn) => turn.join("")).filter(Boolean)).toEqual(["ab", "cd", "e"]);
});
