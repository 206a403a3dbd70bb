import { Duplex } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Connection } from "./connection.ts";
import { encodeHeaders } from "./hpack.ts";
import { FrameType, preface, Reason, words } from "./protocol.ts";
import type { Stream } from "./stream.ts";

const names = Object.keys(FrameType);
const request = encodeHeaders({ ":method": "POST", ":scheme": "http", ":path": "/" });
const empty = Buffer.alloc(0);

function frame(
  type: keyof typeof FrameType,
  flags: number,
  id: number,
  content: Buffer = empty,
): Buffer {
  const head = [words(content.length * 256 + FrameType[type]), Buffer.of(flags), words(id)];
  return Buffer.concat([...head, content]);
}

const begin = (id: number): Buffer => frame("headers", 4, id, request);
const windowOf = (bytes: number): Buffer => frame("settings", 0, 0, words(4, bytes).subarray(2));

/** A connection whose client is the test, after both have sent their settings. */
async function connected() {
  const written: Buffer[] = [];
  const wire = { isStalled: false, release: () => {}, meteredBytes: 0, body: "" };
  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _, done) {
      written.push(chunk);
      if (wire.isStalled) wire.release = done;
      else done();
    },
  });
  onTestFinished(() => void socket.destroy());
  const streams: Stream[] = [];
  const connection = new Connection(socket, {
    streamCountMax: 2,
    idleMs: 600_000,
    handshakeMs: 300_000,
    sliceMs: Infinity,
    meter: { add: (bytes) => (wire.meteredBytes += bytes) },
    onError: (error) => expect.unreachable(String(error)),
    onRequest(stream) {
      streams.push(stream);
      const onData = (chunk: Buffer): void => void (wire.body += chunk.toString());
      stream.listener = { onData, onEnd: () => (wire.body += "."), onDrain() {}, onClose() {} };
    },
  });
  /** Sends frames, and returns those that have come: type, stream, and reason or else length. */
  const say = async (...frames: readonly Buffer[]): Promise<string[]> => {
    for (const each of frames) socket.push(each);
    await turn();
    const heard: string[] = [];
    for (let bytes = Buffer.concat(written.splice(0)); bytes.length > 0;) {
      const [length, name] = [bytes.readUIntBE(0, 3), names[bytes[3] ?? 0]];
      const reasonAt = name === "reset" ? 9 : name === "goAway" ? 13 : 0;
      heard.push(
        `${name} ${bytes.readUInt32BE(5)} ${reasonAt > 0 ? bytes.readUInt32BE(reasonAt) : length}`,
      );
      bytes = bytes.subarray(9 + length);
    }
    return heard;
  };
  await say(preface, frame("settings", 0, 0));
  return { connection, socket, streams, wire, say };
}

test("a request may come byte by byte, padded, continued, and with trailers", async () => {
  const { say, wire } = await connected();
  const bytes = Buffer.concat([
    frame(
      "headers",
      8 + 32,
      1,
      Buffer.concat([Buffer.of(1, 0, 0, 0, 0, 0), request.subarray(0, 1), Buffer.of(0)]),
    ),
    frame("continuation", 4, 1, request.subarray(1)),
    frame("data", 8, 1, Buffer.from("\x02body\0\0")),
    frame("ping", 0, 0, words(1, 2)),
    frame("headers", 5, 1, encodeHeaders({ a: "1" })),
  ]);
  expect(await say(...[...bytes].map((byte) => Buffer.of(byte)))).toEqual(["ping 0 8"]);
  expect(wire.body).toBe("body.");
});

test("an answer keeps within the windows, even one that shrinks, and its trailers come last", async () => {
  const { say, streams, wire } = await connected();
  await say(windowOf(10), begin(1));
  streams[0]?.write(Buffer.alloc(70_000));
  streams[0]?.end(Buffer.of(0x88));
  expect(await say()).toEqual(["data 1 10"]);
  expect(await say(windowOf(5), frame("windowUpdate", 0, 1, words(7)))).toEqual([
    "settings 0 0",
    "data 1 2",
  ]);
  expect(await say(frame("windowUpdate", 0, 1, words(100_000)))).toHaveLength(4);
  expect(wire.meteredBytes).toBeGreaterThan(70_000);
  expect(await say(frame("windowUpdate", 0, 0, words(9999)))).toEqual([
    "data 1 4465",
    "headers 1 2",
    "reset 1 0",
  ]);
  expect(wire.meteredBytes).toBe(0);
});

