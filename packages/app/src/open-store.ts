import type { JobTrouble, Store } from "@quorate/coordinate";
import { checkFlag, type NodeId, RaftError, shown } from "@quorate/core";
import {
  type DiscoverOptions,
  discovers,
  GuestClock,
  machineUptime,
  memberProcesses,
  startGuest,
  startInstance,
  type StartOptions,
  storeObjectBytesMax,
  storeWith,
  UnfakedClock,
  warnThrough,
  watchJobs,
} from "@quorate/node";
import { checkWanted, type Clock, lifeOf, type Replica } from "@quorate/runtime";
import { GroupOverview } from "@quorate/server/internal";
import {
  Activities,
  type HistoryLimits,
  type KvAnswer,
  type KvQuery,
  StoreMember,
  type StoreStatus,
} from "@quorate/store";
import { startAlone } from "./alone.ts";
import { show } from "./shown-member.ts";

type ReplicaSettings = StartOptions<KvQuery, KvAnswer>;

/** The options of `openStore`, wherever its data is. */
export interface StoreSettings extends Omit<
  ReplicaSettings,
  "id" | "cluster" | "dataDir" | "stateMachine" | "companion" | "onError"
> {
  /** The id of this member, which `cluster` needs. @default 1 */
  readonly id?: NodeId | undefined;
  /** The address of each member, as for `startReplica`. @default a group of one that opens no port */
  readonly cluster?: ReplicaSettings["cluster"] | undefined;
  /** How much history the group keeps for watches and older reads; the same on every member. */
  readonly history?: Partial<HistoryLimits> | undefined;
  /** The newest format that this member agrees to, during an upgrade. @default the newest that it knows */
  readonly formatMax?: number | undefined;
  /**
   * Told what makes no progress, once, with the remedy, and the errors of each `job` that has no `onError`.
   *
   * @default they are printed on standard error
   */
  readonly onError?: ((error: Error, job?: JobTrouble) => unknown) | undefined;
}

/** The options of `openStore`: those of `startReplica`, and the store's own. */
export type OpenStoreOptions = StoreSettings &
  (
    | (Pick<ReplicaSettings, "dataDir"> & { readonly inMemory?: false | undefined })
    | {
        /** For tests: a group of one without files, whose data is gone once it is closed. */
        readonly inMemory: true;
        readonly dataDir?: undefined;
        readonly cluster?: undefined;
      }
  );

/** The options of `openStore` for a group that forms itself. */
export type InstanceStoreOptions = DiscoverOptions &
  Pick<ReplicaSettings, "dataDir"> &
  Omit<StoreSettings, "join" | keyof DiscoverOptions>;

/** The store of a member of the group. */
export interface MemberStore extends Store {
  /** The same store in terms of bytes, which `createHttpServer` can serve. */
  readonly raw: StoreMember;
  /** For members, leadership, snapshots and events. */
  readonly replica: Replica<KvQuery, KvAnswer>;
  /** The revision, the numbers of keys, leases and watches, and the format, as this member knows them. */
  status(): StoreStatus;
}

/** The microsecond at which this process began. In containers, its `pid` alone would tell none apart. */
const applicationId = Math.floor(performance.timeOrigin * 1000) + process.pid;

