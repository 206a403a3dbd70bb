import { ignoreError } from "@quorate/core";
import { type BackupTarget, Instance } from "@quorate/forming";
import { checkWanted, type Disk, type FormingOptions } from "@quorate/runtime";
import { type Address, isWildcard, parseAddress } from "../addresses/address.ts";
import type { Proxies } from "../backup/proxies.ts";
import { backupSettingOf, backupTargetOf } from "../backup/target-of.ts";
import type { ClaimedDirectory } from "../disk/claim.ts";
import { NodeDisk } from "../disk/disk.ts";
import { poolWaitMs } from "../disk/file-calls.ts";
import { recordFailure } from "../disk/flight-files.ts";
import { refusal } from "../disk/new-directory.ts";
import { remainsWarning } from "../disk/remains.ts";
import { parsePeerAddress } from "../network/options.ts";
import { type StartSetting, withinProcess } from "../replica/start.ts";
import { ReplicaWarnings } from "../replica/warnings.ts";
import { stateMachineOf, validateFrameBytesMax } from "../replica/validate.ts";
import { nodeBuffers } from "../network/buffers.ts";
import { NodeClock } from "../system/clock.ts";
import { warnOfWeakSync } from "../system/host.ts";
import { warnOfLostSignal } from "../system/launchers.ts";
import { hostName, processName } from "../system/machine.ts";
import { guardedListener, warnThrough } from "../system/warnings.ts";
import { tlsOfSecrets } from "../tls/secret.ts";
import { withCommandHint } from "./command-hint.ts";
import { ControlSocket } from "./control.ts";
import {
  type CheckedOptions,
  checkInstanceOptions,
  claimFolder,
  withRemedy,
} from "./before-start.ts";
import { TcpEndpoint } from "./endpoint.ts";
import { withWhereabouts } from "./first-start.ts";
import { LocalPool } from "./local.ts";
import type { InstanceStartOptions } from "./options.ts";
import { checkOwnHostKnown, defaultPlaces } from "./own-host.ts";
import { leaveAtSignals } from "../thread/signals.ts";

/** An instance that has begun to look for its group. */
export interface StartedInstance<Query, Answer> {
  readonly instance: Instance<Query, Answer>;
  /** The folder that the instance has locked. In a local group, it may be exchanged for another. */
  readonly dataDir: string;
}

/** How an instance fits into the program that starts it. */
interface InstanceSetting extends Pick<StartSetting, "claimed" | "onEnded"> {
  /** A caller that logs findings itself turns this off. @default true */
  readonly warnsOfFindings?: boolean;
  /** The application's main file, which a thread cannot see for itself: see `backupTargetOf`. */
  readonly programPath?: string | undefined;
  /** The application's proxies, if it runs on another thread. */
  readonly proxies?: Proxies | undefined;
  /** Gives the command that shows the group, which the news of a first start then names. */
  readonly statusCommand?: ((dataDir: string) => string) | undefined;
  /** Gives the texts of the status other words. */
  readonly reword?: ((text: string) => string) | undefined;
}

/**
 * Starts an instance in this process, and resolves without waiting for a group. Rejects with
 * `invalid_options`, `locked`, `aborted` or `storage_failed`; later failures reject `Instance.joined`.
 */
export async function startInstance<Query, Answer>(
  options: InstanceStartOptions<Query, Answer>,
  setting: InstanceSetting = {},
): Promise<StartedInstance<Query, Answer>> {
  const { dataDir, signal } = options;
  const { claimed, programPath, proxies } = setting;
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
    const endpoint = await endpointOf(options, { discovery, tls }, home);
    await control.listen(warnThrough(options.onError));
    const warning = await remainsWarning(dataDir, "instance", home.path);
    if (warning !== undefined) warnThrough(options.onError)(warning);
    return {
      instance: newInstance(options, setting, { home, endpoint, control, discovery, backupTarget }),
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

/** The folder that an instance has locked. */
interface Home {
  readonly path: string;
  readonly disk: Disk;
  release(): Promise<void>;
}

function homeIn({ path, release }: ClaimedDirectory): Home {
  return { path, disk: new NodeDisk(path), release };
}

/** What `startInstance` has made from the options. The home of a local group is a pool. */
interface Prepared extends Pick<CheckedOptions, "discovery"> {
  readonly home: Home;
  readonly endpoint: TcpEndpoint;
  readonly control: ControlSocket;
  readonly backupTarget: BackupTarget | undefined;
}

function newInstance<Query, Answer>(
  options: InstanceStartOptions<Query, Answer>,
  { warnsOfFindings = true, statusCommand, reword, onEnded }: InstanceSetting,
  { home, endpoint, control, discovery, backupTarget }: Prepared,
): Instance<Query, Answer> {
  const { clusterId = "default" } = options;
  const warn = warnThrough(options.onError);
  const stateMachine = stateMachineOf(options.stateMachine, warn);
  let recorded = async (): Promise<void> => {};
  let hasJoined = false;
  const instance = new Instance({
    ...withinProcess(options),
    ...(home instanceof LocalPool ? localOptions(options, home) : { pool: undefined }),
    host: options.host ?? hostName(),
    processName: processName(),
    backupTarget,
    backupSetting: backupSettingOf(options.backup),
    clusterId,
    names: options.clusterId === undefined ? discovery?.names : [],
    expectsReplacements: discovery?.isDynamic,
    stateMachine,
    disk: home.disk,
    poolWaitMs,
    buffers: nodeBuffers(),
    clock: new NodeClock(),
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

async function endpointOf(
  options: InstanceStartOptions<never, unknown>,
  { discovery, tls }: CheckedOptions,
  home: Home,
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
