import { type ErrorCode, ignoreError, punctuated, RaftError, shown } from "@quorate/core";
import { type BackupTarget, Instance } from "@quorate/forming";
import {
  type AbortSignalLike,
  checkWanted,
  type Disk,
  type FormingOptions,
  registryOf,
  setCallTimeout,
} from "@quorate/runtime";
import { type Address, isWildcard, parseAddress } from "../addresses/address.ts";
import type { Proxies } from "../backup/proxies.ts";
import { backupSettingOf, backupTargetOf } from "../backup/target-of.ts";
import { type ClaimedDirectory, claimDirectory } from "../disk/claim.ts";
import { NodeDisk } from "../disk/disk.ts";
import { poolWaitMs } from "../disk/file-calls.ts";
import { checkNotOfHost } from "../disk/host-directory.ts";
import { recordFailure } from "../disk/flight-files.ts";
import { refusal } from "../disk/new-directory.ts";
import { remainsWarning } from "../disk/remains.ts";
import { parsePeerAddress } from "../network/options.ts";
import type { AnyStartOptions } from "../replica/options.ts";
import { withinProcess } from "../replica/start.ts";
import { ReplicaWarnings } from "../replica/warnings.ts";
import {
  refuseWitness,
  stateMachineOf,
  validateDataDir,
  validateFrameBytesMax,
} from "../replica/validate.ts";
import { nodeBuffers } from "../network/buffers.ts";
import { NodeClock } from "../system/clock.ts";
import { warnOfWeakSync } from "../system/host.ts";
import { warnOfLostSignal } from "../system/launchers.ts";
import { hostName, processName } from "../system/machine.ts";
import { NodeRandom } from "../system/random.ts";
import { guardedListener, warnThrough } from "../system/warnings.ts";
import type { PeerTlsOptions } from "../tls/peers.ts";
import { tlsOfSecrets } from "../tls/secret.ts";
import { withCommandHint } from "./command-hint.ts";
import { ControlSocket } from "./control.ts";
import { type Discover, type Discovery, discoveryOf } from "./discovery.ts";
import { folderWithLog } from "./earlier-folder.ts";
import { TcpEndpoint } from "./endpoint.ts";
import { withWhereabouts } from "./first-start.ts";
import { LocalPool } from "./local.ts";
import { checkOwnHostKnown, defaultPlaces } from "./own-host.ts";
import { leaveAtSignals } from "../thread/signals.ts";

/**
 * How the instances of a group that forms itself find and trust one another. Instances need neither
 * configured ids nor persistent disks.
 */
export interface DiscoverOptions extends FormingOptions {
  /** Where this instance finds the others, such as a DNS name that resolves to all of them. */
  readonly discover: Discover;

  /**
   * Addresses that discovery names although no instance will ever answer there, each as `IP:PORT`. Such an
   * address otherwise keeps a group from being founded, or from being restored from its backup.
   *
   * @default none
   */
  readonly ignore?: string | readonly string[] | undefined;

  /** `id` and `cluster` are only for fixed members. An instance gets its id from the group. */
  readonly id?: undefined;
  readonly cluster?: undefined;

  /**
   * The secret that authenticates and encrypts the connections between instances. It must be the
   * same for all of them, and have at least 32 random characters; `quorate secret` generates one. A
   * file is read once, at the start. A secret is printable ASCII without commas or spaces, and quotes
   * around it are ignored. Somebody who learns it cannot decrypt traffic that was recorded earlier.
   *
   * To change the secret, deploy `[old, new]`, then `[new, old]`, and then `new`.
   *
   * @default none, which needs `tls`, `insecure` or `discover: "local"`
   */
  readonly secret?: string | readonly string[] | { readonly file: string } | undefined;

  /**
   * Allows running without a secret and without certificates. Anybody on the network can then read
   * and change everything.
   *
   * @default false
   */
  readonly insecure?: boolean | undefined;

  /**
   * The address at which this instance listens for the others.
   *
   * @default all addresses of this machine, on the port in `discover` or else on 7001; if
   * `discover` lists several ports or loopback addresses, the first listed address of this machine
   * that is free
   */
  readonly listen?: string | undefined;

  /**
   * The address at which the other instances reach this one.
   *
   * @default the address at which it listens, or the address of this machine that is most like
   * those of the others
   */
  readonly advertise?: string | undefined;

