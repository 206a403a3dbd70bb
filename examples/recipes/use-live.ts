// Hooks for React that show live queries of typed state.
import { type LiveQueries, liveQuery, type LiveSnapshot, liveStatus } from "quorate/connect";
import { useMemo, useSyncExternalStore } from "react";

/** Follows a query while the component is mounted, as in `useLive(tracker, "list", filter)`. */
export function useLive<
  Client extends { watch(): unknown },
  Name extends keyof LiveQueries<Client> & string,
>(
  client: Client,
  name: Name,
  ...args: LiveQueries<Client>[Name]["args"]
): LiveSnapshot<LiveQueries<Client>[Name]["data"]> {
  // Making a live query sends nothing. Its key stays the same while the arguments are equal.
  const asked = liveQuery(client, name, ...args);
  const { subscribe, getSnapshot } = useMemo(() => asked, [client, asked.key]);
  return useSyncExternalStore(subscribe, getSnapshot, getSnapshot);
}

/** Whether all live queries of the client are current, as for a banner that says "offline". */
export function useIsCurrent(client: { watch(): unknown }): boolean {
  const { subscribe, getSnapshot } = liveStatus(client);
  return useSyncExternalStore(
    subscribe,
    () => getSnapshot().isCurrent,
    () => true,
  );
}
