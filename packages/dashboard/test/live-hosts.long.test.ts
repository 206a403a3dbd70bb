import { at } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { byCookie, listening } from "../../app/test/mounts.ts";
import { words } from "../../host/test/cluster.ts";
import { freePorts, startBareHost } from "../../node/src/index.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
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
  await verdict(page, /Host 4 is down.*Host [23] leads/);
  await page.locator('.log[data-node="2"]').waitFor();
  expect(await page.locator("main img, .changes").count()).toBe(0);
  await at(hosts, 1).remove(name, { timeoutMs: 60_000 });
  await page.getByRole("link", { name: "See all groups" }).click();
  await verdict(page, /12 groups on 4 hosts/);
  await page.close();
});

/** Starts the host `id` of `cluster`, and returns it with the address of its page. */
async function hostWithPage(id: number, cluster: Map<number, string>, join = false) {
  const dataDir = await temporaryDirectory();
  const options = { id, cluster, dataDir, join, tickMs: 300, groups: () => words, onError() {} };
  const host = await startBareHost(options);
  onTestFinished(() => host.close());
  const dashboard = createDashboard(host, { access: (_) => "read" });
  const { url } = await listening((request, response) => void dashboard(request, response));
  return { host, url: `${url}/admin` };
}

test("hosts that are removed, added and lost are shown as they are", async () => {
  const addresses = (await freePorts(4)).map(
    (port, place) => [place + 1, `127.0.0.1:${port}`] as const,
  );
  const founders = new Map(addresses.slice(0, 3));
  const [first, second, third] = await Promise.all([
    hostWithPage(1, founders),
    hostWithPage(2, founders),
    hostWithPage(3, founders),
  ]);
  const patient = { timeoutMs: 120_000 };
  const names = Array.from({ length: 11 }, (_, place) => `${place}`.padEnd(60, "w"));
  await Promise.all(names.map((name) => first.host.replica(name, { create: true, ...patient })));
  const page = await openPage(`${first.url}#live&group=unknown`, {
    expectedErrors: [/status of 404/],
  });
  await page.setViewportSize({ width: 1280, height: 800 });
  await sees(page, "knows no group");
  expect(await page.locator("header a").allTextContents()).toEqual(["Live"]);

  await page.getByRole("link", { name: "See all groups" }).click();
  await verdict(page, /^11 groups on 3 hosts, each with a leader\./);
  const list = page.getByRole("group", { name: "Groups" });
  expect(await list.evaluate((element) => element.scrollWidth <= element.clientWidth)).toBe(true);
  await press(page, "Next");
  await list.getByRole("link").click();
  await verdict(page, /Host \d leads/);
  await page.goBack();
  await list.locator("tbody tr:only-child").waitFor();

  await first.host.members.remove(3, patient);
  await sees(page.locator(".findings"), /Copies are missing in 11 groups/);
  await sees(page.locator(".findings"), /Start a host with a new id/);
  await page.locator(".verdict.is-warning").waitFor();
  const removed = await openPage(third.url, { expectedErrors: [/status of 410/] });
  await sees(removed, "Host 3 was removed from its cluster for good.");
  await removed.close();

  const fourth = await hostWithPage(4, new Map(addresses.slice(3)), true);
  const waiting = await openPage(fourth.url);
  await verdict(waiting, /^Host 4 waits to be added/);
  await waiting.locator(".verdict.is-warning").waitFor();
  await waiting.close();
  await first.host.members.add({ id: 4, address: at(addresses, 3)[1] }, patient);
  await verdict(page, /^11 groups on 3 hosts/);
  await page.locator(".verdict.is-good").waitFor();

  // The copies on host 4 have ids of five digits.
  await Promise.all([second.host.close(), fourth.host.close()]);
  await list.getByRole("link").first().click();
  await verdict(page, /Host 4 is down/);
  await sees(page.locator(".findings"), "restore them into new hosts");
  expect(await page.locator("main").innerText()).not.toMatch(/0004|\b[Nn]ode \d|quorate recover/);
  await page.close();
});
