// @module-tag long
// The streams of live queries, as they look on the wire, and what they cost their member.
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { progressHeader } from "@quorate/client/internal";
import { freePorts } from "@quorate/node";
import { explain } from "@quorate/runtime";
import { encodeData } from "@quorate/typed";
import express from "express";
import { fastify } from "fastify";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { eventsIn } from "../../../client/src/api/event-parser.ts";
import { connect } from "../../../client/src/connect.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { until } from "../../../node/test/until.ts";
import { type Handler, startReplica } from "../../src/index.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { replicated } from "../../src/typed/replicated.ts";
import { next } from "./stock.ts";

const mebi = 2 ** 20;
/** What a test does whenever a query runs. */
const hooks = { onRun: (): unknown => undefined };

/** Returns `answer` after blocking the event loop for `ms`. */
function run<T>(answer: T, ms = 0): T {
  hooks.onRun();
  for (const endMs = performance.now() + ms; performance.now() < endMs;);
  return answer;
}

const site = replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: {
    count: (state) => run(state.count),
    slow: (state, ms: number, _id: number) => run(state.count, ms),
    page: (_state, bytes: number, id: number) => run(new Uint8Array(bytes).fill(id)),
  },
  schemas: { count: [], slow: [z.number(), z.number()], page: [z.number(), z.number()] },
});

function onRun(hook: typeof hooks.onRun): void {
  hooks.onRun = hook;
  onTestFinished(() => void (hooks.onRun = () => {}));
}

/** A replica in real time, and its handler. */
async function member() {
  const [port] = await freePorts(1);
  const replica = await startReplica({
    id: 1,
    cluster: { 1: `127.0.0.1:${port}` },
    dataDir: await temporaryDirectory(),
    stateMachine: site,
    onError() {},
    ...smallBuffers,
  });
  onTestFinished(() => replica.close());
  const calls = site.on(replica, { timeoutMs: 60_000 });
  await calls.add();
  return { replica, calls, handler: site.handler(replica, { access: (_) => "ann" }) };
}

type Call = readonly [name: string, ...args: unknown[]];

function watchOf(calls: readonly Call[], wantsProgress: boolean) {
  const sent = calls.map(([name, ...args]) => ({ name, data: encodeData(args).toBase64() }));
  const progress = wantsProgress && { [progressHeader]: "1" };
  const headers = { "content-type": "application/json", ...progress };
  return { method: "POST", headers, body: JSON.stringify({ calls: sent }) };
}

/** Opens a stream, of which nothing is read before `read` is called. */
async function open(handler: Handler, calls: readonly Call[], wantsProgress = true) {
  const init = watchOf(calls, wantsProgress);
  const response = await handler.fetch(new Request("http://localhost/v1/watch", init));
  const body = Readable.from(response.body ?? []);
  onTestFinished(() => void body.destroy());
  /** For each chunk, its events: the name, or the id of an answer. */
  const chunks: string[][] = [];
  const data: string[] = [];
  async function read(): Promise<void> {
    for await (const events of eventsIn(body, 64 * mebi)) {
      if (events.length === 0) continue;
      chunks.push(events.map(({ name, id }) => (name === "message" ? id : name + id)));
      data.push(...events.map((event) => event.data.slice(0, 200)));
    }
  }
  return { response, body, chunks, data, read: () => read().catch(() => {}) };
}

