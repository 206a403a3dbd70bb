import { assert } from "@quorate/core";
import { openStore, startReplica, type StateMachine } from "@quorate/app";
import { loadTask, skeletonTasks, wavesTask } from "../skeleton/tasks.ts";
import { lockTasks } from "./lock-tasks.ts";
import { bareTasks, storeTasks, type Task } from "./tasks.ts";

const [kind, id, dataDir = "", role, ...addresses] = process.argv.slice(2);
const options = {
  id: Number(id),
  dataDir,
  join: role === "joins",
  cluster: new Map(addresses.map((address, place) => [place + 1, address])),
};
const nothing = new Uint8Array(0);
const stateMachine: StateMachine<never, undefined> = {
  keepsCommands: false,
  apply: (entries) => entries.map(() => nothing),
  query: () => undefined,
  snapshots: { kind: "memory", save: () => [], restore: async () => {} },
};

async function tasksWithoutStore(): Promise<Record<string, Task>> {
  if (kind === "skeleton") return skeletonTasks(options.id, dataDir, addresses);
  const replica = await startReplica({ ...options, stateMachine });
  const propose = (command: Uint8Array): Promise<unknown> => replica.propose(command);
  return { ...bareTasks(replica), load: loadTask(propose), waves: wavesTask(propose) };
}

const store = kind === "store" ? await openStore(options) : undefined;
const tasks = store ? { ...storeTasks(store), ...lockTasks(store) } : await tasksWithoutStore();
tasks["add"] = async (port = 0) => {
  await store?.replica.members.add({ id: 2, address: `127.0.0.1:${port}`, as: "learner" });
  return [];
};
process.on("disconnect", () => process.kill(process.pid));
process.on("message", ([name, ...given]: [string, ...number[]]) => {
  const task = tasks[name];
  assert(task !== undefined, "the task exists");
  void task(...given).then((answer) => process.send?.(answer));
});
process.send?.([]);