  /**
   * Where the group keeps its backups: a directory that exists and that all instances share,
   * `s3://bucket/prefix`, which needs the package `@aws-sdk/client-s3`, or an object of your own.
   *
   * The leader saves the state there every `backupIntervalMs` if it has changed, and the last
   * instance does when it leaves. If all instances are gone, the next ones begin from the newest
   * backup. While the target cannot be read and written, no group is founded.
   *
   * The target is also the group's arbiter: it lets the survivors of a lost majority continue by
   * themselves. Without a target, they wait for that majority or for `quorate continue`.
   *
   * Bundlers do not include the S3 package, so install it beside the bundle or in the current
   * directory.
   *
   * A bucket is reached through the proxy that Node.js uses, but members never are. Set `HTTPS_PROXY`,
   * or `HTTP_PROXY` for an endpoint without TLS. Then turn the proxy on with `NODE_USE_ENV_PROXY=1` or
   * `--use-env-proxy`, or call `http.setGlobalProxyFromEnv()` before the store opens. Node.js 20 has
   * none of these, and Node.js 22 lacks that function. Only the hosts in `NO_PROXY` are reached
   * directly, so even `localhost` and the address of EC2's credentials must be listed there.
   *
   * @default none, so the data ends with the last instance
   */
  readonly backup?: string | BackupTarget | undefined;

  /**
   * Whether the instance hands its vote to another on SIGTERM and SIGINT, and when its
   * `node:cluster` worker is disconnected. Unless the application handles that event itself, the
   * process then exits. It also hands over at a SIGHUP that the application does not handle, and a
   * store with a thread of its own does so whenever the process exits. If false, the instance hands
   * over its vote only when it is closed. Without the store's thread, close the store before an exit.
   *
   * At SIGHUP, the instance waits for no replacement. In Bun and Deno, it leaves at SIGHUP only if its
   * output is a terminal, and on Windows it never does. A disconnected worker also closes its store,
   * unless the program listens for `disconnect`. If your handler runs while the instance is still
   * joining, the instance tries for one more second, and then `defaultStore()` rejects with `closed`.
   *
   * Leaving changes neither the exit status nor the error that Node.js prints. At `process.exit()` or
   * an uncaught exception, it can take half a minute, or a minute if the backup target fails. The
   * process ignores SIGTERM and SIGINT meanwhile, and prints the exception only afterwards. An
   * unhandled SIGHUP ends the instance even under `nohup`. If the process uses the package
   * `signal-exit`, its locks, roles and presences are not released at the exit, and expire instead.
   *
   * @default true
   */
  readonly leavesAtSignal?: boolean | undefined;
}

/** The options of `startReplica` for a group that forms itself. */
export type InstanceStartOptions<Query, Answer> = DiscoverOptions &
  Omit<AnyStartOptions<Query, Answer>, "join" | keyof DiscoverOptions>;

type EarlyOptions = DiscoverOptions & Pick<InstanceStartOptions<never, unknown>, "dataDir" | "tls">;

/** An instance that has begun to look for its group. */
export interface StartedInstance<Query, Answer> {
  readonly instance: Instance<Query, Answer>;
  /** The folder that the instance has locked. In a local group, it may be exchanged for another. */
  readonly dataDir: string;
}

/** How an instance fits into the program that starts it. */
export interface InstanceSetting {
  /** A caller that logs findings itself turns this off. @default true */
  readonly warnsOfFindings?: boolean;
  /** The result of `claimFolder`, if the caller has made that call itself. */
  readonly claimed?: ClaimedDirectory | undefined;
  /** The application's main file, which a thread cannot see for itself: see `backupTargetOf`. */
  readonly programPath?: string | undefined;
  /** The application's proxies, if it runs on another thread. */
  readonly proxies?: Proxies | undefined;
  /** Gives the command that shows the group, which the news of a first start then names. */
  readonly statusCommand?: ((dataDir: string) => string) | undefined;
  /** Gives the texts of the status other words. */
  readonly reword?: ((text: string) => string) | undefined;
  /** Is awaited when the instance has ended, before its folder is released. Must not reject. */
  readonly onEnded?: (() => Promise<void>) | undefined;
}

/**
 * Starts an instance in this process, and resolves without waiting for a group. Rejects with
 * `invalid_options`, `locked`, `aborted` or `storage_failed`; later failures reject `Instance.joined`.
 */
