import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { DurableLedger, Ledger } from "../ledger.ts";
import { toldBy, Trio, Wiretap } from "./trio.ts";

test("a follower that the log does not reach back to catches up while writes go on", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  const tap = new Wiretap(trio);
  trio.hub.rejoin(3);
  await trio.writeEach(41, 60);
  await trio.untilEqual(60);
  expect(trio.machine(3).restoreCount).toBeGreaterThan(0);
  expect(toldBy(trio.node(3)).find((text) => text.startsWith("received"))).toBeDefined();
  expect(toldBy(trio.node(1)).some((text) => text.startsWith("sent"))).toBe(true);
  expect(tap.largestChunk).toBe(16);
  expect(tap.inFlightMost).toBeLessThanOrEqual(64);
  await trio.close();
});

test("a stream goes on where it was when the connection broke", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 400 });
  const tap = new Wiretap(trio);
  trio.hub.rejoin(3);
  for (const bytes of [50, 150, 250]) {
    await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) >= bytes);
    trio.hub.isolate(3);
    await trio.run(50);
    trio.hub.rejoin(3);
  }
  await trio.untilEqual(40);
  expect(new Set(tap.offers).size).toBe(1);
  const { contentBytes } = trio.node(3).components.store.newest ?? expect.unreachable();
  expect(tap.chunkBytes).toBeGreaterThanOrEqual(contentBytes);
  expect(tap.chunkBytes).toBeLessThanOrEqual(contentBytes + 3 * 64);
  await trio.close();
});

test("what is lost on the way, or comes twice, is made up for", async () => {
  for (const copies of [0, 2]) {
    for (const type of ["snapshot-offer", "snapshot-chunk", "snapshot-receipt"] as const) {
      const trio = await Trio.lagging(() => new Ledger());
      const tap = new Wiretap(trio);
      let count = 0;
      tap.copies = ({ frame }) => (frame.type === type && count++ % 5 === 0 ? copies : 1);
      trio.hub.rejoin(3);
      await trio.untilEqual(40);
      expect(count).toBeGreaterThan(0);
      expect(toldBy(trio.node(1)).some((text) => text.startsWith("given up"))).toBe(false);
      await trio.close();
    }
  }
});

longTest("the bandwidth of all streams together is limited", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 100 });
  const start = trio.clock.now();
  trio.hub.rejoin(3);
  await trio.untilEqual(40);
  const { contentBytes } = trio.node(3).components.store.newest ?? expect.unreachable();
  // Far slower than a stall, and no stall.
  expect(trio.clock.now() - start).toBeGreaterThan(contentBytes * 10 - 500);
  expect(toldBy(trio.node(1)).some((text) => text.startsWith("given up"))).toBe(false);
  await trio.close();
});

longTest("a stream without progress is given up, told once, and tried again", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotRetryMs: 500 });
  const tap = new Wiretap(trio);
  tap.copies = ({ frame }) => (frame.type === "snapshot-receipt" ? 0 : 1);
  trio.hub.rejoin(3);
  await trio.until(() => tap.offers.length > 0);
  await trio.run(900);
  expect(trio.status(1).snapshots.sending).toHaveLength(1);
  await trio.run(200);
  expect(trio.status(1).snapshots.sending).toEqual([]);
  const givenUp = (): number =>
    toldBy(trio.node(1)).filter((text) => text === "given up 3 snapshot_failed").length;
  expect(givenUp()).toBe(1);
  expect(trio.status(1).progress.find(({ id }) => id === 3)?.kind).toBe("snapshot");
  await trio.until(() => givenUp() === 2);
  tap.copies = () => 1;
  await trio.untilEqual(40);
  await trio.close();
});

test("the next attempt goes on from what the follower has", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  const tap = new Wiretap(trio);
  tap.copies = ({ frame }) => (frame.type === "snapshot-chunk" && tap.chunkCount > 10 ? 0 : 1);
  trio.hub.rejoin(3);
  await trio.until(() => toldBy(trio.node(1)).some((text) => text.startsWith("given up")));
  const received = trio.status(3).snapshots.receiving?.receivedBytes;
  expect(received).toBe(160);
  tap.copies = () => 1;
  tap.chunkBytes = 0;
  await trio.untilEqual(40);
  expect(new Set(tap.offers).size).toBe(2);
  const { contentBytes } = trio.node(3).components.store.newest ?? expect.unreachable();
  expect(tap.chunkBytes).toBe(contentBytes - 160);
  await trio.close();
});

