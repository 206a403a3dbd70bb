// A replica whose open segment still exists replaces other deleted files with a new snapshot.
import { at, RaftError } from "@quorate/core";
import { explain, innerOf } from "@quorate/runtime";
import type { MemoryDisk } from "@quorate/wal/testing";
import { expect, test, vi } from "vitest";
import type { DeletableDisk } from "../deletable-disk.ts";
import { findingsOf, Scene, segmentsOf, snapshotOf, stateOf } from "./deletion-scene.ts";
import { Ledger } from "../ledger.ts";

/** A group of one with at least two full segments, and the commands that it has acknowledged. */
async function filled(): Promise<[Scene, string[]]> {
  const scene = await Scene.of(1);
  const written = await scene.writeFor(4000, 1, 3000);
  expect(segmentsOf(scene.disk(1)).length).toBeGreaterThan(3);
  return [scene, ["before", ...written]];
}

test.for<[string, (disk: DeletableDisk) => string[]]>([
  ["its snapshot", (disk) => [snapshotOf(disk)]],
  ["its first segment", (disk) => segmentsOf(disk).slice(0, 1)],
  ["its second segment", (disk) => segmentsOf(disk).slice(1, 2)],
  ["all of those", (disk) => [snapshotOf(disk), ...segmentsOf(disk).slice(0, 2)]],
])(
  "a member that loses %s warns for a minute, goes on, and can start again",
  async ([, choose]) => {
    const [scene, earlier] = await filled();
    const [disk, member] = [scene.disk(1), scene.cluster.node(1)];
    const lost = choose(disk);
    disk.delete(...lost);
    const later = await scene.writeFor(4000);
    expect(later).toHaveLength(20);
    expect(findingsOf(member)).toEqual(["warning log_files_missing"]);
    expect(explain(member.replica.status())[0]?.message).toMatch(/was deleted.*goes on/);
    await scene.cluster.run(60_000, 500);
    expect(findingsOf(member)).toEqual([]);
    expect(disk.names.filter((name) => lost.includes(name))).toEqual([]);
    expect(await scene.restart(1)).toEqual([...earlier, ...later]);
    expect(disk.saved).toEqual([]);
  },
);

test("a member closes the hole that a covered segment has left", async () => {
  const [scene, earlier] = await filled();
  await scene.cluster.done(scene.cluster.node(1).replica.snapshot());
  scene.disk(1).delete(at(segmentsOf(scene.disk(1)), 1));
  const later = await scene.writeFor(4000);
  expect(await scene.restart(1)).toEqual([...earlier, ...later]);
});

test.for<[string, (disk: DeletableDisk) => string[]]>([
  ["a segment", (disk) => segmentsOf(disk).slice(1, 2)],
  ["two segments apart", (disk) => [1, 3].map((place) => at(segmentsOf(disk), place))],
  ["a segment and its snapshot", (disk) => [at(segmentsOf(disk), 2), snapshotOf(disk)]],
])(
  "a member that crashes while it mends the loss of %s starts again once its new snapshot is stored",
  async ([, choose]) => {
    const [scene, earlier] = await filled();
    earlier.push(...(await scene.writeFor(2000, 1, 3000)));
    const [{ cluster }, disk] = [scene, scene.disk(1)];
    const { memory } = disk;
    await cluster.run(3000);
    const [old, lost] = [snapshotOf(disk), choose(disk)];
    disk.delete(...lost);
    await memory.syncDirectory();
    const crashes: MemoryDisk[] = [];
    memory.intercept = () => {
      crashes.push(
        memory.afterKill(),
        memory.afterPowerLoss(() => false),
      );
      return undefined;
    };
    await cluster.done(innerOf(cluster.node(1).replica).fileWatch?.check());
    memory.intercept = () => undefined;
    await cluster.stop(1);

    const outcomes = new Set<string>();
    for (const left of crashes) {
      const names = (await left.list()).toSorted();
      const starting = cluster.start(1, left, { stateMachine: new Ledger(), leadsAlone: true });
      if (names.some((name) => name.endsWith(".qsnap") && name !== old)) {
        expect(await cluster.read(await starting)).toEqual(earlier);
        await cluster.stop(1);
        outcomes.add(
          names.some((name) => name < at(lost, 0) && name.endsWith(".wal")) ? "hole" : "rest",
        );
      } else {
        await expect(starting).rejects.toThrow(/^corrupt: .* the segment is missing/);
        expect((await left.list()).toSorted()).toEqual(names);
        outcomes.add("refused");
      }
    }
    expect([...outcomes]).toEqual(["refused", "hole", "rest"]);
  },
);

