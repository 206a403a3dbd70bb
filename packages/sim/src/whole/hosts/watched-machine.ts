import type { DurableSnapshots, MemorySnapshots, StateMachine } from "@quorate/runtime";

/** Is told that a call of `method` begins. Returns what is called when that call has ended. */
export type CallWatcher = (method: string) => () => unknown;

/** `machine`, whose calls are shown to `watcher`. A pinned state counts as a call until it is released. */
export function watched<Query, Answer>(
  machine: StateMachine<Query, Answer>,
  watcher: CallWatcher,
): StateMachine<Query, Answer> {
  const { snapshots } = machine;
  const digest = machine.digest?.bind(machine);
  return {
    apply: (entries) => during(watcher("apply"), () => machine.apply(entries)),
    query: (query) => during(watcher("query"), () => machine.query(query)),
    ...(digest !== undefined && { digest: () => during(watcher("digest"), digest) }),
    snapshots: snapshots && watchedSnapshots(snapshots, watcher),
  };
}

function watchedSnapshots(
  snapshots: MemorySnapshots | DurableSnapshots,
  watcher: CallWatcher,
): MemorySnapshots | DurableSnapshots {
  if (snapshots.kind === "memory") {
    return {
      kind: "memory",
      save: () => during(watcher("save"), () => snapshots.save()),
      restore: (chunks) => during(watcher("restore"), () => snapshots.restore(chunks)),
    };
  }
  return {
    kind: "durable",
    appliedIndex: () => during(watcher("appliedIndex"), () => snapshots.appliedIndex()),
    restore: (chunks, index) => during(watcher("restore"), () => snapshots.restore(chunks, index)),
    pin: async () => {
      const end = watcher("pin");
      const pinned = await snapshots.pin();
      return { chunks: () => pinned.chunks(), release: () => during(end, () => pinned.release()) };
    },
  };
}

/** Makes `call`, and calls `end` once its result has settled. A synchronous call stays synchronous. */
function during<T>(end: () => unknown, call: () => T): T {
  let result: T | undefined;
  try {
    result = call();
    return result;
  } finally {
    if (result instanceof Promise) void result.then(end, end);
    else end();
  }
}