export async function startInstance<Query, Answer>(
  options: InstanceStartOptions<Query, Answer>,
  { claimed, programPath, proxies, ...setting }: InstanceSetting = {},
): Promise<StartedInstance<Query, Answer>> {
  const { dataDir, signal } = options;
  const { discovery, tls } = checkInstanceOptions(options);
  const backupTarget = backupTargetOf(options.backup, programPath, proxies);
  checkWanted(signal);
  const home =
    discovery === undefined
      ? await LocalPool.enter(dataDir, signal).catch((error: unknown) => {
          throw withRemedy(error, true);
        })
      : homeIn(claimed ?? (await claimFolder(dataDir, signal)));
  const control = new ControlSocket(dataDir);
  try {
    const endpoint = await endpointOf(options, { discovery, tls, home });
    await control.listen(warnThrough(options.onError));
    const warning = await remainsWarning(dataDir, "instance", home.path);
    if (warning !== undefined) warnThrough(options.onError)(warning);
    return {
      instance: newInstance(
        { ...options, backupTarget },
        { ...setting, home, endpoint, control, discovery },
      ),
      get dataDir() {
        return home.path;
      },
    };
  } catch (error) {
    discovery?.close();
    await control.close();
    await home.release();
    throw error;
  }
}

/**
 * Checks what can be checked before an instance touches its directory, and returns what follows from that.
 * Throws `invalid_options`.
 */
export function checkInstanceOptions(options: EarlyOptions): Omit<Prepared, "home"> {
  const { dataDir, discover, ignore, leavesAtSignal = true } = options;
  refuseWitness(options, "a group that forms itself has its backup target as an arbiter instead");
  validateDataDir(dataDir);
  for (const name of ["id", "cluster", "join"]) {
    if (Reflect.get(options, name) !== undefined) {
      throw refusal(`give discover or ${name}, not both`);
    }
  }
  if (typeof leavesAtSignal !== "boolean") {
    throw refusal(`leavesAtSignal must be true or false: got ${shown(leavesAtSignal)}`);
  }
  const discovery = discover === "local" ? undefined : discoveryOf(discover, ignore);
  return { discovery, tls: tlsOf(options) };
}

/** The folder that an instance has locked. */
interface Home {
  readonly path: string;
  readonly disk: Disk;
  release(): Promise<void>;
}

/**
 * Locks the folder below `root` in which an instance keeps its log, unless its group is local. Rejects as
 * `startInstance` does.
 */
export async function claimFolder(
  root: string,
  signal: AbortSignalLike | undefined,
): Promise<ClaimedDirectory> {
  try {
    await checkNotOfHost(root);
    return await claimDirectory(await folderWithLog(root), signal);
  } catch (error) {
    throw withRemedy(error, false);
  }
}

function homeIn({ path, release }: ClaimedDirectory): Home {
  return { path, disk: new NodeDisk(path), release };
}

function withRemedy(error: unknown, isLocal: boolean): unknown {
  if (!(error instanceof RaftError)) return error;
  const remedies: Partial<Record<ErrorCode, string | false>> = {
    locked:
      !isLocal &&
      "Give each instance its own QUORATE_DATA_DIR, or set QUORATE_DISCOVER=local to let the " +
        "processes of one machine share the directory",
    storage_failed: "QUORATE_DATA_DIR must be a directory that this process can write to",
  };
  const remedy = remedies[error.code];
  return remedy
    ? new RaftError(error.code, `${punctuated(error.reason)} ${remedy}`, { cause: error })
    : error;
}

function newInstance<Query, Answer>(
  options: InstanceStartOptions<Query, Answer> & {
    readonly backupTarget: BackupTarget | undefined;
  },
  {
    home,
    endpoint,
    control,
    discovery,
    warnsOfFindings = true,
    statusCommand,
    reword,
    onEnded,
  }: Omit<Prepared, "tls"> & InstanceSetting & { endpoint: TcpEndpoint; control: ControlSocket },
): Instance<Query, Answer> {
  const { clusterId = "default" } = options;
  const warn = warnThrough(options.onError);
  const stateMachine = stateMachineOf(options.stateMachine);
  const registry = registryOf(stateMachine);
  if (registry !== undefined) registry.warn = warn;
  let recorded = async (): Promise<void> => {};
  let hasJoined = false;
  const instance = new Instance({
    ...withinProcess(options),
    ...(home instanceof LocalPool ? localOptions(options, home) : { pool: undefined }),
    host: options.host ?? hostName(),
    processName: processName(),
    backupSetting: backupSettingOf(options.backup),
    clusterId,
    names: options.clusterId === undefined ? discovery?.names : [],
    expectsReplacements: discovery?.isDynamic,
    stateMachine,
    disk: home.disk,
    poolWaitMs,
    buffers: nodeBuffers(),
    clock: new NodeClock(),
    random: new NodeRandom(),
    endpoint,
    onFunctionError: warn,
    reword,
    warn: (error) =>
      warn(withCommandHint(withWhereabouts(error, options, statusCommand), control.directory)),
    onEnded: async () => {
      unlisten?.();
      await Promise.all([recorded(), control.close(), onEnded?.()]);
      await home.release();
    },
  });
  control.attach(instance);
  const leaver = {
    evict: () => instance.evict(),
    leave: () => instance.leave(),
    finish: () => instance.finish(),
    close: () => instance.close(),
    hasJoined: () => hasJoined,
  };
  const unlisten = options.leavesAtSignal === false ? undefined : leaveAtSignals(leaver);
  warnOfWeakSync(warn);
  // Local processes lose nothing by a kill.
  if (discovery !== undefined) warnOfLostSignal(warn);
  instance.joined.then((replica) => {
    hasJoined = true;
    setCallTimeout(replica, options.callTimeoutMs);
    recorded = recordFailure(replica, home.path, guardedListener(options.onFlightRecord, warn));
    if (warnsOfFindings) new ReplicaWarnings(warn).watch(replica);
  }, ignoreError);
  return instance;
}