longTest("the log that a stream will need is kept, within a bound", async () => {
  const trio = await Trio.lagging(() => new Ledger(), {
    snapshotBytesPerSecond: 200,
    snapshotKeepBytesMax: 700,
  });
  trio.hub.rejoin(3);
  await trio.until(() => trio.status(1).snapshots.sending.length === 1);
  const [stream] = trio.status(1).snapshots.sending;
  const index = stream?.index ?? expect.unreachable();
  await trio.writeEach(41, 60);
  expect(trio.node(1).components.store.newest?.snapshot.index).toBe(60);
  expect(trio.status(1).firstIndex).toBe(index + 1);
  await trio.writeEach(61, 140);
  // 700 bytes are 25 entries.
  expect(trio.node(1).components.store.newest?.snapshot.index).toBe(140);
  expect(trio.status(1).firstIndex).toBe(140 - 25 + 1);
  await trio.untilEqual(140);
  await trio.close();
});

test("a state machine that is durable by itself is pinned, and streamed", async () => {
  const trio = await Trio.lagging(() => new DurableLedger(), {
    snapshotBytesPerSecond: 400,
    snapshotKeepBytesMax: 1000,
  });
  const tap = new Wiretap(trio);
  expect(trio.node(1).components.store.newest?.external).toBe(true);
  trio.hub.rejoin(3);
  await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) >= 150);
  expect(trio.machine(1).pinnedCount).toBe(1);
  await trio.writeEach(41, 60);
  trio.hub.isolate(3);
  await trio.run(50);
  trio.hub.rejoin(3);
  await trio.untilEqual(60);
  expect(trio.machine(3).restoreCount).toBe(1);
  expect(trio.machine(1).pinnedCount).toBe(0);
  expect(new Set(tap.offers).size).toBe(1);
  expect(tap.offers.length).toBeGreaterThan(1);
  await trio.close();
});

test("a state is pinned for a follower between applies, and never amid one", async () => {
  const trio = await Trio.lagging(() => new DurableLedger(), { snapshotKeepBytesMax: 1000 });
  const machine = trio.machine(1);
  let end = (): void => {};
  machine.applying = new Promise((resolve) => (end = resolve));
  await trio.writeEach(41, 41);
  expect(machine.commands).toHaveLength(41);
  trio.hub.rejoin(3);
  await trio.run(200);
  expect(trio.status(1).snapshots.sending).toMatchObject([{ peer: 3 }]);
  expect(machine.pinnedCount).toBe(0);
  end();
  machine.applying = undefined;
  await trio.untilEqual(41);
  expect(trio.machine(3).restoreCount).toBe(1);
  await trio.close();
});

test("a leader that is deposed stops streaming, and another goes on", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 400 });
  trio.hub.rejoin(3);
  await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) >= 100);
  await trio.done(trio.node(1).replica.transferLeadership(2));
  expect(trio.leader.id).toBe(2);
  expect(trio.status(1).snapshots.sending).toEqual([]);
  await trio.until(() => trio.status(3).snapshots.receiving?.from === 2);
  await trio.untilEqual(40);
  expect(toldBy(trio.node(1)).some((text) => text.startsWith("given up"))).toBe(false);
  expect(toldBy(trio.node(3)).filter((text) => text.startsWith("received"))).toHaveLength(1);
  await trio.close();
});

test("a follower takes no second snapshot while it restores the first", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  let finish = (): void => {};
  trio.machine(3).restoring = new Promise((resolve) => (finish = resolve));
  trio.hub.rejoin(3);
  await trio.until(() => toldBy(trio.node(3)).some((text) => text.startsWith("received")));
  trio.hub.isolate(3);
  await trio.writeEach(41, 80);
  trio.hub.rejoin(3);
  await trio.until(() => toldBy(trio.node(3)).includes("refused 1 busy"));
  finish();
  await trio.untilEqual(80);
  expect(trio.machine(3).restoreCount).toBe(2);
  await trio.close();
});

