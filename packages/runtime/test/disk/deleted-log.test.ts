// What the only member of a group does once somebody has deleted files without which it cannot go on.
import { RaftError } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { describe, expect, test, vi } from "vitest";
import { Watched } from "../cluster.ts";
import type { DeletableDisk } from "../deletable-disk.ts";
import { findingsOf, Scene, segmentsOf, snapshotOf, stateOf } from "./deletion-scene.ts";
import { DurableLedger } from "../ledger.ts";

describe("the only member", () => {
  test.for<[string, (disk: DeletableDisk) => string[]]>([
    ["its directory", () => []],
    ["its open segment", (disk) => segmentsOf(disk).slice(1, 2)],
  ])("saves all that it has acknowledged, and fails, if it loses %s", async ([, choose]) => {
    const scene = await Scene.of(1);
    const earlier = await scene.writeFor(4000, 1, 1000);
    expect(segmentsOf(scene.disk(1))).toHaveLength(3);
    scene.disk(1).delete(...choose(scene.disk(1)));
    const later = await scene.writeFor(2600);
    await scene.untilFailed(1);
    expect(scene.cluster.node(1).replica.status().failure).toMatch(
      /^storage_failed: .* was deleted\. Its state up to entry \d+ is saved in saved-1$/,
    );
    expect(await scene.saved(1)).toEqual(["before", ...earlier, ...later]);
    await scene.cluster.close();
  });

  test("saves its state if it needs a new segment before it has checked its files", async () => {
    const scene = await Scene.of(1);
    scene.disk(1).delete();
    const later = await scene.writeFor(800, 1, 6000);
    expect(await scene.saved(1)).toEqual(["before", ...later]);
    await scene.untilFailed(1);
  });

  test.for<[string, (disk: DeletableDisk) => string[]]>([
    ["its directory", () => []],
    ["its snapshot", (disk) => [snapshotOf(disk)]],
  ])(
    "with durable snapshots saves nothing, and stays until it is closed, if it loses %s",
    async ([, choose]) => {
      const stateMachine = new DurableLedger();
      const pin = vi.spyOn(stateMachine.snapshots, "pin");
      const scene = await Scene.of(1, () => ({ stateMachine }));
      const { cluster } = scene;
      const member = cluster.node(1);
      scene.disk(1).delete(...choose(scene.disk(1)));
      await scene.untilProof(1);
      await cluster.run(60_000, 500);
      expect([stateOf(member), ...findingsOf(member)]).toEqual([
        "running",
        "error log_files_missing",
      ]);
      expect(explain(member.replica.status())[0]?.remedy).toContain("local reads");
      expect(await cluster.read(member, { consistency: "local" })).toEqual(["before", "after"]);
      await cluster.done(member.replica.close());
      expect(member.replica.status().failure).toContain("has saved nothing");
      expect([scene.disk(1).saved, pin.mock.calls]).toEqual([[], []]);
    },
  );

  test.for<[string, (scene: Scene) => Promise<unknown>]>([
    [
      "is asked for a snapshot",
      async ({ cluster }) => new Watched(cluster.node(1).replica.snapshot()),
    ],
    ["needs a new segment", (scene) => scene.writeFor(800, 1, 6000)],
    ["is closed", ({ cluster }) => cluster.done(cluster.node(1).replica.close())],
  ])("saves without proof of the deletion, if it %s", async ([, end]) => {
    const scene = await Scene.of(1);
    scene.disk(1).stat = "counts one";
    scene.disk(1).delete();
    const later = await scene.writeFor(4000);
    expect(findingsOf(scene.cluster.node(1))).toEqual(["warning log_files_missing"]);
    await end(scene);
    await scene.untilFailed(1);
    expect(scene.cluster.node(1).replica.status().failure).toMatch(/deleted or moved.*is saved in/);
    expect(await scene.saved(1)).toEqual(scene.ledger(1).commands);
    expect(scene.ledger(1).commands).toEqual(expect.arrayContaining(["before", ...later]));
  });

  test.for([
    [true, /was deleted\. Its state .* is saved in saved-1$/],
    [false, /^storage_failed: .*ESTALE/],
  ] as const)(
    "looks for its files after any failure of the disk: deleted is %s",
    async ([isDeleted, text]) => {
      const scene = await Scene.of(1);
      const { cluster } = scene;
      const member = cluster.node(1);
      if (isDeleted) scene.disk(1).delete();
      member.components.loop.onStorageFailed(new RaftError("storage_failed", "ESTALE"));
      const write = cluster.propose(member, "late");
      await cluster.done(member.replica.close());
      expect(member.replica.status().failure).toMatch(text);
      expect([write.code, member.raft.lastIndex]).toEqual([
        expect.not.stringMatching("resolved"),
        member.raft.commitIndex,
      ]);
    },
  );

  test("saves if it is closed just after the deletion, and takes no call meanwhile", async () => {
    const scene = await Scene.of(1);
    const { cluster } = scene;
    const member = cluster.node(1);
    scene.disk(1).delete();
    const closing = member.replica.close();
    const write = cluster.propose(member, "late");
    await cluster.done(closing);
    expect(member.replica.status().failure).toMatch(/was deleted\. .* is saved in saved-1$/);
    expect([write.code, await scene.saved(1)]).toEqual(["closed", ["before"]]);
  });

  test.for(["finds more space", "is closed"])(
    "leaves space for others, until it %s",
    async (end) => {
      const scene = await Scene.of(1);
      const { cluster } = scene;
      const { replica } = cluster.node(1);
      const disk = scene.disk(1);
      scene.ledger(1).commands.push("x".repeat(600_000));
      disk.saveCapacityBytes = 700_000;
      disk.delete();
      await scene.untilProof(1);
      await cluster.run(5000, 100);
      expect([replica.status().state, disk.saved]).toEqual(["running", []]);
      expect(explain(replica.status())[0]?.message).toContain("too little free space");
      if (end === "is closed") await cluster.done(replica.close());
      else disk.saveCapacityBytes = 1_400_000;
      await scene.untilFailed(1);
      expect(await scene.saved(1)).toHaveLength(3);
    },
  );

  test("saves the commands that were still being applied, and acknowledges none of them", async () => {
    const scene = await Scene.of(1);
    const { cluster } = scene;
    const member = cluster.node(1);
    let release = (): void => {};
    scene.ledger(1).applying = new Promise((resolve) => (release = resolve));
    scene.disk(1).delete();
    const calls = [cluster.propose(member, "a", 60_000)];
    await cluster.run(100);
    calls.push(cluster.propose(member, "b", 60_000));
    await cluster.run(5000);
    release();
    await scene.untilFailed(1);
    expect(await scene.saved(1)).toEqual(["before", "a", "b"]);
    expect(calls.map(({ code }) => code)).toEqual(["storage_failed", "storage_failed"]);
  });

  test("stays while it cannot save, answers only local reads, and saves once it can", async () => {
    const scene = await Scene.of(1);
    const { cluster } = scene;
    const member = cluster.node(1);
    scene.ledger(1).saveFailure = new Error("no way");
    scene.disk(1).delete();
    await scene.untilProof(1);
    const [write, read] = [cluster.propose(member, "refused"), cluster.ask(member)];
    await cluster.run(60_000, 100);
    expect([stateOf(member), write.code, read.code]).toEqual([
      "running",
      "unavailable",
      "unavailable",
    ]);
    expect(findingsOf(member)).toEqual(["error log_files_missing"]);
    expect(explain(member.replica.status())[0]?.message).toMatch(/cannot save its state.*no way/);
    expect(await cluster.read(member, { consistency: "local" })).toEqual(["before", "after"]);

    scene.ledger(1).saveFailure = undefined;
    await cluster.until(() => stateOf(member) === "failed", 100);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
  });

  test.for([
    [undefined, /is saved in saved-1$/],
    [new Error("no way"), /closed before it could save its state.*no way/],
  ] as const)(
    "tries once more when it is closed, and says how that went",
    async ([error, text]) => {
      const scene = await Scene.of(1);
      const { replica } = scene.cluster.node(1);
      scene.ledger(1).saveFailure = new Error("not yet");
      scene.disk(1).delete();
      await scene.untilProof(1);
      await scene.cluster.run(100);
      scene.ledger(1).saveFailure = error;
      await scene.cluster.done(replica.close());
      expect(replica.status().failure).toMatch(text);
    },
  );

  test("saves again if the deletion takes the saved file too", async () => {
    const scene = await Scene.of(1);
    const disk = scene.disk(1);
    disk.delete();
    await scene.untilProof(1);
    await scene.cluster.run(500);
    expect(disk.saved.splice(0)).toHaveLength(1);
    await scene.untilFailed(1);
    expect(scene.cluster.node(1).replica.status().failure).toMatch(/is saved in saved-2$/);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
  });

  test.for([
    ["waits for its turn", 100_000, 0, /is saved in saved-1$/],
    ["is slow", 0, 40_000, /is saved in saved-1$/],
    ["hangs", 0, 1_000_000, /closed before it could save its state: .*no progress for 60 s/],
  ] as const)("is closed during a save that %s", async ([, turnMs, pieceMs, text]) => {
    const scene = await Scene.of(1);
    const { cluster } = scene;
    const { replica } = cluster.node(1);
    const sleep = (ms: number) => new Promise<void>((done) => cluster.clock.setTimer(ms, done));
    vi.spyOn(scene.ledger(1).snapshots, "save").mockImplementation(async function* save() {
      for (let count = 0; count < 3; count++) {
        yield sleep(pieceMs).then(() => new Uint8Array(300_000));
      }
    });
    scene.disk(1).turn = sleep(turnMs);
    scene.disk(1).delete();
    await scene.untilProof(1);
    const closing = new Watched(replica.close());
    await cluster.within(130_000, () => closing.code === "resolved", 500);
    expect(replica.status().failure).toMatch(text);
  });
});
