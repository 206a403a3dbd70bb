import type { NodeId } from "@quorate/core";
import type { Network, Peer } from "@quorate/runtime";
import { encodeFrame, frameHeaderBytes } from "@quorate/wire";
import { expect, test } from "vitest";
import { Trace } from "../../engine/trace.ts";
import { FrameNetwork } from "./frame-network.ts";
import type { FrameFate, Link, NetworkDeps } from "./network-deps.ts";
import type { Identity } from "./route.ts";
import { type Life, Timeline } from "./timeline.ts";

/** Three nodes, with everything that they were told, and the fates of the frames that they send. */
class Bench {
  readonly timeline: Timeline = new Timeline(new Trace(undefined));
  readonly told: string[] = [];
  readonly seen: string[] = [];
  readonly fates = new Map<number, FrameFate>();
  readonly lives = new Map<NodeId, Life>();
  readonly networks = new Map<NodeId, Network>();
  readonly network: FrameNetwork;

  constructor({ lookupUs = 0, isNarrow = false } = {}) {
    this.network = new FrameNetwork(this.timeline, this.#host(lookupUs, isNarrow));
  }

  #host(lookupUs: number, isNarrow: boolean): NetworkDeps {
    return {
      ids: [1, 2, 3],
      deadConnectionUs: 1000,
      connectUs: 10,
      lookupUs,
      isNarrow: () => isNarrow,
      delay: () => 100,
      fate: (_, number) => this.fates.get(number),
      sent: () => {},
      happened: (what, { from, to }) => this.seen.push(`${what} ${from}>${to}`),
    };
  }

  /** Starts a node; without `peers`, it knows all nodes. */
  async start(
    id: NodeId,
    incarnation = id,
    peers?: readonly Peer[],
    identity?: Identity,
  ): Promise<void> {
    const life: Life = { node: id, isAlive: true, isPaused: false };
    const network = this.network.network(life, identity);
    if (peers !== undefined) network.setPeers(peers);
    this.lives.set(id, life);
    this.networks.set(id, network);
    await network.open(
      {
        onFrame: (from, { payload }) => this.told.push(`${id}: ${payload.join()} from ${from}`),
        onConnected: (peer) => this.told.push(`${id}: connected ${peer}`),
        onDisconnected: (peer, why) => this.told.push(`${id}: disconnected ${peer}, ${why}`),
        onPeerGone: (peer) => this.seen.push(`${id} misses ${peer}`),
        onRemoved: (by) => this.told.push(`${id}: removed, says ${by}`),
        onPeerSeen: (node) => this.seen.push(`${id} saw ${node.id}`),
      },
      Uint8Array.of(incarnation),
    );
  }

  /** Ends a process; its peers notice after 50 µs. */
  kill(id: NodeId): void {
    const life = this.lives.get(id);
    if (life !== undefined) life.isAlive = false;
    this.network.end(id, 50);
  }

  send(from: NodeId, to: NodeId, ...bytes: readonly number[]): boolean {
    const frame = encodeFrame("raft", [Uint8Array.from(bytes)]);
    return this.networks.get(from)?.send(to, frame) ?? false;
  }

  /** Lets time pass, and returns what nodes were told meanwhile. */
  async pass(us: number): Promise<readonly string[]> {
    this.timeline.add(us, "world", () => {});
    const end = this.timeline.now + us;
    while (this.timeline.now < end) await this.timeline.advance();
    return this.told.splice(0);
  }
}

/** Node `id`, as an entry in a member table. */
function peer(id: NodeId, incarnation?: number): Peer {
  const bytes = incarnation === undefined ? undefined : Uint8Array.of(incarnation);
  return { id, address: "", incarnation: bytes };
}

/** Two connected nodes. */
async function pair(): Promise<Bench> {
  const bench = new Bench();
  await bench.start(1);
  await bench.start(2);
  expect((await bench.pass(20)).toSorted()).toEqual(["1: connected 2", "2: connected 1"]);
  return bench;
}

const route: Link = { from: 1, to: 2 };

test("frames are lost, late and repeated as they are told to be", async () => {
  const bench = await pair();
  bench.fates.set(1, { kind: "lost" });
  bench.fates.set(2, { kind: "late", late: 200 });
  bench.fates.set(3, { kind: "twice", late: 50 });
  for (const byte of [1, 2, 3, 4]) expect(bench.send(1, 2, byte)).toBe(true);
  expect(await bench.pass(101)).toEqual(["2: 3 from 1", "2: 4 from 1"]);
  expect(await bench.pass(100)).toEqual(["2: 3 from 1"]);
  expect(await bench.pass(200)).toEqual(["2: 2 from 1"]);
  for (const what of ["frame-lost", "frame-late", "frame-duplicated", "frame-reordered"]) {
    expect(bench.seen).toContain(`${what} 1>2`);
  }
});

