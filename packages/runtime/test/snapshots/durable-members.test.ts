import type { NodeId } from "@quorate/core";
import { exactlyOnce, openReplica } from "@quorate/runtime";
import { expect, test } from "vitest";
import { componentsOf } from "../components.ts";
import { Database } from "../database.ts";
import { foundingOrJoining, MemoryGroup, replicaOptionsOf } from "../memory-group.ts";

/** A group that node 1 founds, whose snapshots leave nothing of the log that they cover. */
async function newGroup() {
  const databases = new Map<NodeId, Database>();
  const group = new MemoryGroup(
    async (process) => {
      const database = new Database(databases.get(process.id)?.synced);
      databases.set(process.id, database);
      const replica = await openReplica({
        ...replicaOptionsOf(process),
        ...foundingOrJoining(process.id, [1]),
        stateMachine: exactlyOnce(database),
        snapshotTailCount: 0,
        snapshotTailBytes: 0,
        snapshotKeepBytesMax: 0,
      });
      return { replica, database };
    },
    { close: ({ replica }) => replica.close(), statusOf: ({ replica }) => replica.status() },
  );
  await group.start(1);
  await group.untilLed();
  const add = async (id: NodeId): Promise<void> => {
    await group.start(id);
    await group.done(group.leader.replica.members.add({ id, address: "" }));
    await group.run(500);
  };
  return { group, add, databases };
}

test.for([
  [0, "at once"],
  [0, "after a restart"],
  [2, "at once"],
  [2, "after a restart"],
] as const)(
  "a durable state has a snapshot after a change of members: %o",
  async ([count, when]) => {
    const { group, add } = await newGroup();
    let index = 0;
    for (let done = 0; done < count; done++) {
      ({ index } = await group.done(group.leader.replica.propose("a")));
    }
    await add(2);
    await add(3);
    for (const id of [1, 2, 3]) {
      if (when === "after a restart") await group.start(id);
      await group.untilLed();
      await group.run(500);
      expect(await group.done(group.node(id).replica.snapshot())).toMatchObject({ index });
    }
    // The changes that the snapshots do not cover are still in the logs.
    for (const id of [1, 2, 3]) await group.start(id);
    await group.untilLed();
    await add(4);
    for (const { replica, database } of group.nodes) {
      expect(replica.status().confState.voters).toEqual([1, 2, 3, 4]);
      expect(database.contents.commands).toHaveLength(count);
    }
  },
);

test("such a snapshot has the members of its last command, and still shows that a state is lost", async () => {
  const { group, add, databases } = await newGroup();
  await add(2);
  await add(3);
  await group.stop(3);
  await group.done(group.leader.replica.propose("a"));
  await add(4);
  // Node 3 applies the command and the change in one batch.
  const { replica } = await group.start(3);
  await group.until(() => replica.status().confState.voters.length === 4);
  await group.done(replica.snapshot());
  const { confState } = componentsOf(replica).store.newest?.snapshot ?? {};
  expect(confState).toMatchObject({ voters: [1, 2, 3], learners: [] });
  databases.delete(3);
  await expect(group.start(3)).rejects.toThrow("the state was lost");
});
