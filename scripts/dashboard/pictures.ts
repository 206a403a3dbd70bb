import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { withApplication } from "./application.ts";
import { type Served, withGroup } from "./group.ts";
import { withHosts } from "./hosts.ts";
import { root } from "../tree.ts";

// `node scripts/dashboard/pictures.ts [NAME…]`: takes the manual's pictures of the real page, with a real group behind it.
const pictures: Readonly<Record<string, () => Promise<void>>> = {
  story: () => withGroup(1, takeStory),
  failure: () => withGroup(1, takeFailure),
  live: () => withGroup(3, takeLive),
  application: () => withApplication(takeApplication),
  forming: () => withGroup(7, takeForming, ["west", "north", "east"]),
  hosts: () => withHosts(takeHosts),
};

for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(pictures)) {
  const picture = pictures[name];
  if (picture === undefined) {
    throw new Error(`${name} is none of ${Object.keys(pictures).join(", ")}`);
  }
  await picture();
}

async function opened(browser: Browser, height: number, url: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1280, height }, locale: "en-GB" });
  await page.goto(url);
  return page;
}

async function takeStory(browser: Browser, [node]: readonly Served[]): Promise<void> {
  const page = await opened(browser, 800, `${node?.url ?? ""}#story=figure-8`);
  await page.getByLabel("Speed").selectOption("64");
  for (let chapter = 0; chapter < 4; chapter++) {
    await page.getByRole("button", { name: /^(Show me|Continue)$/ }).click();
    await delay(1000);
  }
  await take(page, "story");
}

async function takeFailure(browser: Browser, [node]: readonly Served[]): Promise<void> {
  const page = await opened(browser, 800, `${node?.url ?? ""}#seed=7&flaw=lying-disk`);
  await page.getByText("Failed at this step").waitFor();
  await take(page, "failure");
}

/** An application's page: while all is well, with a job that has begun to fail, and after a crash. */
async function takeApplication(
  browser: Browser,
  [shown, ...others]: readonly Served[],
): Promise<void> {
  const base = shown?.url ?? "";
  const page = await opened(browser, 800, base);
  const post = (path: string, data: object): Promise<unknown> =>
    page.request.post(`${base}v1/${path}`, { data, failOnStatusCode: true });
  await page.getByText("5 jobs").waitFor();
  await post("coordination/jobs/run", { name: "daily report" });
  await post("coordination/jobs/pause", { name: "newsletter" });
  await page.getByText(/from the backup of [2-5]\d s ago/).waitFor({ timeout: 120_000 });
  await page.locator(".verdict.is-good").waitFor();
  await take(page, "overview", true);

  await page.setViewportSize({ width: 1280, height: 616 });
  await page.goto(`${base}#jobs&name=send+invoices`);
  await page.locator(".runs tbody tr").nth(6).waitFor({ timeout: 120_000 });
  // oxlint-disable-next-line unicorn/no-thenable -- the format of a transaction
  await post("transaction", { then: [{ put: { key: "mail/down", value: "true" } }] });
  await page.locator(".runs").getByText("ETIMEDOUT").nth(2).waitFor({ timeout: 120_000 });
  await page.locator(".bars .is-failed").nth(2).waitFor();
  await take(page, "jobs");
  await page.setViewportSize({ width: 1280, height: 726 });
  await page.goto(`${base}#locks`);
  await page.getByText("Show its keys").first().waitFor();
  await take(page, "locks");

  await page.goto(`${base}#overview`);
  await page.getByText("5 jobs").waitFor();
  await others[0]?.process.kill();
  await page.getByText("If one more voter is lost").waitFor();
  await delay(20_000);
  await take(page, "trouble", true);
}

/** A group that forms itself, with five voters, one of whose learners has stopped. */
async function takeForming(browser: Browser, nodes: readonly Served[]): Promise<void> {
  const page = await opened(browser, 720, nodes[0]?.url ?? "");
  await page.getByText("5 voters, 2 learners").waitFor({ timeout: 120_000 });
  for (const { url, process } of nodes.slice(1)) {
    if (!/^quorate_instance_voter 0$/m.test(await (await fetch(`${url}metrics`)).text())) continue;
    process.signal("SIGSTOP");
    break;
  }
  await page.getByText("1 learner is ready").waitFor();
  await page.locator(".verdict.is-good").waitFor({ timeout: 45_000 });
  await take(page, "forming");
}

/** Four hosts with 128 groups, a few of which are busy. */
async function takeHosts(browser: Browser, [host]: readonly Served[]): Promise<void> {
  const page = await opened(browser, 920, host?.url ?? "");
  await delay(10_000);
  await page.locator(".verdict.is-good").waitFor({ timeout: 120_000 });
  await take(page, "hosts");
}

/** A group under a load that comes and goes, one of whose followers has stopped. */
async function takeLive(browser: Browser, nodes: readonly Served[]): Promise<void> {
  const statuses = await Promise.all(
    nodes.map(async ({ url }) => (await fetch(`${url}v1/status`)).text()),
  );
  const [shown, stopped] = nodes.filter(
    (_, offset) => !/"role": ?"leader"/.test(statuses[offset] ?? ""),
  );
  if (shown === undefined || stopped === undefined) {
    throw new Error("the group has no two followers");
  }
  const page = await opened(browser, 1000, shown.url);
  await write(shown.url, 50);
  stopped.process.signal("SIGSTOP");
  await Promise.all([write(shown.url, 12), delay(10_000).then(() => take(page, "live"))]);
}

async function write(url: string, seconds: number): Promise<void> {
  const end = performance.now() + 1000 * seconds;
  while (performance.now() < end) {
    const length = Math.round(6 + 4 * Math.sin(performance.now() / 4000));
    const puts = Array.from({ length }, async (_, key) => {
      const signal = AbortSignal.timeout(10_000);
      await (await fetch(`${url}v1/kv/load/${key}`, { method: "PUT", body: "1", signal })).text();
    });
    await Promise.all([...puts, delay(20)]);
  }
}

async function take(page: Page, name: string, fullPage = false): Promise<void> {
  await page.mouse.move(0, 0);
  await page.screenshot({ path: join(root, `docs/pictures/${name}.png`), fullPage });
  console.log(`docs/pictures/${name}.png`);
}
