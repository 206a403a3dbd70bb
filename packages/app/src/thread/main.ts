// The program of the store's thread. The bundle holds it as a text: see program.ts.
import { type Link, MemberServer, type MemberStart, type RunningMember } from "@quorate/coordinate";
import { discovers, GuestClock, linkToParent, storePlatform } from "@quorate/node";
import { runHere } from "../start/here.ts";
import type { AnyStoreOptions } from "../start/options.ts";
import { remoteTarget } from "./backup.ts";
import { forwardingObserver } from "./observations.ts";
import { serveOverview } from "./overview.ts";
import type { FilesProtocol, HookName, HooksProtocol, ThreadRequest } from "./protocol.ts";

const clock = new GuestClock();
const link = linkToParent();
void new MemberServer(link, clock, start);

async function start(
  request: ThreadRequest,
  { signal, warn, ...offered }: MemberStart,
): Promise<RunningMember> {
  const { applicationId, claimedPath, hooks, observed, programPath } = request;
  const given = {
    ...request.options,
    ...Object.fromEntries(hooks.map((name) => [name, hookOf(link, name)])),
    ...(discovers(request.options) && request.servesBackup && { backup: remoteTarget(link) }),
    observer: forwardingObserver(link, clock, observed),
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
    ...offered,
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the replica checks its options
  const running = await runHere(given as AnyStoreOptions, ports);
  serveOverview(link, running.overview, running.replica);
  link.serve<FilesProtocol>({ currentDirectory: () => running.currentDirectory() });
  return running;
}

/** Returns the function that calls the option `name` on the application's thread. */
function hookOf(to: Link, name: HookName): (...args: unknown[]) => unknown {
  const remote = to.remote<HooksProtocol>();
  if (name === "discover" || name === "mayFound") {
    return (...args) => remote.waitFor("callHook", [name, args]);
  }
  return (...args) => remote.notify("callHook", [name, args]);
}
