// @module-tag long
import { once } from "node:events";
import { gzipSync } from "node:zlib";
import { create, toBinary } from "@bufbuild/protobuf";
import { RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import type { Call } from "../src/api/call.ts";
import { EtcdError } from "../src/api/errors.ts";
import { KV, RangeRequestSchema, Watch } from "../src/proto/rpc_pb.ts";
import { bytes, type Connection, framed, type Metadata } from "./client.ts";
import { openStage, polling } from "./stub-server.ts";

const key = bytes("k");
const mebibyte = 1024 * 1024;

function cancelOf(id: number) {
  return { requestUnion: { case: "cancelRequest", value: { watchId: BigInt(id) } } } as const;
}

/** Sends `body` as it is, and returns the status and its text. Without `ends`, the request stays open. */
async function post(to: Connection, body: Uint8Array, metadata: Metadata = {}, ends = true) {
  const path = { ":method": "POST", ":path": "/etcdserverpb.KV/Range" };
  const stream = to.session.request({ ...path, "content-type": "application/grpc", ...metadata });
  const said: Record<string, string> = {};
  for (const event of ["response", "trailers"]) stream.on(event, (all) => Object.assign(said, all));
  stream.write(body);
  if (ends) stream.end();
  await once(stream.resume(), "end");
  return `${said["grpc-status"]} ${said["grpc-message"] ?? ""}`.trim();
}

function rangeOf(length: number): Uint8Array {
  return toBinary(RangeRequestSchema, create(RangeRequestSchema, { key: new Uint8Array(length) }));
}

test("messages of any size cross windows and frames unchanged, many at a time", async () => {
  const { connect, calls } = await openStage();
  const kv = connect().client(KV);
  const sizes = [
    0,
    1,
    16_370,
    16_384,
    65_535,
    sized(100_000, 300_000),
    ...sized([], [2 * mebibyte - 4]),
  ];
  const keys = sizes.map((length) => Uint8Array.from({ length }, (_, at) => at % 251));
  const answers = await Promise.all(keys.map((each) => kv.range({ key: each })));
  expect(answers.map(({ kvs }) => kvs[0]?.key)).toEqual(keys);
  expect([calls.count, calls.bufferedBytes]).toEqual([0, 0]);
});

test("a handler gets the metadata, and its error reaches the client in any alphabet", async () => {
  const seen: Partial<Call>[] = [];
  const { connect, errors } = await openStage({
    async range(_, { token, timeoutMs }) {
      seen.push({ token, timeoutMs: timeoutMs && Math.ceil(timeoutMs / 3_600_000) });
      throw new EtcdError(5, " 100% größer\n");
    },
    compact: () => Promise.reject(new TypeError("a bug")),
  });
  const connection = connect();
  for (const metadata of [{}, { token: "t", "grpc-timeout": "2H" }, { authorization: "a" }]) {
    const failure = { code: 5, message: " 100% größer\n" };
    await expect(connection.client(KV, metadata).range()).rejects.toMatchObject(failure);
  }
  expect(seen).toEqual([{}, { token: "t", timeoutMs: 2 }, { token: "a" }]);
  await expect(connection.client(KV).compact()).rejects.toMatchObject({ code: 13 });
  expect(errors).toEqual([new TypeError("a bug")]);
});

test("what cannot be read is refused, and the connection carries on", async () => {
  const { connect, calls } = await openStage();
  const to = connect();
  const gzip = { "grpc-encoding": "gzip" };
  const said = await Promise.all([
    post(to, framed(rangeOf(1)), { ":path": "/etcdserverpb.KV/Fly" }),
    post(to, framed(rangeOf(1)), { ":path": "/other/Range" }),
    post(to, framed(rangeOf(1)), { "grpc-encoding": "snappy" }),
    post(to, framed(rangeOf(2 * mebibyte)).subarray(0, 9), {}, false),
    post(to, framed(gzipSync(rangeOf(2 * mebibyte)), true), gzip),
    post(to, framed(rangeOf(1), true), gzip),
    post(to, framed(gzipSync(rangeOf(1)), true)),
    post(to, framed(rangeOf(9)).subarray(0, 7)),
    post(to, framed(rangeOf(9).subarray(0, 7))),
  ]);
  expect(said).toEqual([
    "12 unknown method Fly for service etcdserverpb.KV",
    "12 unknown service other",
    '12 grpc: Decompressor is not installed for grpc-encoding "snappy"',
    "8 grpc: received message larger than max (2097157 vs. 2097152)",
    "8 grpc: received message after decompression larger than max 2097152",
    "13 grpc: failed to decompress the received message",
    "13 grpc: a message is compressed, but not with gzip",
    "13 grpc: the request is missing or cut short",
    expect.stringMatching(/^13 grpc: error unmarshalling request/),
  ]);
  expect(await post(to, framed(gzipSync(rangeOf(99)), true), gzip)).toBe("0");
  expect([calls.count, calls.bufferedBytes]).toEqual([0, 0]);
});

test("a request counts by its fields too, and one with too many is not decoded", async () => {
  const applied = Promise.withResolvers<object>();
  const { connect, calls } = await openStage({ txn: () => applied.promise });
  const to = connect();
  const metadata = { ":path": "/etcdserverpb.KV/Txn", "grpc-encoding": "gzip" };
  const compare = (count: number, tag = 10): Promise<string> =>
    post(to, framed(gzipSync(Buffer.alloc(2 * count, Buffer.of(tag, 0))), true), metadata);
  const said = [compare(1000), compare(40_000), compare(1, 8)];
  await to.client(KV).put();
  const { bufferedBytes } = calls;
  applied.resolve({});
  expect(await Promise.all(said)).toEqual([
    "0",
    "3 etcdserver: too many operations in txn request",
    "13 grpc: error unmarshalling request: field 1 has the wrong wire type",
  ]);
  expect(bufferedBytes).toBeGreaterThan(100_000);
});

test("a request of a stream does not keep what was read with it", async () => {
  const { connect } = await openStage({
    async watch(requests, _, sink) {
      for await (const { requestUnion: request } of requests) {
        if (request.case !== "createRequest") continue;
        await sink.send({ watchId: BigInt(request.value.key.buffer.byteLength) });
      }
    },
  });
  const stream = connect().client(Watch).watch();
  stream.send({ requestUnion: { case: "createRequest", value: { key } } });
  expect(await stream.next()).toMatchObject({ watchId: 5n });
});

longTest(
  "the npm client repeats a write that was not applied, and none that may have been",
  async () => {
    const thrown: Error[] = [];
    const { url } = await openStage({
      put: () => Promise.reject(thrown.shift() ?? new Error("again")),
    });
    // It takes longer to load than the other tests here take to run.
    const { Etcd3 } = await import("etcd3");
    const client = new Etcd3({ hosts: url });
    onTestFinished(() => client.close());
    thrown.push(new RaftError("unavailable", ""), new RaftError("deadline_exceeded", ""));
    await expect(client.put("k").value("v").exec()).rejects.toThrow(
      "etcdserver: request timed out",
    );
    for (const error of [
      new RaftError("stopped", ""),
      new RaftError("aborted", ""),
      new Error("bug"),
    ]) {
      thrown.push(error, new Error("repeated"));
      await expect(client.put("k").value("v").exec()).rejects.toThrow("FAILED_PRECONDITION");
      expect(thrown.splice(0)).toHaveLength(1);
    }
  },
);

test("a signal says why its call is over: deadline, cancellation, or a lost connection", async () => {
  const reasons: number[] = [];
  const { connect, calls } = await openStage({
    async watch(_, { signal }, sink) {
      await sink.send({});
      if (!signal.aborted) await once(signal, "abort");
      reasons.push((signal.reason as EtcdError).code);
      await sink.send({});
      reasons.push(0);
    },
  });
  const connection = connect();
  const late = connection.client(Watch, { "grpc-timeout": "5m" }).watch();
  await late.next();
  await expect(late.next()).rejects.toMatchObject({ code: 4 });
  const [cancelled, cut] = [connection.client(Watch).watch(), connection.client(Watch).watch()];
  await Promise.all([cancelled.next(), cut.next()]);
  cancelled.cancel();
  await expect.poll(() => calls.count, polling).toBe(1);
  connection.close();
  await expect.poll(() => calls.count, polling).toBe(0);
  expect(reasons).toEqual([4, 1, 1]);
});

test("a client that does not read holds up its own stream, and no other", async () => {
  let sentCount = 0;
  const { connect, calls } = await openStage({
    async watch(_, __, sink) {
      for (; sentCount < 200; sentCount++) {
        await sink.send({ watchId: BigInt(sentCount), cancelReason: "x".repeat(10_000) });
      }
    },
  });
  const connection = connect();
  const slow = connection.client(Watch).watch();
  for (let round = 0; round < 10; round++) await connection.client(KV).range({ key });
  expect(sentCount).toBeLessThan(40);
  expect(calls.bufferedBytes).toBeLessThan(80_000);
  let count = 0;
  for await (const { watchId } of slow) expect(watchId).toBe(BigInt(count++));
  expect([count, calls.bufferedBytes]).toEqual([200, 0]);
});

longTest("a handler that does not read holds up its client", async () => {
  const reading = Promise.withResolvers<void>();
  const { connect, calls } = await openStage({
    async watch(requests, _, sink) {
      let count = 0n;
      await reading.promise;
      for await (const __ of requests) count += 1n;
      await sink.send({ watchId: count });
    },
  });
  const connection = connect();
  const stream = connection.client(Watch).watch();
  const request = { case: "createRequest", value: { key: new Uint8Array(2000) } } as const;
  for (let count = 0; count < 1000; count++) stream.send({ requestUnion: request });
  stream.end();
  await expect.poll(() => calls.bufferedBytes, polling).toBeGreaterThan(200_000);
  for (let round = 0; round < 20; round++) await connection.client(KV).range({ key });
  expect(calls.bufferedBytes).toBeLessThan(500_000);
  reading.resolve();
  expect(await stream.next()).toMatchObject({ watchId: 1000n });
});

test("many streams share a connection, which outlasts the cancellation of all", async () => {
  const { connect, calls } = await openStage();
  const connection = connect();
  const streams = Array.from({ length: sized(150, 2000) }, () => connection.client(Watch).watch());
  streams.forEach((stream, at) => stream.send(cancelOf(at)));
  const answers = await Promise.all(streams.map((stream) => stream.next()));
  expect(answers.map(({ watchId }) => Number(watchId))).toEqual([...streams.keys()]);
  for (const stream of streams) stream.cancel();
  await expect.poll(() => calls.count, polling).toBe(0);
  expect((await connection.client(KV).range({ key })).kvs).toHaveLength(1);
});

longTest(
  "a client that is asked to leave for its cancellations keeps the streams that it has",
  async () => {
    vi.useFakeTimers({ toFake: ["performance"] });
    onTestFinished(() => void vi.useRealTimers());
    const { connect } = await openStage();
    const connection = connect();
    const [lasting, ...others] = Array.from({ length: 1100 }, () =>
      connection.client(Watch).watch(),
    );
    await connection.client(KV).range();
    const told = once(connection.session, "goaway");
    for (const stream of others) stream.cancel();
    expect(String((await told)[2])).toBe("too many streams are reset");
    lasting?.send(cancelOf(7));
    expect(await lasting?.next()).toMatchObject({ watchId: 7n });
  },
);

test("calls beyond the limit are refused, counting those whose clients have given up", async () => {
  const busy = Promise.withResolvers<void>();
  const { connect, calls } = await openStage({
    watch: () => busy.promise,
    limits: { callCountMax: 1 },
  });
  const connection = connect();
  const stream = connection.client(Watch).watch();
  await expect.poll(() => calls.count, polling).toBe(1);
  stream.cancel();
  expect(await post(connection, Buffer.of(0), {}, false)).toBe("8 etcdserver: too many requests");
  busy.resolve();
  await connection.client(KV).range();
});

test("an answer names the encodings that a request may have", async () => {
  const { connect } = await openStage();
  const { session } = connect();
  for (const encoding of ["identity", "snappy"]) {
    const path = { ":method": "POST", ":path": "/etcdserverpb.KV/Range" };
    const stream = session.request({
      ...path,
      "content-type": "application/grpc",
      "grpc-encoding": encoding,
    });
    const [headers] = (await once(stream.end(framed(rangeOf(1))).resume(), "response")) as [object];
    expect(headers).toMatchObject({ "grpc-accept-encoding": "identity,gzip" });
  }
});

test("idle streams leave room for those of other connections, and for short calls", async () => {
  const { connect, calls } = await openStage({ limits: { callCountMax: 16 } });
  const servedCounts: number[] = [];
  for (let count = 0; count < 6; count++) {
    const watches = connect().client(Watch);
    const streams = Array.from({ length: 16 }, () => watches.watch());
    for (const stream of streams) stream.send(cancelOf(1));
    const outcomes = await Promise.allSettled(streams.map((stream) => stream.next()));
    servedCounts.push(outcomes.filter(({ status }) => status === "fulfilled").length);
  }
  expect(servedCounts).toEqual([6, 3, 2, 1, 0, 0]);
  expect((await connect().client(KV).range({ key })).kvs).toHaveLength(1);
  expect(calls.count).toBe(12);
});

test("when too much is buffered, only those who have caused it are refused", async () => {
  const range = async () => ({ kvs: [{ value: new Uint8Array(mebibyte) }] });
  const { connect, calls } = await openStage({ range, limits: { bufferedBytesMax: 500_000 } });
  const [deaf, other] = [connect(), connect()];
  const path = { ":method": "POST", ":path": "/etcdserverpb.KV/Range" };
  deaf.session
    .request({ ...path, "content-type": "application/grpc" })
    .on("error", () => {})
    .end(framed(rangeOf(1)));
  await expect.poll(() => calls.bufferedBytes, polling).toBeGreaterThan(500_000);
  await expect(deaf.client(KV).put()).rejects.toMatchObject({ code: 8 });
  await other.client(KV).put();
  deaf.close();
  await expect.poll(() => calls.bufferedBytes, polling).toBe(0);
  const part = framed(rangeOf(mebibyte)).subarray(0, 600_000);
  expect(await post(other, part, {}, false)).toBe("8 etcdserver: too many requests");
});

test("answers do not pile up for a client that has asked for many, and reads none", async () => {
  const ready = Promise.withResolvers<void>();
  const range = () => ready.promise.then(() => ({ kvs: [{ value: new Uint8Array(100_000) }] }));
  const { connect, calls, url } = await openStage({ range, limits: { bufferedBytesMax: 500_000 } });
  const deaf = connect(url, { settings: { initialWindowSize: 0 } });
  await once(deaf.session, "localSettings");
  const said = Array.from({ length: 100 }, () => post(deaf, framed(rangeOf(1))));
  await expect.poll(() => calls.bufferedBytes, polling).toBe(100 * 259);
  ready.resolve();
  expect(await said.at(-1)).toBe("8 etcdserver: too many requests");
  expect(calls.bufferedBytes).toBeLessThan(1_200_000);
  const page = await once(deaf.session.request({ ":path": "/metrics" }).resume(), "response");
  expect(page[0]).toMatchObject({ ":status": 429 });
  deaf.session.settings({ initialWindowSize: 65_535 });
  expect((await Promise.all(said))[0]).toBe("0");
});

test("a request that does not arrive in time is given up", async () => {
  const { connect, calls } = await openStage({ limits: { electionMs: 5 } });
  const connection = connect();
  await connection.client(KV).put();
  Object.assign(calls.limits, { handshakeMs: 10 });
  expect(await post(connection, Buffer.of(0), {}, false)).toMatch(/^4 /);
});

test("without a leader, calls that need one are refused, and their streams ended", async () => {
  const { connect, cachedStatus } = await openStage({ limits: { electionMs: 5 } });
  const connection = connect();
  const needy = { hasleader: "true" };
  const [ended, kept] = [connection.client(Watch, needy).watch(), connection.client(Watch).watch()];
  await connection.client(KV, needy).put();
  cachedStatus.leader = 0;
  const noLeader = { code: 14, message: "etcdserver: no leader" };
  await expect(connection.client(KV, needy).put()).rejects.toMatchObject(noLeader);
  await expect(connection.client(Watch, needy).watch().next()).rejects.toMatchObject(noLeader);
  await expect(ended.next()).rejects.toMatchObject(noLeader);
  kept.send(cancelOf(7));
  expect(await kept.next()).toMatchObject({ watchId: 7n });
});

test("a learner serves only serializable reads", async () => {
  const { connect, cachedStatus } = await openStage();
  cachedStatus.isLearner = true;
  const connection = connect();
  const kv = connection.client(KV);
  await kv.range({ serializable: true });
  for (const call of [kv.range, kv.put, () => connection.client(Watch).watch().next()]) {
    await expect(call()).rejects.toThrow("etcdserver: rpc not supported for learner");
  }
});

test("a server that stops ends streams, and lets a write finish", async () => {
  const applied = Promise.withResolvers<object>();
  const stage = await openStage({ put: () => applied.promise, limits: { drainMs: 600_000 } });
  const connection = stage.connect();
  const [stream, put] = [connection.client(Watch).watch(), connection.client(KV).put()];
  await connection.client(KV).range();
  const [closed, told] = [stage.close(), once(connection.session, "goaway")];
  await expect(stream.next()).rejects.toMatchObject({
    code: 14,
    message: "etcdserver: server stopped",
  });
  expect((await told)[0]).toBe(0);
  applied.resolve({});
  await Promise.all([put, closed]);
});

test("a write that outlasts the stop is not called unavailable", async () => {
  const stage = await openStage({
    put: () => Promise.withResolvers<object>().promise,
    limits: { drainMs: 1 },
  });
  const kv = stage.connect().client(KV);
  const put = kv.put().catch((error: unknown) => error);
  await kv.range();
  await stage.close();
  expect(await put).toMatchObject({ code: 9, message: "etcdserver: server stopped" });
});
