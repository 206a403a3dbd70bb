import type { Store } from "@quorate/app";

/** A call that users make. */
export interface Call {
  readonly name: string;
  readonly make: (store: Store, key: string) => Promise<unknown>;
  /** Whether a loop of these calls can keep the event loop from turning. */
  readonly isLocal?: boolean;
}

/** 100 bytes as JSON. */
const value = "v".repeat(98);
const local = { consistency: "local" } as const;
/** A limit that refuses no call. */
const generous = { limit: 1e9, windowMs: 60_000 };

/** The calls that are measured, in this order. Each `get` reads what `put` has written. */
export const calls: readonly Call[] = [
  { name: "put", make: (store, key) => store.put(key, value) },
  { name: "increment", make: (store, key) => store.increment(`${key}/count`) },
  { name: "rateLimit", make: (store, key) => store.rateLimit(`${key}/limit`, generous) },
  { name: "get", make: (store, key) => store.get(key) },
  { name: "update", make: (store, key) => store.update<number>(`${key}/sum`, (n = 0) => n + 1) },
  { name: "withLock", make: (store, key) => store.withLock(key, () => {}) },
  { name: "local get", make: (store, key) => store.get(key, local), isLocal: true },
];
