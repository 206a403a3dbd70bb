// Handles a webhook once, however often it arrives. docs/guides/recipes.md says what this
// guarantees.
//
// - A handler that stops early, for example because its signal has aborted, must throw.
// - If the handler calls another service, pass the event's id as that call's idempotency key.
// - Check that your sender retries after a 503, and for how long. Some senders never do.
// - Every remembered id takes memory in every instance. With many events, shorten `REMEMBER_MS`.
// - The name of a lock has at most 256 bytes, so hash ids that can be longer than about 200.
import type { Store } from "quorate";

const REMEMBER_MS = 7 * 24 * 3_600_000; // longer than the sender keeps retrying

/** Returns the HTTP status for the sender. */
export async function handleOnce(
  store: Store,
  eventId: string,
  handle: (signal: AbortSignal) => Promise<void>,
): Promise<number> {
  const key = `webhooks/${eventId}`;
  try {
    const lock = await store.tryLock(key);
    if (lock === undefined) return 503; // another request has this event, but may still fail
    try {
      if (await store.get(key)) return 200; // a duplicate
      lock.signal.throwIfAborted();
      await handle(lock.signal);
      // If the id were recorded before the work, a crash in between would lose the event.
      await store.put(key, true, { ttlMs: REMEMBER_MS });
      return 200;
    } finally {
      await lock.release();
    }
  } catch (error) {
    console.error(`the event ${eventId} is left to the sender's next attempt:`, error);
    return 503;
  }
}