/**
 * Returns the options for a local group. One process may found it, since the directory shows if one exists.
 */
function localOptions(
  { expect = 1, mayFound = true }: FormingOptions,
  pool: LocalPool,
): FormingOptions & {
  readonly pool: LocalPool;
  readonly givenMayFound: FormingOptions["mayFound"];
} {
  const mayFoundHere = async (origin: string): Promise<boolean> =>
    (await pool.mayFound(origin)) && (typeof mayFound !== "function" || mayFound(origin));
  const isAsked = mayFound === true || typeof mayFound === "function";
  return { pool, expect, mayFound: isAsked ? mayFoundHere : mayFound, givenMayFound: mayFound };
}

/**
 * What `startInstance` has derived from the options. A local group has no discovery, and its home is a
 * pool.
 */
interface Prepared {
  readonly discovery: Discovery | undefined;
  readonly tls: PeerTlsOptions | undefined;
  readonly home: Home;
}

async function endpointOf(
  options: InstanceStartOptions<never, unknown>,
  { discovery, tls, home }: Prepared,
): Promise<TcpEndpoint> {
  const { clusterId = "default", listen, advertise, connections, raft } = options;
  const pool = home instanceof LocalPool ? home : undefined;
  let places: readonly Address[] = [parseAddress(listen ?? "127.0.0.1:0")];
  if (listen === undefined && discovery !== undefined) places = await defaultPlaces(discovery);
  if (advertise === undefined) checkOwnHostKnown(places);
  const endpoint: TcpEndpoint = new TcpEndpoint({
    clusterId,
    places,
    advertise: advertise === undefined ? undefined : reachable(advertise),
    discovery: discovery ?? {
      find: async () => (await pool?.find(endpoint.address)) ?? [],
      close: () => {},
    },
    tls: tls ?? (pool && tlsOfSecrets({ file: pool.secretFile })),
    connections: {
      ...connections,
      frameBytesMax: validateFrameBytesMax(connections?.frameBytesMax, raft),
    },
    // Refusals are normal where addresses are reused. If one lasts, the instance warns of the resulting
    // wait.
    onRefused: guardedListener(options.onRefused, warnThrough(options.onError)),
  });
  return endpoint;
}

function reachable(advertise: string): Address {
  const address = parsePeerAddress(advertise);
  if (!isWildcard(address.host)) return address;
  throw refusal(
    `advertise must be an address at which the others reach this instance: got ${advertise}`,
  );
}

/**
 * Returns the TLS options, or undefined if the instance is `insecure` or uses the secret of a local group.
 */
function tlsOf({
  secret,
  tls,
  insecure = false,
  discover,
}: EarlyOptions): PeerTlsOptions | undefined {
  if (typeof insecure !== "boolean") {
    throw refusal(`insecure must be true or false: got ${shown(insecure)}`);
  }
  if (secret !== undefined && tls !== undefined) {
    throw refusal("give a secret or certificates (tls), not both");
  }
  if (secret !== undefined) return tlsOfSecrets(secret);
  if (tls !== undefined || insecure || discover === "local") return tls;
  throw refusal(
    "the instances need a shared secret, or anyone who can reach one could read and change the data. " +
      'Run "npx --no-install quorate secret" once, and set QUORATE_SECRET (or the option secret) to its output on ' +
      "every instance",
  );
}
