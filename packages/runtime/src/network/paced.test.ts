import { at, type Message } from "@quorate/core";
import {
  BatchFramer,
  crc32c,
  decodeForward,
  decodeFrame,
  encodeBatch,
  encodeForward,
  encodeFrame,
  type Frame,
  framePiece,
  type FrameType,
  type PieceForm,
} from "@quorate/wire";
import { expect, test, vi } from "vitest";
import type { Network, Receiver } from "../api/ports.ts";
import { ManualClock } from "../testing/manual-clock.ts";
import { OverwritingBuffers } from "../testing/overwriting-buffers.ts";
import { SeededRandom } from "../testing/seeded-random.ts";
import { waitingBytesMax } from "./paced-link.ts";
import { PacedNetwork } from "./paced.ts";

const head = { from: 1, to: 2, term: 1, commitIndex: 0 };
const heartbeat: Message = { kind: "heartbeat", readRound: 0, ...head };
const emptyAppend: Message = {
  kind: "append-entries",
  prev: { term: 1, index: 1 },
  entries: [],
  ...head,
};
const raftFrame = (...messages: Message[]) =>
  new BatchFramer(undefined, "own-frames").frame(messages);
const block = new Uint8Array(400_000).map((_, position) => position % 251);
const frameOf = (bytes: number, type: FrameType = "snapshot-offer") =>
  encodeFrame(type, [block.subarray(0, bytes)]);
const nothing = (): void => {};

/** Node 1 sends to node 2, which has announced pieces. */
class Pair {
  readonly clock = new ManualClock();
  /** What the network has taken from node 1, with the callbacks, and what node 2 has received. */
  readonly carried: FrameType[] = [];
  readonly callbacks: (() => void)[] = [];
  readonly arrived: Frame[] = [];
  readonly receivers = new Map<number, Receiver>();
  /** The delay of each duplicate of a frame; undefined if the network refuses it. */
  fate: (frame: Frame) => number[] | undefined = () => [1];
  readonly sender: PacedNetwork;
  readonly #carriesPieces: boolean;

  constructor(announced: PieceForm = "own-frames", carriesPieces = true) {
    this.#carriesPieces = carriesPieces;
    this.sender = this.start(1);
    this.start(2);
    this.hear(new BatchFramer(undefined, announced).frame([heartbeat]));
  }

  get sizes(): number[] {
    return this.arrived.map(({ payload }) => payload.length);
  }

  start(id: number): PacedNetwork {
    const { clock, receivers } = this;
    const inner: Network = {
      open: async (receiver) => void receivers.set(id, receiver),
      send: (to, chunks, onSent) => {
        const frame = decodeFrame(chunks);
        const delays = this.fate(frame);
        const receiver = receivers.get(to);
        if (delays === undefined) return false;
        if (id === 1) this.carried.push(frame.type);
        if (onSent !== undefined) this.callbacks.push(onSent);
        for (const ms of delays) clock.setTimer(ms, () => receiver?.onFrame(id, frame));
        return true;
      },
      answers: async () => false,
      carriesPieces: () => this.#carriesPieces,
      setPeers: nothing,
      setRemoved: nothing,
      close: async () => {},
    };
    const paced = new PacedNetwork(inner, {
      clock,
      random: new SeededRandom(id),
      tickMs: 100,
      electionTimeoutTicks: 10,
    });
    void paced.open({
      onFrame: (_, frame) => void (id === 2 && this.arrived.push(frame)),
      onConnected: nothing,
      onDisconnected: nothing,
      onRemoved: nothing,
      onPeerSeen: nothing,
    });
    receivers.get(id)?.onConnected(3 - id);
    return paced;
  }

  hear(frame: readonly Uint8Array[]): void {
    this.receivers.get(1)?.onFrame(2, decodeFrame(frame));
  }

  run(ms: number): void {
    for (let passed = 0; passed < ms; passed += 5) {
      this.clock.advance(5);
      this.clock.runDeferred();
    }
  }
}

