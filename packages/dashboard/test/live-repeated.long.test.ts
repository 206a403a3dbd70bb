import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { listening, memoryStore } from "../../app/test/mounts.ts";
import { Cluster } from "../../cli/test/cluster.ts";
import { until } from "../../node/test/until.ts";
import { createDashboard } from "../../server/src/index.ts";
import { openPage } from "./browser.ts";
import { press, sees, verdict } from "./live-page.ts";
import { lossyProxy } from "./lossy-proxy.ts";

/** Opens the page of a store behind a proxy that loses answers. */
async function behindProxy(tab: string) {
  const store = await memoryStore();
  const dashboard = createDashboard(store, { access: () => "change" });
  const { url } = await listening((request, response) => void dashboard(request, response));
  const proxy = await lossyProxy(url);
  const page = await openPage(`${proxy.url}/#${tab}`, { expectedErrors: [/status of (404|504)/] });
  return { store, proxy, page };
}

/** Confirms the open dialog, and closes it once it says `done`. */
async function finish(page: Page, action: string, done: string | RegExp): Promise<void> {
  const dialog = page.getByRole("dialog");
  await press(dialog, action);
  await sees(dialog, done);
  await press(dialog, "Close");
}

test("a draft is written once, whether the proxy or the viewer repeats the write", async () => {
  const { store, proxy, page } = await behindProxy("keys&key=config");
  const [editor, detail] = [page.locator(".editor"), page.locator(".detail")];
  const version = async () => (await store.raw.range({ key: "config" })).entries[0]?.version;
  const edit = async (text: string): Promise<void> => {
    await press(page, "Edit");
    await page.getByLabel("New value").fill(text);
  };
  const save = async (): Promise<void> => {
    await press(page, "Save");
    await editor.waitFor({ state: "detached" });
  };
  const lose = async (button: string): Promise<void> => {
    // The button may depend on the answer to an earlier write, which the proxy must still pass on.
    await page.getByRole("button", { name: button, exact: true }).waitFor();
    proxy.mode = "give-up";
    await press(page, button);
    await sees(page, "The outcome is unknown");
    proxy.mode = "pass";
  };
  await store.put("config", "first");
  await edit('"second"');
  await save();
  await sees(detail, "second");
  expect(await version()).toBe(2);

  await edit('"third"');
  await lose("Save");
  await page.getByRole("link", { name: "Jobs" }).click();
  await editor.waitFor({ state: "detached" });
  await page.goBack();
  await save();
  await sees(detail, "third");
  expect(await version()).toBe(3);

  await edit('"mine"');
  await store.put("config", "theirs");
  await press(page, "Save");
  await lose("Overwrite it");
  await save();
  await sees(detail, "mine");
  expect(await version()).toBe(5);

  await press(page, "Delete…");
  await lose("Delete");
  await store.put("config", "new");
  await finish(page, "Delete", "The key was deleted");
  expect(await store.get("config")).toMatchObject({ value: "new" });
});

test("an action on a job succeeds, and takes effect once, if the proxy repeats it", async () => {
  const { store, page } = await behindProxy("jobs");
  const job = store.schedule("0 0 0 1 1 * 2999", "report", () => {});
  await sees(page, "Scheduled by");
  for (const [action, done] of [
    ["Run now", "was requested"],
    ["Pause", "is paused"],
    ["Resume", "is resumed"],
  ] as const) {
    await press(page, `${action}…`);
    await finish(page, action, done);
  }
  await until("no run is left", async () =>
    (await store.jobs()).every(({ requested, running }) => requested.length + running.length === 0),
  );
  expect((await store.jobs())[0]?.recent).toHaveLength(1);
  await job.stop();
  await press(page, "Forget…");
  await finish(page, "Forget", "is forgotten");
});

test("an action on the group succeeds, and takes effect once, if it is repeated", async () => {
  // The timeout is so long that only a handover begins a new term.
  const cluster = await Cluster.start(3, ["--election-timeout-ticks", "200"]);
  await cluster.settled();
  const first = await cluster.leader();
  const proxy = await lossyProxy(first.url);
  const page = await openPage(proxy.url, { expectedErrors: [/status of (409|412|504)/] });
  const dialog = page.getByRole("dialog");
  const term = async () => (await (await cluster.leader()).status())?.term ?? 0;
  const before = await term();
  await verdict(page, /3 of 3 up/);
  await press(page, "Hand leadership over…");
  await finish(page, "Hand over", /leads now/);
  expect(await term()).toBe(before + 1);

  await verdict(page, new RegExp(`leads in term ${before + 1}`));
  proxy.mode = "give-up";
  await press(page, "Hand leadership over…");
  await press(dialog, "Hand over");
  await sees(dialog, "The outcome is unknown");
  await verdict(page, new RegExp(`leads in term ${before + 2}`));
  proxy.mode = "repeat";
  await finish(page, "Hand over", /leads now/);
  expect(await term()).toBe(before + 2);

  await press(page, "Take a snapshot…");
  await finish(page, "Take it", "has a snapshot");

  const joiner = await cluster.joiner(4);
  joiner.start(["--join"]);
  await press(page, "Add a member…");
  await dialog.getByLabel("Id").fill("4");
  await dialog.getByLabel("Address").fill(joiner.address);
  await dialog.getByLabel("Role").selectOption("learner");
  await press(dialog, "Show the steps");
  await finish(page, "Add node 4", "Node 4 was added");
  for (const [verb, done] of [
    ["Promote", "promoted"],
    ["Remove", "removed"],
  ]) {
    await press(page, `${verb} node 4…`);
    await finish(page, `${verb} node 4`, `Node 4 was ${done}`);
  }
  await cluster.voters([1, 2, 3]);
});
