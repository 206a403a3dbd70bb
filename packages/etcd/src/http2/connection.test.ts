import { setImmediate as turn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import {
  begin,
  cancel,
  connected,
  frame,
  request,
  requestWith,
  windowOf,
} from "../../test/frames.ts";
import { encodeHeaders } from "./hpack.ts";
import { Reason, words } from "./protocol.ts";

const lengthOf = (text: string) => ({ "content-length": text });
const sizedAs = (text: string, flags = 4): Buffer =>
  frame("headers", flags, 1, requestWith(lengthOf(text)));
const dataOf = (text: string, flags = 0): Buffer => frame("data", flags, 1, Buffer.from(text));
const trailers = frame("headers", 5, 1, encodeHeaders({ a: "1" }));
/** A dependency on stream 1, and a weight. */
const selfish = Buffer.of(0, 0, 0, 1, 0);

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
  ]);
  const byByte = (all: Buffer): Buffer[] => [...all].map((byte) => Buffer.of(byte));
  expect(await say(...byByte(bytes))).toEqual(["ping 0 8"]);
  await say(...byByte(trailers));
  expect(wire.body).toBe("body.");
});

test("a ping that comes with a request is answered with it, or after 5 ms", async () => {
  const { say, streams } = await connected();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const ping = frame("ping", 0, 0, words(1, 2));
  expect(await say(ping, frame("headers", 5, 1, request))).toEqual([]);
  streams[0]?.end(Buffer.of(0x88));
  expect(await say()).toEqual(["ping 0 8", "headers 1 2"]);
  expect(await say(ping, frame("headers", 5, 3, request))).toEqual([]);
  vi.advanceTimersByTime(5);
  expect(await say()).toEqual(["ping 0 8"]);
  // A stream that has begun to answer, such as a watch, may be silent for long.
  streams[1]?.begin(Buffer.of(0x88));
  await say();
  expect(await say(ping)).toEqual(["ping 0 8"]);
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
  ["a stream that begins again", Reason.streamClosed, [begin(1), cancel(1), begin(1)]],
  ["a priority that names its own stream", Reason.protocol, [frame("priority", 0, 1, selfish)]],
  [
    "headers that name their own stream",
    Reason.protocol,
    [frame("headers", 36, 1, Buffer.concat([selfish, request]))],
  ],
  ["too wide a window", Reason.flowControl, [frame("windowUpdate", 0, 0, words(2 ** 31 - 1))]],
])("a connection ends at %s", async ([, reason, frames]) => {
  const { say, socket } = await connected();
  expect(await say(...frames)).toEqual([`goAway 0 ${reason}`]);
  expect(socket.writableEnded).toBe(true);
});

test("a client that leaves the headers of answers unread is no longer read, until it does", async () => {
  const { say, socket, streams, wire } = await connected();
  await say(begin(1));
  wire.isStalled = true;
  for (let count = 0; count < 70; count++) streams[0]?.begin(Buffer.alloc(16_000));
  await say(begin(3));
  expect(socket.isPaused()).toBe(true);
  wire.release();
  await turn();
  expect(socket.isPaused()).toBe(false);
});

test("a new stream waits for the place of one that is cancelled, but still busy", async () => {
  const { say, streams } = await connected();
  await say(begin(1), begin(3));
  for (const stream of streams) stream.setBusy(true);
  expect(await say(cancel(1), cancel(3), begin(5), begin(7))).toEqual([]);
  for (const count of [2, 3]) {
    await say();
    expect(streams).toHaveLength(count);
    streams[count - 2]?.setBusy(false);
  }
  expect([await say(), streams.length]).toEqual([[], 4]);
});

test("a stream that waits for a place is refused once the connection leaves", async () => {
  const { say, streams, connection } = await connected();
  await say(begin(1), begin(3));
  streams[0]?.setBusy(true);
  await say(cancel(1), begin(5));
  connection.leave();
  expect(await say()).toEqual(["goAway 0 0", "reset 5 7"]);
});

test("what was on its way when the server reset a stream is dropped without a word", async () => {
  const { say, streams } = await connected();
  await say(begin(1));
  streams[0]?.end();
  expect(await say()).toEqual(["data 1 0", "reset 1 0"]);
  expect(
    await say(dataOf("a"), trailers, frame("windowUpdate", 0, 1, words(1)), cancel(1)),
  ).toEqual([]);
});

test.for<[string, number, string, Buffer[]]>([
  ["more than its length", Reason.protocol, "ab", [sizedAs("3"), dataOf("ab"), dataOf("cd")]],
  ["less than its length", Reason.protocol, "ab", [sizedAs("5"), dataOf("ab"), dataOf("cd", 1)]],
  ["trailers before its length", Reason.protocol, "ab", [sizedAs("3"), dataOf("ab"), trailers]],
  ["a length and no body", Reason.protocol, "", [sizedAs("1", 5)]],
  ["a length that is no number", Reason.protocol, "", [sizedAs("0x1")]],
  [
    "two lengths",
    Reason.protocol,
    "",
    [
      frame(
        "headers",
        4,
        1,
        Buffer.concat([requestWith(lengthOf("1")), encodeHeaders(lengthOf("2"))]),
      ),
    ],
  ],
  [
    "a path in its trailers",
    Reason.protocol,
    "",
    [begin(1), frame("headers", 5, 1, Buffer.of(0x84))],
  ],
  ["data after its cancellation", Reason.streamClosed, "", [begin(1), cancel(1), dataOf("a")]],
  ["headers after its end", Reason.streamClosed, "a.", [begin(1), dataOf("a", 1), begin(1)]],
])("a stream is reset for %s", async ([, reason, body, frames]) => {
  const { say, wire } = await connected();
  expect([await say(...frames), wire.body]).toEqual([[`reset 1 ${reason}`], body]);
});

test("padding is no part of a request's length", async () => {
  const { say, wire } = await connected();
  expect([await say(sizedAs("3"), dataOf("\x01ab\0", 8), dataOf("c", 1)), wire.body]).toEqual([
    [],
    "abc.",
  ]);
});

test("data for a stream that both sides have ended is an error", async () => {
  const { say, streams } = await connected();
  await say(frame("headers", 5, 1, request));
  streams[0]?.end();
  expect(await say(dataOf("a"))).toEqual(["data 1 0", `reset 1 ${Reason.streamClosed}`]);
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