test("a member that cannot remove the segment before a hole goes on, and can start again", async () => {
  const [scene, earlier] = await filled();
  const [{ cluster }, disk] = [scene, scene.disk(1)];
  await cluster.done(cluster.node(1).replica.snapshot());
  await cluster.run(3000);
  const [first, second = ""] = segmentsOf(disk);
  const remove = disk.remove.bind(disk);
  vi.spyOn(disk, "remove").mockImplementation((name) =>
    name === first ? Promise.reject(new RaftError("storage_failed", "EBUSY")) : remove(name),
  );
  disk.delete(second);
  const later = await scene.writeFor(4000);
  expect(later).toHaveLength(20);
  expect(await scene.restart(1)).toEqual([...earlier, ...later]);
  expect([segmentsOf(disk)[0], disk.saved]).toEqual([first, []]);
});

test("a witness that may not drop its log goes on without its snapshot and its oldest segment", async () => {
  const witness: object = { witness: true, stateMachine: undefined };
  const scene = await Scene.of(3, (id) => (id === 3 ? witness : {}));
  const disk = scene.disk(3);
  await scene.cluster.stop(2);
  await scene.writeFor(6000, 1, 3000);
  expect(segmentsOf(disk).length).toBeGreaterThan(2);
  disk.delete(snapshotOf(disk), at(segmentsOf(disk), 0));
  expect(await scene.writeFor(5000)).toHaveLength(25);
  await scene.cluster.stop(3);
  await scene.cluster.start(3, undefined, { disk, ...witness });
  await scene.cluster.write(scene.cluster.node(1), "after");
});

test.for([
  ["does not need it yet", 0],
  ["needs it for the next write", 12_000],
] as const)("a member goes on if it loses its empty next segment, and %s", async ([, length]) => {
  const scene = await Scene.of(1);
  const disk = scene.disk(1);
  const earlier = await scene.writeFor(4000, 1, 1000);
  await scene.cluster.run(3000);
  expect(segmentsOf(disk)).toHaveLength(3);
  disk.delete(snapshotOf(disk), at(segmentsOf(disk), 0), at(segmentsOf(disk), 2));
  const later = await scene.writeFor(200, 1, length);
  await scene.cluster.run(3000);
  later.push(...(await scene.writeFor(2000, 1, 3000)));
  expect(later).toHaveLength(11);
  expect(await scene.restart(1)).toEqual(["before", ...earlier, ...later]);
  expect(disk.saved).toEqual([]);
});

test("an idle member mends its log when it is closed", async () => {
  const [scene, earlier] = await filled();
  await scene.cluster.done(scene.cluster.node(1).replica.snapshot());
  await scene.cluster.run(3000);
  const lost = snapshotOf(scene.disk(1));
  scene.disk(1).delete(lost, ...segmentsOf(scene.disk(1)).slice(0, 2));
  expect(await scene.restart(1)).toEqual(earlier);
});

test("a group goes on if all its members lose their snapshots, a witness too", async () => {
  const witness = { witness: true, stateMachine: undefined };
  const scene = await Scene.of(3, (id) => (id === 3 ? witness : {}));
  const disks = [1, 2, 3].map((id) => scene.disk(id));
  for (const disk of disks) disk.delete(snapshotOf(disk));
  expect(await scene.writeFor(5000)).toHaveLength(25);
  expect(scene.cluster.nodes.map(stateOf)).toEqual(["running", "running", "running"]);
  expect(disks.map(snapshotOf)).not.toContain("none");
});

