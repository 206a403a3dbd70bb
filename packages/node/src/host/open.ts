import { inSection, RaftError, shown } from "@quorate/core";
import {
  catalogName,
  errorForHosts,
  type Host,
  openHost,
  type OpenHostOptions,
} from "@quorate/host";
import { checkWanted, type Clock } from "@quorate/runtime";
import { decodeData, encodeData } from "@quorate/typed";
import { lockDirectory } from "../disk/directory-lock.ts";
import { openDataDirectory } from "../disk/disk.ts";
import { type FlightRecordResult, writeFailure } from "../disk/flight-files.ts";
import { ownerOf } from "../disk/host-directory.ts";
import { restrictData } from "../disk/private-files.ts";
import { remainsWarning } from "../disk/remains.ts";
import {
  memberOptionNames,
  type OptionNames,
  warnOfUnknownOptions,
} from "../forming/unused-options.ts";
import { warnOfUnreadVariables } from "../forming/unused-variables.ts";
import { fixedPlaceOf } from "../replica/start.ts";
import { ReplicaWarnings } from "../replica/warnings.ts";
import { refuseWitness } from "../replica/validate.ts";
import { GuestClock } from "../system/clock.ts";
import { warnOfWeakSync } from "../system/host.ts";
import { openFileCountMax } from "../system/machine.ts";
import { poolWaitMs } from "../disk/file-calls.ts";
import { limitsOfProcess } from "../system/process-memory.ts";
import { NodeRandom } from "../system/random.ts";
import { guardedListener, sectionOfWarning, warnThrough } from "../system/warnings.ts";
import { openHostDisks } from "./disks.ts";
import type { HostOptions } from "./options.ts";

/** For how long all copies share one look at the heap, in milliseconds. */
const heapLookMs = 10;

/** A host's `unavailable` and its like are about the copies of its groups. */
function aboutGroups(error: unknown): unknown {
  if (!(error instanceof RaftError) || sectionOfWarning(error) !== undefined) return error;
  return inSection("a-host-is-down-or-its-groups-do-not-run", error);
}

function warnOfUnusedSettings(options: HostOptions): void {
  const { tls, connections } = memberOptionNames;
  const names: OptionNames<HostOptions> = {
    id: true,
    cluster: true,
    clusterId: true,
    join: true,
    dataDir: true,
    adminSocket: true,
    listen: true,
    advertise: true,
    secret: true,
    insecure: true,
    tickMs: true,
    memoryBytesMax: true,
    groups: true,
    signal: true,
    onError: true,
    onRefused: true,
    onFlightRecord: true,
    tls,
    connections,
    limits: memberOptionNames,
  };
  warnOfUnknownOptions("startHost", options, names);
  warnOfUnreadVariables("startHost", options);
}

const groupOptionNames = {
  ...memberOptionNames,
  stateMachine: true,
  create: true,
  count: true,
  copies: true,
  hosts: true,
  timeoutMs: true,
  signal: true,
};

/**
 * Starts a host as `startHost` does, but without the socket for the command. `onEnded` is awaited when the host
 * has ended, before its directory is unlocked, and must not reject.
 */
export async function startBareHost(
  options: HostOptions,
  onEnded?: () => Promise<void>,
): Promise<Host> {
  if (typeof options !== "object" || options === null) {
    throw new RaftError("invalid_options", `options must be an object: got ${shown(options)}`);
  }
  refuseWitness(options, "hosts place the copies of their groups themselves");
  warnOfUnusedSettings(options);
  const { id, dataDir, join, onFlightRecord, limits = {} } = options;
  const warn = warnThrough(options.onError);
  const warnings = new ReplicaWarnings((error) => warn(errorForHosts(error)));
  // The links cut what groups send into fragments, so the limits of Raft do not bear on the frames.
  const place = fixedPlaceOf(options, warn, warnings);
  const clock = new GuestClock();
  const { memoryBytesMax, logCountMax, isMemoryFull } = limitsOfProcess();
  const host = await openInDirectory(dataDir, guardedListener(onFlightRecord, warn), {
    id,
    join,
    ...place,
    tickMs: options.tickMs,
    groups: options.groups,
    onGroupOptions: (caller, given) => warnOfUnknownOptions(caller, given, groupOptionNames),
    signal: options.signal,
    memoryBytesMax: options.memoryBytesMax ?? memoryBytesMax,
    limits: {
      logCountMax,
      isMemoryFull: shared(isMemoryFull, clock),
      ...limits,
      onFunctionError: warn,
      poolWaitMs,
    },
    onError: (error) => warn(aboutGroups(error)),
    onClosed: onEnded,
    clock,
    random: new NodeRandom(),
    values: { encode: encodeData, decode: decodeData },
  }).catch(async (error: unknown) => {
    await place.network.close();
    throw errorForHosts(error);
  });
  warnOfWeakSync(warn);
  return host;
}

/** Opens a host in `dataDir`, which stays locked until the host has ended. */
async function openInDirectory(
  dataDir: string,
  onFlightRecord: (result: FlightRecordResult) => void,
  options: Omit<OpenHostOptions, "disks">,
): Promise<Host> {
  checkWanted(options.signal);
  if ((await ownerOf(dataDir)) === "replica") {
    throw new RaftError(
      "wrong_identity",
      `${dataDir} is the data directory of a single replica or store, which no host can take over: ` +
        "give the host a directory of its own",
    );
  }
  await openDataDirectory(dataDir);
  const lock = await lockDirectory(dataDir, options.signal);
  try {
    await restrictData(dataDir);
    const disks = await openHostDisks(dataDir, openFileCountMax());
    const warning = await remainsWarning(dataDir, "fixed", disks.pathOf(catalogName));
    if (warning !== undefined) options.onError?.(warning);
    const records = new Set<Promise<void>>();
    return await openHost({
      ...options,
      disks,
      onCopyFailed(directory, copy, error) {
        const writing = writeFailure(copy, error, disks.pathOf(directory), onFlightRecord);
        records.add(writing);
        void writing.then(() => records.delete(writing));
      },
      async onClosed() {
        await Promise.all(records);
        await options.onClosed?.();
        await lock.release();
      },
    });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Each busy copy asks `isFull` at every tick. */
function shared(isFull: () => boolean, clock: Clock): () => boolean {
  let [answer, askedMs] = [false, -Infinity];
  return () => {
    const nowMs = clock.now();
    if (nowMs - askedMs >= heapLookMs) [answer, askedMs] = [isFull(), nowMs];
    return answer;
  };
}
