// Limiters on real members and a real client, whose group goes away and comes back.
import { join } from "node:path";
import { connectStore } from "@quorate/client";
import type { Store } from "@quorate/coordinate";
import { freePorts } from "@quorate/node";
import { createHttpServer } from "@quorate/server";
import { expect, onTestFinished, test } from "vitest";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { until } from "../../../node/test/until.ts";
import { expressLimitStore, type MemberStore, nestLimitStore, openStore } from "../../src/index.ts";
import { memoryStore } from "../mounts.ts";

/** No call times out within a test, so only a breaker can end one. */
const hour = 3_600_000;
const onError = (): void => {};

async function checkOutage(store: Store, comeBack: () => Promise<unknown>): Promise<void> {
  const hits = expressLimitStore(store, "hits/");
  await expect(hits.increment("ann")).rejects.toThrow(/^unavailable: the group is out of reach/);
  // This outcome shows that the call was never sent.
  await expect(hits.increment("ann")).rejects.toMatchObject({ outcome: "not-applied" });
  await comeBack();
  const isBack = (): Promise<boolean> =>
    hits.get("bob").then(
      () => true,
      () => false,
    );
  await until("the limiter has recovered", isBack);
  expect((await hits.increment("bob")).totalHits).toBe(1);
  expect(await store.get("hits/")).toBeUndefined();
}

test("a member that has lost its majority", async () => {
  const folder = await temporaryDirectory();
  const cluster = new Map((await freePorts(2)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const start = async (id: number): Promise<MemberStore> => {
    const dataDir = join(folder, `${id}`);
    const store = await openStore({ id, cluster, dataDir, callTimeoutMs: hour, onError });
    onTestFinished(() => store.replica.close());
    return store;
  };
  const [one, two] = await Promise.all([start(1), start(2)]);
  await one.put("ready", true);
  await two.replica.close();
  await checkOutage(one, () => start(2));
});

async function served(): Promise<{ client: Store; serve: () => Promise<unknown> }> {
  const member = await memoryStore();
  const [port = 0] = await freePorts(1);
  const endpoints = [`http://127.0.0.1:${port}`];
  const client = await connectStore({ endpoints, timeoutMs: hour, onError });
  onTestFinished(() => client.close());
  const server = createHttpServer(member.replica, { store: member.raw });
  onTestFinished(() => server.close());
  return { client, serve: () => server.listen("127.0.0.1", port) };
}

test("a client whose server is not there", async () => {
  const { client, serve } = await served();
  await checkOutage(client, serve);
});

test("a store that does not open", async () => {
  let open = (_: Store): void => {};
  const hits = expressLimitStore(new Promise<Store>((resolve) => (open = resolve)), "hits/");
  await expect(hits.increment("ann")).rejects.toThrow("out of reach");
  open(await memoryStore());
  await until("it counts", () =>
    hits.increment("bob").then(
      () => true,
      () => false,
    ),
  );
});

test("refunds and blocks work through a client", async () => {
  const { client, serve } = await served();
  await serve();
  const hits = expressLimitStore(client, "hits/");
  hits.init({ windowMs: hour });
  await hits.increment("ann");
  await Promise.all([hits.decrement("ann"), hits.decrement("ann")]);
  expect((await hits.increment("ann")).totalHits).toBe(1);

  const storage = nestLimitStore(client, "nest/");
  const hours = [];
  for (let count = 0; count < 4; count++) {
    const { timeToBlockExpire } = await storage.increment("ann", hour, 1, 24 * hour, "default");
    hours.push(Math.round(timeToBlockExpire / 3600));
  }
  expect(hours).toEqual([0, 24, 24, 24]);
});
