import { confStateOf } from "@quorate/core";
import { decodeFrame, decodeSnapshotChunk, type SnapshotChunk } from "@quorate/wire";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import type { Network } from "../api/ports.ts";
import type { SnapshotSource } from "./source.ts";
import { SnapshotStream } from "./stream.ts";
import { SnapshotThrottle } from "./throttle.ts";
import { ManualClock } from "../testing.ts";

/** Reads that finish when told to, of 40 bytes that contain their own offsets. */
class SlowSource implements SnapshotSource {
  readonly snapshot = { term: 1, index: 9, confState: confStateOf([1]) };
  readonly members = new Uint8Array(0);
  readonly id = new Uint8Array(16);
  readonly bytes = 40;
  readonly checksum = 7;
  readonly offsets: number[] = [];
  readonly spares = new Set<Uint8Array>();
  isClosed = false;
  #finish: (() => void) | undefined;

  read(offset: number, length: number, spare: Uint8Array): Promise<Uint8Array> {
    expect(this.#finish).toBeUndefined();
    expect(this.isClosed).toBe(false);
    this.offsets.push(offset);
    this.spares.add(spare);
    const data = Uint8Array.from({ length: 40 }, (_, at) => at).slice(offset, offset + length);
    return new Promise((resolve) => {
      this.#finish = () => resolve(data);
    });
  }

  async finish(): Promise<void> {
    const finish = this.#finish;
    this.#finish = undefined;
    finish?.();
    await turns();
  }

  async close(): Promise<void> {
    expect(this.#finish).toBeUndefined();
    this.isClosed = true;
  }
}

async function turns(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve();
}

/** A stream over a network that accepts everything, with what it sent. */
async function newStream(
  bytesPerSecond = Infinity,
  opening: Promise<void> = Promise.resolve(),
): Promise<{
  clock: ManualClock;
  source: SlowSource;
  stream: SnapshotStream;
  sent: SnapshotChunk[];
  told: string[];
  network: { hasRoom: boolean; onSent: (() => void)[] };
  more: (received: number) => Promise<void>;
}> {
  const clock = new ManualClock();
  const source = new SlowSource();
  const sent: SnapshotChunk[] = [];
  const told: string[] = [];
  const network = { hasRoom: true, onSent: new Array<() => void>() };
  const resume = (work: () => void): void => work();
  const send: Network["send"] = (_, chunks, onSent = () => {}) => {
    const { type, payload } = decodeFrame(chunks);
    if (type === "snapshot-offer") return told.push("offer") > 0;
    network.onSent.push(onSent);
    if (network.hasRoom) sent.push(decodeSnapshotChunk(payload));
    return network.hasRoom;
  };
  const limits = { snapshotChunkBytes: 10, snapshotWindowBytes: 20, snapshotStallMs: 4000 };
  const components = fakeComponents({
    clock,
    options: { ...limits, network: { send, queuedBytes: () => 0 } },
  });
  const stream = new SnapshotStream({ peer: 2, streamId: 5, term: 1, index: 8 }, components, {
    throttle: new SnapshotThrottle(clock, bytesPerSecond, resume),
    open: async () => {
      await opening;
      return source;
    },
    close: (opened) => opened.close(),
    onEnded: (_, ending) => told.push(ending.kind),
  });
  await turns();
  const more = async (received: number): Promise<void> => {
    stream.onReceipt({ streamId: 5, received, state: "more" });
    await turns();
  };
  return { clock, source, stream, sent, told, network, more };
}

test("a stream sends within its window, and names the checksum at the end", async () => {
  const { source, stream, sent, told, more } = await newStream();
  expect(stream.index).toBe(9);
  await more(0);
  for (let read = 0; read < 3; read++) await source.finish();
  expect(sent.map(({ offset }) => offset)).toEqual([0, 10]);
  await more(10);
  await source.finish();
  await more(30);
  for (let read = 0; read < 3; read++) await source.finish();
  expect(sent.at(-1)).toEqual({
    streamId: 5,
    offset: 40,
    data: new Uint8Array(0),
    last: true,
    checksum: 7,
  });
  stream.onReceipt({ streamId: 5, received: 40, state: "installed" });
  expect(told).toEqual(["offer", "installed"]);
  await stream.cancel();
  expect(source.isClosed).toBe(true);
});

test("what was read before the follower asked to go back is not sent in another place", async () => {
  const { clock, source, stream, sent, told, more } = await newStream();
  await more(0);
  await source.finish();
  expect(source.offsets).toEqual([0, 10]);
  // The first chunk was lost: after a silence, the snapshot is offered again.
  clock.advance(1000);
  expect(told).toEqual(["offer", "offer"]);
  await more(0);
  await source.finish();
  expect(source.offsets).toEqual([0, 10, 0]);
  await source.finish();
  expect(sent.map(({ offset, data }) => [offset, data[0]])).toEqual([
    [0, 0],
    [0, 0],
  ]);
  await Promise.all([stream.cancel(), source.finish()]);
});

test("a follower that is further than thought is sent what it lacks", async () => {
  const { source, stream, sent, more } = await newStream();
  await more(0);
  await source.finish();
  await more(30);
  await source.finish();
  await source.finish();
  expect(sent.map(({ offset }) => offset)).toEqual([0, 30]);
  await Promise.all([stream.cancel(), source.finish()]);
});

test("cancel waits for the read that runs, and then lets go of the source", async () => {
  const { source, stream, told, sent, more } = await newStream();
  await more(0);
  let isOver = false;
  const ending = stream.cancel().then(() => (isOver = true));
  await turns();
  expect(isOver).toBe(false);
  await source.finish();
  await ending;
  expect(source.isClosed).toBe(true);
  expect(sent).toEqual([]);
  await more(0);
  expect(told).toEqual(["offer"]);
});

test("a source that cannot be read ends the stream", async () => {
  const { stream, source, told, more } = await newStream();
  source.read = () => Promise.reject(new RangeError("no"));
  await more(0);
  expect(told).toEqual(["offer", "given-up"]);
  await stream.cancel();
  expect(source.isClosed).toBe(true);
});

test("a piece that the network has no room for is kept, and sent when it has", async () => {
  const { clock, source, stream, sent, network, more } = await newStream();
  network.hasRoom = false;
  await more(0);
  await source.finish();
  clock.advance(500);
  expect(source.offsets).toEqual([0]);
  network.hasRoom = true;
  clock.advance(50);
  expect(sent.map(({ offset }) => offset)).toEqual([0]);
  await Promise.all([stream.cancel(), source.finish()]);
  expect(clock.timerCount).toBe(0);
});

test("a follower hears of a snapshot that is held up here for long, and its turn is kept", async () => {
  const { clock, source, stream, sent, told, more } = await newStream(1);
  await more(0);
  await source.finish();
  await more(10);
  // The first chunk left a debt of ten seconds.
  await source.finish();
  expect(sent).toHaveLength(1);
  for (let second = 0; second < 9; second++) clock.advance(1000);
  expect(told).toEqual(["offer", "offer", "offer"]);
  await more(10);
  expect(source.offsets).toEqual([0, 10]);
  clock.advance(1000);
  expect(sent.map(({ offset }) => offset)).toEqual([0, 10]);
  await Promise.all([stream.cancel(), source.finish()]);
});

test("a state that takes long to pin and to read is not held against the follower", async () => {
  const { promise: opening, resolve: open } = Promise.withResolvers<void>();
  const { clock, source, stream, sent, told, more } = await newStream(Infinity, opening);
  for (let second = 0; second < 9; second++) clock.advance(1000);
  expect(told).toEqual([]);
  open();
  await turns();
  await more(0);
  for (let second = 0; second < 9; second++) clock.advance(1000);
  // It hears now and then that it shall keep what it has.
  expect(told).toEqual(["offer", "offer", "offer"]);
  await more(0);
  await source.finish();
  expect(sent.map(({ offset }) => offset)).toEqual([0]);
  await source.finish();
  // From now on, it is the follower that has to answer.
  for (let second = 0; second < 4; second++) clock.advance(1000);
  expect(told.at(-1)).toBe("given-up");
  await stream.cancel();
});

test("a stream uses the memory of a chunk again once the network has let go of it, not before", async () => {
  const { source, network, more } = await newStream();
  await more(0);
  for (let read = 0; read < 2; read++) await source.finish();
  await more(10);
  expect([source.offsets.length, source.spares.size]).toEqual([3, 3]);
  await source.finish();
  network.onSent[0]?.();
  await more(20);
  expect([source.offsets.length, source.spares.size]).toEqual([4, 3]);
});
