// Runs one consumer for each partition. docs/guides/recipes.md says what this guarantees.
//
// Every instance is a candidate in one election for each partition, with a priority that is a hash
// of its name and the partition. So different instances win different partitions. The store keeps
// each partition's offset, which is the position of the next message to read.
//
// - A new instance takes over the partitions for which it has the highest priority, once the
//   previous call of `consume` has ended. During a rolling deploy, a partition can move more than
//   once.
// - To make `consume` safe to repeat, use the partition and each message's offset as an idempotency
//   key, or guard its writes with `fence`.
// - After a restore, consumers go back to the offsets in the backup.
// - If `consume` throws, it is called with the same offset every second, so put a message aside if
//   it always fails. A call that hangs blocks its partition too, so give your calls timeouts.
import { createHash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { Store } from "quorate";

/** Handles some messages from `offset` on, and returns the next offset. Waits a little if there are none. */
export type Consume = (
  partition: string,
  offset: number,
  signal: AbortSignal,
  fence: number,
) => Promise<number>;

export async function consumePartitions(
  store: Store,
  instance: string,
  partitions: string[],
  consume: Consume,
) {
  async function consumeWhileLeading(partition: string, signal: AbortSignal, fence: number) {
    const key = `offsets/${partition}`;
    while (!signal.aborted) {
      try {
        const saved = await store.get<number>(key);
        const offset = saved?.value ?? 0;
        signal.throwIfAborted();
        const next = await consume(partition, offset, signal, fence);
        if (next === offset) continue;

        // Save the offset only if nobody else has saved one since the `get`, so that it never moves back.
        // The revision 0 means that the key does not exist yet.
        await store.transaction({
          if: [{ key, revision: saved?.revision ?? 0 }],
          // oxlint-disable-next-line unicorn/no-thenable -- not a function
          then: [{ put: key, value: next }],
        });
      } catch (error) {
        if (signal.aborted) return;
        console.error(`partition ${partition} will be tried again:`, error);
        await delay(1000);
      }
    }
  }

  await Promise.all(
    partitions.map((partition) => {
      const priority = createHash("sha256")
        .update(`${instance}/${partition}`)
        .digest()
        .readUInt32BE(0);
      return store.lead(
        `partitions/${partition}`,
        ({ signal, fence }) => consumeWhileLeading(partition, signal, fence),
        { priority },
      );
    }),
  );
}
