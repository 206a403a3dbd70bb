import { join } from "node:path";
import { freePorts } from "@quorate/node";
import { createDashboard, type Dashboard } from "@quorate/server";
import express from "express";
import { fastify } from "fastify";
import { expect, onTestFinished, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { until } from "../../node/test/until.ts";
import { openStore } from "../src/open-store.ts";
import { askerOf, byCookie, firstUpdate, listening, memoryStore } from "./mounts.ts";

/** Each mounts a page at `/admin/quorate`, and gives its origin and the way to close it. */
const frameworks = {
  async Express(page: Dashboard) {
    const app = express().use(express.json()).use("/admin", express.Router().use("/quorate", page));
    const { server, url } = await listening(app);
    return { url, close: () => new Promise((resolve) => server.close(resolve)) };
  },
  async Fastify(page: Dashboard) {
    const app = fastify().all("/admin/quorate", page).all("/admin/quorate/*", page);
    onTestFinished(() => app.close());
    return { url: await app.listen({ host: "127.0.0.1", port: 0 }), close: () => app.close() };
  },
};

test.each(Object.entries(frameworks))("%s serves the page, and closes", async (_, mount) => {
  const store = await memoryStore();
  const { url, close } = await mount(createDashboard(store, { access: byCookie }));
  const ask = askerOf(`${url}/admin/quorate`);
  expect(await (await ask("", "read")).text()).toContain('src="./quorate/assets/');
  expect(await (await ask("/", "read")).text()).toContain('src="./assets/');
  expect([(await ask("/")).status, (await ask("/readyz")).status]).toEqual([403, 200]);
  // oxlint-disable-next-line unicorn/no-thenable -- a list, which no promise would call
  await ask("/v1/transaction", "change", { then: [{ put: { key: "k", value: '"grüß"' } }] });
  expect((await store.get("k"))?.value).toBe("grüß");
  const open = await ask("/v1/group", "read");
  expect(open.headers.get("cache-control")).toContain("no-transform");
  // No request is aborted: `fetch` would open a spare connection, which a closing server waits for.
  const [text] = await Promise.all([open.text(), close()]);
  expect(text).toContain('"reporter":1');
});

test("a stream ends by itself where the server cannot be seen", async () => {
  const page = createDashboard(await memoryStore(), { access: byCookie });
  const response = await askerOf("http://app.test", page)("/v1/group", "read");
  expect(await response.text()).toContain("event: group");
});

test("a member shows the others, which have mounted nothing, and is not ready without them", async () => {
  const folder = testProcesses().directory();
  const [one = 0, two = 0] = await freePorts(2);
  const cluster = { 1: `127.0.0.1:${one}`, 2: `127.0.0.1:${two}` };
  const open = async (id: number) => {
    const store = await openStore({ id, cluster, dataDir: join(folder, String(id)), onError() {} });
    onTestFinished(() => store.close());
    return store;
  };
  const page = createDashboard(await open(1), { access: byCookie });
  const ask = askerOf("http://app.test", page);
  expect(await page.isReady()).toBe(false);
  await until("it reads its own state", async () => (await ask("/readyz?consistency=local")).ok);
  await open(2);
  await until("it is ready", page.isReady);
  await until("both have reported", async () => {
    const { members } = await firstUpdate(await ask("/v1/group", "read"));
    return (members as object[]).filter((member) => "version" in member).length === 2;
  });
});
