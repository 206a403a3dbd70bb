// Calls and pages that go on after their clients have given up.
import { once } from "node:events";
import { connect as connectSocket } from "node:net";
import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import type { EtcdNode } from "../src/api/node.ts";
import { keepAlive } from "../src/lease/keep-alive.ts";
import { KV, Watch } from "../src/proto/rpc_pb.ts";
import { WatchStream } from "../src/watch/service.ts";
import { framed } from "./client.ts";
import { openStage, polling, type Stage } from "./stub-server.ts";

const grpc = { "content-type": "application/grpc" };

test.for([
  ["gRPC", { ":method": "POST", ":path": "/etcdserverpb.KV/Put", ...grpc }, framed(Buffer.of())],
  ["JSON", { ":method": "POST", ":path": "/v3/kv/put" }, "{}"],
  ["a page", { ":path": "/metrics" }, undefined],
] as const)(
  "a cancelled request for %s keeps its place until it has ended",
  async ([, headers, body]) => {
    const [begun, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const work = async <Result>(result: Result): Promise<Result> => {
      begun.resolve();
      await ended.promise;
      return result;
    };
    const limits = { streamCountMax: 1 };
    const { connect } = await openStage({ put: () => work({}), metrics: () => work(""), limits });
    const [connection, other] = [connect(), connect()];
    const stream = connection.session.request(headers).end(body);
    await begun.promise;
    stream.close(8);
    await once(stream.resume(), "close");
    let isAnswered = false;
    const next = connection
      .client(KV)
      .range()
      .then(() => (isAnswered = true));
    for (let round = 0; round < 5; round++) await other.client(KV).range();
    expect(isAnswered).toBe(false);
    ended.resolve();
    await next;
  },
);

test.for<[string, (node: EtcdNode) => NonNullable<Stage["watch"]>]>([
  [
    "a watch",
    (node) => (requests, call, sink) => new WatchStream(node, call, sink).serve(requests),
  ],
  [
    "a renewal",
    (node) => (requests, call) =>
      keepAlive(node, requests as never, call, { send: async () => {} }),
  ],
])(
  "a cancelled stream counts while %s that it has asked for is under way",
  async ([, handlerOf]) => {
    const [asked, refused] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const enter = async (): Promise<never> => {
      asked.resolve();
      await refused.promise;
      throw new Error("refused");
    };
    const node = {
      enter,
      header: () => ({}),
      options: () => ({}),
      limits: {},
      store: { view: async () => ({}) },
    };
    const { connect, calls } = await openStage({ watch: handlerOf(node as unknown as EtcdNode) });
    const connection = connect();
    const stream = connection.client(Watch).watch();
    stream.send({ requestUnion: { case: "createRequest", value: {} } });
    await asked.promise;
    stream.cancel();
    for (let round = 0; round < 2; round++) await connection.client(KV).range();
    expect(calls.count).toBe(1);
    refused.resolve();
    await expect.poll(() => calls.count, polling).toBe(0);
  },
);

/** Sends a request of HTTP/1.1, and hangs up. Resolves when the server has done so too. */
async function abandon(port: number, request: string): Promise<void> {
  await once(connectSocket(port, "127.0.0.1").end(request).resume(), "close");
  await turn();
}

test("calls in JSON count after their connections are gone", async () => {
  const applied = Promise.withResolvers<object>();
  const { port, calls } = await openStage({
    put: () => applied.promise,
    limits: { callCountMax: 3 },
  });
  for (let count = 0; count < 5; count++) {
    await abandon(port, "POST /v3/kv/put HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\n\r\n{}");
  }
  expect(calls.count).toBe(3);
  applied.resolve({});
  await expect.poll(() => calls.count, polling).toBe(0);
});

test("pages do not pile up for a client that asks for each on a new connection", async () => {
  const made = Promise.withResolvers<string>();
  const { port, calls } = await openStage({
    metrics: () => made.promise,
    limits: { bufferedBytesMax: 20_000 },
  });
  for (let count = 0; count < 10; count++) {
    await abandon(port, "GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n");
  }
  expect(Math.round(calls.bufferedBytes / 4096)).toBe(4);
  made.resolve("");
  await expect.poll(() => calls.bufferedBytes, polling).toBe(0);
});

test("a page waits for the end of its request, and counts no longer than that is open", async () => {
  const { connect, calls } = await openStage();
  const connection = connect();
  const stream = connection.session.request({ ":path": "/version" }, { endStream: false });
  await connection.client(KV).range();
  expect(calls.bufferedBytes).toBeGreaterThan(0);
  stream.destroy();
  await expect.poll(() => calls.bufferedBytes, polling).toBe(0);
});
