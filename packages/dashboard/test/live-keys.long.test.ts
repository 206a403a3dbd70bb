import type { Page, Route } from "playwright-core";
import { expect, test } from "vitest";
import { Cluster } from "../../cli/test/cluster.ts";
import { until } from "../../node/test/until.ts";
import { utf8Of } from "../src/live/keys/bytes.ts";
import { expectAccessible, openPage } from "./browser.ts";
import { focusIsIn, overflows, press, sees, setHidden, streamsOf, verdict } from "./live-page.ts";

/** A store of one node. Keys and values are bytes, one in each character. */
async function startStore() {
  const { url } = await (await Cluster.start(1)).leader();
  const json = (bytes: string) => ({ base64: btoa(bytes) });
  const post = async (path: string, body: object) => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${url}/v1/${path}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    expect(response.status).toBe(200);
    return (await response.json()) as { id: string; succeeded: boolean; revision: number };
  };
  return {
    url,
    post,
    put: (entries: Record<string, string>, lease?: string) =>
      post("transaction", {
        else: Object.entries(entries).map(([key, value]) => ({
          put: { key: json(key), value: json(value), lease },
        })),
        if: [{ key: "never", version: 1 }],
      }),
    has: async (key: string, what: { value: string } | { lease: string } | { version: number }) => {
      const operand = "value" in what ? { value: json(what.value) } : what;
      return (await post("transaction", { if: [{ key: json(key), ...operand }] })).succeeded;
    },
  };
}

const listed = (page: Page): Promise<string[]> => page.locator(".keys bdi").allTextContents();

async function choose(page: Page, name: string): Promise<void> {
  await page.locator(".keys").getByText(name, { exact: true }).click();
  await page.getByRole("heading", { name, exact: true }).waitFor();
}

async function save(page: Page, button = "Save"): Promise<void> {
  await press(page, button);
  await page.locator(".editor").waitFor({ state: "detached" });
}

test("keys of any bytes are shown as text, and written back without a byte changed", async () => {
  const store = await startStore();
  const markup = "<img src=x onerror=alert(1)>";
  const names = {
    "\0\n": String.raw`\x00\x0a`,
    "%2e+&#?": "%2e+&#?",
    ".": ".",
    "..": "..",
    [markup]: markup,
    "a/../b": "a/../b",
    "\xe2\x80\xaetxt": String.raw`\xe2\x80\xaetxt`,
    "\xff\xfe": String.raw`\xff\xfe`,
  };
  const value = `${markup}\r\n\xff\\x41`;
  await store.put(Object.fromEntries(Object.keys(names).map((key) => [key, value])));
  const page = await openPage(`${store.url}/#keys`);
  await sees(page, "8 keys");
  expect(await listed(page)).toEqual(Object.values(names));
  for (const [key, name] of Object.entries(names)) {
    await choose(page, name);
    await press(page, "Edit");
    await page.keyboard.press("Control+End");
    await page.keyboard.type("!");
    await save(page);
    expect(await store.has(key, { value: `${value}!` }), name).toBe(true);
  }

  await page.reload();
  await sees(page.locator(".value"), "3c 69 6d 67");
  await press(page, "Text");
  await sees(page.locator(".value"), String.raw`${markup}\x0d`);
  expect(await page.locator(".live img").count()).toBe(0);
  await choose(page, "..");
  await press(page, "Delete…");
  await press(page.getByRole("dialog"), "Delete");
  await sees(page, "7 keys");
  await press(page, "Close");
  expect(await store.has("..", { version: 0 })).toBe(true);

  await store.put({ json: '{"id":12345678901234567890}', ["w".repeat(1024)]: "x".repeat(1 << 20) });
  await choose(page, "json");
  await sees(page.locator(".value"), '"id": 12345678901234567890');
  await expectAccessible(page);
  await page.setViewportSize({ width: 360, height: 640 });
  await choose(page, "w".repeat(1024));
  expect((await page.locator(".value").textContent())?.length).toBe(16 * 1024);
  await press(page, "Show more");
  await sees(page.locator(".value"), /x{20000}/);
  expect(await overflows(page)).toBe(false);
});

