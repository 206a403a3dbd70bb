import { once } from "node:events";
import { Writable } from "node:stream";
import { encodeFrame, FrameReader, Runs, RunWriter } from "@quorate/wire";
import { expect, test } from "vitest";
import { nodeBuffers } from "../src/network/buffers.ts";
import { SendQueue } from "../src/network/send-queue.ts";

test("a buffer is unsent until its write has ended, or its socket has closed", async () => {
  const ends: (() => void)[] = [];
  const socket = new Writable({ write: (_chunk, _encoding, done) => void ends.push(done) });
  const queue = new SendQueue(socket, { urgent: 1000, bulk: 1000 }, { pieceBytesMax: 100 });
  const [first, second] = [new Uint8Array(100), new Uint8Array(100)];
  const [head, rest] = [new Uint8Array(100), new Uint8Array(100)];
  const unsent = (): boolean[] =>
    [first, second, head, rest].map(({ buffer }) => SendQueue.unsentBuffers().has(buffer));
  queue.pushAtOnce([first]);
  queue.push([second], "urgent");
  queue.push([head, rest], "bulk");
  expect(unsent()).toEqual([true, true, true, true]);
  ends.shift()?.();
  queue.confirm(100);
  expect(unsent()).toEqual([false, true, true, true]);
  ends.shift()?.();
  socket.destroy();
  expect(unsent()).toEqual([false, false, true, true]);
  await once(socket, "close");
  expect(unsent()).toEqual([false, false, false, false]);
});

const port = nodeBuffers() ?? expect.unreachable("Node.js has a port for buffers");

test.each([
  ["fills a chunk", 1, Infinity, false],
  ["is split between chunks", 1, 5000, true],
  ["is a small part of a chunk", 3, Infinity, true],
])("of a frame that %s, only a copy is freed", (_, count, cut, isCopied) => {
  const frames = Array.from({ length: count }, () => encodeFrame("raft", [new Uint8Array(20_000)]));
  const stream = new Uint8Array(Buffer.concat(frames.flat()));
  const chunks = [stream.slice(0, cut), stream.slice(cut)];
  const reader = new FrameReader({ frameBytesMax: 65_536 });
  const payloads = chunks.flatMap((chunk) => reader.push(chunk)).map(({ payload }) => payload);
  expect(payloads.map((payload) => port.isAlone(payload))).toEqual(frames.map(() => isCopied));
  for (const { buffer } of [...payloads, ...chunks]) port.free(buffer);
  expect(payloads.map(({ length }) => length === 0)).toEqual(frames.map(() => isCopied));
  expect(Buffer.concat(chunks).equals(stream)).toBe(true);
});

test.each([5000, 50_000])("of a command of %i bytes, only the copy is freed", (length) => {
  const command = new Uint8Array(length);
  const copy = new RunWriter(new Runs()).copy(command, 1, 1);
  for (const { buffer } of [command, copy]) port.free(buffer);
  expect([command.length, copy.length]).toEqual([length, 0]);
});

test("a buffer may be freed twice", () => {
  const copy = new RunWriter(new Runs()).copy(new Uint8Array(50_000), 1, 1);
  port.free(copy.buffer);
  port.free(copy.buffer);
  expect(copy.length).toBe(0);
});
