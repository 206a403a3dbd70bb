// @module-tag long
import { expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import { DurableLedger, Ledger } from "../ledger.ts";
import { type Machine, toldBy, Trio, turn, Wiretap } from "./trio.ts";

test("the follower's disk alone brings back what was installed", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  trio.hub.rejoin(3);
  await trio.untilEqual(40);
  const left = await trio.crash(3);
  await trio.start(3, left);
  expect(trio.machine(3).commands.length).toBeGreaterThan(30);
  await trio.writeEach(41, 41);
  await trio.untilEqual(41);
  await trio.close();
});

longTest("a part that nobody sends the rest of is removed in the end", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  const tap = new Wiretap(trio);
  tap.copies = ({ frame }) => (frame.type === "snapshot-chunk" && tap.chunkCount > 10 ? 0 : 1);
  trio.hub.rejoin(3);
  await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) === 160);
  trio.hub.isolate(3);
  await trio.run(3900);
  expect(trio.status(3).snapshots.receiving).toBeDefined();
  await trio.run(1100);
  expect(trio.status(3).snapshots.receiving).toBeUndefined();
  const files = (await trio.node(3).memory.list()).filter((name) => name.includes("snap"));
  expect(files).toHaveLength(1);
  await trio.close();
});

longTest(
  "a snapshot that was being sent when a newer one was taken goes with its stream",
  async () => {
    const trio = await Trio.lagging(() => new Ledger(), { snapshotBytesPerSecond: 400 });
    const { memory } = trio.node(1);
    const snapshotCount = async (): Promise<number> =>
      (await memory.list()).filter((name) => name.includes("snap")).length;
    trio.hub.rejoin(3);
    await trio.until(() => (trio.status(1).snapshots.sending[0]?.ackedBytes ?? 0) >= 100);
    await trio.writeEach(41, 60);
    expect(await snapshotCount()).toBe(2);
    trio.hub.isolate(3);
    await trio.until(() => trio.status(1).snapshots.sending.length === 0);
    expect(await snapshotCount()).toBe(1);
    await trio.close();
  },
);

test("a follower without room refuses, and gets the snapshot when it has some", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  const tap = new Wiretap(trio);
  trio.node(3).memory.intercept = ({ kind, name }) =>
    name.includes("snap") && kind === "write" ? "full" : undefined;
  trio.hub.rejoin(3);
  await trio.run(1000);
  expect(toldBy(trio.node(3)).at(-1)).toBe("refused 1 disk_full");
  expect(toldBy(trio.node(1)).at(-1)).toBe("given up 3 disk_full");
  // With a pause between two attempts.
  expect(tap.receipts.filter((text) => text === "disk_full").length).toBeLessThanOrEqual(10);
  expect(tap.receipts.filter((text) => text === "disk_full").length).toBeGreaterThan(3);
  trio.node(3).memory.intercept = undefined;
  await trio.untilEqual(40);
  await trio.close();
});

test("a failed sync of the directory under a received snapshot fails the replica", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  trio.node(3).memory.intercept = ({ kind }) => (kind === "sync-directory" ? "fail" : undefined);
  trio.hub.rejoin(3);
  await trio.until(() => trio.status(3).failure !== undefined);
  expect(toldBy(trio.node(3))).toContain("failed storage_failed");
  await trio.close();
});

test("a damaged snapshot is not sent: another is taken", async () => {
  const trio = await Trio.lagging(() => new Ledger());
  const { memory, components } = trio.node(1);
  const { store } = components;
  const name = (await memory.list()).find((candidate) => candidate.includes("snap"));
  const bytes = memory.readFile(name ?? expect.unreachable());
  const damaged = bytes.slice();
  // In the middle of the content.
  const offset = String.fromCharCode(...bytes).indexOf("command 25");
  damaged[offset] = 0;
  memory.writeFile(name ?? expect.unreachable(), damaged);
  const before = store.newest;
  trio.hub.rejoin(3);
  // The open file of a reader is what it was; the next one finds the damage.
  await trio.untilEqual(40);
  expect(toldBy(trio.node(1))).toContain("given up 3 corrupt");
  expect(store.newest).not.toBe(before);
  await trio.close();
});

test("a follower that lost what it received gets all of it again", async () => {
  for (const newMachine of [() => new Ledger(), () => new DurableLedger()]) {
    const trio = await Trio.lagging<Machine>(newMachine, { snapshotBytesPerSecond: 400 });
    trio.hub.rejoin(3);
    await trio.until(() => (trio.status(3).snapshots.receiving?.receivedBytes ?? 0) >= 150);
    const left = await trio.crash(3);
    await trio.start(3, left);
    await trio.untilEqual(40);
    await trio.close();
  }
});

test("a crash of the follower at any moment of an install loses nothing", async () => {
  for (let at = 1; ; at += sized(5, 1)) {
    const trio = await Trio.lagging(() => new Ledger());
    const { memory } = trio.node(3);
    const before = memory.operationCount;
    const doomed = before + at;
    let isCut = false;
    memory.intercept = ({ number }) => {
      if (number < doomed) return undefined;
      isCut = true;
      return "kill-after";
    };
    trio.hub.rejoin(3);
    const isCaughtUp = (): boolean => trio.machine(3).commands.length === 40;
    await trio.until(() => isCut || isCaughtUp());
    if (!isCut) {
      expect(at).toBeGreaterThan(5);
      await trio.close();
      return;
    }
    // Every other time, what was not synced is there all the same.
    const left = await trio.crash(3, () => at % 2 === 0);
    await trio.start(3, left);
    await trio.writeEach(41, 45);
    await trio.untilEqual(45);
    await trio.close();
  }
});

longTest("closing either end in the midst of a stream leaves nothing running", async () => {
  for (const id of [1, 3]) {
    for (const newMachine of [() => new Ledger(), () => new DurableLedger()]) {
      for (let steps = 1; steps < 10; steps += sized(9, 1)) {
        const trio = await Trio.lagging<Machine>(newMachine, { snapshotBytesPerSecond: 400 });
        trio.hub.rejoin(3);
        await trio.until(() => trio.status(1).snapshots.sending.length === 1);
        await trio.run(steps * 50);
        for (let step = 0; step < steps; step++) await turn(trio);
        const closing = trio.node(id).replica.close();
        await trio.settle();
        await closing;
        const machine = trio.machine(1);
        if (id === 1 && machine instanceof DurableLedger) expect(machine.pinnedCount).toBe(0);
        await trio.close();
      }
    }
  }
});
