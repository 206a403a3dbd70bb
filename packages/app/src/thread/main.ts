// The program of the store's thread. The bundle holds it as a text: see program.ts.
import { ignoreError } from "@quorate/core";
import { MemberServer, type MemberStart, type RunningMember } from "@quorate/coordinate";
import { GuestClock, leaveThreadPool, linkToParent, storePlatform } from "@quorate/node";
import type { ReplicaObserver, Timer } from "@quorate/runtime";
import { runHere } from "../start/here.ts";
import type { AnyStoreOptions } from "../start/options.ts";
import { remoteTarget } from "./backup.ts";
import { serveOverview } from "./overview.ts";
import {
  type FilesProtocol,
  type HooksProtocol,
  type Observation,
  observerNames,
  type ObserversProtocol,
  type SentOption,
  type ThreadRequest,
} from "./protocol.ts";

/** How long observations wait for a batch that is sent anyway, in milliseconds. */
const waitMs = 250;

/** How many observations the application may have left unread. Further ones are dropped. */
const unreadCountMax = 100_000;

const clock = new GuestClock();
const link = linkToParent();
void new MemberServer(link, clock, start);

async function start(
  request: ThreadRequest,
  { signal, warn, ...offered }: MemberStart,
): Promise<RunningMember> {
  const { applicationId, claimedPath, options, observed, programPath, proxies } = request;
  const given = {
    ...Object.fromEntries(options.map((option) => [option[0], valueOf(option)])),
    observer: forwardingObserver(observed, "observe"),
    onError: warn,
    signal,
  };
  // The application's thread releases the directory, once it has ended its leases and this thread.
  const claimed =
    claimedPath === undefined ? undefined : { path: claimedPath, release: async () => {} };
  const ports = {
    platform: storePlatform({ clock, warn }),
    warn,
    applicationId,
    claimed,
    programPath,
    proxies,
    ...offered,
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the replica checks its options
  const open = (): ReturnType<typeof runHere> => runHere(given as AnyStoreOptions, ports);
  const running = await leaveThreadPool(clock, "dataDir" in given, open);
  serveOverview(link, running.overview, running.replica);
  link.serve<FilesProtocol>({ currentDirectory: () => running.currentDirectory() });
  link.serve<Pick<ObserversProtocol, "beginObserving">>({
    beginObserving: () => running.observe(forwardingObserver(observerNames, "tellObservers")),
  });
  return running;
}

/** Returns what stands for an option on this thread. */
function valueOf([name, way, value]: SentOption): unknown {
  const remote = link.remote<HooksProtocol>();
  const makers: Record<typeof way, () => unknown> = {
    copied: () => value,
    asked:
      () =>
      (...args: unknown[]) =>
        remote.waitFor("callHook", [name, args]),
    told:
      () =>
      (...args: unknown[]) =>
        remote.notify("callHook", [name, args]),
    target: () => remoteTarget(link),
  };
  return makers[way]();
}

/**
 * Returns an observer with the methods `names`, which passes its calls on to the application's `method`.
 * They travel with other messages, so that they seldom wake an application that is idle.
 */
function forwardingObserver(
  names: readonly (keyof ReplicaObserver)[],
  method: "observe" | "tellObservers",
): ReplicaObserver {
  const remote = link.remote<HooksProtocol & ObserversProtocol>();
  const waiting: Observation[] = [];
  let unreadCount = 0;
  let timer: Timer | undefined;
  const send = (): void => {
    if (waiting.length === 0) return;
    const count = waiting.length;
    const onRead = (): void => void (unreadCount -= count);
    void remote
      .waitFor(method, [waiting.splice(0)])
      .catch(ignoreError)
      .then(onRead);
  };
  const note = (observation: Observation): void => {
    if (unreadCount >= unreadCountMax) return;
    unreadCount += 1;
    waiting.push(observation);
    timer ??= clock.setTimer(waitMs, () => {
      timer = undefined;
      send();
    });
  };
  link.beforeSend(send);
  return Object.fromEntries(
    names.map((name) => [name, (measurement: object) => note([name, measurement])]),
  );
}
