import { connectStore } from "@quorate/client";
import { apiErrorOf } from "@quorate/client/internal";
import type { Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { clientOptionsOf, type ClientSettings } from "../shell/client.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";

/** The settings of every command that uses the store. */
export interface StoreSettings extends ClientSettings {
  readonly json: boolean;
}

const statuses = new Map<RaftError["code"], number>([
  ["precondition_failed", exitStatus.unmet],
  ["compacted", exitStatus.refused],
  ["future_revision", exitStatus.refused],
  ["key_not_found", exitStatus.refused],
  ["lease_not_found", exitStatus.refused],
  ["unsupported_version", exitStatus.refused],
]);

/** Calls `call` with the store of the group, which is closed afterwards. */
export async function withStore<T>(
  settings: ClientSettings,
  call: (store: Store<Uint8Array>) => Promise<T>,
): Promise<T> {
  // Commands say in their own words what has failed.
  const store = await connectStore({ ...clientOptionsOf(settings), onError: () => {} });
  try {
    return await call(store.as("bytes"));
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    const status = statuses.get(error.code);
    if (status === undefined || error.outcome === "unknown") throw apiErrorOf(error, "write");
    throw new CommandError(error.message, status);
  } finally {
    await store.close();
  }
}
