import type { JobTrouble } from "@quorate/coordinate";
import { checkFlag, type NodeId, RaftError, shown } from "@quorate/core";
import {
  checkTracer,
  type DiscoverOptions,
  discovers,
  type OptionNames,
  refuseWitness,
  restoreVariables,
  type StartOptions,
  type TracingOptions,
  warnOfUnreadVariables,
  warnOfUnusedOptions,
} from "@quorate/node";
import type { HistoryLimits, KvAnswer, KvQuery } from "@quorate/store";

/** The options of a replica that runs a store. */
export type ReplicaSettings = StartOptions<KvQuery, KvAnswer>;

/** The options of `openStore` that apply both to a store on disk and to one in memory. */
export interface StoreSettings
  extends
    Omit<
      ReplicaSettings,
      "id" | "cluster" | "dataDir" | "stateMachine" | "companion" | "onError" | "adminSocket"
    >,
    TracingOptions {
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
   * member the same limits. Each new leader applies its own to the group, and they stay in force if
   * you later remove this option.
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
   * Whether the member runs on a thread of its own. It then keeps serving its group while the application
   * blocks, and leaves the group in good order when the process exits. The options `isMemoryFull`,
   * `onMemoryUse` and `tls.onChange` need the caller's thread, and are refused together with `true`.
   *
   * Each call travels to the thread and back, which slows local reads the most. The store's files then
   * bypass the thread pool of Node.js, which can delay only the start, the close and lookups of host names.
   * For that, the store starts up to three more threads, and a fourth for a backup directory. Each takes
   * about 8 MiB of memory and four file descriptors.
   *
   * The thread does not load what you preload with `--require`, `--import` or `--preload`. It inherits the
   * other options of Node.js, except experimental ones and those for debugging, profiling and testing. Under
   * the permission model, give `--allow-worker` and all permissions on the command line or in `NODE_OPTIONS`.
   *
   * @default true with `discover`, unless `QUORATE_THREAD` is 0 or an option needs the caller's thread
   */
  readonly thread?: boolean | undefined;
  /**
   * Whether a member on a thread lets its process end, as the client did that this process was before.
   *
   * @default false
   * @internal
   */
  readonly isStandIn?: boolean | undefined;
  /**
   * Is told what a member of a cluster or an instance waits for: first when it has locked its directory, and
   * then repeatedly until it has joined its group.
   *
   * @default nobody is told
   * @internal
   */
  readonly onWaiting?: ((waitsFor: string) => void) | undefined;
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

/** The options of `openStore` for any kind of group. */
export type AnyStoreOptions = OpenStoreOptions | InstanceStoreOptions;

/** Throws `invalid_options` if `options` contradict one another. The replica checks the rest. */
export function checkStoreOptions(options: AnyStoreOptions): void {
  const problem = problemOf(options);
  if (problem !== undefined) throw new RaftError("invalid_options", problem);
  refuseWitness(options, "the leases of a store need a majority of members that run the store");
  checkFlag("thread", options.thread ?? false);
  checkTracer(options.tracer);
}

/** Warns of the options and variables that `openStore` ignores. */
export function warnOfUnusedSettings(options: AnyStoreOptions): void {
  const history: OptionNames<HistoryLimits> = { countMax: true, bytesMax: true };
  const own: OptionNames<Omit<OpenStoreOptions, keyof ReplicaSettings>> = {
    history,
    formatMax: true,
    thread: true,
    tracer: true,
    inMemory: true,
    isStandIn: true,
    onWaiting: true,
  };
  warnOfUnusedOptions("openStore", options, own);
  // The variables of a deployment are not meant for the store of a test.
  if (options.dataDir === undefined) restoreVariables();
  else warnOfUnreadVariables("openStore", options);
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