test("a clogged route holds frames back, and lets them go at once", async () => {
  const bench = await pair();
  bench.network.clog(route);
  for (const byte of [1, 2]) bench.send(1, 2, byte);
  bench.send(2, 1, 7);
  expect(await bench.pass(500)).toEqual(["1: 7 from 2"]);
  bench.network.unclog(route);
  expect(await bench.pass(1)).toEqual(["2: 1 from 1", "2: 2 from 1"]);
});

test("a cut route loses frames, both sides notice in the end, and healing connects them", async () => {
  const bench = await pair();
  bench.network.cut([route]);
  bench.send(1, 2, 1);
  bench.send(2, 1, 2);
  expect(await bench.pass(200)).toEqual(["1: 2 from 2"]);
  expect((await bench.pass(1000)).toSorted()).toEqual([
    "1: disconnected 2, the peer fell silent",
    "2: disconnected 1, the peer fell silent",
  ]);
  expect(bench.send(1, 2, 3)).toBe(false);
  bench.network.uncut([route]);
  expect((await bench.pass(20)).toSorted()).toEqual(["1: connected 2", "2: connected 1"]);
});

test("no frame reaches a process that it was not meant for", async () => {
  const bench = await pair();
  bench.send(1, 2, 1);
  bench.kill(2);
  await bench.start(2);
  expect((await bench.pass(200)).toSorted()).toEqual([
    "1: connected 2",
    "1: disconnected 2, the peer has started again",
    "2: connected 1",
  ]);
  // A frame that a process sent before it ended still arrives.
  bench.send(2, 1, 2);
  bench.kill(2);
  expect(await bench.pass(200)).toEqual(["1: disconnected 2, the peer is gone", "1: 2 from 2"]);
});

test("a process that has ended is missed, and so is one that something else refuses to reach", async () => {
  const bench = await pair();
  bench.kill(2);
  expect(await bench.pass(60)).toEqual(["1: disconnected 2, the peer is gone"]);
  expect(bench.seen).toContain("1 misses 2");
  await bench.start(2);
  await bench.pass(20);
  bench.network.reset({ from: 2, to: 1 });
  expect(await bench.pass(20)).toEqual(["2: disconnected 1, connection reset", "2: connected 1"]);
  expect(bench.seen).toContain("2 misses 1");
  // One that is back before its end is noticed was never missed.
  bench.seen.length = 0;
  bench.kill(2);
  await bench.start(2);
  await bench.pass(100);
  expect(bench.seen).not.toContain("1 misses 2");
});

test("a node that comes with another log is refused by those who knew the first", async () => {
  const bench = await pair();
  bench.kill(2);
  await bench.start(2, 99);
  await bench.pass(100);
  expect(bench.seen).toContain("connection-refused 2>1");
  expect(bench.send(2, 1, 1)).toBe(false);
  await bench.start(3);
  await bench.pass(20);
  expect(bench.send(2, 3, 1)).toBe(true);
});

test("a lost disk is told by the table, whether or not the node was met before", async () => {
  const bench = new Bench();
  await bench.start(1, 1, [peer(2, 2)]);
  await bench.start(2, 99);
  await bench.pass(20);
  expect(bench.seen).toContain("connection-refused 2>1");
  expect(bench.send(2, 1, 1)).toBe(false);
  // The group learns of the other log, and admits the node at once.
  bench.networks.get(1)?.setPeers([peer(2, 99)]);
  await bench.pass(20);
  expect(bench.send(2, 1, 1)).toBe(true);
});

test("a removed node lingers, is told, and is told again when it comes back", async () => {
  const bench = await pair();
  bench.networks.get(1)?.setRemoved([2]);
  bench.networks.get(1)?.setPeers([]);
  expect(bench.send(1, 2, 1)).toBe(true);
  expect(bench.send(2, 1, 2)).toBe(true);
  expect((await bench.pass(900)).toSorted()).toEqual(["1: 2 from 2", "2: 1 from 1"]);
  expect((await bench.pass(200)).toSorted()).toEqual([
    "1: disconnected 2, it is no longer a peer",
    "2: disconnected 1, it is no longer a peer",
    "2: removed, says 1",
  ]);
  expect(bench.seen.filter((event) => event.startsWith("connection-refused"))).toEqual([]);
  bench.kill(2);
  await bench.start(2);
  expect(await bench.pass(100)).toEqual(["2: removed, says 1"]);
});

test("a node that is unknown is let in, and left when it is gone", async () => {
  const bench = new Bench();
  await bench.start(1, 1, []);
  await bench.start(2);
  expect(await bench.pass(30)).toEqual(["2: connected 1", "1: connected 2"]);
  expect(bench.seen).toContain("1 saw 2");
  bench.network.reset({ from: 2, to: 1 });
  expect((await bench.pass(30)).toSorted()).toEqual([
    "1: connected 2",
    "1: disconnected 2, the peer closed its connection",
    "2: connected 1",
    "2: disconnected 1, connection reset",
  ]);
  bench.kill(2);
  expect(await bench.pass(100)).toEqual(["1: disconnected 2, the peer is gone"]);
  // No log is expected, so another one is admitted as well.
  await bench.start(2, 99);
  expect(await bench.pass(30)).toEqual(["2: connected 1", "1: connected 2"]);
});

