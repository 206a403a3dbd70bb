import type { Store } from "@quorate/coordinate";
import type { ConnectStoreOptions } from "./options.ts";

/**
 * Connects to the store of a group, from a process that is not a member of it. Each call goes to
 * any of `endpoints` that can serve it, and each write takes effect once. Connections are made when
 * they are needed, so the group may start later. Rejects with `invalid_options` if an option is
 * wrong.
 *
 * A client sends its writes over several connections, and retries each one by itself. So its writes
 * have no order, unless each is awaited.
 */
export async function connectStore(options: ConnectStoreOptions): Promise<Store> {
  // Members need not load HTTP, nor users of `Client` the store.
  const { httpStore } = await import("./raw.ts");
  return httpStore(options);
}
