import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { listening, memoryStore } from "../../app/test/mounts.ts";
import { createDashboard } from "../../server/src/index.ts";
import { connected, shown } from "../../server/test/served-store.ts";
import { control } from "../../server/test/users.ts";
import { type AdminChange, prefixRange } from "../../store/src/index.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { press, sees } from "./live-page.ts";

const expectedErrors = [/status of 40[13]/];

async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill("secret");
  await press(page, "Log in");
  await sees(page, `Logged in as ${user}`);
}

async function go(page: Page, place: string): Promise<void> {
  await page.evaluate((hash) => void (location.hash = hash), place);
}

/** Begins to edit the key `hidden`. */
async function editHidden(page: Page): Promise<void> {
  await go(page, "keys&key=hidden");
  await press(page, "Edit");
  await page.getByLabel("New value").fill("hidden draft");
}

/** Fails if the address or the page has anything of that key. */
async function expectForgotten(page: Page): Promise<void> {
  expect(new URL(page.url()).hash).toBe("#keys");
  expect(await page.locator(".editor, .detail").count()).toBe(0);
}

test("every end of a login drops the draft and the address, and the form says so", async () => {
  const { url, member } = await shown();
  await member.write({ kind: "put", key: "hidden", value: "value" });
  await control(member);
  const page = await openPage(`${url}/#keys`, { expectedErrors });
  const passwordHash = member.admin.access.users.get("root")?.passwordHash ?? "";
  const ends = [
    () => press(page, "Log out"),
    () => member.administer({ kind: "set-password", user: "root", passwordHash }),
    async () => {
      // As for a token that has expired, while the stream of the group goes on.
      await page.route("**/v1/transaction", (route) => route.fulfill({ status: 401 }));
      await press(page, "Save");
    },
  ];
  await sees(page, "until it has not been used for an hour");
  expect(await page.getByText("Your login has ended").count()).toBe(0);
  const headers = { authorization: `Basic ${btoa("root:secret")}` };
  const answer = await fetch(`${url}/v1/login`, { headers });
  expect(await answer.json()).toMatchObject({ ttlMs: 3_600_000 });
  for (const end of ends) {
    await logIn(page, "root");
    await editHidden(page);
    await end();
    await sees(page, "Your login has ended");
    expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
    await logIn(page, "ann");
    await sees(page, "Enter a prefix that you may read");
    await expectForgotten(page);
    await press(page, "Log out");
  }
  await sees(page, "Your login has ended");
  await expectAccessible(page);
});

test("the first refusal of an application takes the keys and the draft away", async () => {
  const store = await memoryStore();
  await store.put("hidden", "value");
  let may: "none" | "change" = "change";
  const dashboard = createDashboard(store, { access: () => may });
  const { url } = await listening((request, response) => void dashboard(request, response));
  const page = await openPage(`${url}/#keys`, { expectedErrors });
  // The stream of the group never ends by itself here, so only the refusal of a key can tell the page.
  await page.addInitScript(() => {
    const usual = fetch;
    globalThis.fetch = async (path, options) => {
      const response = await usual(path, options);
      if (!response.ok || !response.url.endsWith("v1/group")) return response;
      const signal = options?.signal ?? AbortSignal.any([]);
      const endless = new TransformStream<Uint8Array, Uint8Array>({
        start(stream) {
          const timer = setInterval(() => stream.enqueue(new Uint8Array(0)), 1000);
          signal.addEventListener("abort", () => clearInterval(timer));
        },
        flush: () => new Promise(() => {}),
      });
      return new Response(response.body?.pipeThrough(endless, { signal }), response);
    };
  });
  await page.reload();
  await editHidden(page);
  may = "none";
  await store.put("hidden", "newer");
  await sees(page, "Access is denied");
  expect(await page.locator("main").textContent()).not.toContain("hidden");
  may = "change";
  await go(page, "nodes=3");
  await page.getByLabel("Speed").waitFor();
  await page.goBack();
  await sees(page.locator(".keys"), "hidden");
  await expectForgotten(page);
});

test("a key that is refused fails alone, and a user is offered only what the roles allow", async () => {
  const { url, member } = await shown();
  for (const key of ["a/own", "hidden", "r/shared"]) {
    await member.write({ kind: "put", key, value: "first" });
  }
  await control(member);
  const root = await connected([url], { user: { name: "root", password: "secret" } });
  root.schedule("0 0 0 1 1 * 2999", "the report", () => {});
  const permit = (prefix: string, may: "read" | "both"): AdminChange => ({
    kind: "permit",
    role: "reader",
    permission: { ...prefixRange(prefix), may },
  });
  const changes: AdminChange[] = [
    { kind: "add-role", role: "reader" },
    permit("r/", "read"),
    permit("_quorate/", "read"),
    { kind: "grant-role", user: "ann", role: "reader" },
    { kind: "grant-role", user: "bob", role: "reader" },
  ];
  for (const change of changes) await member.administer(change);
  const page = await openPage(`${url}/#keys&prefix=a/&key=hidden`, { expectedErrors });
  const offers = () => page.getByRole("button", { name: /New key|Edit|…/ }).allTextContents();
  await logIn(page, "ann");
  await sees(page, "You may not read the chosen key");
  await root.put("a/later", 1);
  await sees(page.locator(".keys"), "later");
  await go(page, "keys&prefix=a/&key=a/own");
  await sees(page.locator(".detail"), "first");
  expect(await offers()).toEqual(["New key", "Edit", "Delete…"]);

  // No watch may cover both the list and this key.
  await go(page, "keys&prefix=a/&key=r/shared");
  await page.getByRole("heading", { name: "r/shared" }).waitFor();
  await root.put("r/shared", "second");
  await sees(page.locator(".detail"), "second");
  expect(await offers()).toEqual(["New key"]);

  await press(page, "Log out");
  await logIn(page, "bob");
  await go(page, "keys&prefix=r/&key=r/shared");
  await sees(page.locator(".detail"), "second");
  expect(await offers()).toEqual([]);
  await go(page, "jobs");
  await sees(page, "Scheduled by");
  expect(await offers()).toEqual([]);
  await member.administer(permit("_quorate/jobs/the%20report/", "both"));
  await page.getByRole("button", { name: "Run now…" }).waitFor();
});
