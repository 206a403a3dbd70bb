import { startReplica } from "quorate";
import { replicatedSqlite } from "quorate/sqlite";
import type { MemberLaunch } from "../typed/members.ts";
import { rowsThrough, serveTasks, writeTask } from "../typed/writer.ts";
import { createTable } from "./table.ts";

const model = replicatedSqlite({
  schema: [createTable],
  commands: {
    insert(db, key: string, value: string) {
      db.run`INSERT OR REPLACE INTO model (key, value) VALUES (${key}, ${value})`;
    },
  },
});

await serveTasks(async (launch: MemberLaunch) => {
  const replica = await startReplica({ ...launch, stateMachine: model });
  return {
    leads: async () => [Number(replica.status().role === "leader")],
    write: writeTask(rowsThrough(model.on(replica).insert)),
  };
});