test("many settings that come together cost each stream no more than one", async () => {
  const { say, streams } = await connected();
  await say(windowOf(0), begin(1));
  const spies = streams.map((stream) => vi.spyOn(stream, "onWindow"));
  streams[0]?.write(Buffer.alloc(1000));
  const settings = Array.from({ length: 100 }, (_, at) => windowOf(at + 1));
  expect((await say(Buffer.concat(settings))).slice(99)).toEqual(["settings 0 0", "data 1 100"]);
  expect(spies[0]).toHaveBeenCalledOnce();
});

test("streams take turns when the window of the connection is narrow", async () => {
  const { say, streams } = await connected();
  await say(windowOf(1_000_000), begin(1), begin(3));
  for (const stream of streams) stream.write(Buffer.alloc(100_000));
  await say();
  const more = frame("windowUpdate", 0, 0, words(5));
  expect(await say(more, more, more)).toEqual(["data 1 5", "data 3 5", "data 1 5"]);
});

test("a stream is reset if it is one too many, malformed, or sends more than it may", async () => {
  const { say, streams } = await connected();
  expect(await say(frame("headers", 4, 1), begin(3), begin(5), begin(7))).toEqual([
    "reset 1 1",
    "reset 7 7",
  ]);
  streams[0]?.hold(true);
  const data = Array.from({ length: 18 }, () => frame("data", 0, 3, Buffer.alloc(16_384)));
  expect(await say(...data)).toEqual(["reset 3 3"]);
  expect(await say(frame("data", 1, 5), frame("data", 0, 5))).toEqual(["reset 5 5"]);
});

test.for<[string, number, Buffer[]]>([
  ["a frame that is too large", Reason.frameSize, [frame("data", 0, 1, Buffer.alloc(16_385))]],
  ["a short ping", Reason.frameSize, [frame("ping", 0, 0)]],
  ["data before headers", Reason.protocol, [frame("data", 0, 1)]],
  ["an even stream", Reason.protocol, [begin(2)]],
  ["an old stream", Reason.protocol, [begin(3), begin(1)]],
  ["too much padding", Reason.protocol, [begin(1), frame("data", 8, 1, Buffer.of(1))]],
  ["interrupted headers", Reason.protocol, [frame("headers", 0, 1), begin(3)]],
  [
    "endless headers",
    Reason.calm,
    [frame("headers", 0, 1), Buffer.alloc(9 * 8000, frame("continuation", 0, 1))],
  ],
  ["too wide a window", Reason.flowControl, [frame("windowUpdate", 0, 0, words(2 ** 31 - 1))]],
])("a connection ends at %s", async ([, reason, frames]) => {
  const { say, socket } = await connected();
  expect(await say(...frames)).toEqual([`goAway 0 ${reason}`]);
  expect(socket.writableEnded).toBe(true);
});

longTest("a client that sends pings without reading is no longer read, until it does", async () => {
  const { say, socket, wire } = await connected();
  wire.isStalled = true;
  await say(Buffer.alloc(17 * 70_000, frame("ping", 0, 0, words(0, 0))));
  expect(socket.isPaused()).toBe(true);
  wire.release();
  await turn();
  expect(socket.isPaused()).toBe(false);
});

test("a connection that leaves refuses new streams, and hangs up after the last", async () => {
  const { say, streams, connection, socket } = await connected();
  await say(frame("headers", 5, 1, request));
  connection.leave();
  expect(await say(begin(3))).toEqual(["goAway 0 0", "reset 3 7"]);
  expect(socket.writableEnded).toBe(false);
  streams[0]?.end();
  expect([await say(), socket.writableEnded]).toEqual([["data 1 0"], true]);
});

test("a silent client is sent pings, and is kept for as long as it answers", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { say, socket } = await connected();
  for (const answers of [true, false]) {
    vi.advanceTimersByTime(900_000);
    expect([await say(), socket.destroyed]).toEqual([["ping 0 8"], false]);
    if (answers) await say(frame("ping", 1, 0, words(0, 0)));
  }
  vi.advanceTimersByTime(300_000);
  expect(socket.destroyed).toBe(true);
});