test("a light load of small frames costs no further frame and no timer", () => {
  const pair = new Pair();
  for (let count = 0; count < 1000; count++) {
    pair.sender.send(2, frameOf(300));
    expect(pair.clock.timerCount).toBe(1);
    pair.run(5);
  }
  expect(pair.carried).toHaveLength(1000);
});

test("heartbeats, small calls and small results overtake data, and all else keeps its order", () => {
  const pair = new Pair();
  const frames = [
    frameOf(400_000),
    raftFrame(heartbeat, emptyAppend),
    frameOf(1, "forward"),
    frameOf(2, "forward-result"),
    frameOf(5000, "forward-result"),
    frameOf(3, "forward-result"),
    frameOf(20_000, "call"),
    frameOf(4, "call"),
    raftFrame(heartbeat),
  ];
  for (const frame of frames) pair.sender.send(2, frame);
  pair.run(100);
  const sizes = frames.map((frame) => decodeFrame(frame).payload.length);
  expect(pair.sizes.map((size) => sizes.indexOf(size))).toEqual([3, 7, 8, 0, 1, 2, 4, 5, 6]);
  expect([pair.clock.timerCount, pair.sender.queuedBytes(2)]).toEqual([0, 0]);
});

test.for([1, 2, 3, 4])(
  "frames arrive once and in order if pieces are lost, repeated and reordered (%i)",
  (seed) => {
    const pair = new Pair();
    const random = new SeededRandom(seed);
    const delay = (): number => 1 + (random.uint32() % 40);
    pair.fate = ({ type }) =>
      type === "snapshot-offer"
        ? [0]
        : Array.from({ length: [0, 2][random.uint32() % 8] ?? 1 }, delay);
    const sizes = [400_000, 10, 70_000, 20, 30, 200_000, 40];
    for (const size of sizes) pair.sender.send(2, frameOf(size));
    pair.run(5000);
    expect(pair.sizes).toEqual(sizes);
    expect(crc32c(at(pair.arrived, 0).payload)).toBe(crc32c(block));
    expect(pair.clock.timerCount).toBe(0);
  },
);

test("a command does not reach two runs of a peer, even if the network reports no restart", () => {
  const pair = new Pair();
  pair.fate = ({ type }) => (type === "piece-receipt" ? [] : [1]);
  pair.sender.send(2, frameOf(30_000));
  pair.run(50);
  pair.start(2);
  pair.fate = () => [1];
  pair.sender.send(2, frameOf(400_000));
  pair.run(2000);
  expect(pair.sizes).toEqual([30_000, 400_000]);
});

test("a lost connection drops what waits, and the next one needs a new announcement", () => {
  const pair = new Pair();
  pair.sender.send(2, frameOf(400_000));
  pair.receivers.get(1)?.onDisconnected(2, "reset");
  pair.hear(raftFrame(heartbeat));
  pair.receivers.get(1)?.onConnected(2);
  pair.carried.length = 0;
  pair.sender.send(2, frameOf(300_000));
  pair.run(1000);
  expect([pair.carried, pair.sizes]).toEqual([["snapshot-offer"], [300_000]]);
});

test.for<[string, (pair: Pair) => unknown]>([
  ["the network closes", (pair) => pair.sender.close()],
  ["the peer stops announcing pieces", (pair) => pair.hear(new BatchFramer().frame([heartbeat]))],
  ["no receipt comes for long", (pair) => pair.run(11_000)],
])("what waits leaves whole if %s", ([, event]) => {
  const pair = new Pair();
  pair.fate = ({ type }) => (type === "piece-receipt" ? [] : [1]);
  for (const size of [400_000, 1]) pair.sender.send(2, frameOf(size));
  event(pair);
  pair.run(5);
  expect([pair.sizes, pair.clock.timerCount]).toEqual([[400_000, 1], 0]);
});

