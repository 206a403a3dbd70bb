// What a running replica does once it has proof that somebody has deleted its files.
import { backUpTo, explain } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test, vi } from "vitest";
import { ElectionQueue } from "../src/leadership/election-queue.ts";
import { ElectionTurn } from "../src/leadership/election-turn.ts";
import { ManualClock } from "../src/testing/manual-clock.ts";
import { type Member, Watched } from "./cluster.ts";
import type { DeletableDisk } from "./deletable-disk.ts";
import { findingsOf, Scene, segmentsOf, stateOf } from "./deletion-scene.ts";
import { DurableLedger } from "./ledger.ts";

const snapshotOf = ({ names }: DeletableDisk): string =>
  names.findLast((name) => name.endsWith(".snap")) ?? "none";

describe("the only member", () => {
  test.for<[string, (disk: DeletableDisk) => string[]]>([
    ["its directory", () => []],
    ["its first segment", (disk) => segmentsOf(disk).slice(0, 1)],
    ["its second segment", (disk) => segmentsOf(disk).slice(1, 2)],
    ["its last segment", (disk) => segmentsOf(disk).slice(2)],
    ["its snapshot", (disk) => [snapshotOf(disk)]],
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

  test("saves a state that its state machine keeps by itself", async () => {
    const stateMachine = new DurableLedger();
    const scene = await Scene.of(1, () => ({ stateMachine }));
    scene.disk(1).delete();
    await scene.untilProof(1);
    await scene.untilFailed(1);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
    expect(stateMachine.pinnedCount).toBe(0);
  });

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

describe("a member of three", () => {
  test("saves without waiting for the answers of the others", async () => {
    const scene = await Scene.of(3);
    await scene.cluster.stop(3);
    scene.disk(1).delete();
    await scene.untilProof(1);
    await scene.cluster.run(50);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
  });

  test.for([
    ["were deleted", (disk: DeletableDisk): void => disk.delete()],
    ["cannot be found", (disk: DeletableDisk): void => void (disk.atPath = undefined)],
  ] as const)("does not rely on members whose files %s", async ([, harm]) => {
    const scene = await Scene.of(3);
    scene.disk(1).delete();
    await scene.untilProof(1);
    for (const id of [2, 3]) harm(scene.disk(id));
    await scene.untilFailed(1);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
  });

  test("fails only when the idle members that have lost their files too have saved", async () => {
    const scene = await Scene.of(3);
    for (const id of [1, 2, 3]) scene.disk(id).delete();
    void scene.cluster.node(2).replica.fileWatch?.check();
    await scene.untilFailed(2);
    for (const id of [1, 2, 3]) expect(await scene.saved(id)).toEqual(["before"]);
  });

  test("gives up its place among the elections of its host", async () => {
    const elections = new ElectionQueue(new ManualClock(), {
      tickMs: 100,
      electionTimeoutTicks: 10,
    });
    const { rooms } = (await Scene.of(3)).cluster.node(2);
    const turn = new ElectionTurn(rooms, elections);
    Object.assign(rooms.leadership, { turn });
    const onTurn = vi.spyOn(turn, "onTurn");
    elections.join(turn);
    rooms.loop.withdraw();
    elections.advance();
    expect(onTurn).not.toHaveBeenCalled();
  });

  test("that leads hands over at once, and leaves no file", async () => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    scene.disk(1).delete();
    await scene.untilProof(1);
    await cluster.within(50, () => [2, 3].some((id) => cluster.node(id).raft.role === "leader"));
    await scene.untilFailed(1);
    expect(cluster.node(1).replica.status().failure).toContain(
      "A majority of its group has the data",
    );
    expect(scene.disk(1).saved).toEqual([]);
    await cluster.write(cluster.node(2), "later");
    await cluster.close();
  });

  test.for([1, 2])("neither votes nor acknowledges after the proof: node %i", async (id) => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    const other = cluster.node(3 - id);
    await cluster.stop(3);
    scene.ledger(id).saveFailure = new Error("no way");
    scene.disk(id).delete();
    await scene.untilProof(id);
    await cluster.run(20);
    const sent = new Set<string>();
    cluster.links.loses = ({ from, kind }) => {
      if (from === id) sent.add(kind);
      return false;
    };
    const calls = [cluster.propose(other, "a"), cluster.propose(cluster.node(id), "b")];
    const { term, lastIndex } = cluster.node(id).raft;
    await cluster.run(20_000, 50);
    expect([...sent]).toEqual(["call"]);
    expect(calls.map(({ code }) => code)).not.toContain("resolved");
    expect(cluster.node(id).raft).toMatchObject({ term, lastIndex, role: "follower" });
    expect(other.raft.role).not.toBe("leader");
    expect(stateOf(cluster.node(id))).toBe("running");
  });

  test("drops an acknowledgement that was about to leave when the proof came", async () => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    const { rooms, raft } = cluster.node(2);
    const kinds = new Set<string>();
    cluster.links.loses = ({ from, kind }) => {
      if (from === 2) kinds.add(kind);
      return false;
    };
    const envelope = { from: 2, to: 1, term: raft.term };
    const acknowledge = (): void =>
      rooms.network.frameSender.add([
        { kind: "append-entries-response", ...envelope, matchIndex: raft.lastIndex },
      ]);
    acknowledge();
    rooms.loop.withdraw();
    acknowledge();
    await cluster.run(100);
    expect([...kinds]).toEqual([]);
  });

  test("saves if no majority runs without it", async () => {
    const scene = await Scene.of(3);
    await scene.cluster.stop(3);
    scene.disk(2).delete();
    await scene.untilProof(2, 1);
    await scene.untilFailed(2);
    expect(await scene.saved(2)).toEqual(["before", "after"]);
  });

  test("saves if a majority runs, but lacks what is committed", async () => {
    const scene = await Scene.of(3);
    scene.cluster.links.loses = ({ to, kind }) => to === 3 && kind === "append-entries";
    scene.disk(1).delete();
    await scene.untilProof(1);
    await scene.untilFailed(1);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
  });

  test("that cannot save fails once a majority is back", async () => {
    const scene = await Scene.of(3);
    const { cluster } = scene;
    cluster.links.silence(3);
    scene.ledger(1).saveFailure = new Error("no way");
    scene.disk(1).delete();
    await scene.untilProof(1);
    await cluster.run(10_000, 50);
    expect(stateOf(cluster.node(1))).toBe("running");
    cluster.links.loses = undefined;
    await cluster.until(() => stateOf(cluster.node(1)) === "failed", 50);
  });

  test("is not kept from saving by a backup that waits for a majority", async () => {
    const scene = await Scene.of(3);
    const { replica } = scene.cluster.node(1);
    scene.disk(1).delete();
    await scene.cluster.write(scene.cluster.node(1), "after");
    scene.cluster.links.silence(1);
    const backup = new Watched(backUpTo(replica, new MemoryDisk(), { timeoutMs: 600_000 }));
    await scene.untilFailed(1);
    expect(await scene.saved(1)).toEqual(["before", "after"]);
    expect(backup.code).toBe("closed");
  });

  test("that is a witness fails at once, since it has no state", async () => {
    const witness = { witness: true, stateMachine: undefined };
    const scene = await Scene.of(3, (id) => (id === 3 ? witness : {}));
    scene.disk(3).delete();
    await scene.untilProof(3, 1);
    await scene.cluster.run(10);
    expect(scene.cluster.node(3).replica.status().failure).toContain("It has no state to save");
    await scene.cluster.write(scene.cluster.node(1), "later");
  });
});

test.for([0, 700, 1500])(
  "if all logs are deleted %i ms apart, no acknowledged write is lost",
  async (ms) => {
    const scene = await Scene.of(3);
    const acknowledged = ["before"];
    for (const id of [1, 2, 3]) {
      scene.disk(id).delete();
      acknowledged.push(...(await scene.writeFor(ms, 3)));
    }
    acknowledged.push(...(await scene.writeFor(3000, 3)));
    const ended = (): Member[] => scene.cluster.nodes.filter((node) => stateOf(node) === "failed");
    await scene.cluster.until(() => ended().length === 3, 50);
    const savers = [1, 2, 3].filter((id) => scene.disk(id).saved.length > 0);
    const states = await Promise.all(savers.map((id) => scene.saved(id)));
    const [longest] = states.toSorted((a, b) => b.length - a.length);
    expect(longest).toEqual(expect.arrayContaining(acknowledged));
  },
);
