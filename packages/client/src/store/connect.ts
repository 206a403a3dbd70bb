import type { Store } from "@quorate/coordinate";
import type { ConnectStoreOptions } from "./options.ts";

/**
 * The store of a group, for a process that is no member of it. Each call goes to any of `endpoints` that can
 * serve it, and each write takes effect once. Connections are made when they are needed, so the group may
 * start later. Rejects with `invalid_options`.
 */
export async function connectStore(options: ConnectStoreOptions): Promise<Store> {
  // Members need not load HTTP, nor users of `Client` the store.
  const { httpStore } = await import("./raw.ts");
  return httpStore(options);
}
