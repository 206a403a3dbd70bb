import type { Store } from "quorate";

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

/** The calls that are measured, in this order. Each `get` reads what `put` has written. */
export const calls: readonly Call[] = [
  { name: "put", make: (store, key) => store.put(key, value) },
  { name: "get", make: (store, key) => store.get(key) },
  { name: "local get", make: (store, key) => store.get(key, local), isLocal: true },
];
