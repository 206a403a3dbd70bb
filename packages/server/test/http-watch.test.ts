import { get, type IncomingMessage, ServerResponse } from "node:http";
import { text } from "node:stream/consumers";
import { EventReader } from "@quorate/client/internal";
import type { RawChange } from "@quorate/store";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { eventIdOf } from "../../client/src/api/store/watch-events.ts";
import type { WatchEvent } from "../../client/src/store/event-reader.ts";
import { fastForward } from "../../node/test/elections.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";
import { group, type Served, served } from "./served-store.ts";

function open({ url }: Served, query = "", headers = {}): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = get(`${url}/v1/watch?${query}`, { headers }, resolve).on("error", reject);
    onTestFinished(() => void request.destroy());
  });
}

async function eventsUntil(
  stream: IncomingMessage,
  isLast: (event: WatchEvent) => boolean,
): Promise<WatchEvent[]> {
  const reader = new EventReader();
  const events: WatchEvent[] = [];
  for await (const piece of stream.setEncoding("latin1")) {
    events.push(...reader.push(String(piece)));
    if (events.some(isLast)) return events;
  }
  throw new Error("the stream has ended");
}

function changesOf(events: readonly WatchEvent[]): RawChange[] {
  return events.flatMap(({ change }) => change ?? []);
}

longTest(
  "a watch continues after each of its events, also inside a revision and at another node",
  async () => {
    const [one, two] = await group([2, 2]);
    const [node, other] = [await served({}, one), await served({}, two)];
    const puts = JSON.stringify(
      ["kc", "x", "ka", "kb"].map((key) => ({ put: { key, value: "\n\nü" } })),
    );
    const { json } = await node.ask("POST /v1/transaction", `{"then":${puts}}`);
    await node.ask("PUT /v1/kv/x");
    await node.ask("DELETE /v1/kv?prefix=k");
    const query = `prefix=k&previous&fromRevision=${Number(json["revision"])}`;
    const all = await eventsUntil(await open(node, query), (event) => event.isCurrent);
    expect(changesOf(all)).toHaveLength(6);
    for (const [at, { position }] of all.entries()) {
      const stream = await open(other, query, { "last-event-id": eventIdOf(position) });
      const rest = await eventsUntil(stream, (event) => event.isCurrent);
      expect(rest[0]?.position).toEqual(position);
      expect(changesOf(rest)).toEqual(changesOf(all.slice(at + 1)));
    }
    expect((await open(node, "", { "last-event-id": "0.1" })).statusCode).toBe(400);
  },
);

test("heartbeats carry the progress of other keys", async () => {
  const node = await served();
  const stream = await open(node, "key=quiet&heartbeatMs=100");
  const { json } = await node.ask("PUT /v1/kv/loud");
  const events = await eventsUntil(
    stream,
    ({ position }) => position.revision === json["revision"],
  );
  expect(changesOf(events)).toEqual([]);
});

longTest("a client that does not read stops the server from asking for changes", async () => {
  const node = await served();
  const numbers = { createRevision: 2, version: 1, index: 1 };
  let revision = 1;
  vi.spyOn(node.member, "as").mockReturnValue(node.member);
  vi.spyOn(node.member, "watch").mockResolvedValue({
    revision,
    close: () => {},
    next: async () => {
      revision += 1;
      const entry = {
        key: "a",
        value: "x".repeat(2 ** 20),
        lease: "",
        modRevision: revision,
        ...numbers,
      };
      const changes = [{ kind: "put", entry, previous: undefined }] as const;
      return revision > 60 ? undefined : { changes, revision, isCurrent: false };
    },
  });
  const stream = await open(node);
  for (let turn = 0; turn < 60; turn++) await node.ask("GET /healthz");
  const reached = revision;
  expect(reached).toBeLessThan(40);
  await eventsUntil(stream, ({ position }) => position.revision > reached);
});