test("a write never replaces what the viewer has not seen, and the draft outlasts the conflict", async () => {
  const store = await startStore();
  const { id: lease } = await store.post("leases", { ttlMs: 3_600_000 });
  await store.put({ config: "first" }, lease);
  const page = await openPage(`${store.url}/#keys&key=config`);
  const [editor, detail] = [page.locator(".editor"), page.locator(".detail")];
  await sees(detail, lease);
  await press(page, "Edit");
  await page.getByLabel("New value").fill("mine");
  await store.put({ config: "theirs" }, lease);
  await sees(detail, "theirs");
  await press(page, "Save");
  await sees(editor, "The key was changed since you began");
  await sees(editor, "theirs");
  await expectAccessible(page);
  await store.put({ config: "theirs again" }, lease);
  await press(page, "Overwrite it");
  await sees(editor, "theirs again");

  await page.evaluate(() => (location.hash = "#live"));
  await page.locator(".members").waitFor();
  await page.goBack();
  expect(await page.getByLabel("New value").inputValue()).toBe("mine");
  await press(page, "Save");
  await save(page, "Overwrite it");
  expect([
    await store.has("config", { value: "mine" }),
    await store.has("config", { lease }),
  ]).toEqual([true, true]);

  await sees(detail, "mine");
  await press(page, "Delete…");
  await store.put({ config: "newer" });
  await press(page.getByRole("dialog"), "Delete");
  await sees(page.getByRole("dialog"), "is not deleted");
  expect(await page.getByRole("dialog").textContent()).not.toContain("lock");
  await press(page, "Close");

  await press(page, "New key");
  await editor.getByLabel("Key", { exact: true }).fill("config");
  await page.getByLabel("New value").fill("größer\\n");
  await press(page, "Save");
  await sees(editor, "This key exists");
  await editor.getByLabel("Key", { exact: true }).fill(String.raw`new\xff`);
  await editor.getByLabel("In the key").check();
  await save(page);
  expect(await store.has("new\xff", { value: "gr\xc3\xb6\xc3\x9fer\\n" })).toBe(true);
  expect(await store.has("config", { value: "newer" })).toBe(true);
});

test("pages of keys follow changes, and a hidden tab holds no stream but misses nothing", async () => {
  const store = await startStore();
  const keys = Array.from({ length: 120 }, (_, n) => `job/${String(n).padStart(3, "0")}`);
  await store.put({ a: "", z: "", ...Object.fromEntries(keys.map((key) => [key, "waiting"])) });
  const page = await openPage(`${store.url}/#keys`);
  const streams = streamsOf(page);
  await page.reload();
  const shows = (some: string[]) =>
    until(
      `the list begins with ${some[0]}`,
      async () => (await listed(page)).join() === some.join(),
    );
  await page.getByLabel("Prefix").fill("job/");
  await shows(keys.slice(0, 50));
  await choose(page, "job/007");
  await press(page, "Next");
  await shows(keys.slice(50, 100));
  await press(page, "Next");
  await shows(keys.slice(100));
  await store.put({ "job/999": "" });
  await shows([...keys.slice(100), "job/999"]);
  await store.put({ "job/007": "running" });
  await sees(page.locator(".value"), "running");
  await press(page, "Previous");
  await shows(keys.slice(50, 100));

  await until("two streams are open", () => streams() === "group,watch");
  await setHidden(page, true);
  await until("no stream is open", () => streams() === "");
  const { revision } = await store.put({ "job/007": "done" });
  expect(
    (await fetch(`${store.url}/v1/history?before=${revision}`, { method: "DELETE" })).status,
  ).toBe(200);
  expect(streams()).toBe("");
  await setHidden(page, false);
  await sees(page.locator(".value"), "done");

  await page.evaluate(() => (location.hash = "#live"));
  await until("only the group's stream is open", () => streams() === "group");
  await page.evaluate(() => (location.hash = "#nodes=3"));
  await until("no stream is open", () => streams() === "");
});

test("the dialog says that deleting the key of a lock releases the lock", async () => {
  const store = await startStore();
  const key = "_quorate/locks/report/1";
  await store.put({ [key]: "" });
  const page = await openPage(`${store.url}/#keys`);
  await choose(page, key);
  await press(page, "Delete…");
  await sees(page.getByRole("dialog"), "releases a lock");
  await expectAccessible(page);
});

test("a group that still uses format 1 is shown, and the page says why its keys are not", async () => {
  const { url } = await (await Cluster.start(1, ["--format-max", "1"])).leader();
  const page = await openPage(`${url}/#keys`, { expectedErrors: [/status of 501/] });
  await verdict(page, /Node 1 leads/);
  await sees(page, /still uses format 1.*upgrade node 1/);
});

