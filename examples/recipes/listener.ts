// A watch that carries on after `compacted`, and waits out an outage, even at its start. It begins
// with a `reset` that has all current keys, and then yields each change once and in order. Whenever
// it may have missed changes, it begins again with another `reset`.
//
// - The changes before a reset are lost. You get only their result, so a key that was put and
//   deleted meanwhile leaves no trace. If each message must be handled, use a queue.
// - Reading a value that is not JSON throws. If people or other programs write these keys, check
//   the entry's `error` first.
// - An instance that is cut off hears nothing, and cannot tell that from keys that do not change.
// - A loop that is always slower than the writers keeps resetting. A longer history helps only with
//   bursts.
import { setTimeout as sleep } from "node:timers/promises";
import { RaftError, type Store } from "quorate";

const TEMPORARY = ["compacted", "unavailable", "deadline_exceeded", "busy"];

export async function* listen(store: Store, prefix: string) {
  for (;;) {
    try {
      const list = store.list(prefix);
      yield { kind: "reset" as const, entries: await list.toArray() };
      // The watch begins at the revision of the list, so no change falls between the two.
      yield* store.watch(prefix, { afterRevision: list.revision });
      return; // The store was closed.
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (error.code === "closed") return;
      if (!TEMPORARY.includes(error.code)) throw error;
      console.error(`the listener for ${prefix} starts again: ${error.message}`);
      await sleep(100);
    }
  }
}
