// @module-tag long
import { type IncomingMessage, request as forward, type ServerResponse } from "node:http";
import { UnfakedClock } from "@quorate/node";
import { Scope } from "@quorate/runtime";
import { CompactedError, prefixRange, type RawWatch } from "@quorate/store";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { openStore } from "../../app/src/open-store.ts";
import { storeSuite } from "../../app/test/store-suite/suite.ts";
import { smallBuffers } from "../../node/test/small-buffers.ts";
import { createHttpServer } from "../../server/src/http/server.ts";
import { connected, type Served, served } from "../../server/test/served-store.ts";
import { connectStore } from "../src/store/connect.ts";
import { cleanUp, deadEnd, stranger } from "./client-fixture.ts";

afterEach(cleanUp);

storeSuite("connectStore", async () => {
  const store = await openStore({ inMemory: true, ...smallBuffers });
  onTestFinished(() => store.close());
  const server = createHttpServer(store.replica, { store: store.raw });
  onTestFinished(() => server.close());
  return connected([`http://127.0.0.1:${await server.listen("127.0.0.1", 0)}`]);
});

/** A proxy before `node`. It passes an answer on unless `meddle` returns true. */
function proxy(
  node: Served,
  meddle: (target: string, answer: IncomingMessage, response: ServerResponse) => boolean,
): Promise<string> {
  return stranger((request, response) => {
    const { method, headers, url = "" } = request;
    const onward = forward(node.url + url, { method, headers, agent: false }, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      if (!meddle(url, answer, response)) answer.pipe(response);
    });
    request.pipe(onward).on("error", () => response.destroy());
    response.on("close", () => onward.destroy());
  });
}

async function putAll({ member }: Served, keys: readonly string[], value = "1"): Promise<number> {
  const success = keys.map((key) => ({ kind: "put", key, value }) as const);
  return (await member.write({ kind: "transaction", comparisons: [], success, failure: [] }))
    .revision;
}

async function nextKeys(watch: RawWatch): Promise<string[] | undefined> {
  const batch = await watch.next();
  return batch?.changes.length === 0
    ? nextKeys(watch)
    : batch?.changes.map(({ entry }) => entry.key);
}

test("connectStore refuses options that cannot work", async () => {
  const endpoints = [await deadEnd()];
  const wrong = [
    { endpoints: [] },
    { endpoints: ["a"] },
    { timeoutMs: 0 },
    { tls: null },
    { tokn: "" },
    { silenceMs: 1 },
  ];
  for (const options of [
    undefined,
    endpoints[0],
    ...wrong.map((each) => ({ endpoints, ...each })),
  ]) {
    await expect(connectStore(options as never)).rejects.toMatchObject({ code: "invalid_options" });
  }
  const store = await connected(endpoints, { timeoutMs: 50 });
  await expect(store.put("a", 1)).rejects.toMatchObject({
    name: "RaftError",
    code: "unavailable",
    outcome: "not-applied",
  });
});

test("a write whose answer is lost is applied once, and a refusal stays certain", async () => {
  let count = 0;
  const url = await proxy(await served(), (target, _, response) => {
    return target === "/v1/transaction" && count++ % 2 === 0 && response.destroy().destroyed;
  });
  const store = await connected([url]);
  await store.put("a", 1);
  await store.put("a", 2, { idempotencyKey: '"ü\n"' });
  expect(await store.get("a")).toMatchObject({ value: 2, version: 2 });
  await expect(store.put("a", 3, { lease: "0000000000000001" })).rejects.toMatchObject({
    code: "lease_not_found",
    outcome: "not-applied",
  });
});

test("a write with null for its name is not sent, since a repetition would apply it again", async () => {
  const store = await connected([await deadEnd()], { timeoutMs: 50 });
  const put = { kind: "put", key: "a", value: "1" } as const;
  await expect(store.raw.write(put, { idempotency: null as never })).rejects.toThrow(TypeError);
});

test.each(["aborted", "stopped"])(
  "a write that is %s on its way has an unknown outcome",
  async (code) => {
    const abort = new AbortController();
    const url = await proxy(await served(), (target) => {
      if (target !== "/v1/transaction") return false;
      if (code === "aborted") abort.abort();
      else void store.close();
      return true;
    });
    const store = await connected([url]);
    await expect(store.put("a", 1, { signal: abort.signal })).rejects.toMatchObject({
      code,
      outcome: "unknown",
    });
  },
);

