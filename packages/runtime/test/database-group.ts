import type { NodeId } from "@quorate/core";
import { exactlyOnce, openReplica } from "@quorate/runtime";
import { Database } from "./database.ts";
import { MemoryGroup, replicaOptionsOf } from "./memory-group.ts";

/** Starts three replicas with sessions and short logs. Each restarts from what its `Database` has synced. */
export async function startDatabases(seed = 0) {
  const voters = [1, 2, 3];
  const databases = new Map<NodeId, Database>();
  const group = new MemoryGroup(
    async (process, prepare?: (database: Database) => unknown) => {
      const database = new Database(databases.get(process.id)?.synced);
      databases.set(process.id, database);
      prepare?.(database);
      const replica = await openReplica({
        ...replicaOptionsOf(process),
        voters,
        stateMachine: exactlyOnce(database),
        // A crash closes the replica while no time passes.
        handOverTimeoutMs: 0,
        digestEveryCount: 8,
        snapshotEveryCount: 6,
        snapshotTailCount: 0,
        snapshotTailBytes: 0,
        snapshotKeepBytesMax: 0,
      });
      return { id: process.id, replica, database };
    },
    {
      seed,
      stepMs: 50,
      close: ({ replica }) => replica.close(),
      statusOf: ({ replica }) => replica.status(),
    },
  );
  for (const id of voters) await group.start(id);
  await group.untilLed();
  return group;
}

/** The group that `startDatabases` starts. */
export type DatabaseGroup = Awaited<ReturnType<typeof startDatabases>>;
