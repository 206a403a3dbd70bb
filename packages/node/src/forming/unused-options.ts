// Options that have no effect are named in a warning. They are not refused, since a program may pass its whole
// configuration. The compiler keeps each table of names complete.
import { shown } from "@quorate/core";
import type { StartOptions } from "../replica/options.ts";
import { nearestTo, warnOfSetting } from "../system/variables.ts";
import type { DiscoverOptions } from "./options.ts";
import { noBackups } from "./variables.ts";

/** The names of all `Options`. An option that is an object of further options has their names. */
export type OptionNames<Options> = Readonly<Record<keyof NonNullable<Options>, true | object>>;

type MemberOptions = Omit<StartOptions<never, unknown>, "adminSocket">;

const tls: OptionNames<MemberOptions["tls"]> = {
  ca: true,
  cert: true,
  key: true,
  versionMin: true,
  verifyNode: true,
  commonNames: true,
  hosts: true,
  onChange: true,
  checkMs: true,
  isOfSecret: true,
};

const connections: OptionNames<MemberOptions["connections"]> = {
  sendQueueBytesMax: true,
  snapshotQueueBytesMax: true,
  frameBytesMax: true,
  reconnectMsMin: true,
  reconnectMsMax: true,
  handshakeTimeoutMs: true,
  deadConnectionMs: true,
  handshakeCountMax: true,
  guestCountMax: true,
  lingerMs: true,
};

const raft: OptionNames<MemberOptions["raft"]> = {
  electionTimeoutTicks: true,
  heartbeatTicks: true,
  preVote: true,
  checkQuorum: true,
  leaseReads: true,
  campaignDelayTicks: true,
  forwardProposals: true,
  commandBytesMax: true,
  messageBytesMax: true,
  applyBytesMax: true,
  uncommittedBytesMax: true,
  inflightCountMax: true,
  inflightBytesMax: true,
  pendingReadCountMax: true,
};

/** The options of every replica. */
export const memberOptionNames: OptionNames<MemberOptions> = {
  id: true,
  cluster: true,
  clusterId: true,
  join: true,
  dataDir: true,
  listen: true,
  advertise: true,
  secret: true,
  insecure: true,
  stateMachine: true,
  companion: true,
  signal: true,
  observer: true,
  onError: true,
  onRefused: true,
  onFlightRecord: true,
  onMissing: true,
  onMended: true,
  onFunctionError: true,
  poolWaitMs: true,
  tickMs: true,
  callTimeoutMs: true,
  memberTimeoutMs: true,
  retryMs: true,
  diskFullRetryMs: true,
  repairTimeoutMs: true,
  proposalCountMax: true,
  proposalBytesMax: true,
  readCountMax: true,
  unpersistedBytesMax: true,
  unappliedBytesMax: true,
  segmentBytes: true,
  reserveBytes: true,
  flightRecorderBytes: true,
  snapshotEveryBytes: true,
  snapshotEveryCount: true,
  snapshotTailCount: true,
  snapshotTailBytes: true,
  snapshotKeepBytesMax: true,
  snapshotBytesPerSecond: true,
  snapshotWindowBytes: true,
  snapshotChunkBytes: true,
  snapshotStallMs: true,
  snapshotRetryMs: true,
  clockDriftMax: true,
  handOverTimeoutMs: true,
  earlyElections: true,
  handOverWhenSlow: true,
  leadsAlone: true,
  leadsFirst: true,
  digestEveryCount: true,
  memoryBytesMax: true,
  logCountMax: true,
  logTailBytes: true,
  buffers: true,
  isMemoryFull: true,
  onMemoryUse: true,
  tls,
  connections,
  raft,
};

const instanceOptionNames: OptionNames<Omit<DiscoverOptions, keyof MemberOptions>> = {
  discover: true,
  ignore: true,
  expect: true,
  mayFound: true,
  zone: true,
  host: true,
  dataDirLasts: true,
  onLoss: true,
  lossWaitMs: true,
  backup: true,
  backupIntervalMs: true,
  leavesAtSignal: true,
  leaveWaitMs: true,
  onForming: true,
};

/**
 * Warns of each option that a replica ignores. `caller` is the function that was given the `options`, and
 * `own` has the names of those that it adds. Throws `invalid_options` for the `backup` of a fixed member,
 * whose user would rely on backups that are never made.
 */
export function warnOfUnusedOptions(caller: string, options: object, own: object = {}): void {
  warnOfUnknownOptions(caller, options, { ...memberOptionNames, ...instanceOptionNames, ...own });
  const given = new Map(givenIn(options));
  const needs = (name: string, what: string): void => {
    if (given.has(name)) {
      warnOfSetting(`the option ${name} of ${caller} has no effect without ${what}`);
    }
  };
  if (!given.has("discover")) {
    if (given.has("cluster") && given.has("backup")) throw noBackups("the option backup");
    for (const name of Object.keys(instanceOptionNames)) needs(name, "the option discover");
    if (!given.has("cluster")) {
      for (const name of ["secret", "insecure"]) needs(name, "the option cluster or discover");
    }
  } else if (!given.has("backup")) needs("backupIntervalMs", "the option backup");
}

/** Warns of each of `options` that is not among `names`. */
export function warnOfUnknownOptions(
  caller: string,
  options: unknown,
  names: object,
  path = "",
): void {
  const known = new Map(givenIn(names));
  for (const [name, value] of givenIn(options)) {
    const inner = known.get(name);
    if (inner === undefined) {
      warnOfSetting(
        `the option ${shown(path + name)} of ${caller} is unknown, and has no effect. ` +
          `The nearest known one is ${path}${nearestTo(name, [...known.keys()])}`,
      );
    } else if (inner instanceof Object) {
      warnOfUnknownOptions(caller, value, inner, `${path}${name}.`);
    }
  }
}

/** Returns the options that have a value. JavaScript may pass anything as `options`. */
export function givenIn(options: unknown): [name: string, value: unknown][] {
  if (typeof options !== "object" || options === null) return [];
  return Object.entries(options).filter(([, value]) => value !== undefined);
}
