import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { between } from "../../../../src/whole/faults/partition.ts";
import { Driver } from "../../../../src/whole/state-machines/driver.ts";
import { machinesFormat, wholePlanOf } from "../../../../src/whole/state-machines/plan.ts";
import { performFault } from "../../../../src/whole/world/perform-fault.ts";
import { Load } from "./load.ts";
import { loadHosts, type Play } from "./run.ts";

const cutAndHeal: Play = async (testbed) => {
  const driver = new Driver(testbed, new Load(testbed, 1));
  const untilPlaced = (when: string): Promise<boolean> =>
    driver.until("not-placed", when, () => testbed.isPlaced() || undefined);
  await untilPlaced("before the cut");
  const voters = driver.votersOf(await driver.converge());
  const links = between([at(voters, 0)], [at(voters, 1)]);
  performFault(testbed.world, { kind: "cut", links, forMs: 10_000 });
  await driver.run(10_000);
  await untilPlaced("after the cut");
};

test("a host gets its leaderships back within three minutes of a short cut of one link", async () => {
  const plan = wholePlanOf({ ...machinesFormat().calmPlan, hasDefaults: true });
  expect(await loadHosts(plan, 3, cutAndHeal, undefined)).toHaveProperty("hash");
});
