// @module-tag long
import type { ServerResponse } from "node:http";
import { afterEach, expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { withStoppedClock } from "../../node/test/stopped-clock.ts";
import { ClientConnections } from "../src/calls/connections.ts";
import { EndpointChoice } from "../src/calls/endpoint-choice.ts";
import { exchange, httpTransport } from "../src/calls/exchange.ts";
import { atEnd, cleanUp, client, failure, node, stranger } from "./client-fixture.ts";
import { until } from "../../node/test/until.ts";

const key = Buffer.from("key");
const value = Buffer.from("value");

afterEach(cleanUp);

test("Client heeds the deadline and the caller of a call that waits for a connection", async () => {
  let askedCount = 0;
  const c = client([await stranger(() => (askedCount += 1))]);
  const endings: string[] = [];
  // As many as there are connections to one node.
  const others = Array.from({ length: 64 }, async () => {
    endings.push((await failure(c.transferLeadership())).code);
  });
  await until("all connections are taken", () => askedCount === 64);
  const unavailable = { code: "unavailable", outcome: "not-applied" };
  expect(await failure(c.get(key, { timeoutMs: 50 }))).toMatchObject(unavailable);
  const abort = new AbortController();
  const call = failure(c.put(key, value, { idempotencyKey: "a", signal: abort.signal }));
  abort.abort();
  expect(await call).toMatchObject(unavailable);
  expect(endings).toEqual([]);
  c.close();
  await Promise.all(others);
  expect(askedCount).toBe(64);
});

test("Client waits for an answer if it has all the time in the world", async () => {
  const url = await stranger((_, response) => {
    setTimeout(() => response.end('{"leader":2}'), 50);
  });
  expect(await client([url], { timeoutMs: Infinity }).transferLeadership()).toBe(2);
});

test("Client that is closed ends its calls, and tries none of them again", async () => {
  let askedCount = 0;
  const c = client([await stranger(() => (askedCount += 1))]);
  const options = { idempotencyKey: "a" };
  // More than there are connections.
  const calls = Array.from({ length: 70 }, () => failure(c.put(key, value, options)));
  await until("all connections are taken", () => askedCount === 64);
  c.close();
  const outcomes = (await Promise.all(calls)).map(({ outcome }) => outcome);
  expect(outcomes.filter((outcome) => outcome === "unknown")).toHaveLength(64);
  expect(await failure(c.get(key))).toMatchObject({ code: "unavailable" });
  expect(askedCount).toBe(64);
});

longTest(
  "Client opens another session for more writes at once than one can tell apart",
  async () => {
    const { url } = await node();
    const c = client([url], { timeoutMs: 240_000 });
    const written = await Promise.all(Array.from({ length: 1030 }, () => c.put(key, value)));
    expect(new Set(written.map(({ index }) => index)).size).toBe(1030);
  },
);

test("Client asks once who is ready, for all calls that come together", async () => {
  const asked: string[] = [];
  const servers = [1, 2, 3].map(() =>
    stranger(({ url = "" }, response) => {
      asked.push(url);
      response.setHeader("x-quorate-index", 1).end("value");
    }),
  );
  const c = client(await Promise.all(servers));
  const count = sized(20, 300);
  // A call that takes long is hedged, for which the client rightly asks the other nodes again.
  await withStoppedClock(async () => {
    const found = await Promise.all(Array.from({ length: count }, () => c.get(key)));
    expect(found).toHaveLength(count);
  });
  expect(asked.filter((url) => url === "/readyz").length).toBeLessThanOrEqual(3);
});

test("exchange has its time from when it has a connection", async () => {
  const connections = new ClientConnections({}, 1000);
  atEnd(() => connections.close());
  const held: ServerResponse[] = [];
  const endpoint = new URL(await stranger((_request, response) => held.push(response)));
  const call = { endpoint, method: "GET", path: "/", timeoutMs: 20_000 } as const;
  const others = Array.from({ length: 64 }, () => exchange(connections, call));
  await until("all connections are taken", () => held.length === 64);
  await withStoppedClock(async (advance) => {
    const waiting = exchange(connections, { ...call, timeoutMs: 20, wholeMs: 20_000 }).catch(
      () => {},
    );
    const hasty = exchange(connections, { ...call, timeoutMs: 50 });
    advance(50);
    await expect(hasty).rejects.toThrow("within 50 ms");
    for (const response of held) response.end();
    await Promise.all(others);
    await until("the one that waited is sent", () => held.length === 65);
    held[64]?.end();
    await waiting;
  });
});

test("a call is not kept from a node because another call avoids it", async () => {
  const ready = new URL(await stranger((_, response) => response.end()));
  const silent = new URL(await stranger(() => {}));
  const connections = new ClientConnections({}, 1000);
  atEnd(async () => connections.close());
  const choice = new EndpointChoice([ready, silent], httpTransport(connections));
  await withStoppedClock(async (advance) => {
    const avoiding = choice.find("ready", { timeoutMs: 5000, avoid: ready, isLeaving: true });
    expect(await choice.find("ready", { timeoutMs: 5000, avoid: undefined })).toEqual({
      endpoint: ready,
    });
    advance(1000);
    expect((await avoiding).endpoint).toBeUndefined();
  });
  // It found nobody, and that changes nothing for the others.
  expect(await choice.find("ready", { timeoutMs: 0, avoid: undefined })).toEqual({
    endpoint: ready,
  });
});