/**
 * Opens a store in this process: a member of `cluster`, or without that a group of one. Calls wait for a
 * leader. A group of one lets the program end once nothing is under way. Rejects as `startReplica` does.
 *
 * With `discover`, it is one of any number of instances that form a group by themselves, and resolves once it
 * has joined and caught up.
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
export function openStore(options: OpenStoreOptions | InstanceStoreOptions): Promise<MemberStore>;
/** The same for a fixed member. Types that are derived from this function are those of this form. */
export function openStore(options: OpenStoreOptions): Promise<MemberStore>;
export async function openStore(
  options: OpenStoreOptions | InstanceStoreOptions,
): Promise<MemberStore> {
  const problem = problemOf(options);
  if (problem !== undefined) throw new RaftError("invalid_options", problem);
  const { history, formatMax, callTimeoutMs, isMemoryFull } = options;
  const warn = warnThrough(options.onError);
  const clock = isInMemory(options) ? new UnfakedClock() : new GuestClock();
  const activities = new Activities(clock);
  const member = new StoreMember({
    clock,
    uptime: machineUptime(),
    history,
    formatMax,
    callTimeoutMs,
    application: { id: applicationId, activities },
    warn,
  });
  const objectBytesMax = storeObjectBytesMax();
  const stopping = new AbortController();
  const stop = (): void => {
    member.companion.stop();
    stopping.abort();
  };
  const overview = new GroupOverview(clock);
  const settings = {
    leadsAlone: options.leadsAlone ?? true,
    isMemoryFull: isMemoryFull ?? (() => member.machine.objectBytes > objectBytesMax),
    stateMachine: member.stateMachine,
    companion: overview.companion({ ...member.companion, stop }),
    observer: overview.observer(options.observer),
  };
  try {
    const { replica, dataDir, isAlone } = await start(options, settings, clock);
    // The member knows only the replica within, which does not release the directory.
    const leave = member.close.bind(member);
    member.close = async () => {
      await leave();
      await replica.close();
    };
    if ((isAlone || discovers(options)) && formatMax !== 1) {
      // So that its status and local reads are current, also in a group that was just founded. If it cannot
      // serve, its calls will say why.
      const consistency = isAlone ? "linearizable" : "local";
      await member.range({ key: "\0" }, { consistency, signal: options.signal }).catch(() => {});
      checkWanted(options.signal);
    }
    show(member, { replica, overview, warn, stopped: stopping.signal });
    const parts = {
      clock,
      hold: activities.hold,
      warn,
      stopped: stopping.signal,
      instance: lifeOf(replica),
      ...(dataDir === undefined ? {} : { processes: await memberProcesses(replica, dataDir) }),
    };
    watchJobs(member, replica, warn, stopping.signal, clock);
    return Object.assign(storeWith(member, parts), {
      raw: member,
      replica,
      status: () => member.status(),
    });
  } catch (error) {
    await member.close();
    throw error;
  }
}

/** The replica of a store, and the directory that it has locked. */
interface Started {
  readonly replica: Replica<KvQuery, KvAnswer>;
  readonly dataDir: string | undefined;
  readonly isAlone: boolean;
}

async function start(
  options: OpenStoreOptions | InstanceStoreOptions,
  own: Pick<
    ReplicaSettings,
    "stateMachine" | "companion" | "observer" | "isMemoryFull" | "leadsAlone"
  >,
  clock: Clock,
): Promise<Started> {
  if (discovers(options)) {
    const { instance, dataDir } = await startInstance({ ...options, ...own });
    // The folder of a local process may pass to another while both run, so it proves nobody gone.
    const kept = options.discover === "local" ? undefined : dataDir;
    return { replica: await instance.joined, dataDir: kept, isAlone: false };
  }
  const { id = 1, cluster, dataDir } = options;
  const settings = { ...options, ...own, id };
  const replica = await (cluster === undefined
    ? startAlone(dataDir, settings, clock)
    : startGuest({ ...settings, cluster, dataDir }));
  return { replica, dataDir, isAlone: cluster === undefined };
}

function isInMemory(options: OpenStoreOptions | InstanceStoreOptions): boolean {
  return "inMemory" in options && options.inMemory === true;
}

function problemOf(options: Partial<Record<keyof OpenStoreOptions, unknown>>): string | undefined {
  if (typeof options !== "object" || options === null) {
    return `options must be an object, such as { dataDir: "data" }: got ${shown(options)}`;
  }
  const { id, cluster, dataDir, inMemory } = options;
  if (inMemory === true) {
    if (dataDir !== undefined) return "give dataDir or inMemory, not both";
    if (cluster !== undefined || discovers(options)) {
      return "a member of a cluster must remember its votes: give dataDir, not inMemory";
    }
  } else if (typeof dataDir !== "string" || dataDir === "") {
    checkFlag("inMemory", inMemory ?? false);
    return `dataDir must name a directory, unless a test says inMemory: true: got ${shown(dataDir)}`;
  }
  if (cluster !== undefined && id === undefined) {
    return "id must say which member of cluster this is";
  }
  return "stateMachine" in options
    ? "a store has its own stateMachine: use startReplica for yours"
    : undefined;
}