test("a stream goes on when the core asks again, as long as its snapshot is of use", async () => {
  const trio = await Trio.lagging(() => new Ledger(), {
    snapshotBytesPerSecond: 400,
    snapshotKeepBytesMax: 2000,
  });
  const tap = new Wiretap(trio);
  trio.hub.rejoin(3);
  await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) >= 100);
  await trio.writeEach(41, 60);
  expect(trio.node(1).components.store.newest?.snapshot.index).toBe(60);
  // As if the follower had been heard to need it no more, and then had.
  trio.node(1).raft.reportSnapshot(3, false);
  await trio.untilEqual(60);
  expect(new Set(tap.offers).size).toBe(1);
  expect(trio.machine(3).restoreCount).toBe(1);
  expect(toldBy(trio.node(1)).filter((text) => text.startsWith("sent"))).toEqual(["sent 40 to 3"]);
  await trio.close();
});

test("a stream of no use any more makes room for the newer snapshot", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 400 });
  const tap = new Wiretap(trio);
  trio.hub.rejoin(3);
  await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) >= 100);
  await trio.writeEach(41, 60);
  trio.node(1).raft.reportSnapshot(3, false);
  await trio.untilEqual(60);
  expect(new Set(tap.offers).size).toBe(2);
  expect(trio.machine(3).restoreCount).toBe(1);
  expect(toldBy(trio.node(1)).filter((text) => text.startsWith("sent"))).toEqual(["sent 60 to 3"]);
  expect(toldBy(trio.node(1)).some((text) => text.startsWith("given up"))).toBe(false);
  await trio.close();
});

test("the stream to a node ends when that node is removed", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 400 });
  trio.hub.rejoin(3);
  const { sender } = trio.node(1).components.snapshots;
  await trio.until(() => (trio.status(1).snapshots.sending[0]?.ackedBytes ?? 0) >= 100);
  expect(sender.neededIndex).toBe(40);
  await trio.done(trio.node(1).replica.members.remove(3));
  const tap = new Wiretap(trio);
  await trio.run(500);
  expect(trio.status(1).snapshots.sending).toEqual([]);
  // Only the follower that has everything is left.
  expect(sender.neededIndex).toBe(trio.node(1).raft.lastIndex);
  expect(tap.chunkCount).toBe(0);
  await trio.close();
});

test("what the network has no room for is sent when it has, and costs no bandwidth twice", async () => {
  const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 2000 });
  const tap = new Wiretap(trio);
  trio.links.refuses = (type) => type === "snapshot-chunk";
  trio.hub.rejoin(3);
  await trio.until(() => tap.offers.length > 0);
  await trio.run(900);
  expect(tap.chunkCount).toBe(0);
  const start = trio.clock.now();
  trio.links.refuses = () => false;
  await trio.untilEqual(40);
  expect(tap.offers).toHaveLength(1);
  expect(trio.clock.now() - start).toBeLessThan(400);
  await trio.close();
});

test("a network that never has room is a stall", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  trio.links.refuses = (type) => type === "snapshot-chunk";
  trio.hub.rejoin(3);
  await trio.until(() => toldBy(trio.node(1)).includes("given up 3 snapshot_failed"));
  await trio.close();
});

longTest("waiting for bandwidth is no stall, also if what was waited for is lost", async () => {
  const trio = await Trio.lagging(() => new Ledger(), {
    snapshotBytesPerSecond: 40,
    snapshotChunkBytes: 64,
    snapshotWindowBytes: 64,
  });
  const tap = new Wiretap(trio);
  tap.copies = ({ frame }) => (frame.type === "snapshot-chunk" && tap.chunkCount % 3 === 0 ? 0 : 1);
  trio.hub.rejoin(3);
  await trio.untilEqual(40);
  expect(tap.chunkCount).toBeGreaterThan(7);
  expect(toldBy(trio.node(1)).some((text) => text.startsWith("given up"))).toBe(false);
  await trio.close();
});
