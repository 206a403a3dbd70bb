import { expect, test } from "vitest";
import { Draw } from "../../../sim/src/engine/draw.ts";
import { dayOf } from "./keys.ts";
import { type Outcome, replayOf, scoreOf } from "./replays.ts";

/** The score of `first`, which ties follow. */
function scoreAfter(...first: Outcome[]) {
  return scoreOf(async (replay) => first[replay - 1] ?? "tie");
}

const losses = (length: number): Outcome[] => Array.from({ length }, () => "loss");

/** The share of 20,000 alarms that are confirmed, if so many replays in a thousand are lost, and so many won. */
async function confirmedShareOf(lossPerMille: number, winPerMille: number): Promise<number> {
  const draw = new Draw(1, 0);
  const outcomeOf = async (): Promise<Outcome> => {
    const lot = draw.below(1000);
    return lot < lossPerMille ? "loss" : lot < lossPerMille + winPerMille ? "win" : "tie";
  };
  let count = 0;
  for (let alarm = 0; alarm < 20_000; alarm++) if ((await scoreOf(outcomeOf)).isConfirmed) count++;
  return count / 20_000;
}

test("ten losses confirm an alarm, or thirteen after a win", async () => {
  expect(await scoreAfter(...losses(20))).toMatchObject({ isConfirmed: true, replayCount: 10 });
  expect(await scoreAfter("win", ...losses(20))).toMatchObject({
    isConfirmed: true,
    lossCount: 13,
  });
  expect(await scoreAfter(...losses(9))).toMatchObject({ isConfirmed: false });
});

test("two wins dismiss an alarm at once, and so do twelve replays that do not raise it", async () => {
  expect(await scoreAfter("win", "win")).toMatchObject({ isConfirmed: false, replayCount: 2 });
  expect(await scoreAfter()).toMatchObject({ isConfirmed: false, replayCount: 12 });
});

test("between equal versions, at most one alarm in 300 is confirmed", async () => {
  expect(await confirmedShareOf(500, 500)).toBeLessThan(1 / 300);
  expect(await confirmedShareOf(200, 200)).toBeLessThan(1 / 300);
});

test("a failure that every third seed shows is confirmed nine times in ten", async () => {
  expect(await confirmedShareOf(333, 0)).toBeGreaterThan(0.9);
});

test("a replay differs from its day only in the seed, and has a key", () => {
  const day = dayOf("bad:7");
  const seeds = Array.from({ length: 65 }, (_, replay) => replayOf(day, replay).seed);
  expect(new Set(seeds).size).toBe(65);
  expect(dayOf("bad:7/3")).toEqual({ ...day, seed: seeds[3] });
  expect(() => dayOf("bad:7/x")).toThrow("no seed, range or name");
});
