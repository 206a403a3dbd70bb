// The program of the store's thread. The bundle holds it as a text: see program.ts.
import { type Link, MemberServer, type MemberStart, type RunningMember } from "@quorate/coordinate";
import { GuestClock, linkToParent, storePlatform } from "@quorate/node";
import { runHere } from "../start/here.ts";
import type { AnyStoreOptions } from "../start/options.ts";
import { remoteTarget } from "./backup.ts";
import { forwardingObserver } from "./observations.ts";
import { serveOverview } from "./overview.ts";
import type { FilesProtocol, HooksProtocol, SentOption, ThreadRequest } from "./protocol.ts";

const clock = new GuestClock();
const link = linkToParent();
void new MemberServer(link, clock, start);

async function start(
  request: ThreadRequest,
  { signal, warn, ...offered }: MemberStart,
): Promise<RunningMember> {
  const { applicationId, claimedPath, options, observed, programPath } = request;
  const given = {
    ...Object.fromEntries(options.map((option) => [option[0], valueOf(link, option)])),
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

/** Returns what stands for an option on this thread. */
function valueOf(to: Link, [name, way, value]: SentOption): unknown {
  const remote = to.remote<HooksProtocol>();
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
    target: () => remoteTarget(to),
  };
  return makers[way]();
}