type Stream = Awaited<ReturnType<typeof open>>;

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/site`;
}

test("a stream says when its queries run, if it is asked to, and gives each answer its index", async () => {
  const { replica, calls, handler } = await member();
  const [told, plain] = [await open(handler, [["count"]]), await open(handler, [["count"]], false)];
  void told.read();
  void plain.read();
  await until("the first answer", () => told.chunks.flat().includes("idle"));
  const seen: unknown[] = [];
  onRun(() => seen.push(told.chunks.at(-1)));
  await calls.add();
  await until("the next answer", () => told.data.length === 6 && plain.data.length === 2);
  expect(seen).toEqual([["begun"]]);
  expect(told.chunks).toEqual([["begun"], ["0", "idle"], ["begun"], ["0", "idle"]]);
  expect(plain.chunks).toEqual([["0"], ["0"]]);
  expect(JSON.parse(told.data[4] ?? "")).toMatchObject({ index: replica.status().appliedIndex });
});

test("the head, begun and earlier answers have left the process when a slow query runs", async () => {
  const { handler } = await member();
  const server = createServer((...both) => void handler(...both));
  const url = await listen(server);
  let written = "";
  const seen: string[] = [];
  server.on("connection", (socket) => {
    const write = socket.write.bind(socket);
    socket.write = (chunk: string, ...rest: never[]) => {
      written += chunk;
      return write(chunk, ...rest);
    };
    onRun(() => seen.push(socket.writableLength === 0 ? written : "not flushed"));
  });
  const { body, ...options } = watchOf([["count"], ["slow", 20, 0]], true);
  request(`${url}/v1/watch`, options, (response: IncomingMessage) => response.resume())
    .on("error", () => {})
    .end(body);
  await until("both have run", () => seen.length === 2);
  expect(seen[0]).toMatch(/200 OK.*event: begun/s);
  expect(seen[1]).toContain("id: 0\ndata:");
});

test("a member without a leader refuses a stream before it says begun", async () => {
  await using group = await testGroup({ stateMachine: site, onError() {} });
  await group.cutOff(0);
  const handler = site.handler(group.replicas[0], { access: (_) => "ann", onError() {} });
  expect((await open(handler, [["count"]])).response.status).toBe(503);
});

test("a slow query does not run again for a stream that is renewed", async () => {
  const { handler } = await member();
  let runCount = 0;
  onRun(() => runCount++);
  const startMs = performance.now();
  for (const _ of [1, 2]) {
    const init = watchOf([["slow", 10, 0]], false);
    const response = await handler.fetch(new Request("http://localhost/v1/watch", init));
    await response.body?.cancel();
    await new Promise((resolve) => setImmediate(resolve));
  }
  // A starved process may take longer than the answer is kept.
  expect(runCount).toBeLessThanOrEqual(performance.now() - startMs < 2000 ? 1 : 2);
});

longTest("many live queries let the event loop turn, at first and in each round", async () => {
  const { replica, calls } = await member();
  let [inRow, inRowMax] = [0, 0];
  onRun(() => {
    if (inRow++ === 0) setImmediate(() => (inRow = 0));
    inRowMax = Math.max(inRowMax, inRow);
  });
  const live = site.watch(replica, { timeoutMs: 60_000 });
  const all = Array.from({ length: 200 }, (_, id) => live.slow(1, id));
  expect(new Set(await Promise.all(all.map(next)))).toEqual(new Set([1]));
  await calls.add();
  expect(new Set(await Promise.all(all.map(next)))).toEqual(new Set([2]));
  // It is four, unless a starved process has let queries pile up in the replica, whose slices are longer.
  expect(inRowMax).toBeLessThan(150);
});

longTest("readers that never read lose their streams, and those that read do not", async () => {
  const { handler } = await member();
  let runCount = 0;
  onRun(() => runCount++);
  // Without their intervals, streams do not end for their age, however slow the machine is.
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const pages = (...ids: number[]) => ids.map((id): Call => ["page", 40 * mebi, id]);
  const isCut = async (stream: Stream): Promise<boolean> => {
    await stream.read();
    return !stream.chunks.flat().includes("0");
  };
  const greedy = await open(handler, pages(1, 2, 3));
  await until("its queries have run", () => runCount === 3);
  expect(await isCut(greedy)).toBe(true);

  const slowest = await open(handler, pages(4, 5), false);
  // Together they would be beyond the limit, if a shared answer counted for each.
  const sharing: Stream[] = [];
  for (let count = 0; count < 6; count++) sharing.push(await open(handler, pages(6), false));
  const healthy = await open(handler, pages(7, 8), false);
  expect(await isCut(slowest)).toBe(true);
  for (const stream of [healthy, ...sharing.slice(0, 1)]) void stream.read();
  await until("the answers have arrived", () => healthy.data.length === 2, 60_000);
  await until("the shared one too", () => sharing[0]?.data.length === 1, 60_000);
});

longTest("an answer that is too large for a client ends only its query", async () => {
  const { calls, handler } = await member();
  const stream = await open(handler, [["page", 48 * mebi, 0], ["count"]], false);
  void stream.read();
  await calls.add();
  await until("three events", () => stream.data.length === 3);
  const events = stream.chunks.flat();
  expect(events.toSorted()).toEqual(["1", "1", "end0"]);
  expect(stream.data[events.indexOf("end0")]).toContain("too_large");
});

test("an idle live query raises no alarm, and a test skips a month with one", async () => {
  let stepCount = 0;
  await using group = await testGroup({ stateMachine: site, onTime: () => stepCount++ });
  const all = group.replicas.map((replica) => site.watch(replica).count());
  await Promise.all(all.map(next));
  for (let count = 0; count < 30; count++) {
    await group.advance(100);
    expect(group.replicas.flatMap((replica) => explain(replica.status()))).toEqual([]);
  }
  stepCount = 0;
  await group.advance("30d");
  expect(stepCount).toBeLessThan(100);
  await site.on(group.replicas[0]).add();
  await group.advance("1s");
  expect(await Promise.all(all.map(next))).toEqual([1, 1, 1]);
});

/** Serves `handler` as frameworks do that pass on a `Request`, and hide their server. */
function throughFetch(handler: Handler): Server {
  return createServer((incoming, outgoing) => {
    const { method = "", url, headers } = incoming;
    const init = { method, headers: headers as never, body: incoming, duplex: "half" } as const;
    void handler.fetch(new Request(`http://localhost${url}`, init)).then((response) => {
      outgoing.writeHead(response.status, Object.fromEntries(response.headers));
      Readable.from(response.body ?? []).pipe(outgoing);
    });
  });
}

longTest("servers close although their clients keep opening streams", async () => {
  const { handler } = await member();
  const app = fastify().all("/site/*", handler);
  await app.ready();
  const servers = [
    createServer((...both) => void handler(...both)),
    createServer(express().use("/site", handler)),
    throughFetch(handler),
    app.server,
  ];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const closing = servers.map(async (server) => {
    // Only the end of its connections can then end the wait.
    server.keepAliveTimeout = 3_600_000;
    const client = connect<typeof site>(await listen(server), { fetch, timeoutMs: 60_000 });
    expect(await next(client.watch({ signal: stop.signal }).count())).toBe(1);
    await once(server.close(), "close");
  });
  await Promise.all(closing);
});