test("a value that is JSON is replaced by one that is not only if the viewer says so", async () => {
  const store = await startStore();
  await store.put({ name: '"bob"' });
  const page = await openPage(`${store.url}/#keys&key=name`);
  const editor = page.locator(".editor");
  const offer = async (text: string): Promise<void> => {
    await page.getByLabel("New value").fill(text);
    await press(page, "Save");
    await sees(editor.getByRole("alert"), "is not JSON");
  };
  await press(page, "Edit");
  await offer("alice");
  expect(await store.has("name", { value: '"bob"' })).toBe(true);
  await expectAccessible(page);
  await save(page, "Save as a JSON string");
  await sees(page.locator(".detail"), '"alice"');

  await press(page, "Edit");
  await page.getByLabel("New value").fill('{"a":1}');
  await save(page);
  await sees(page.locator(".detail"), '"a": 1');
  await press(page, "Edit");
  await offer('{"a":1,}');
  expect(await editor.getByText("Save as a JSON string").count()).toBe(0);
  await save(page, "Save as typed");
  expect(await store.has("name", { value: '{"a":1,}' })).toBe(true);

  // The value that counts is the one that is overwritten.
  await store.put({ count: "1" });
  await press(page, "New key");
  await editor.getByLabel("Key", { exact: true }).fill("count");
  await page.getByLabel("New value").fill("two");
  await sees(editor, "is not JSON");
  await press(page, "Save");
  await press(page, "Overwrite it");
  await sees(editor.getByRole("alert"), "is not JSON");
  expect(await store.has("count", { value: "1" })).toBe(true);
  await save(page, "Save as typed");
  expect(await store.has("count", { value: "two" })).toBe(true);
});

test("keys are stored, shown and found as typed, unless the viewer chooses escapes", async () => {
  const store = await startStore();
  await store.put({ "\xff": "1" });
  const page = await openPage(`${store.url}/#keys`);
  const names = [
    String.raw`\\host\share`,
    String.raw`\xff`,
    String.raw`bin\x64\app.exe`,
    "⚠️ alerts",
  ];
  for (const name of names) {
    await press(page, "New key");
    await page.locator(".editor").getByLabel("Key", { exact: true }).fill(name);
    await save(page);
    expect(await store.has(utf8Of(name), { version: 1 }), name).toBe(true);
  }
  await sees(page, "5 keys");
  expect(await listed(page)).toEqual([...names, String.raw`\xff`]);
  const escaped = page.locator(".keys .escaped");
  expect(await escaped.count()).toBe(1);

  await page.getByLabel("Prefix").fill(String.raw`bin\x64`);
  await sees(page, "1 key,");
  expect(await listed(page)).toEqual([String.raw`bin\x64\app.exe`]);
  await page.getByLabel("Prefix").fill(String.raw`\xff`);
  await sees(page.locator(".keys"), String.raw`\xff`);
  expect(await escaped.count()).toBe(0);
  await page.getByLabel("In this field").check();
  await escaped.waitFor();
  await page.reload();
  await escaped.waitFor();
  expect(await page.getByLabel("In this field").isChecked()).toBe(true);
});

test("a write that fails after the viewer has gone to another tab is reported there", async () => {
  const store = await startStore();
  await store.put({ config: "first" });
  const page = await openPage(`${store.url}/#keys&key=config`, { expectedErrors: [/net::ERR_/] });
  const held: Route[] = [];
  await page.route("**/v1/transaction", (route) => void held.push(route));
  const leave = async (): Promise<Route> => {
    await until("the write is sent", () => held.length > 0);
    await page.evaluate(() => (location.hash = "#live"));
    await page.locator(".members").waitFor();
    return held.pop() ?? expect.unreachable();
  };
  const alert = page.getByRole("alert");
  await press(page, "Edit");
  await page.getByLabel("New value").fill("mine");
  await press(page, "Save");
  await (await leave()).abort();
  await sees(alert, /Save config.*The outcome is unknown/);
  await expectAccessible(page);

  await page.goBack();
  await store.put({ config: "theirs" });
  await press(page, "Save");
  await alert.waitFor({ state: "detached" });
  await (await leave()).continue();
  await sees(alert, /Save config.*is not saved/);
  await press(alert, "Dismiss");
  await alert.waitFor({ state: "detached" });

  await page.goBack();
  await press(page, "Discard draft");
  await press(page, "Delete…");
  await press(page.getByRole("dialog"), "Delete");
  await (await leave()).abort();
  await sees(alert, /Delete this key.*No answer came/);
});

test("the focus stays nearby when the button that had it disappears", async () => {
  const store = await startStore();
  await store.put({ "a/1": "x".repeat(20_000), "a/2": "", "a/3": "" });
  const page = await openPage(`${store.url}/#keys`);
  await page.getByRole("button", { name: "a/ 3 keys" }).click();
  await sees(page, "a/1");
  expect(await focusIsIn(page.locator(".split > .card"))).toBe(true);
  await choose(page, "a/1");
  await press(page, "Delete…");
  await press(page.getByRole("dialog"), "Delete");
  await sees(page, "This key has no value");
  await press(page, "Close");
  await page.locator("dialog").waitFor({ state: "detached" });
  expect(await focusIsIn(page.locator(".detail"))).toBe(true);

  await store.put({ "a/1": "x".repeat(20_000) });
  await press(page, "Show more");
  await sees(page.locator(".value"), /x{20000}/);
  expect(await focusIsIn(page.locator(".detail"))).toBe(true);
  await press(page, "Edit");
  await save(page);
  expect(await focusIsIn(page.locator(".side"))).toBe(true);
});
