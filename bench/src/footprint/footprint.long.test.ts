import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { footprintBaseline, footprintNames, measureFootprint } from "./measure-footprint.ts";
import { peerRatioOf } from "../figure.ts";

/**
 * The most that each figure may be, as a fraction of the baseline's: about a tenth above what it is. The start
 * gets more, since its median differs by about 4 % from run to run.
 */
const fractionsMax = {
  start: 1.15,
  idle: 0.92,
  idleLeader: 1,
  busy: 0.95,
  busyLeader: 1,
  threads: 0.9,
};

test("an application pays no more for having a store than it did", async () => {
  needs("Linux");
  const { figures } = await measureFootprint(testProcesses().directory(), false);
  for (const [kind, fractionMax] of Object.entries(fractionsMax)) {
    const figure = figures.find(({ name }) => name === Reflect.get(footprintNames, kind));
    const baseline = figure?.peers?.find(({ name }) => name === footprintBaseline);
    const fraction = figure && baseline && 1 / peerRatioOf(figure, baseline);
    expect.soft(fraction, kind).toBeLessThanOrEqual(fractionMax);
  }
});
