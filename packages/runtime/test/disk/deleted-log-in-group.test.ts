// What a member does after the deletion of its log, if other members may have the data.
import { backUpTo, innerOf } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test, vi } from "vitest";
import { ElectionQueue } from "../../src/leadership/election-queue.ts";
import { ElectionTurn } from "../../src/leadership/election-turn.ts";
import { ManualClock } from "../../src/testing/manual-clock.ts";
import { type Member, Watched } from "../cluster.ts";
import type { DeletableDisk } from "../deletable-disk.ts";
import { Scene, stateOf } from "./deletion-scene.ts";
import { DurableLedger } from "../ledger.ts";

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
    void innerOf(scene.cluster.node(2).replica).fileWatch?.check();
    await scene.untilFailed(2);
    for (const id of [1, 2, 3]) expect(await scene.saved(id)).toEqual(["before"]);
  });

  test("gives up its place among the elections of its host", async () => {
    const elections = new ElectionQueue(new ManualClock(), {
      tickMs: 100,
      electionTimeoutTicks: 10,
    });
    const { components } = (await Scene.of(3)).cluster.node(2);
    const turn = new ElectionTurn(components, elections);
    Object.assign(components.leadership, { turn });
    const onTurn = vi.spyOn(turn, "onTurn");
    elections.join(turn);
    components.loop.withdraw();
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
    const { components, raft } = cluster.node(2);
    const kinds = new Set<string>();
    cluster.links.loses = ({ from, kind }) => {
      if (from === 2) kinds.add(kind);
      return false;
    };
    const envelope = { from: 2, to: 1, term: raft.term };
    const acknowledge = (): void =>
      components.network.frameSender.add([
        { kind: "append-entries-response", ...envelope, matchIndex: raft.lastIndex },
      ]);
    acknowledge();
    components.loop.withdraw();
    acknowledge();
    await cluster.run(100);
    expect([...kinds]).toEqual([]);
  });

  test("stays withdrawn whatever becomes of its disk, and while it closes", async () => {
    const { cluster } = await Scene.of(3);
    const member = cluster.node(2);
    const { loop } = member.components;
    expect(loop.maySend()).toBe(true);
    loop.withdraw();
    for (const state of ["full", "running"] as const) {
      loop.onDiskState(state);
      expect([stateOf(member), loop.maySend()]).toEqual([state, false]);
    }
    await cluster.done(member.replica.close());
    expect([stateOf(member), loop.maySend()]).toEqual(["closed", false]);
  });

  test("that is closed just after the deletion leaves no file, if a majority has the data", async () => {
    const scene = await Scene.of(3);
    const { replica } = scene.cluster.node(1);
    scene.disk(1).delete();
    await scene.cluster.done(replica.close());
    expect(replica.status().failure).toContain("A majority of its group has the data");
    expect(scene.disk(1).saved).toEqual([]);
  });

  test("with durable snapshots fails once a majority has the data", async () => {
    const scene = await Scene.of(3, () => ({ stateMachine: new DurableLedger() }));
    scene.disk(1).delete();
    await scene.untilProof(1);
    await scene.untilFailed(1);
    expect(scene.cluster.node(1).replica.status().failure).toContain("A majority of its group");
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