test("a reset connection is made again", async () => {
  const bench = await pair();
  bench.network.reset(route);
  expect(bench.send(1, 2, 1)).toBe(false);
  expect(await bench.pass(20)).toEqual(["1: disconnected 2, connection reset", "1: connected 2"]);
});

test("a paused process is told later, in order", async () => {
  const bench = await pair();
  const life = bench.lives.get(2);
  if (life === undefined) throw new Error("node 2 runs");
  life.isPaused = true;
  for (const byte of [1, 2]) bench.send(1, 2, byte);
  expect(await bench.pass(500)).toEqual([]);
  bench.timeline.resume(life);
  expect(await bench.pass(1)).toEqual(["2: 1 from 1", "2: 2 from 1"]);
});

test("where large packets get lost, nothing arrives until a connection carries small ones", async () => {
  const bench = new Bench({ isNarrow: true });
  await bench.start(1);
  await bench.start(2);
  await bench.pass(20);
  expect(bench.send(1, 2, 1)).toBe(true);
  expect(await bench.pass(200)).toEqual([]);
  expect(bench.seen).toContain("frame-stuck 1>2");
  const told = await bench.pass(2_000_000);
  expect(told).toContain("1: disconnected 2, probe-lost");
  expect(told.at(-1)).toMatch(/: connected /);
  expect(bench.networks.get(1)?.isNarrow?.(2)).toBe(true);
  bench.send(1, 2, 2);
  expect(await bench.pass(200)).toEqual(["2: 2 from 1"]);
});

test("a name that takes longer than an attempt to connect is found by the next", async () => {
  const bench = new Bench({ lookupUs: 1000 });
  await bench.start(1);
  await bench.start(2);
  expect(await bench.pass(900)).toEqual([]);
  expect(bench.seen).toContain("lookup-given-up 1>2");
  expect((await bench.pass(200)).toSorted()).toEqual(["1: connected 2", "2: connected 1"]);
});

/**
 * Starts the replica 7 on computer 1, which looks for the replica 8 at `address`, and that one on
 * computer 2.
 */
async function withAddresses(address: string): Promise<Bench> {
  const bench = new Bench();
  await bench.start(1, 1, [{ id: 8, address, incarnation: undefined }], {
    id: 7,
    address: "a",
    clusterId: "",
  });
  await bench.start(2, 2, [], { id: 8, address: "b", clusterId: "" });
  return bench;
}

test("replicas meet only at an address that one of them knows, and go by their node ids", async () => {
  expect(await (await withAddresses("c")).pass(500)).toEqual([]);
  const bench = await withAddresses("b");
  expect(await bench.pass(500)).toEqual(["1: connected 8", "2: connected 7"]);
  expect([bench.send(1, 2, 5), bench.send(1, 8, 6)]).toEqual([false, true]);
  expect(await bench.pass(500)).toEqual(["2: 6 from 7"]);
});

test("a stranger at the former address of a peer does not end the connection to that peer", async () => {
  const bench = await withAddresses("c");
  bench.networks.get(2)?.setPeers([{ id: 7, address: "a", incarnation: undefined }]);
  expect(await bench.pass(500)).toContain("1: connected 8");
  await bench.start(3, 3, [], { id: 8, address: "c", clusterId: "" });
  expect(await bench.pass(500)).toEqual([]);
});

test("frames on a link with a speed take their turns, and then travel together", async () => {
  const bench = await pair();
  bench.network.setSpeed(route, { bytesPerSecond: 1e6, distanceUs: 5000 });
  const frameUs = frameHeaderBytes + 1;
  for (const byte of [1, 2, 3]) bench.send(1, 2, byte);
  expect(await bench.pass(5101)).toEqual([]);
  for (const byte of [1, 2, 3]) expect(await bench.pass(frameUs)).toEqual([`2: ${byte} from 1`]);
});

test("a link with a speed has a limited queue, which ends with its connection", async () => {
  const bench = await pair();
  bench.network.setSpeed(route, { bytesPerSecond: 2 ** 22, distanceUs: 1e9 });
  const network = bench.networks.get(1);
  const frame = encodeFrame("raft", [new Uint8Array(2 ** 22 - frameHeaderBytes)]);
  let sentCount = 0;
  const accepted = Array.from({ length: 9 }, () => network?.send(2, frame, () => sentCount++));
  expect([accepted.indexOf(false), sentCount]).toEqual([8, 0]);
  await bench.pass(2_500_000);
  expect([network?.queuedBytes?.(2), sentCount]).toEqual([6 * 2 ** 22, 2]);
  bench.network.reset(route);
  await bench.pass(10_000_000);
  expect([network?.queuedBytes?.(2), sentCount]).toEqual([0, 2]);
});