test("a frame that is refused never arrives, and one that was taken outlasts a full queue", () => {
  const pair = new Pair();
  pair.fate = () => undefined;
  expect(pair.sender.send(2, frameOf(300_000))).toBe(false);
  pair.fate = () => (pair.carried.length < 3 ? [1] : undefined);
  expect([400_000, 1].map((size) => pair.sender.send(2, frameOf(size)))).toEqual([true, false]);
  pair.fate = () => [1];
  pair.run(500);
  expect(pair.sizes).toEqual([400_000]);
});

test.for([
  ["refuses", undefined],
  ["loses", []],
] as const)("a network that %s larger pieces soon carries small frames again", ([, fate]) => {
  const pair = new Pair();
  pair.fate = ({ payload }) => (payload.length > 20_000 ? fate && [] : [1]);
  pair.sender.send(2, frameOf(400_000));
  pair.run(3000);
  pair.sender.send(2, frameOf(1));
  pair.run(5);
  expect(pair.sizes).toEqual([1]);
});

test("what waits is limited, and a heartbeat passes a full queue", () => {
  const { sender } = new Pair();
  const frame = frameOf(400_000);
  for (let count = 0; count < 100; count++) sender.send(2, frame);
  expect(sender.queuedBytes(2)).toBeLessThanOrEqual(waitingBytesMax);
  expect([sender.send(2, frame), sender.send(2, raftFrame(heartbeat))]).toEqual([false, true]);
});

test("a frame counts as waiting only with the part that has yet to leave", () => {
  const { sender } = new Pair();
  sender.send(2, frameOf(40_000));
  expect(Math.round(sender.queuedBytes(2) / 1000)).toBe(7);
});

test("tiny frames count for more than their length, so that they cannot fill the memory", () => {
  const { sender } = new Pair();
  sender.send(2, frameOf(400_000));
  const before = sender.queuedBytes(2);
  sender.send(2, frameOf(0));
  expect(sender.queuedBytes(2) - before).toBeGreaterThan(64);
});

test("a result that finds the queue full is left to the network, whose limit may be higher", () => {
  const { sender } = new Pair();
  const frame = frameOf(400_000, "forward-result");
  expect(Array.from({ length: 100 }, () => sender.send(2, frame))).not.toContain(false);
});

test("bytes are in use while they wait, may be repeated, or are with the network", () => {
  const pair = new Pair();
  const port = pair.sender.guard(new OverwritingBuffers());
  const [onSent, waiting] = [vi.fn<() => void>(), new Uint8Array(2000)];
  const inUse = () => [block, waiting].map(({ buffer }) => port.unsent().has(buffer));
  pair.sender.send(2, frameOf(32_752, "snapshot-chunk"), onSent);
  pair.sender.send(2, encodeFrame("forward", [waiting]));
  for (const callback of pair.callbacks.splice(0)) callback();
  expect([inUse(), onSent.mock.calls.length]).toEqual([[true, true], 0]);
  pair.sender.send(2, frameOf(30_000, "snapshot-chunk"), onSent);
  pair.run(50);
  expect([inUse(), onSent.mock.calls.length]).toEqual([[false, false], 1]);
  for (const callback of pair.callbacks) callback();
  expect(onSent).toHaveBeenCalledTimes(2);
});

test("a piece that holds no frame is left for the replica to refuse, and later streams work", () => {
  const pair = new Pair();
  pair.receivers.get(2)?.onFrame(1, decodeFrame(framePiece(9, 1, [block])));
  pair.sender.send(2, frameOf(400_000));
  pair.run(100);
  expect(pair.arrived.map(({ type }) => type)).toEqual(["piece", "snapshot-offer"]);
});

test("a machine counts as answering only while its pieces arrive", async () => {
  const pair = new Pair();
  const receiver = pair.start(2);
  pair.sender.send(2, frameOf(400_000));
  const meanwhile = receiver.answers(1, 300);
  pair.run(300);
  expect([await meanwhile, await receiver.answers(1, 300)]).toEqual([true, false]);
});