test.each([{ watchCountMax: 3 }, { connectionsPerClientMax: 6 }])(
  "with %j watches leave room for requests, and an EventSource is told to come back",
  async (limit) => {
    const node = await served({ ...limit, requestCountMax: 1 });
    const streams = [await open(node), await open(node), await open(node)];
    expect((await node.ask("GET /v1/watch")).json["code"]).toBe("busy");
    expect((await node.ask("PUT /v1/kv/a")).status).toBe(200);
    const told = await node.ask("GET /v1/watch", undefined, {
      accept: "text/event-stream",
      "last-event-id": "1",
    });
    expect(told.status).toBe(200);
    expect(told.text).toContain('event: end\nretry: 1000\nid: 1\ndata: {"code":"busy"');
    for (const stream of streams) stream.destroy();
    await until("the watches have ended", () => node.member.status().watchCount === 0);
    expect(await node.ask("HEAD /v1/watch")).toMatchObject({
      status: 200,
      headers: { "x-accel-buffering": "no" },
    });
    await until("HEAD has left no watch", () => node.member.status().watchCount === 0);
  },
);

test("a node that drains ends its watches", async () => {
  const node = await served();
  const reading = text(await open(node));
  await node.server.drain(3_600_000);
  expect(await reading).toContain("this node is stopping");
});

longTest("a node without a leader ends its watches, and begins no others", async () => {
  const [one, two] = await group([2, 2]);
  const node = await served({ watchLeaderlessMs: 150 }, one);
  const reading = text(await open(node));
  await two?.member.close();
  await fastForward("it has no leader", () => one.replica.status().leader === 0);
  expect(await reading).toContain("has not followed a leader");
  expect((await open(node, "fromRevision=9", { "x-quorate-timeout-ms": 50 })).statusCode).toBe(503);
});

test("a read-only token lists and watches until it is withdrawn", async () => {
  const files = await SecretFiles.create();
  const [reader, writer] = ["the-token-of-a-reader", "the-token-of-a-writer"];
  const tokenFile = await files.write("tokens", `${reader} read-only\n${writer}\n`);
  const node = await served({ tokenFile, tokenCheckMs: 10 });
  const [reads, writes] = [reader, writer].map((token) => ({ authorization: `Bearer ${token}` }));
  expect((await node.ask("GET /v1/kv", undefined, reads)).status).toBe(200);
  for (const line of ["POST /v1/transaction", "DELETE /v1/kv?key=a", "PUT /v1/leases/1/renewal"]) {
    expect((await node.ask(line, undefined, reads)).status).toBe(403);
  }
  const [ending, staying] = [await open(node, "", reads), await open(node, "", writes)];
  await files.write("tokens", `${writer}\n`);
  expect(await text(ending)).toContain("unknown token");
  await node.ask("PUT /v1/kv/a", "x", writes);
  await eventsUntil(staying, ({ change }) => change !== undefined);
});

longTest("streams take turns with the replica, and the slowest end if too much waits", async () => {
  const node = await served();
  const streams = [];
  for (let count = 0; count < 60; count++) streams.push(await open(node, "prefix=k&previous"));
  for (const stream of streams) stream.on("error", () => {});
  let [inRow, inRowMax] = [0, 0];
  const { write } = ServerResponse.prototype;
  const spy = vi.spyOn(ServerResponse.prototype, "write");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: ServerResponse, ...args) {
    spy.mockClear();
    if ((args[0] as string).length > 1e6 && inRow++ === 0) setImmediate(() => (inRow = 0));
    inRowMax = Math.max(inRowMax, inRow);
    return write.apply(this, args);
  });
  // Each of these bytes takes six in JSON.
  for (const _ of [1, 2]) await node.ask("PUT /v1/kv/k", "\u0001".repeat(1_000_000));
  await until("some streams have ended", () => node.member.status().watchCount < 60, 20_000);
  expect(inRowMax).toBeLessThan(5);
  expect(node.member.status().watchCount).toBeGreaterThan(0);
});
