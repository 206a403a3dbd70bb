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

/** The options of `openStore` that apply both to a store on disk and to one in memory. */
export interface StoreSettings extends Omit<
  ReplicaSettings,
  "id" | "cluster" | "dataDir" | "stateMachine" | "companion" | "onError"
> {
  /** The node id of this member. It is required if `cluster` is given. @default 1 */
  readonly id?: NodeId | undefined;
  /**
   * The address of each member of the group, as in the options of `startReplica`.
   *
   * @default a group of one member, which opens no port
   */
  readonly cluster?: ReplicaSettings["cluster"] | undefined;
  /**
   * How much history the group keeps for watches and for reads of older revisions. Give every
   * member the same limits.
   */
  readonly history?: Partial<HistoryLimits> | undefined;
  /**
   * The newest format of the store's data that this member agrees to use. Set it during an upgrade
   * to keep the way back open.
   *
   * @default the newest format that this version knows
   */
  readonly formatMax?: number | undefined;
  /**
   * Receives a warning when something makes no progress. Each warning comes once, and says what to
   * do. Also receives the errors of every job that has no `onError` of its own, with `job` naming
   * the job.
   *
   * @default warnings and errors are printed on standard error
   */
  readonly onError?: ((error: Error, job?: JobTrouble) => unknown) | undefined;
}

/**
 * The options of `openStore` for a group with fixed members: those of `startReplica`, and the
 * store's own.
 */
export type OpenStoreOptions = StoreSettings &
  (
    | (Pick<ReplicaSettings, "dataDir"> & { readonly inMemory?: false | undefined })
    | {
        /**
         * Opens a group of one member that writes no files, for tests. Its data is lost when the
         * store is closed.
         */
        readonly inMemory: true;
        readonly dataDir?: undefined;
        readonly cluster?: undefined;
      }
  );

/** The options of `openStore` for a group that forms itself. */
export type InstanceStoreOptions = DiscoverOptions &
  Pick<ReplicaSettings, "dataDir"> &
  Omit<StoreSettings, "join" | keyof DiscoverOptions>;

/** A `Store` in a process that is a member of the group, as `openStore` returns it. */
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

/** The microsecond at which this process began. In containers, its `pid` alone would tell none apart. */
const applicationId = Math.floor(performance.timeOrigin * 1000) + process.pid;

/**
 * Opens a store in this process. The process becomes a member of the group that `cluster` lists or,
 * without `cluster`, the only member of its own group. Calls to the store wait until there is a
 * leader. A group of one lets the program exit once nothing is in progress. Rejects as
 * `startReplica` does.
 *
 * With `discover`, the process is one of any number of instances that form a group by themselves.
 * The promise then resolves once this instance has joined the group and caught up.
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
/**
 * Opens a store in this process, as a member of a group with fixed members. Types that are derived
 * from `openStore`, such as `Parameters<typeof openStore>`, refer to this overload.
 */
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
