/** A program of programs/, and the line that it prints if all is well. */
export interface Trial {
  readonly file: string;
  readonly line: string;
  /** Flags of V8 to run it with. Then it is not run on other engines. */
  readonly v8Flags?: readonly string[];
  /** Whether it runs under `stall-disk.mjs`, which needs Linux. */
  readonly stallsDisk?: true;
}

/** The one that also runs in a browser. */
export const anywhere: Trial = { file: "anywhere.mjs", line: "committed 42, and simulated" };

/** What must work on every runtime. Each gets the words that start another file in the same way. */
export const trials: readonly Trial[] = [
  anywhere,
  { file: "counter.mjs", line: "counted 3 3 3, refused unauthenticated" },
  { file: "store.mjs", line: "grüße süß, aborted true" },
  { file: "required.mjs", line: "refused: not_leader" },
  { file: "command.mjs", line: "read hello, ran locked, metrics 200, exit 0" },
  { file: "ports.mjs", line: "all conform" },
  { file: "https.mjs", line: "200 old, 403 old, 403 old, 200 new, cut off" },
  { file: "busy.mjs", line: "intact: replicas, stores, TLS, TCP, fetch, zlib, files" },
  { file: "etcd.mjs", line: "gRPC 0, value 1, user 200, cut off" },
  { file: "crash.mjs", line: "locked, then kept, and its lock is free" },
  { file: "instances.mjs", line: "formed, refused unauthenticated, ended by SIGTERM SIGTERM" },
  { file: "ends.mjs", line: "left at each end" },
  { file: "idle.mjs", line: "idle, with a steady limit" },
  { file: "small-heap.mjs", line: "busy thrice, and alive", v8Flags: ["--max-old-space-size=48"] },
  { file: "stalled.mjs", line: "heard 5 heartbeats, then written", stallsDisk: true },
];

/** These try the store's thread further, in a stage of their own for each runtime. */
export const threadTrials: readonly Trial[] = [
  { file: "starts.mjs", line: "a thread at each start" },
  { file: "confined.mjs", line: "warned once, and confined" },
  ...[["--max-old-space-size=48", "--max-semi-space-size=1"], ["--max-heap-size=64"]].map(
    (v8Flags) => ({ file: "thread-heap.mjs", line: "busy, and alive", v8Flags }),
  ),
];
