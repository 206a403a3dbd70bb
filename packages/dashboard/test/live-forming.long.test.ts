import { rm } from "node:fs/promises";
import { hostname } from "node:os";
import type { Locator } from "playwright-core";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { formingGroup } from "../../cli/test/served-instances.ts";
import { until } from "../../node/test/until.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { overflows, press, sees, verdict } from "./live-page.ts";

test("a learner's page shows who votes, who comes and goes, and what the next loss would cost", async () => {
  const start = await formingGroup();
  const zone = `<img src="x"> ${"long".repeat(20)}`;
  const first = await start(zone, "<b>host</b>");
  const second = await start(zone, "two");
  // A single voter lets one newcomer wait for a minute, but takes two at once.
  const passing = await start(zone, "passing");
  await until("three vote", () => first.replica.status().voters.length === 3);
  await passing.stop();
  let page = await openPage(first.url);
  const loss = (): Locator => page.getByRole("region", { name: "The next loss" });
  const name = `${hostname()}:${process.pid}`;
  await sees(loss(), `any one of ${name} (node 1), ${name} (node 2) would stop the group`);
  await sees(loss(), "Arbiter: the locks in the data directory.");
  await sees(page.locator(".findings"), "Run three instances or more.");

  await start("b", "three");
  await sees(loss(), `The loss of the zone ${JSON.stringify(zone)} would stop the group.`);
  await sees(page.locator(".zone", { hasText: zone }), "must not fail");
  await sees(page.locator('.tile[data-node="1"]'), name);
  await sees(page.locator(".members"), "<b>host</b>");
  expect(await page.locator("main img").count()).toBe(0);

  // Four never get five voters, and one more in this zone spreads nothing.
  const learner = await start(zone, "four");
  await page.close();
  page = await openPage(learner.url);
  await verdict(page, /4 of 4 up\. 3 voters, 1 learner\./);
  await sees(loss(), "1 learner is ready to replace a voter.");
  expect(await page.locator(".log[data-node]").count()).toBe(3);
  await page.locator('.tile[data-node="5"]').click();
  await page.locator('.log[data-node="5"]').waitFor();
  expect(await page.getByRole("button", { name: "Add a member" }).count()).toBe(0);
  await press(page, "Promote node 5…");
  await sees(page.getByRole("dialog"), "The group will undo this.");
  await sees(page.getByRole("dialog"), "Voters then");
  await page.keyboard.press("Escape");
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  expect(await overflows(page)).toBe(false);

  await second.stop();
  await verdict(page, /3 of 3 up\. 3 voters, 0 learners\./);
  await sees(page.locator(".events"), /Node 5 began to vote\. Node 2 stopped voting\./);
  expect(await page.locator('[data-node="2"]').count()).toBe(0);
  expect(await page.locator(".legend", { hasText: "n2:" }).count()).toBe(0);
  await page.close();
});

test("the page shows how old the last backup is, and that new ones fail", async () => {
  const backup = testProcesses().directory();
  const start = await formingGroup({ backup, backupIntervalMs: 1000 });
  const page = await openPage((await start("a", "one")).url);
  await sees(page.locator(".backup"), /Last backup: \d+ m?s old, and nothing has changed since\./);
  await rm(backup, { recursive: true, maxRetries: 5 });
  await sees(page.locator(".backup"), "and new ones keep failing");
  await sees(page.locator(".findings"), "Create the directory, or mount its volume.");
  await page.close();
});