test("a new connection drops what waits, even if the loss of the old one was not reported", () => {
  const pair = new Pair();
  pair.sender.send(2, frameOf(400_000));
  pair.receivers.get(1)?.onConnected(2);
  pair.run(1000);
  expect(pair.sizes).toEqual([]);
});

test.for([6000, 11_000])(
  "a wait of %i ms is taken off the timeout of a command, which is not forwarded if none is left",
  (ms) => {
    const pair = new Pair();
    pair.fate = ({ type }) => (type === "piece-receipt" ? [] : [1]);
    const payloads = [5000, 60_000].map((timeoutMs) =>
      encodeFrame(
        "forward",
        encodeForward({ requestId: 1, command: new Uint8Array(1), timeoutMs }),
      ),
    );
    for (const frame of [frameOf(400_000), ...payloads]) pair.sender.send(2, frame);
    pair.run(ms);
    pair.fate = () => [1];
    pair.run(1000);
    const arrived = pair.arrived.slice(1).map(({ payload }) => decodeForward(payload));
    expect(arrived).toMatchObject([{ requestId: 1, command: new Uint8Array(1) }]);
    expect(Math.abs(60_000 - ms - at(arrived, 0).timeoutMs)).toBeLessThan(1000);
  },
);

test("a network that has never carried a piece is given whole frames from then on", () => {
  const pair = new Pair();
  pair.fate = ({ type }) => (type === "piece" ? [] : [1]);
  pair.sender.send(2, frameOf(400_000));
  pair.run(11_000);
  pair.sender.send(2, frameOf(300_000));
  pair.run(5);
  expect(pair.sizes).toEqual([400_000, 300_000]);
});

test.for([
  ["own-frames", true, "piece"],
  ["own-frames", false, "snapshot-offer"],
  ["calls", true, "call"],
  ["calls", false, "call"],
] as const)(
  "a peer that asks for %s, where carriesPieces is %s, is sent %s frames",
  ([announced, carriesPieces, type]) => {
    const pair = new Pair(announced, carriesPieces);
    const types = new Set<FrameType>();
    pair.fate = (frame) => {
      types.add(frame.type);
      return [1];
    };
    pair.sender.send(2, frameOf(400_000));
    pair.run(100);
    expect([...types]).toEqual(type === "piece" ? [type, "piece-receipt"] : [type]);
    expect(crc32c(at(pair.arrived, 0).payload)).toBe(crc32c(block));
  },
);

test("a peer of 0.8.0 that asks for pieces inside raft frames is sent whole frames", () => {
  const pair = new Pair("calls", false);
  pair.hear(encodeFrame("raft", [Uint8Array.of(0x10, 0x02), ...encodeBatch([heartbeat])]));
  pair.sender.send(2, frameOf(400_000));
  pair.run(100);
  expect([pair.carried, pair.sizes]).toEqual([["snapshot-offer"], [400_000]]);
});

test("a call whose piece is cut short is left for the replica to refuse", () => {
  const pair = new Pair("calls", false);
  const { payload } = decodeFrame(framePiece(9, 1, [block.subarray(0, 50)], "calls"));
  pair.receivers.get(2)?.onFrame(1, { type: "call", payload: payload.subarray(0, 30) });
  expect(pair.sizes).toEqual([30]);
});

test("dropAppends keeps the append that has begun to leave, and frames of other types", () => {
  const pair = new Pair();
  const frames = [
    [300_000, "raft"],
    [200_000, "raft"],
    [1, "forward"],
    [100_000, "raft"],
  ] as const;
  for (const [bytes, type] of frames) pair.sender.send(2, frameOf(bytes, type));
  pair.sender.dropAppends(2);
  pair.sender.send(2, frameOf(2));
  pair.run(100);
  expect([pair.sizes, pair.sender.queuedBytes(2), pair.clock.timerCount]).toEqual([
    [300_000, 1, 2],
    0,
    0,
  ]);
});
