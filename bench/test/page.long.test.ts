import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { measurePage } from "../src/page/measure-page.ts";

test("--page goes on after a step has failed, and keeps no earlier report of that step", async () => {
  const dir = testProcesses().directory();
  writeFileSync(join(dir, "broken.json"), "{}");
  const steps = {
    broken: { args: "--unknown", minutes: 0 },
    sound: { args: "--typed", minutes: 0 },
  };
  await expect(measurePage(dir, Object.entries(steps), true)).rejects.toThrow(/--only broken$/);
  expect(readdirSync(dir)).toEqual(["sound.json"]);
});
