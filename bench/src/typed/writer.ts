import { callInLoops } from "../calling.ts";
import type { Task } from "../task-process.ts";

/** Writes one value under one key. */
export type Write = (key: string, value: string) => Promise<unknown>;

/** Returns a call that puts 200 bytes to one of 10,000 keys. */
export function putsThrough(write: Write): () => Promise<unknown> {
  const value = "v".repeat(200);
  let count = 0;
  return () => write(`key-${count++ % 10_000}`, value);
}

/** Returns a call that inserts 1 KiB under a new random key of 32 bytes, as `dqlite-benchmark` does. */
export function rowsThrough(write: Write): () => Promise<unknown> {
  const value = "v".repeat(1024);
  return () => write(crypto.randomUUID().replaceAll("-", ""), value);
}

/** The task in which callers repeat `call`. It answers with the number of calls, and their seconds. */
export function writeTask(call: () => Promise<unknown>): Task {
  return async (clients = 1, ms = 0) => {
    const startMs = performance.now();
    const { length } = await callInLoops(call, { clients, ms });
    return [length, (performance.now() - startMs) / 1000];
  };
}

/** Waits for the first message of a `TaskProcess`, and then does the tasks that `start` makes from it. */
export async function serveTasks<Launch, Name extends string>(
  start: (launch: Launch) => Promise<Record<Name, Task>>,
): Promise<void> {
  process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
  const tasks = await start(await new Promise((resolve) => process.once("message", resolve)));
  process.on("message", ([name, ...given]: [Name, ...number[]]) => {
    void tasks[name](...given).then((answer) => process.send?.({ answer }));
  });
  process.send?.({ answer: [] });
}
