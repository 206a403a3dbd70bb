import {
  assembleStore,
  type JobTrouble,
  type StartedReplica,
  type Store,
  type StoreProgram,
} from "@quorate/coordinate";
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
  storePlatform,
  UnfakedClock,
  warnThrough,
} from "@quorate/node";
import type { Clock, Replica } from "@quorate/runtime";
import { GroupOverview } from "@quorate/server/internal";
import type { HistoryLimits, KvAnswer, KvQuery, StoreMember, StoreStatus } from "@quorate/store";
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
  const { history, formatMax, callTimeoutMs, signal } = options;
  const warn = warnThrough(options.onError);
  const clock = isInMemory(options) ? new UnfakedClock() : new GuestClock();
  const overview = new GroupOverview(clock);
  const ports = {
    platform: storePlatform({ clock, warn }),
    applicationId,
    uptime: machineUptime(),
    objectBytesMax: storeObjectBytesMax(),
    history,
    formatMax,
    callTimeoutMs,
    signal,
  };
  const { store, member, replica, stopped } = await assembleStore(ports, (program) =>
    start(options, clock, {
      stateMachine: program.stateMachine,
      companion: overview.companion(program.companion),
      observer: overview.observer(options.observer),
      leadsAlone: options.leadsAlone ?? program.leadsAlone,
      isMemoryFull: options.isMemoryFull ?? program.isMemoryFull,
    }),
  );
  show(member, { replica, overview, warn, stopped });
  return Object.assign(store, { raw: member, replica, status: () => member.status() });
}

/** Starts the kind of replica that `options` ask for, with the store's `own` options on top. */
async function start(
  options: OpenStoreOptions | InstanceStoreOptions,
  clock: Clock,
  own: StoreProgram & Pick<ReplicaSettings, "observer">,
): Promise<StartedReplica> {
  if (discovers(options)) {
    const { instance, dataDir } = await startInstance({ ...options, ...own });
    const replica = await instance.joined;
    // In a local group, a directory may pass from one running process to another, so holding its lock
    // does not prove that its earlier holder has ended.
    if (options.discover === "local") return { replica };
    return { replica, processes: () => memberProcesses(replica, dataDir) };
  }
  const { id = 1, cluster, dataDir } = options;
  const settings = { ...options, ...own, id };
  const replica = await (cluster === undefined
    ? startAlone(dataDir, settings, clock)
    : startGuest({ ...settings, cluster, dataDir }));
  const processes = dataDir === undefined ? undefined : () => memberProcesses(replica, dataDir);
  return { replica, processes, isAlone: cluster === undefined };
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
