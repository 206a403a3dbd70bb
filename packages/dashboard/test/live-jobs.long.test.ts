import { hostname } from "node:os";
import type { Locator, Page } from "playwright-core";
import { expect, test } from "vitest";
import { byCookie, listening, memoryStore } from "../../app/test/mounts.ts";
import { until } from "../../node/test/until.ts";
import { createDashboard } from "../../server/src/index.ts";
import { expectAccessible, openPage, type PageOptions } from "./browser.ts";
import { overflows, press, sees, verdict } from "./live-page.ts";

const never = "0 0 0 1 1 * 2999";
const markup = "<img src=x onerror=alert(1)>";

/** An application with a store, and the page at `/admin/quorate` behind a login by cookie. */
async function application() {
  const store = await memoryStore();
  const dashboard = createDashboard(store, { access: byCookie });
  const { url } = await listening((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://app");
    if (/^\/admin\/quorate(\/|$)/.test(pathname)) return void dashboard(request, response);
    const cookie = `may=${searchParams.get("may")}; HttpOnly`;
    response.writeHead(303, { "set-cookie": cookie, location: "/admin/quorate" }).end();
  });
  const open = (may: string, tab: string, options?: PageOptions): Promise<Page> =>
    openPage(`${url}/login?may=${may}#${tab}`, options);
  return { store, open };
}

async function confirm(page: Page, action: string, done: string): Promise<void> {
  await page.getByRole("button", { name: `${action}…` }).press("Enter");
  await press(page.getByRole("dialog"), action);
  await sees(page.getByRole("dialog"), done);
  await page.keyboard.press("Escape");
}

const card = (page: Page, name: string): Locator => page.getByRole("region", { name, exact: true });

test("a failing job takes the tick from the verdict, which leads to its runs and its controls", async () => {
  const { store, open } = await application();
  const page = await open("change", "jobs");
  await sees(page, 'schedule("0 3 * * *"');
  await page.locator(".verdict.is-good").waitFor();

  let isBroken = true;
  const name = `${markup} & #ré\u202E`;
  const work = (): string => {
    if (isBroken) throw new Error(`${markup}\u202E${"x".repeat(300)}`);
    return "sent";
  };
  store.schedule(never, "a quiet one", () => {});
  await sees(card(page, "Job"), "It has not run yet");
  const job = store.schedule(never, name, work, { onError: () => {} });
  await until(
    "it is scheduled",
    async () => (await store.jobs()).flatMap(({ processes }) => processes).length === 2,
  );
  await store.runJob(name);
  await verdict(page, /Job <img.* is failing/);
  expect(await page.locator(".verdict.is-good").count()).toBe(0);
  await page.locator(".verdict a").click();
  const runs = page.locator(".runs tbody tr");
  await sees(runs, String.raw`${markup}\xe2\x80\xaexxx`);
  expect(await runs.innerText()).toMatch(/failed on request\s+\d.*s\s/);
  expect(await runs.innerText()).toContain(`${hostname()}:${process.pid}`);
  expect(await page.locator("main img").count()).toBe(0);
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  expect(await overflows(page)).toBe(false);

  isBroken = false;
  await confirm(page, "Run now", "was requested");
  await sees(runs.first(), '"sent"');
  await page.locator(".verdict.is-good").waitFor();
  await confirm(page, "Pause", "is paused");
  await sees(card(page, "Job"), "Paused since");
  expect(await page.locator(":focus").textContent()).toBe("Resume…");
  await confirm(page, "Resume", "is resumed");
  await sees(card(page, "Job"), "1 Jan 2999");
  await job.stop();
  await confirm(page, "Forget", "is forgotten");
  await sees(page, "knows no job of this name");
});

test("a reader sees who holds and who waits, gets no buttons, and needs the login", async () => {
  const { store, open } = await application();
  const page = await open("read", "locks", { expectedErrors: [/status of 403/] });
  for (const call of ["withLock", "lead", "join"]) await sees(page, `store.${call}(`);

  const lock = await store.lock(markup);
  const waiting = store.lock(markup, { timeoutMs: 600_000 });
  await store.join("api", { says: markup });
  void store.lead(
    "importer",
    ({ signal }) => new Promise((end) => signal.addEventListener("abort", end)),
  );
  store.schedule(never, "report", () => {});
  const locks = card(page, "Locks");
  await sees(locks, "waits");
  const holder = await locks.getByRole("row", { name: /holds/ }).innerText();
  expect(holder.split(/\s+/).join(" ")).toMatch(
    new RegExp(`:${process.pid} \\d\\d:.* ${lock.fence}$`),
  );
  await sees(card(page, "Leaders"), "importer");
  await sees(card(page, "Presence"), `{"says":"${markup}"}`);
  await card(page, "Leases").getByText("Show its keys").first().click();
  await sees(card(page, "Leases"), /_quorate\/|It has none/);
  expect(await page.locator("main img").count()).toBe(0);
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  expect(await overflows(page)).toBe(false);
  await lock.release();
  await locks.getByText("waits").waitFor({ state: "detached" });
  await locks.getByRole("link", { name: String((await waiting).fence), exact: true }).click();
  await sees(page.locator(".detail"), "Created at revision");

  const changers = page.getByRole("button", { name: /New key|Edit|…/ });
  expect(await changers.count()).toBe(0);
  for (const [tab, text] of [
    ["Jobs", "Scheduled by"],
    ["Details", "Members"],
  ] as const) {
    await page.getByRole("link", { name: tab, exact: true }).click();
    await sees(page, text);
    expect(await changers.count()).toBe(0);
  }
  await page.evaluate(() => void (location.hash = "nodes=5"));
  await page.getByLabel("Speed").waitFor();
  await page.context().clearCookies();
  await page.goBack();
  await sees(page, "Access is denied");
});

test("keys are shown by folder, and a stream that the application ends is no error", async () => {
  const store = await memoryStore();
  const keys = Array.from({ length: 300 }, (_, n) => `users/${String(n).padStart(3, "0")}`);
  await Promise.all(["flag", "only/one", ...keys].map((key) => store.put(key, 1)));
  const dashboard = createDashboard(store, { access: () => "read" });
  // One that does not know its server ends its streams after a few seconds.
  const { url } = await listening((request, response) => {
    Object.assign(request.socket, { server: undefined });
    void dashboard(request, response);
  });
  const page = await openPage(`${url}/a/b/#keys`);
  await sees(page, "302 keys");
  const renewed = page.waitForResponse(/v1\/group/);
  const wasGone = await page.evaluateHandle(() => {
    const seen = { value: false };
    const look = () => void (seen.value ||= document.querySelector(".gone") !== null);
    new MutationObserver(look).observe(document.body, { childList: true, subtree: true });
    return seen;
  });
  expect(await page.locator(".keys bdi").allTextContents()).toEqual(["flag", "only/one", "users/"]);
  await page.getByRole("button", { name: "users/ 300 keys" }).press("Enter");
  await sees(page, "users/049");
  await page.goBack();
  await sees(page, "302 keys");
  await renewed;
  expect(await wasGone.jsonValue()).toEqual({ value: false });
});