longTest("the largest value arrives though JSON makes it six times as long", async () => {
  const store = (await connected([(await served()).url])).as("text");
  const value = "\0".repeat(2 ** 20);
  await store.put("a", value);
  const watch = store.watch("a", { previous: true });
  await store.put("a", value);
  expect((await store.get("a"))?.value === value).toBe(true);
  expect((await watch.next()).value?.previous?.value === value).toBe(true);
});

test("a watch hands out a whole revision though no connection lasts for all of it", async () => {
  const node = await served();
  let count = 0;
  const url = await proxy(node, (_, answer, response) => {
    let left = 500;
    count += 1;
    answer.on("data", (chunk: Buffer) => {
      if (left > 0) response.write(chunk.subarray(0, left));
      left -= chunk.length;
      if (left <= 0) response.end();
    });
    return true;
  });
  const keys = "a b c d e f g".split(" ");
  const from = await putAll(node, keys);
  const watch = await (await connected([url])).raw.watch({ ...prefixRange(""), from });
  expect(await nextKeys(watch)).toEqual(keys);
  expect(count).toBeGreaterThan(2);
});

longTest("a watch and a renewal leave a node that has frozen", async () => {
  const node = await served();
  let frozen: number | undefined;
  const urls = await Promise.all(
    [0, 1].map((at) =>
      proxy(node, (target, _, response) => {
        if (frozen === undefined && /watch|renewal/.test(target)) {
          frozen = at;
          response.flushHeaders();
        }
        return frozen === at;
      }),
    ),
  );
  const { raw } = await connected(urls, { silenceMs: 300 });
  const watch = await raw.watch({ key: "a" });
  await putAll(node, ["a"]);
  expect(await nextKeys(watch)).toEqual(["a"]);
  frozen = undefined;
  const holder = (await connected(urls)).raw;
  await holder.grant("0000000000000001", 600_000);
  // Any other call would give the first node all of this time.
  expect(await holder.renew("0000000000000001", { timeoutMs: 3_000 })).toBe(600_000);
});

longTest("a watch says so if what it has missed is compacted", async () => {
  const node = await served();
  const streams: ServerResponse[] = [];
  const url = await proxy(node, (_, answer, response) => {
    if (streams.push(response) > 1) return false;
    answer.once("data", (first: Buffer) => response.write(first));
    return true;
  });
  const { raw } = await connected([url], { silenceMs: 180_000 });
  const watch = await raw.watch({ key: "a" });
  await putAll(node, ["a"]);
  const revision = await putAll(node, ["a"]);
  await node.member.compact(revision);
  streams[0]?.end();
  await expect(nextKeys(watch)).rejects.toEqual(new CompactedError(revision));
});

test("a watch that finds no node ends when it is closed, or its store", async () => {
  const node = await served();
  const { raw } = await connected([node.url]);
  const [one, other] = [await raw.watch({ key: "a" }), await raw.watch({ key: "a" })];
  const [first, second] = [nextKeys(one), nextKeys(other)];
  await node.server.close();
  one.close();
  expect(await first).toBeUndefined();
  await raw.close();
  await expect(second).rejects.toMatchObject({ code: "closed" });
});

test("a read waits for an earlier watch, so that no write falls between them", async () => {
  const node = await served();
  const store = await connected([node.url]);
  const { promise: mayBegin, resolve: begin } = Promise.withResolvers<void>();
  const watchRaw = store.raw.watch.bind(store.raw);
  vi.spyOn(store.raw, "watch").mockImplementation((...given) =>
    mayBegin.then(() => watchRaw(...given)),
  );
  store.watch("a");
  const reads = Promise.all([store.get("a"), store.count(), store.list().toArray()]);
  expect(await store.get("a", { consistency: "local" })).toBe(undefined);
  await putAll(node, ["a"]);
  begin();
  expect(await reads).toMatchObject([{ value: 1 }, 1, [{ value: 1 }]]);
});

test("locks are handed on in real time after a test has advanced fake timers", async () => {
  const member = await openStore({ inMemory: true, ...smallBuffers });
  const server = createHttpServer(member.replica, { store: member.raw });
  onTestFinished(() => server.close().then(() => member.close()));
  const store = await connected([`http://127.0.0.1:${await server.listen("127.0.0.1", 0)}`]);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const own = await store.lock("own");
  const held = await member.lock("a");
  await vi.advanceTimersByTimeAsync(60_000);
  const waiting = store.withLock("a", () => "held");
  await new Scope(new UnfakedClock()).sleep(100);
  await held.release();
  expect([await waiting, own.signal.aborted]).toEqual(["held", false]);
});
