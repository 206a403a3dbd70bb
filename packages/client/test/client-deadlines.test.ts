import type { ServerResponse } from "node:http";
import { RaftError } from "@quorate/core";
import { afterEach, expect, test, vi } from "vitest";
import { withStoppedClock } from "../../node/test/stopped-clock.ts";
import { until } from "../../node/test/until.ts";
import { EndpointChoice } from "../src/calls/endpoint-choice.ts";
import { ClientRequests } from "../src/calls/requests.ts";
import { Timeout } from "../src/calls/timeout.ts";
import { atEnd, cleanUp, client, deadEnd, failure, node, stranger } from "./client-fixture.ts";

const key = Buffer.from("key/ÿ?");
const value = Buffer.from([0, 255, 10]);

afterEach(cleanUp);

test("Client tells what the last attempt left open when time runs out", async () => {
  let count = 0;
  const url = await stranger((request) => {
    count += 1;
    request.socket.destroy();
  });
  const c = client([url], { timeoutMs: 50 });
  const options = { idempotencyKey: "a" };
  const unknown = { code: "no_answer", outcome: "unknown" };
  await withStoppedClock(async () => {
    expect(await failure(c.put(key, value, options))).toMatchObject(unknown);
    expect(count).toBeGreaterThan(1);
    expect(await failure(c.delete(key, options))).toMatchObject(unknown);
    // Where no session could be opened, nothing was written.
    expect(await failure(c.put(key, value))).toMatchObject({ outcome: "not-applied" });
  });
  const abort = new AbortController();
  const { signal } = abort;
  const before = count;
  const putting = failure(c.put(key, value, { ...options, signal, timeoutMs: 20_000 }));
  await until("an attempt was made", () => count > before);
  abort.abort();
  expect(await putting).toMatchObject({ outcome: "unknown" });
});

test("Client names the last refusal, if its last attempt only ran out of time", async () => {
  let count = 0;
  const refusal = JSON.stringify({
    code: "unavailable",
    message: "it is leaving",
    outcome: "not-applied",
  });
  const url = await stranger((request, response) => {
    if (request.url === "/readyz") response.end();
    else if (++count === 1) response.writeHead(503).end(refusal);
  });
  await withStoppedClock(async (advance) => {
    const reading = failure(client([url]).get(key, { timeoutMs: 200 }));
    await until("it tries again", () => count === 2);
    advance(200);
    expect((await reading).message).toContain("it is leaving");
  });
});

test("Client leaves a node that does not answer alone", async () => {
  let probeCount = 0;
  let isAsked = false;
  const hanging = await stranger((request, response) => {
    if (request.url !== "/readyz") {
      isAsked = true;
      return;
    }
    probeCount += 1;
    if (probeCount === 1) response.end();
  });
  const good = await node();
  good.replica.state = { leader: 0 };
  const c = client([hanging, good.url]);
  const options = { idempotencyKey: "a", timeoutMs: 200 };
  await withStoppedClock(async (advance) => {
    const putting = failure(c.put(key, value, options));
    await until("it has the write", () => isAsked);
    advance(200);
    expect(await putting).toMatchObject({ code: "no_answer" });
  });
  good.replica.state = {};
  await c.put(key, value);
  expect(good.replica.callCount).toBe(2);
});

test("Client finds a node that takes long to say that it is ready", async () => {
  const held: ServerResponse[] = [];
  const slow = (): Promise<string> =>
    stranger((_request, response) => (held.length < 2 ? held.push(response) : response.end()));
  const endpoints = [await slow(), await slow()];
  const find = vi.spyOn(EndpointChoice.prototype, "find");
  atEnd(() => find.mockRestore());
  await withStoppedClock(async (advance) => {
    const finding = client(endpoints).readyEndpoint();
    await until("both were asked", () => held.length === 2);
    advance(1_300);
    await until("a second search has begun", () => find.mock.calls.length === 2);
    for (const response of held) response.end();
    expect(endpoints).toContain(await finding);
  });
});

test("ClientRequests gets an answer that takes longer than the first attempt may", async () => {
  const url = await stranger((_request, response) => {
    setTimeout(() => response.end("{}"), 300);
  });
  const requests = new ClientRequests({ endpoints: [url], timeoutMs: 20_000 }, { attemptMs: 100 });
  atEnd(() => requests.close());
  const reply = await requests.call({ method: "GET", path: "/", need: "ready" }, {});
  expect(reply.status).toBe(200);
});

test("Client waits for a node to become ready, and says so if none does", async () => {
  const late = await node();
  late.replica.state = { leader: 0 };
  const c = client([late.url, await deadEnd()]);
  await withStoppedClock(async () => {
    const error = await failure(c.put(key, value, { timeoutMs: 50 }));
    expect(error).toMatchObject({ code: "unavailable", outcome: "not-applied" });
    expect(error.message).toContain("ECONNREFUSED");
  });

  const writing = c.put(key, value);
  late.replica.state = {};
  expect((await writing).index).toBe(2);
});

test("Client tells once that it goes on trying, and nothing where another node serves at once", async () => {
  const told: string[] = [];
  const onRetry = (reason: string, leftMs: number): void => {
    expect(leftMs).toBeGreaterThan(0);
    told.push(reason);
  };
  const dead = await deadEnd();
  await withStoppedClock(async () => {
    for (const endpoints of [[dead], [dead, await deadEnd()]]) {
      const settings = { timeoutMs: 200, onRetry };
      expect(await failure(client(endpoints, settings).members())).toMatchObject({
        code: "unavailable",
      });
      expect(told.splice(0)).toEqual([expect.stringMatching(`${dead}: .*ECONNREFUSED`)]);
    }
    const one = await node();
    const two = await node();
    one.replica.failure = new RaftError("leader_not_ready", "not yet");
    await client([one.url, two.url], { onRetry }).put(key, value);
    await client([dead, two.url], { onRetry }).put(key, value);
    expect(told).toEqual([]);
  });
});

test("Client copies a snapshot for a caller that takes its time", async () => {
  const bytes = 1024 * 1024;
  const url = await stranger((_request, response) => response.end(Buffer.alloc(bytes)));
  await withStoppedClock(async (advance) => {
    const take = async (): Promise<void> => advance(800);
    expect(await client([url]).copySnapshot(url, take, { timeoutMs: 500 })).toBe(bytes);
  });
});

test("Client says why it gave up a copy", async () => {
  const url = await stranger((_request, response) => response.write("the beginning"));
  const copying = client([url]).copySnapshot(url, async () => {}, { timeoutMs: 200 });
  expect((await failure(copying)).message).toBe("nothing was received for 200 ms");
});

test("Client waits past its timeout for a change of members that the group has extended", async () => {
  const { replica, url } = await node();
  const refresh = vi.spyOn(Timeout.prototype, "refresh");
  atEnd(() => refresh.mockRestore());
  replica.hold();
  await withStoppedClock(async (advance) => {
    const change = client([url], { timeoutMs: 10_000 }).changeMembers({ kind: "promote", id: 2 });
    await until("the change has arrived", () => replica.wishes.length > 0);
    for (const count of [1, 2, 3]) {
      advance(9500);
      await until("the client is told to wait", () => refresh.mock.calls.length === count);
    }
    replica.release();
    expect((await change).index).toBe(replica.view.index);
  });
});
