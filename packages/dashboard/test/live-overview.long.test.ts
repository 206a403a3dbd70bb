import { at } from "@quorate/core";
import type { Locator, Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { startShop } from "../../../scripts/dashboard/application.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { connectStore, startReplica } from "../../app/src/index.ts";
import { listening, memoryStore } from "../../app/test/mounts.ts";
import { addOwn, startOwn } from "../../app/test/own-replicas.ts";
import { anySql, notesTable } from "../../app/test/sqlite/databases.ts";
import { freePorts } from "../../node/src/index.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { formingGroup } from "../../cli/test/served-instances.ts";
import { createDashboard } from "../../server/src/index.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { overflows, sees, verdict } from "./live-page.ts";

const card = (page: Page, name: string): Locator => page.getByRole("region", { name, exact: true });
const tabs = (page: Page): Promise<string[]> => page.locator("header a").allTextContents();

async function mounted(store: Parameters<typeof createDashboard>[0]): Promise<Page> {
  const dashboard = createDashboard(store, { access: () => "read" });
  const { url } = await listening((request, response) => void dashboard(request, response));
  return openPage(`${url}/admin`);
}

test("an application's page opens on its health, through a failing job and two crashes", async () => {
  const shop = await startShop(testProcesses());
  const page = await openPage(at(shop, 0).url, { expectedErrors: [/status of 50[34]/] });
  await verdict(page, /^The group is healthy\.\s*$/);
  await sees(card(page, "The next loss"), "Any one instance can fail");
  await sees(card(page, "A total loss"), /the group restarts from the backup of \d+ s ago/);
  await sees(card(page, "Instances"), "3 of 3 up");
  await sees(card(page, "Locks"), /held by shop-\d:\d+/);
  const [holder = "nobody"] = /shop-\d:\d+/.exec(await card(page, "Locks").innerText()) ?? [];
  await sees(card(page, "Instances"), holder);
  await sees(card(page, "Memory"), /MiB of /);
  await sees(card(page, "Last backup"), /^\d+ s ago$/);
  await sees(card(page, "Jobs"), "5 jobs");
  expect(await tabs(page)).toEqual(["Overview", "Jobs", "Locks", "Keys", "Details"]);
  expect(await page.locator(".overview").innerText()).not.toMatch(/term \d|index|entries/);

  // oxlint-disable-next-line unicorn/no-thenable -- the format of a transaction
  const data = { then: [{ put: { key: "mail/down", value: "true" } }] };
  await page.request.post(`${at(shop, 0).url}v1/transaction`, { data, failOnStatusCode: true });
  await verdict(page, /^The group is healthy\. Job send invoices is failing\./);
  await sees(card(page, "Jobs").getByRole("listitem").first(), "failing");
  await sees(page.locator(".findings"), "ETIMEDOUT");
  await expectAccessible(page);
  await card(page, "Jobs").getByRole("link", { name: "send invoices" }).press("Enter");
  await sees(page.locator(".runs"), "ETIMEDOUT");
  await page.goBack();
  await card(page, "Instances").getByRole("link").press("Enter");
  await verdict(page, /leads in term \d+/);
  await page.goBack();

  await at(shop, 1).process.kill();
  await verdict(page, /^The group is working, but one instance is down\./);
  await sees(card(page, "The next loss"), /^If one more voter is lost, .* 60 s or longer/);
  await sees(card(page, "Instances").getByRole("listitem").first(), "shop-2");
  await sees(page.locator(".findings"), "no_spare_voter");

  await at(shop, 2).process.kill();
  await verdict(page, /^This instance reaches only 1 of 3 voters/);
  await sees(card(page, "The next loss"), "If every voter that this instance cannot reach is down");
  await sees(card(page, "Jobs"), "may be out of date");
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  expect(await overflows(page)).toBe(false);
  await page.close();
});

test("a client's page speaks of its group's members, and a node's page keeps the simulator", async () => {
  const start = await formingGroup();
  const { url } = await start(`<b>${"long".repeat(40)}`, "one");
  await start("a", "two");
  const client = await connectStore({ endpoints: [url] });
  onTestFinished(() => client.close());
  const page = await mounted(client);
  await sees(card(page, "The next loss"), /for several seconds, but no data is lost/);
  await sees(card(page, "The next loss"), "This application is a client");
  await sees(card(page, "A total loss"), "If the data directory is lost, all data is lost");
  await sees(card(page, "Members"), "<b>long");
  await page.setViewportSize({ width: 360, height: 640 });
  expect(await overflows(page)).toBe(false);
  await page.close();

  const ofNode = await openPage(url);
  await verdict(ofNode, /leads in term/);
  expect((await tabs(ofNode)).join()).toBe("Overview,Live,Jobs,Locks,Keys,Simulate,Stories,Open");
  await ofNode.getByRole("link", { name: "Overview" }).click();
  await sees(card(ofNode, "Instances"), "2 of 2 up");
  await ofNode.close();
});

test("a failing job comes first among very many, and the released addresses still open", async () => {
  const store = await memoryStore();
  const never = "0 0 0 1 1 * 2999";
  for (let n = 0; n < 55; n++) store.schedule(never, `job ${n}`, () => {});
  const work = (): never => {
    throw new Error("broken");
  };
  store.schedule("* * * * * *", "the last", work, { onError: () => {} });
  const page = await mounted(store);
  await sees(card(page, "Jobs"), "Over 50 jobs");
  await sees(card(page, "Jobs").getByRole("listitem").first(), "the last");
  await sees(card(page, "The next loss"), "There is only one member");

  await page.goto(`${page.url()}#live`);
  await verdict(page, /Node 1 leads/);
  await page.goto(page.url().replace("#live", "#story=election"));
  await page.getByLabel("Speed").waitFor();
  expect(await page.locator("header [aria-current]").textContent()).toBe("Stories");
  await page.getByRole("link", { name: "Overview" }).click();
  await card(page, "Memory").waitFor();
  expect(await tabs(page)).not.toContain("Stories");
  await page.close();
});

test("the page of a replica with its own state machine has neither keys nor locks nor jobs", async () => {
  const first = await startOwn();
  await addOwn(first, 2);
  const page = await mounted(first.replica);
  await sees(card(page, "Members"), "2 of 2 up");
  expect(await tabs(page)).toEqual(["Overview", "Details"]);
  expect(await page.locator("main").innerText()).not.toMatch(
    /\b(store|keys|locks|jobs)\b|QUORATE_/i,
  );
  await expectAccessible(page);
  await card(page, "Memory").getByRole("link").press("Enter");
  await verdict(page, /leads in term \d+/);
});

test("a database shows its size and its steps, and a removed replica names no leader and offers no change", async () => {
  const cluster = Object.fromEntries(
    (await freePorts(2)).map((port, place) => [place + 1, `127.0.0.1:${port}`]),
  );
  const stateMachine = anySql(notesTable, "INSERT INTO notes VALUES (1, zeroblob(3e6))");
  const start = async (id: number) => {
    const replica = await startReplica({
      id,
      cluster,
      dataDir: await temporaryDirectory(),
      stateMachine,
      onError() {},
    });
    onTestFinished(() => replica.close());
    return replica;
  };
  const [first, second] = await Promise.all([start(1), start(2)]);
  const patient = { timeoutMs: 120_000 };
  await stateMachine.on(second, patient).write("SELECT 1");
  const dashboard = createDashboard(second, { access: (_) => "change" });
  const { url } = await listening((request, response) => void dashboard(request, response));
  const page = await openPage(`${url}/admin`, { expectedErrors: [/status of 410/] });
  await sees(card(page, "Database"), /^\d+\.\d MiB on disk$/);
  await sees(card(page, "Database"), "2 of 2 steps have run");

  await page.getByRole("link", { name: "Details", exact: true }).click();
  await page.getByRole("button", { name: "Hand leadership over…" }).waitFor();
  await first.members.remove(2, patient);
  await verdict(page, /has been removed/);
  expect(await page.getByRole("button", { name: /Remove|Add|Hand/ }).count()).toBe(0);
  await page.getByRole("link", { name: "Overview", exact: true }).click();
  expect([second.status().leader, await card(page, "Members").innerText()]).toEqual([
    0,
    expect.not.stringContaining("leader"),
  ]);
  const dryRun = await page.request.post(`${url}/admin/v1/members`, {
    data: { kind: "remove", id: 1, dryRun: true },
  });
  expect(await dryRun.json()).toMatchObject({ code: "removed" });
  await page.close();
});
