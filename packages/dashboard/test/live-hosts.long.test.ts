import { at } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { byCookie, listening } from "../../app/test/mounts.ts";
import { words } from "../../host/test/cluster.ts";
import { freePorts, startBareHost } from "../../node/src/index.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { createDashboard } from "../../server/src/index.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { overflows, press, sees, verdict } from "./live-page.ts";

test("a host's page shows all hosts, and leads to a group that has no copy there", async () => {
  const files = await SecretFiles.create();
  const cluster = new Map(
    (await freePorts(4)).map((port, place) => [place + 1, `127.0.0.1:${port}`]),
  );
  const name = "<img src=x> & #orders";
  const hosts = await Promise.all(
    [...cluster.keys()].map(async (id) => {
      const dataDir = files.path(`${id}`);
      const host = await startBareHost({ id, cluster, dataDir, tickMs: 300, onError() {} });
      onTestFinished(() => host.close());
      const options = { ...words, timeoutMs: 60_000 };
      await host.shards("carts", { ...options, count: 12 });
      await host.replica(name, { ...options, hosts: [2, 3, 4] });
      return host;
    }),
  );
  const dashboard = createDashboard(at(hosts, 0), { access: byCookie });
  const { url } = await listening((request, response) => void dashboard(request, response));
  const page = await openPage(`${url}/admin`, {
    extraHTTPHeaders: { cookie: "may=change" },
    expectedErrors: [/status of 404/],
  });
  await verdict(page, /^13 groups on 4 hosts, each with a leader\./);
  expect(await page.locator(".cells a").count()).toBe(13);
  expect(await page.locator("header a").allTextContents()).toEqual(["Live"]);
  expect(await page.locator("header [aria-current]").count()).toBe(1);
  await press(page, "Next");
  await page.locator(".groups tbody tr:nth-child(3):last-child").waitFor();

  await at(hosts, 3).close();
  await verdict(page, /^Host 4 is down\./);
  await sees(
    page.locator(".findings"),
    /Host 1 does not hear from host 4\..* without a spare copy/,
  );
  await page.getByRole("searchbox").fill("ORDERS");
  await sees(page, "1 of 13 groups");
  await sees(page.getByRole("group", { name: "Groups" }), "at risk");
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  expect(await overflows(page)).toBe(false);

  await page.getByRole("link", { name }).click();
  await verdict(page, /Node 4 is down.*Node [23] leads/);
  await page.locator('.log[data-node="2"]').waitFor();
  expect(await page.locator("main img, .changes").count()).toBe(0);
  await at(hosts, 1).remove(name, { timeoutMs: 60_000 });
  await page.getByRole("link", { name: "See all groups" }).click();
  await verdict(page, /12 groups on 4 hosts/);
  await page.close();
});
