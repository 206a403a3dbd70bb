// The client behind other people's software, and beside a query that is slow.
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { RaftError } from "@quorate/core";
import express from "express";
import { expect, onTestFinished, test } from "vitest";
import { progressHeader } from "../../../client/src/api/typed.ts";
import { Batches } from "../../../client/src/calls/batches.ts";
import { connect } from "../../../client/src/connect.ts";
import { fetchTransport, parseHandlerUrl } from "../../../client/src/typed/fetch-transport.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { runs, stock } from "./stock.ts";

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/stock`;
}

async function handlerOf(access: () => string = () => "ann") {
  const group = await testGroup({ stateMachine: stock });
  onTestFinished(() => group.close());
  return stock.handler(group.replicas[0], { access: (_) => access() });
}

test.for([
  [400, "invalid_argument"],
  [401, "unauthenticated"],
  [403, "permission_denied"],
  [404, "invalid_argument"],
  [413, "too_large"],
] as const)(
  "the status %i of middleware is the error %s, and nothing has happened",
  async ([status, code]) => {
    const handler = await handlerOf();
    let isRefusing = false;
    const url = await listen(
      (request, response) =>
        void (isRefusing ? response.writeHead(status).end("no") : handler(request, response)),
    );
    const shop = connect<typeof stock>(url, { timeoutMs: 60_000 });
    await shop.take("apple", 1);
    isRefusing = true;
    // With several endpoints, the question whether one is ready meets the login too.
    const fresh = connect<typeof stock>(code.includes("ed") ? [url, `${url}/other`] : url, {
      timeoutMs: 60_000,
    });
    for (const call of [
      () => shop.take("apple", 1),
      () => shop.left("apple"),
      () => fresh.left("apple"),
    ]) {
      await expect(call()).rejects.toMatchObject({ code, outcome: "not-applied" });
    }
  },
);

test("calls that a body parser takes alone succeed together", async () => {
  const app = express()
    .set("env", "test")
    .use(express.json({ limit: 3000 }));
  const shop = connect<typeof stock>(await listen(app.use("/stock", await handlerOf())), {
    timeoutMs: 60_000,
  });
  const texts = Array.from({ length: 40 }, (_, at) => `${at}`.padEnd(2200, "x"));
  expect(await Promise.all(texts.map((text) => shop.note(text)))).toEqual(texts);
  expect(await Promise.all(texts.map((text) => shop.left(text)))).toEqual(texts.map(() => 0));
  await expect(shop.note("x".repeat(3000))).rejects.toMatchObject({ code: "too_large" });
});

test("access limits the rate of calls by throwing busy", async () => {
  const handler = await handlerOf(() => {
    throw new RaftError("busy", "at most five calls a second");
  });
  const headers = { "content-type": "application/json" };
  const response = await handler.fetch(
    new Request("http://localhost/v1/call/left", {
      method: "POST",
      headers,
      body: '{"args":["a"]}',
    }),
  );
  expect([response.status, await response.json()]).toEqual([
    429,
    { code: "busy", message: "at most five calls a second", outcome: "not-applied" },
  ]);
});

test("the handler says that a query has begun before it runs it", async () => {
  const handler = await handlerOf();
  const written: [string, number][] = [];
  const url = await listen((request, response) => {
    const write = response.write.bind(response);
    response.write = (chunk: Uint8Array) =>
      written.push([String(chunk).slice(0, 12), runs.left]) > 0 && write(chunk);
    void handler(request, response);
  });
  const before = runs.left;
  expect(await connect<typeof stock>(url, { timeoutMs: 60_000 }).left("apple")).toBe(1000);
  expect(written.slice(0, 2)).toEqual([
    ["event: begun", before],
    ['data: {"requ', before + 1],
  ]);
});

test("a query that has begun is never overdue, but fails with its connection", async () => {
  const overdue: string[] = [];
  const ends: (() => void)[] = [];
  const send =
    (begun: string): typeof fetch =>
    async () => {
      const start = (controller: ReadableStreamDefaultController): void => {
        controller.enqueue(Buffer.from(begun));
        ends.push(() => controller.close());
      };
      return new Response(new ReadableStream({ start }));
    };
  const ask = (name: string, begun: string, timeoutMs: number, then: () => void = () => {}) =>
    new Batches(fetchTransport(send(begun), {}), 80_000).exchange({
      endpoint: parseHandlerUrl("http://localhost/stock"),
      method: "POST",
      path: "/v1/query/left",
      headers: { [progressHeader]: "1" },
      timeoutMs,
      wholeMs: 600_000,
      onOverdue: () => {
        overdue.push(name);
        then();
      },
    });
  const results = await Promise.allSettled([
    ask("begun", "event: begun\nid: 0\ndata: {}\n\n", 50),
    ask("silent", ":\n", 100, () => ends.forEach((end) => end())),
  ]);
  expect([overdue, results.map(({ status }) => status)]).toEqual([
    ["silent"],
    ["rejected", "rejected"],
  ]);
});
