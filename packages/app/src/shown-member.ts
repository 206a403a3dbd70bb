import { type Relay, setRelay } from "@quorate/client/internal";
import type { Warn } from "@quorate/node";
import type { Replica } from "@quorate/runtime";
import type { GroupOverview } from "@quorate/server/internal";
import type { KvAnswer, KvQuery, StoreMember } from "@quorate/store";

/** What the dashboard shows of a member. */
interface Shown {
  readonly replica: Replica<KvQuery, KvAnswer>;
  readonly overview: GroupOverview;
  readonly warn: Warn;
  readonly stopped: AbortSignal;
}

const overviews = new WeakMap<StoreMember, GroupOverview>();

/** Lets `createDashboard` show the member `store`. HTTP is loaded at the first request. */
export function show(store: StoreMember, { replica, overview, warn, stopped }: Shown): void {
  overviews.set(store, overview);
  let relay: Relay | undefined;
  setRelay(store, async (request) => {
    const { relayTo } = await import("./http.ts");
    relay ??= relayTo(replica, { store, overview, onDefect: warn }, stopped);
    return relay(request);
  });
}

/** The overview that `store` was shown with. */
export function overviewOf(store: StoreMember): GroupOverview | undefined {
  return overviews.get(store);
}
