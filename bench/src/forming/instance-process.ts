import { readFile } from "node:fs/promises";
import type * as Library from "quorate";
import { type ComparedTask, comparedTasks } from "../redis/store-tasks.ts";
import { type ThreadTask, threadTasks } from "../thread/tasks.ts";

/** The first message to a process. */
export interface Launch {
  readonly dataDir: string;
  readonly listen: string;
  readonly secret: string;
  readonly thread?: boolean | undefined;
  /** A file with the addresses of the instances, one a line. */
  readonly listPath: string;
  /** The URL of another build of the package, which it uses instead of this one. */
  readonly library?: string | undefined;
}

/** What a process can be asked to do. */
export type Task = ThreadTask | ComparedTask;

process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
const { library, listPath, ...options } = await new Promise<Launch>((resolve) =>
  process.once("message", resolve),
);
// oxlint-disable-next-line typescript/no-unsafe-assignment -- another build has the same interface
const { openStore }: typeof Library = await import(library ?? "quorate");
const store = await openStore({
  discover: async () => (await readFile(listPath, "utf8")).split("\n").filter(Boolean),
  onError: (error) => error.message.includes("has founded") || console.error(error.message),
  ...options,
});
const tasks = { ...threadTasks(store), ...comparedTasks(store) };
process.on("message", ([name, ...given]: [Task, ...number[]]) => {
  void tasks[name](...given).then((answer) => process.send?.({ answer }));
});
await store.put("ready", true);
process.send?.({ answer: [] });
