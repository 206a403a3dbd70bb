import { get, type IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import { RaftError } from "@quorate/core";
import { createDashboard, type Dashboard } from "@quorate/server";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";
import { connected, shown } from "../../server/test/served-store.ts";
import { control } from "../../server/test/users.ts";
import { askerOf, byCookie, firstUpdate, listening, memoryStore } from "./mounts.ts";

const base = "http://app.test/v1/admin";
// oxlint-disable-next-line unicorn/no-thenable -- a list, which no promise would call
const put = { then: [{ put: { key: "a/k", value: "1" } }] };

async function mounted(store?: Parameters<typeof createDashboard>[0]) {
  const page = createDashboard(store ?? (await memoryStore()), { access: byCookie });
  return askerOf(base, page);
}

test("without access, only the readiness check answers", async () => {
  const ask = askerOf(base, createDashboard(await memoryStore()));
  for (const path of [
    "",
    "/",
    "/assets/core.js",
    "/v1/group",
    "/v1/kv",
    "/v1/status",
    "/metrics",
  ]) {
    expect([path, (await ask(path, "change")).status]).toEqual([path, 403]);
  }
  expect((await ask("/v1/transaction", "change", put)).status).toBe(403);
  await until("it is ready", async () => (await ask("/readyz")).ok);
});

test("the application decides between nothing, reading and changing", async () => {
  const store = await memoryStore();
  const ask = await mounted(store.as("text"));
  const statuses = async (may: string) => [
    (await ask("/v1/kv", may)).status,
    (await ask("/v1/transaction", may, put)).status,
    await store.count(),
  ];
  expect(await statuses("none")).toEqual([403, 403, 0]);
  expect(await statuses("read")).toEqual([200, 403, 0]);
  expect(await statuses("change")).toEqual([200, 200, 1]);
  // A copy of all data, with the hashes of passwords, is for a node's own port.
  expect((await ask("/v1/snapshot", "change", {})).status).toBe(405);
});

test.each([
  [() => true, 'access must return "none", "read" or "change"'],
  [() => Promise.reject(new RaftError("closed", "a secret")), "a secret"],
])("a faulty access grants nothing, and only the application is told", async (access, message) => {
  const onError = vi.fn<(error: Error) => void>();
  const page = createDashboard(await memoryStore(), { access: access as never, onError });
  const response = await askerOf("http://localhost", page)("/v1/kv");
  expect(response.status).toBe(500);
  expect(await response.text()).not.toContain(message);
  expect(onError.mock.calls[0]?.[0].message).toContain(message);
});

test.each([
  [{ "sec-fetch-site": "cross-site" }, 403],
  [{ "sec-fetch-site": "same-site", origin: "http://app.test" }, 403],
  [{ origin: "http://other.test" }, 403],
  [{ origin: "http://app.test:81" }, 403],
  [{ origin: "null" }, 403],
  [{ "content-type": "text/plain" }, 415],
  [{ origin: "http://app.test" }, 200],
  [{ origin: "https://proxy.test", "x-forwarded-host": "proxy.test, inner" }, 200],
  [{ origin: "https://proxy.test", "sec-fetch-site": "same-origin" }, 200],
])("a change with %o gets %i", async (headers, status) => {
  const ask = await mounted();
  expect((await ask("/v1/transaction", "change", put, headers)).status).toBe(status);
});

test.each(["/readyz#/v1/kv", "/READYZ;/v1/kv", "/readyz/v1/kv", "/%72eadyz#/v1/kv"])(
  "%s, which a router may take for its open readiness check, gives no data",
  async (path) => {
    // The application's login is a middleware on the path of the page.
    const page = createDashboard(await memoryStore(), { access: () => "change" });
    const { url } = await listening((request, response) => void page(request, response));
    const response = await new Promise<IncomingMessage>((resolve) => get(url, { path }, resolve));
    expect(await json(response)).toEqual({ status: expect.stringContaining("ready") as unknown });
  },
);

test("without a login, the page refuses the name of a website, which may point at this machine", async () => {
  const page = createDashboard(await memoryStore(), { access: () => "change" });
  const { url } = await listening((request, response) => void page(request, response));
  const statusAs = (host: string) =>
    new Promise((resolve) => {
      get(`${url}/v1/kv`, { headers: { host } }, (answer) => resolve(answer.resume().statusCode));
    });
  expect([await statusAs("site.test"), await statusAs("localhost:3000")]).toEqual([403, 200]);
  expect((await askerOf(base, page)("/v1/kv")).status).toBe(403);
});

test("a change that the browser repeats takes effect once", async () => {
  const store = await memoryStore();
  const ask = await mounted(store);
  for (const _ of [1, 2]) await ask("/v1/transaction", "change", put, { "idempotency-key": "a" });
  expect(await store.get("a/k")).toMatchObject({ version: 1 });
});

test("the page finds its files with and without the final slash", async () => {
  const ask = await mounted();
  const script = async (path: string) =>
    /src="(.*?)"/.exec(await (await ask(path, "read")).text())?.[1];
  const file = (await script("/"))?.slice(1) ?? "";
  expect(await script("")).toBe(`./admin${file}`);
  expect(await script("/a'&b")).toBe(`./a&#39;&#38;b${file}`);
  const { status, headers } = await ask(file, "read");
  expect([status, headers.get("cache-control")]).toEqual([200, "private, no-cache"]);
});

test("a web Response is not compressed, since Next.js would drop the header that says so", async () => {
  const page = createDashboard(await memoryStore(), { access: byCookie });
  const response = await askerOf(base, page)("/", "read", undefined, { "accept-encoding": "gzip" });
  expect(await response.text()).toMatch(/^<!doctype html>/);
});

test("readiness follows the store, and a function is called again only after a failure", async () => {
  const store = await memoryStore();
  const open = vi.fn<() => Promise<typeof store>>().mockResolvedValue(store);
  open.mockRejectedValueOnce(new Error("a secret"));
  const errors: Error[] = [];
  const page = createDashboard(open, { onError: (error) => errors.push(error) });
  expect(open).not.toHaveBeenCalled();
  const failed = await askerOf(base, page)("/readyz");
  expect([failed.status, await failed.json()]).toEqual([503, { status: "not ready" }]);
  await until("it is ready", page.isReady);
  await store.close();
  expect(await page.isReady()).toBe(false);
  expect([open.mock.calls.length, errors.map(({ message }) => message)]).toEqual([2, ["a secret"]]);
});

longTest("a client shows its group with its own credentials, and gives none away", async () => {
  const { url, member } = await shown();
  await control(member);
  const ask = await mounted(await connected([url], { user: { name: "ann", password: "secret" } }));
  const update = await firstUpdate(
    await ask("/v1/group", "read", undefined, { authorization: "x" }),
  );
  expect(update).toMatchObject({ reporter: 1, login: { user: "ann" } });
  expect((await ask("/v1/transaction", "read", put)).status).toBe(403);
  expect((await ask("/v1/transaction", "change", put)).status).toBe(200);
  expect(await (await ask("/v1/kv", "read")).json()).toMatchObject({ code: "permission_denied" });
  expect((await ask("/v1/login", "change")).status).toBe(401);
  await until("it is ready", async () => (await ask("/readyz")).ok);
});

test("open streams let the server close, and end when their viewer has left", async () => {
  const store = await memoryStore();
  const page: Dashboard = createDashboard(store, { access: byCookie });
  const { server, url } = await listening((request, response) => void page(request, response));
  const ask = askerOf(url);
  for (const asker of [ask, askerOf(url, page)]) {
    const left = await asker("/v1/watch?prefix=a", "read");
    expect(store.status().watchCount).toBe(1);
    await left.body?.cancel();
    await until("the watch has ended", () => store.status().watchCount === 0);
  }
  const streams = [await ask("/v1/group", "read"), await ask("/v1/watch?prefix=a", "read")];
  const texts = Promise.all(streams.map((stream) => stream.text()));
  await new Promise((resolve) => server.close(resolve));
  expect((await texts)[0]).toContain("event: group");
});

test("wrong arguments are refused at once", () => {
  expect(() => createDashboard(undefined as never)).toThrow("needs a store");
  expect(() => createDashboard(memoryStore, { access: "read" as never })).toThrow(
    "must be a function",
  );
  expect(() => createDashboard(memoryStore, { auth: 1 } as never)).toThrow('unknown option "auth"');
});
