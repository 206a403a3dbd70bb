// Replaces the pub/sub of Redis with a watch, here for the invalidations of a cache.
// docs/start/coming-from.md says how the two differ.
import { CompactedError, type Store } from "quorate";

// await subscriber.psubscribe("stale:*"); subscriber.on("pmessage", …);
export async function subscribe(store: Store, onMessage: (id: unknown) => void, onGap: () => void) {
  for (;;) {
    try {
      const watch = store.watch("stale/", { only: "put" });
      await watch.ready;
      onGap(); // Messages from before this moment may have been missed.
      for await (const change of watch) onMessage(change.value);
      return; // The store was closed.
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}
