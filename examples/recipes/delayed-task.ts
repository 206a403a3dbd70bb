// Runs a task once at a later time. docs/guides/recipes.md says what this guarantees.
//
// - Pass `task.id` to the receiver as an idempotency key, or let the handler check in your database
//   whether the work is still needed. That check is also the safe way to cancel a task.
// - A handler that returns counts as finished. If it stops early because its signal has aborted, it
//   must throw, as `signal.throwIfAborted()` does.
// - If `addTask` rejects, the task may have been stored anyway. Call it again with the same time
//   and id, which writes the same key.
// - Call `addTask` before you commit your database's transaction, so that a crash in between leaves
//   a needless task instead of a missing one.
// - Keep each task shorter than 30 seconds. If nothing fails, such a task runs exactly once. A task
//   that hangs holds up the others for at most a minute.
// - After a restore, tasks that were added since the backup are missing, and tasks that were
//   finished since the backup run again.
// - Each task takes three writes, and waits in the memory of every instance. The job records a run
//   every five seconds even if no task is due.
import type { Job, Store } from "quorate";

export interface Task {
  id: string; // unique, such as "remind/order-42"
  data: unknown; // any JSON
}

const RETRY_MS = 5 * 60_000;

// The store sorts keys, and these keys sort by time.
const keyOf = (time: number, id: string) => `tasks/${new Date(time).toISOString()}/${id}`;

export async function addTask(store: Store, time: number, task: Task): Promise<void> {
  // A year after 9999 begins with "+", so its task would sort first, and run at once.
  if (time >= Date.UTC(10_000)) throw new RangeError("the time must be in milliseconds since 1970");
  await store.put(keyOf(time, task.id), task);
}

export function runTasks(
  store: Store,
  handle: (task: Task, signal: AbortSignal) => Promise<void>,
): Job {
  return store.schedule(
    "*/5 * * * * *", // every five seconds
    "tasks",
    async ({ slot, signal }) => {
      const startedAt = Date.now();
      const due = store.list<Task>({ from: "tasks/", to: keyOf(slot + 1, "") });
      for await (const { key, revision, value: task } of due) {
        signal.throwIfAborted();
        // Leave the rest to the next run, so that the timeout does not interrupt a healthy task.
        if (Date.now() - startedAt > 30_000) return;

        // Postpone the task before it runs. Whatever happens to this process, the task then comes back.
        const retryKey = keyOf(slot + RETRY_MS, task.id);
        const { succeeded } = await store.transaction({
          if: [{ key, revision }],
          // oxlint-disable-next-line unicorn/no-thenable -- not a function
          then: [{ delete: key }, { put: retryKey, value: task }],
        });
        if (!succeeded) continue;

        try {
          await handle(task, signal);
          await store.delete(retryKey);
        } catch (error) {
          console.error(`the task ${task.id} will be tried again:`, error);
        }
      }
    },
    { timeoutMs: 60_000 },
  );
}
