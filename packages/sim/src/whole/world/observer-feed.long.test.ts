import { expect, test } from "vitest";
import { sampled } from "../../../../../scripts/suite/effort.ts";
import { simulateWhole } from "../simulate-whole.ts";
import type { WholeSight } from "./observer-feed.ts";

const runs = [
  ["registers", 20],
  ["store", 12],
] as const;

test.each(sampled(runs, 1))(
  "a run of the %s is the same with an observer, line by line",
  { timeout: 0 },
  async (service, seed) => {
    const [plain, watched]: [string[], string[]] = [[], []];
    const sights: WholeSight[] = [];
    const report = await simulateWhole(seed, { service, writer: (line) => plain.push(line) });
    const again = await simulateWhole(seed, {
      service,
      writer: (line) => watched.push(line),
      observer: (sight) => sights.push(sight),
    });
    expect(again).toEqual(report);
    expect(watched).toEqual(plain);

    const sent = sights.flatMap((sight) => (sight.kind === "send" ? sight.messages : []));
    expect(sent.length).toBeGreaterThan(0);
    expect(
      sent.map(({ from, to, kind, term }) => `n${from} to n${to}: ${kind} of term ${term}`),
    ).toEqual(plain.flatMap((line) => /n\d+ to n\d+: .* of term \d+$/.exec(line) ?? []));
  },
);

test("an error of the observer ends the run", async () => {
  const error = new RangeError("seen enough");
  const observer = ({ kind }: WholeSight): void => {
    if (kind === "deliver") throw error;
  };
  await expect(simulateWhole(11, { observer })).rejects.toMatchObject({
    cause: error,
  });
});
