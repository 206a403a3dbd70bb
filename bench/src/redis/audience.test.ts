import { expect, test } from "vitest";
import { at } from "@quorate/scripts/at";
import { Audience } from "./audience.ts";

const populationVisitCount = 20_000;

function visitsOfPopulation(audience: Audience): Map<string, number> {
  const counts = new Map<string, number>();
  for (let visit = 0; visit < populationVisitCount; visit++) {
    const path = audience.nextPath();
    counts.set(path, (counts.get(path) ?? 0) + 1);
  }
  return counts;
}

test("mixes a quarter of one-time visitors with 50,000 under a Zipf law", () => {
  const counts = [...visitsOfPopulation(new Audience()).values()].toSorted((a, b) => b - a);
  // The weights of all ranks add up to 11.397.
  const topCount = (0.75 * populationVisitCount) / 11.397;
  for (const rank of [1, 2, 5]) {
    expect(Math.abs((rank * at(counts, rank - 1)) / topCount - 1)).toBeLessThan(0.12);
  }
  let visitorCount = populationVisitCount / 4;
  for (let rank = 1; rank <= 50_000; rank++) visitorCount += 1 - Math.exp(-topCount / rank);
  expect(Math.abs(counts.length / visitorCount - 1)).toBeLessThan(0.02);
});

test("repeats the same visits with other visitors, so that speed does not change the mix", () => {
  const audience = new Audience(populationVisitCount);
  const [first, second] = [visitsOfPopulation(audience), visitsOfPopulation(audience)];
  expect([...second.values()]).toEqual([...first.values()]);
  expect([...second.keys()].filter((path) => first.has(path))).toEqual([]);
});