test("a leader that misses a segment which a follower needs sends a snapshot", async () => {
  const scene = await Scene.of(3, () => ({ logTailBytes: 1024 }));
  const { cluster } = scene;
  cluster.links.loses = ({ to }) => to === 3;
  const written = await scene.writeFor(4000, 1, 3000);
  await cluster.run(3000);
  scene.disk(1).delete(...segmentsOf(scene.disk(1)).slice(0, 2));
  cluster.links.loses = undefined;
  await cluster.until(() => scene.ledger(3).commands.length > written.length);
  expect([stateOf(cluster.node(1)), scene.ledger(3).restoreCount]).toEqual(["running", 1]);
});

test("a member acknowledges no write until its new snapshot is durable, however long that takes", async () => {
  const scene = await Scene.of(1);
  const { cluster } = scene;
  const member = cluster.node(1);
  const sleep = () => new Promise<void>((done) => cluster.clock.setTimer(20_000, done));
  vi.spyOn(scene.ledger(1).snapshots, "save").mockImplementation(async function* save() {
    for (let count = 0; count < 3; count++) yield sleep().then(() => new Uint8Array(1_100_000));
  });
  scene.disk(1).delete(snapshotOf(scene.disk(1)));
  await scene.writeFor(2600);
  const write = cluster.propose(member, "held", 600_000);
  await cluster.within(61_000, () => write.code === "resolved", 500);
  expect(snapshotOf(scene.disk(1))).not.toBe("none");
});

test.for(["fails", "hangs"])("a member whose new snapshot %s withdraws", async (fault) => {
  const scene = await Scene.of(1);
  const { cluster } = scene;
  const member = cluster.node(1);
  vi.spyOn(scene.ledger(1).snapshots, "save").mockImplementationOnce(async function* save() {
    if (fault === "fails") throw new Error("no way");
    yield new Promise<never>(() => {});
  });
  scene.disk(1).delete(snapshotOf(scene.disk(1)));
  await scene.writeFor(2600);
  const write = cluster.propose(member, "held", 600_000);
  await cluster.within(
    61_000,
    () => innerOf(member.replica).fileWatch?.trouble?.isDeleted === true,
    500,
  );
  await cluster.run(3000, 100);
  expect(write.code).not.toBe("resolved");
});

test("a member withdraws if a lost segment has entries that it has not applied", async () => {
  const scene = await Scene.of(3);
  const { cluster } = scene;
  await cluster.stop(2, 3);
  expect(await scene.writeFor(800, 1, 20_000)).toEqual([]);
  const lost = segmentsOf(scene.disk(1)).slice(1, 2);
  expect(segmentsOf(scene.disk(1)).length).toBeGreaterThan(3);
  scene.disk(1).delete(...lost);
  await cluster.done(innerOf(cluster.node(1).replica).fileWatch?.check());
  expect(stateOf(cluster.node(1))).toBe("failed");
  expect(segmentsOf(scene.disk(1)).filter((name) => lost.includes(name))).toEqual([]);
});

test.for(["fails", "hangs"])(
  "a member does not take its log for mended because the next check %s",
  async (fault) => {
    const scene = await Scene.of(3);
    const [{ cluster }, disk] = [scene, scene.disk(1)];
    await cluster.stop(2, 3);
    await scene.writeFor(800, 1, 20_000);
    await cluster.run(3000);
    cluster.node(1).replica.subscribe(({ kind }) => {
      if (kind !== "snapshot-taken") return;
      if (fault === "hangs") disk.stat = "hangs";
      else vi.spyOn(disk, "list").mockRejectedValue(new RaftError("storage_failed", "EMFILE"));
    });
    disk.delete(at(segmentsOf(disk), 1));
    void innerOf(cluster.node(1).replica).fileWatch?.check();
    await cluster.run(70_000, 500);
    expect(stateOf(cluster.node(1))).toBe("failed");
  },
);
