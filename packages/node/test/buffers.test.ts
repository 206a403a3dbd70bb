import { once } from "node:events";
import { Writable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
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
  expect(unsent()).toEqual([false, true, true, true]);
  ends.shift()?.();
  socket.destroy();
  expect(unsent()).toEqual([false, false, true, true]);
  await once(socket, "close");
  expect(unsent()).toEqual([false, false, false, false]);
});

/** Loads the module anew, on Node.js 20 with a substitute for the method that it lacks. */
function withTransfer() {
  if (!("transfer" in ArrayBuffer.prototype)) {
    Reflect.defineProperty(ArrayBuffer.prototype, "transfer", {
      configurable: true,
      value(this: ArrayBuffer) {
        return structuredClone(this, { transfer: [this] });
      },
    });
    onTestFinished(() => void Reflect.deleteProperty(ArrayBuffer.prototype, "transfer"));
  }
  vi.resetModules();
  return import("../src/network/buffers.ts");
}

test("a chunk is freed only if it is long, fills its buffer, and no frame lies in it", async () => {
  const { freeIfCopied } = await withTransfer();
  const isFreed = (chunk: Uint8Array, ...payloads: Uint8Array[]): boolean => {
    freeIfCopied(
      chunk,
      payloads.map((payload) => ({ type: "raft", payload })),
    );
    return chunk.length === 0;
  };
  const chunk = new Uint8Array(65_536);
  expect(isFreed(new Uint8Array(100))).toBe(false);
  expect(isFreed(chunk.subarray(1))).toBe(false);
  expect(isFreed(chunk.subarray(0, 30_000))).toBe(false);
  expect(isFreed(chunk, chunk.slice(16, 32), chunk.subarray(48))).toBe(false);
  expect(isFreed(chunk, chunk.slice(16, 32))).toBe(true);
  expect(isFreed(new Uint8Array(65_536))).toBe(true);
});
