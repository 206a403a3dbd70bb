import {
  beforeClose,
  hooksOf,
  type Store,
  storeOverMember,
  storeStatusOf,
} from "@quorate/coordinate";
import {
  discovers,
  GuestClock,
  loadSpanHook,
  memberProcesses,
  storePlatform,
  UnfakedClock,
  warnThrough,
} from "@quorate/node";
import type { Replica } from "@quorate/runtime";
import type { KvAnswer, KvQuery, StoreMember, StoreStatus } from "@quorate/store";
import { exitAtFailure, exitPolicyOf, noteOpening } from "./failure-exit.ts";
import { offerMember } from "./measured-member.ts";
import { MemberListener } from "./scripts/listener.ts";
import { afterStandIn } from "./scripts/stand-in.ts";
import { show } from "./shown-member.ts";
import {
  type AnyStoreOptions,
  checkStoreOptions,
  type InstanceStoreOptions,
  type OpenStoreOptions,
  warnOfUnusedSettings,
} from "./start/options.ts";
import { runOnThread, wantsThread, withSecretRead } from "./thread/open.ts";

export type { InstanceStoreOptions, OpenStoreOptions };

/** A `Store` in a process that is a member of the group. */
export interface MemberStore extends Store {
  /** The interface of this store that works with bytes. `createHttpServer` can serve it. */
  readonly raw: StoreMember;
  /** The replica underneath this store, for membership, leadership, snapshots and events. */
  readonly replica: Replica<KvQuery, KvAnswer>;
  /**
   * Returns the revision, the format, and the numbers of keys, leases and watches, as this member
   * knows them.
   */
  status(): StoreStatus;
}

/**
 * Identifies this process by the microsecond at which it began. The `pid` alone is not enough, since
 * it is often the same in every container.
 */
const applicationId = Math.floor(performance.timeOrigin * 1000) + process.pid;

/**
 * Opens a store in this process. The process becomes a member of the group that `cluster` lists or,
 * without `cluster`, the only member of its own group. Calls to the store wait until there is a
 * leader. A group of one lets the program exit once nothing is in progress. Rejects as
 * `startReplica` does.
 *
 * With `discover`, the process is one of any number of instances that form a group by themselves.
 * The promise then resolves once this instance has joined the group and caught up. Its member runs
 * on a thread of its own: see the option `thread`.
 *
 * If a store with `cluster` or `discover` fails for good, the process exits with status 1 after 15
 * seconds, unless the program closes the store by then, or listens with `store.replica.subscribe`.
 *
 * A group of one can grow later. Open its store with `id: 1` and a `cluster`, open each new member
 * with `join: true`, and call `store.replica.members.add({ id, address })`.
 *
 * @example
 * ```ts
 * import { openStore } from "quorate";
 *
 * const store = await openStore({ dataDir: "data" });
 * const { value } = await store.update("starts", (n = 0) => n + 1);
 * console.log(value);
 * await store.close();
 * ```
 */
export async function openStore(
  options: OpenStoreOptions | InstanceStoreOptions,
): Promise<MemberStore> {
  checkStoreOptions(options);
  warnOfUnusedSettings(options);
  if (!discovers(options)) return openMemberStore(options, false);
  return afterStandIn(options.dataDir, options.signal, () => openMemberStore(options, true));
}

/**
 * Opens a store as `openStore` does. If it `isOfService`, its member has a socket for scripts and commands,
 * and runs on a thread of its own unless the options say otherwise.
 */
export async function openMemberStore(
  given: AnyStoreOptions,
  isOfService: boolean,
): Promise<MemberStore> {
  const listener = isOfService ? new MemberListener(given) : undefined;
  let options = listener === undefined ? given : { ...given, onError: listener.warn };
  try {
    const warn = warnThrough(options.onError);
    const isInMemory = "inMemory" in options && options.inMemory === true;
    const platform = storePlatform({
      clock: isInMemory ? new UnfakedClock() : new GuestClock(),
      warn,
    });
    const ports = { platform, warn, applicationId };
    const hasThread = wantsThread(options, isOfService);
    const exitPolicy = exitPolicyOf(isOfService || options.cluster !== undefined);
    const spanHook = options.tracer && (await loadSpanHook(options.tracer, warn));
    noteOpening();
    if (hasThread) options = withSecretRead(options);
    let running = hasThread ? await runOnThread(options, ports) : undefined;
    if (running === undefined) {
      // This thread loads the code of a replica only if it runs the member itself.
      const { runHere } = await import("./start/here.ts");
      running = await runHere(options, ports);
    }
    const { member, replica, ownDirectory, observe } = running;
    const processes =
      ownDirectory === undefined ? undefined : () => memberProcesses(replica, ownDirectory);
    const store = await storeOverMember({ platform, processes }, running);
    // A script reaches its store through a client, which outlasts the member that stands in.
    if (options.isStandIn !== true) exitAtFailure(store, running, exitPolicy);
    show(member, { ...running, warn });
    offerMember(store, { replica, store: member, observe });
    hooksOf(store).place = placeOf(replica);
    if (spanHook !== undefined) hooksOf(store).set("spans", spanHook);
    if (listener !== undefined) {
      await listener.attach(running);
      beforeClose(member, () => listener.close());
    }
    return Object.assign(store, { raw: member, replica, status: () => storeStatusOf(member) });
  } catch (error) {
    await listener?.close();
    throw error;
  }
}

function placeOf(replica: MemberStore["replica"]): () => { readonly clusterId: string } {
  let clusterId: string | undefined;
  return () => ({ clusterId: (clusterId ??= replica.status().clusterId) });
}
