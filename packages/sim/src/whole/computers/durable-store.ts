import type { LogIndex } from "@quorate/core";
import type { DurableSnapshots, MemorySnapshots, StateMachine } from "@quorate/runtime";
import { digestOf } from "../checkers/one-log.ts";
import type { Life, Microseconds, Timeline } from "../ports/timeline.ts";

/** A saved state, and the index of the entry after which it was saved. */
interface Kept {
  readonly index: LogIndex;
  readonly chunks: readonly Uint8Array[];
}

const nothing: Kept = { index: 0, chunks: [] };

/** What a durable state machine stores on its node. It survives the end of a process. */
export class DurableStore {
  /** The state after the last command that was applied. */
  written: Kept = nothing;
  /** What would survive a power failure now. */
  synced: Kept = nothing;
  /** How many states are pinned. */
  pinCount = 0;

  /** Makes everything that was written durable. */
  sync(): void {
    this.synced = this.written;
  }

  /** The process ended. In a power failure, unsynced data is lost, unless it `survives`. */
  crash(how: "kill" | "power", survives: boolean): void {
    this.pinCount = 0;
    if (how === "kill") return;
    if (survives) this.synced = this.written;
    else this.written = this.synced;
  }
}

/** What a durable state machine needs from its computer. */
export interface DurableDeps {
  readonly store: DurableStore;
  readonly timeline: Timeline;
  readonly life: Life;
  /** How long a sync takes. */
  readonly syncUs: Microseconds;
  /** Makes the `number`-th choice that needs no decision of its own: an integer below `bound`. */
  choose(bound: number, number: number): number;
}

/**
 * Makes a state machine durable: it writes its state after every batch of commands, and syncs it now and
 * then. During a restore, there may be no state at all.
 */
export function durable<Query, Answer>(
  machine: StateMachine<Query, Answer>,
  inner: MemorySnapshots,
  deps: DurableDeps,
): StateMachine<Query, Answer> {
  const { store, life } = deps;
  let count = 0;
  const keep = async (index: LogIndex): Promise<void> => {
    const chunks = await collect(inner.save());
    if (life.isAlive) store.written = { index, chunks };
  };
  return {
    apply: async (entries) => {
      const results = await machine.apply(entries);
      const last = entries.at(-1);
      if (last !== undefined) await keep(last.index);
      if (life.isAlive && deps.choose(4, ++count) === 0) store.sync();
      return results;
    },
    query: (query) => machine.query(query),
    ...digestOf(machine),
    snapshots: durableSnapshots(inner, deps),
  };
}

function durableSnapshots(inner: MemorySnapshots, deps: DurableDeps): DurableSnapshots {
  const { store, timeline, life } = deps;
  let isLoaded = false;
  let restoreCount = 0;
  return {
    kind: "durable",
    appliedIndex: async () => {
      if (!isLoaded) {
        isLoaded = true;
        // What was still in the kernel's caches gets written after all.
        store.sync();
        if (store.synced.chunks.length > 0) await inner.restore(iterate(store.synced.chunks));
        return store.synced.index;
      }
      timeline.add(deps.syncUs, "apply", () => store.sync(), life);
      return store.synced.index;
    },
    pin: async () => {
      // The next apply saves again, and typed state can be read for only one snapshot at a time.
      const saved = await collect(inner.save());
      if (life.isAlive) store.pinCount += 1;
      return {
        chunks: () => iterate(saved),
        release: async () => {
          if (life.isAlive) store.pinCount -= 1;
        },
      };
    },
    restore: async (chunks, index) => {
      isLoaded = true;
      if (life.isAlive && deps.choose(2, 1000 + ++restoreCount) === 0) {
        store.written = nothing;
        store.sync();
      }
      await inner.restore(chunks);
      const saved = await collect(inner.save());
      await new Promise<void>((resolve) => timeline.add(deps.syncUs, "apply", resolve, life));
      if (!life.isAlive) return;
      store.written = { index, chunks: saved };
      store.sync();
    },
  };
}

async function collect(
  chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<readonly Uint8Array[]> {
  const collected: Uint8Array[] = [];
  for await (const chunk of chunks) collected.push(chunk.slice());
  return collected;
}

async function* iterate(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* chunks;
}
