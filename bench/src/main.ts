import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs, type ParseArgsConfig } from "node:util";
import { fullCatchUp, measureCatchUp, quickCatchUp } from "./catch-up/measure-catch-up.ts";
import { measureCoreCatchUp } from "./core-catch-up.ts";
import { measureCoreThroughput } from "./core-throughput.ts";
import { measureCounts } from "./counts/count-figures.ts";
import { measureElections } from "./elections.ts";
import { measureEtcd } from "./etcd/measure-etcd.ts";
import { measureFailover } from "./failover.ts";
import { type Figure, formatFigures, formatPeers } from "./figure.ts";
import { measureArbiter } from "./forming/measure-arbiter.ts";
import { measureBackup } from "./forming/measure-backup.ts";
import { fullForming, measureForming, quickForming } from "./forming/measure-forming.ts";
import { measureCoreRecorder, measureWholeOverheads } from "./overheads.ts";
import { fullGrowth, measureGrowth, quickGrowth } from "./growth/measure-growth.ts";
import { measureHttp } from "./http/measure-http.ts";
import { measureHosts } from "./hosts/measure-hosts.ts";
import { measureSpread } from "./hosts/measure-spread.ts";
import { formatLarge, measureLarge } from "./large/measure-large.ts";
import { measureMessages } from "./messages.ts";
import { measureNetwork, type NetworkPlan } from "./network/measure-network.ts";
import { networkWords } from "./network/rows.ts";
import { formatNetwork } from "./network/table.ts";
import { measureCatchUpPeers } from "./peers/catch-up-peers.ts";
import { measureCorePeers } from "./peers/core-peers.ts";
import { measureServerPeers } from "./peers/server-peers.ts";
import { measureFailoverPeers } from "./peers/failover-peers.ts";
import { peerWords } from "./peers/peer-builds.ts";
import type { PeerFigures } from "./peers/peer-figures.ts";
import { measureWholePeers } from "./peers/whole-peers.ts";
import { log, measureInOrder } from "./progress.ts";
import { measureRedis, type RedisPlan, redisRows } from "./redis/measure-redis.ts";
import { buildIn } from "./redis/systems.ts";
import { formatExpiry, formatRedis, formatRequests } from "./redis/table.ts";
import { formatReleases, measureReleases } from "./releases.ts";
import { newReport, readReport, writeReport } from "./report.ts";
import { isOldRuntime, rerunOnNode24 } from "./runtime.ts";
import { measureSkeleton } from "./skeleton/measure-skeleton.ts";
import { formatSqlite, measureSqlite } from "./sqlite/measure-sqlite.ts";
import { measureJobs } from "./store/measure-jobs.ts";
import { measureLocks } from "./store/measure-locks.ts";
import { measureStore } from "./store/measure-store.ts";
import { fullThread, measureThread, quickThread, threadParts } from "./thread/measure-thread.ts";
import { formatThread } from "./thread/table.ts";
import { measureTypedState } from "./typed-state.ts";
import { usage } from "./usage.ts";
import { type Effort, measureWhole } from "./whole-figures.ts";

const chartsPath = "docs/charts";

const full: Effort = {
  rounds: 5,
  secondsPerLoad: 2,
  loneWrites: 500,
  elections: 15,
};
const quick: Effort = {
  rounds: 2,
  secondsPerLoad: 0.5,
  loneWrites: 100,
  elections: 3,
};

/** What to measure, according to the command line. */
interface Choice {
  readonly quick: boolean;
  readonly core: boolean;
  readonly whole: boolean;
  readonly releases: boolean;
  readonly failover: boolean;
  readonly server: boolean;
  readonly store: boolean;
  readonly locks: boolean;
  readonly jobs: boolean;
  readonly counts: boolean;
  readonly "catch-up": boolean;
  readonly growth: boolean;
  readonly typed: boolean;
  readonly forming: boolean;
  readonly backup: boolean;
  readonly arbiter: boolean;
  readonly thread: boolean;
  readonly skeleton: boolean;
  readonly large: boolean;
  readonly sqlite: boolean;
  readonly http: boolean;
  readonly hosts: boolean;
  readonly spread: boolean;
  readonly redis: boolean;
  readonly redisPlan: RedisPlan;
  /** Another checkout of Quorate. */
  readonly against?: string;
  /** The round trip of emulated links between the replicas of `whole`. */
  readonly roundTripMs: number | undefined;
  /** The peers to measure, the parts of `thread`, or the rows of `redis`. */
  readonly only: readonly string[];
  /** How long memory is observed. */
  readonly minutes: number;
  /** The directory, which determines the disk to measure. */
  readonly dir: string;
}

const options = {
  quick: { type: "boolean", default: false },
  core: { type: "boolean", default: false },
  whole: { type: "boolean", default: false },
  releases: { type: "boolean", default: false },
  failover: { type: "boolean", default: false },
  store: { type: "boolean", default: false },
  locks: { type: "boolean", default: false },
  jobs: { type: "boolean", default: false },
  counts: { type: "boolean", default: false },
  "catch-up": { type: "boolean", default: false },
  growth: { type: "boolean", default: false },
  typed: { type: "boolean", default: false },
  forming: { type: "boolean", default: false },
  arbiter: { type: "boolean", default: false },
  backup: { type: "boolean", default: false },
  thread: { type: "boolean", default: false },
  skeleton: { type: "boolean", default: false },
  large: { type: "boolean", default: false },
  "own-runtime": { type: "boolean", default: false },
  sqlite: { type: "boolean", default: false },
  http: { type: "boolean", default: false },
  hosts: { type: "boolean", default: false },
  spread: { type: "boolean", default: false },
  redis: { type: "boolean", default: false },
  seconds: { type: "string" },
  keys: { type: "string" },
  alone: { type: "boolean", default: false },
  against: { type: "string" },
  "round-trip": { type: "string" },
  minutes: { type: "string", default: "1" },
  peers: { type: "boolean", default: false },
  server: { type: "boolean", default: false },
  etcd: { type: "boolean", default: false },
  network: { type: "boolean", default: false },
  only: { type: "string" },
  charts: { type: "boolean", default: false },
  json: { type: "string", multiple: true, default: ["bench/results/latest.json"] },
  dir: { type: "string", default: "bench/results" },
  help: { type: "boolean", default: false },
} satisfies ParseArgsConfig["options"];

async function main(): Promise<void> {
  const { values } = parseArgs({ options });
  if (values.help) {
    console.log(usage);
    return;
  }
  if (values.charts) {
    // The plotting library is loaded only here, to keep it out of a process that measures.
    const { drawCharts } = await import("./charts/draw-charts.ts");
    await drawCharts(values.json.map(readReport), chartsPath, console.log);
    return;
  }
  if (isOldRuntime() && !values["own-runtime"]) {
    process.exitCode = await rerunOnNode24();
    return;
  }
  const parts = await measureChosen(values);
  const figures = parts.flatMap((part) => part.figures);
  console.log(isBeside(values) || values.etcd ? formatBeside(parts) : formatAlone(figures));
  const missing = parts.flatMap((part) => part.missing);
  for (const { name, reason } of missing) console.log(`missing: ${name}: ${reason}`);
  const path = values.json.at(-1) ?? "";
  const report = newReport(values.quick ? "quick" : "full", figures, missing);
  writeReport(path, report);
  const { processor = "?", cores, node } = report.machine;
  console.log(`\n${processor}, ${cores} cores, Node.js ${node}`);
  console.log(`For machines: ${path}`);
}

/** A table for the figures that have floors, and one for each group that has its own form. */
function formatAlone(figures: readonly Figure[]): string {
  const own = {
    thread: formatThread,
    redis: formatRedis,
    requests: formatRequests,
    expiry: formatExpiry,
    releases: formatReleases,
    large: formatLarge,
    sqlite: formatSqlite,
    network: formatNetwork,
  };
  const tables = [
    { format: formatFigures, rows: figures.filter(({ group }) => !(group in own)) },
    ...Object.entries(own).map(([name, format]) => ({
      format,
      rows: figures.filter(({ group }) => group === name),
    })),
  ];
  return tables.flatMap(({ format, rows }) => (rows.length > 0 ? [format(rows)] : [])).join("\n\n");
}

/** A table for each part, and one for the figures that also have a floor. */
function formatBeside(parts: readonly PeerFigures[]): string {
  const tables = parts.map(({ figures }) => figures).filter((figures) => figures.length > 0);
  const floored = tables.flat().filter(({ floor }) => floor !== undefined);
  return [...tables.map(formatPeers), ...(floored.length > 0 ? [formatFigures(floored)] : [])].join(
    "\n\n",
  );
}

/** The values from the command line. */
interface Values extends Omit<Choice, "minutes" | "only" | "redisPlan" | "roundTripMs"> {
  readonly "round-trip"?: string;
  readonly seconds?: string;
  readonly keys?: string;
  readonly alone: boolean;
  readonly only?: string;
  readonly peers: boolean;
  readonly etcd: boolean;
  readonly network: boolean;
  readonly minutes: string;
}

async function measureChosen(values: Values): Promise<readonly PeerFigures[]> {
  const roundTripMs = roundTripOf(values);
  if (values.network) {
    const plan = networkPlanOf(values);
    return measureAll(values.dir, [[true, (dir) => measureNetwork(dir, plan)]]);
  }
  if (values.etcd) {
    return measureAll(values.dir, [[true, (dir) => measureEtcd(dir, values.quick, log)]]);
  }
  const choice = { roundTripMs, ...choiceOf(values) };
  if (isBeside(values)) return measureBeside(choice);
  return [await measureAlone(choice)];
}

/** Whether the engine takes turns with other systems, or with another checkout. */
function isBeside({ peers, whole, "catch-up": catchUp, against }: Values): boolean {
  return peers || ((whole || catchUp) && against !== undefined);
}

/** Decides what to measure: by default, the core, the whole product, the releases, the counts and Redis. */
function choiceOf(values: Values): Omit<Choice, "roundTripMs"> {
  const { core, whole, failover, server, counts, growth, typed, "catch-up": catchUp } = values;
  const { store, locks, jobs, forming, thread, skeleton, http, spread } = values;
  const isService =
    store || locks || jobs || values.backup || values.arbiter || forming || thread || http;
  const isAlone = [
    counts,
    growth,
    typed,
    skeleton,
    spread,
    values.sqlite,
    values.large,
    values.releases,
    values.redis,
    isService,
  ].includes(true);
  if (values.peers && isAlone) {
    throw new Error(
      "--peers is about --core, --whole, --failover, --server, --catch-up and --hosts alone",
    );
  }
  if (
    (whole || catchUp) &&
    values.against !== undefined &&
    (core || failover || values.hosts || values.peers || isAlone)
  ) {
    throw new Error("with --against, --whole and --catch-up take no other part");
  }
  if (server && !values.peers) throw new Error("--server needs --peers");
  const only = onlyOf(values);
  const isAll = !(core || whole || failover || server || catchUp || values.hosts || isAlone);
  return {
    ...values,
    core: isAll || core,
    whole: isAll || whole,
    releases: isAll || values.releases,
    failover: isAll || failover,
    server: isAll || server,
    only,
    counts: isAll || counts,
    redis: isAll || values.redis,
    redisPlan: redisPlanOf(values, isAll && !values.peers, only),
    minutes: positive("minutes", values.minutes),
  };
}

function redisPlanOf(values: Values, isDefaultRun: boolean, only: readonly string[]): RedisPlan {
  const { redis, seconds, keys, alone, against } = values;
  if (!redis && alone) throw new Error("--alone needs --redis");
  const comparable = [
    redis,
    values.arbiter,
    values.whole,
    values.large,
    values.releases,
    values["catch-up"],
  ];
  if (!comparable.includes(true) && against !== undefined) {
    throw new Error(
      "--against needs --redis, --arbiter, --whole, --large, --releases, --catch-up or --network",
    );
  }
  if (!redis && !isDefaultRun && (seconds ?? keys) !== undefined) {
    throw new Error("--seconds and --keys need --redis");
  }
  const keyCount = positive("keys", keys ?? (values.quick ? "10000" : "1000000"));
  if (!Number.isInteger(keyCount)) throw new Error(`--keys takes a whole number, not ${keyCount}`);
  return {
    only: redis ? only : redisRows,
    seconds: positive("seconds", seconds ?? (values.quick ? "0.5" : "4")),
    keyCount,
    redis:
      alone || against !== undefined ? undefined : (process.env["REDIS_BIN"] ?? "redis-server"),
    against: against === undefined ? undefined : buildIn(against),
  };
}

function networkPlanOf(values: Values): NetworkPlan {
  const { only, against, quick: isQuick } = values;
  refuseOtherParts(values, "network");
  return {
    only: only === undefined ? [] : someOf(networkWords.flat(), only),
    against: against === undefined ? undefined : buildIn(against),
    isQuick,
    minutes: positive("minutes", values.minutes),
  };
}

function roundTripOf(values: Values): number | undefined {
  if (values["round-trip"] === undefined) return undefined;
  if (!values.whole || !isBeside(values)) {
    throw new Error("--round-trip needs --whole, with --peers or --against");
  }
  refuseOtherParts(values, "round-trip", "whole", "peers");
  return positive("round-trip", values["round-trip"]);
}

function refuseOtherParts(values: Values, option: string, ...allowed: readonly string[]): void {
  const own = new Set([option, ...allowed, "quick", "own-runtime"]);
  const other = Object.entries(values).find(([name, value]) => value === true && !own.has(name));
  if (other !== undefined) throw new Error(`--${option} does not go with --${other[0]}`);
}

function positive(option: string, text: string): number {
  const number = Number(text);
  if (number > 0 && Number.isFinite(number)) return number;
  throw new Error(`--${option} takes a number above 0, not ${text}`);
}

/** The peers, the parts or the rows that `--only` names: by default, all. */
function onlyOf({ only, peers, thread, redis }: Values): readonly string[] {
  const words =
    thread || redis ? [...(thread ? threadParts : []), ...(redis ? redisRows : [])] : peerWords;
  if (only === undefined) return words;
  if (!peers && !thread && !redis) {
    throw new Error("--only needs --peers, --thread, --redis or --network");
  }
  return someOf(words, only);
}

function someOf(words: readonly string[], only: string): readonly string[] {
  const chosen = only.split(",");
  const unknown = chosen.find((word) => !words.includes(word));
  if (unknown === undefined) return chosen;
  throw new Error(`--only takes some of ${words.join(",")}, not "${unknown}"`);
}

/** Measures the five figures, each with its floor, and how they change as logs, groups and time grow. */
async function measureAlone(choice: Choice): Promise<PeerFigures> {
  const { quick: isQuick, minutes } = choice;
  const effort = isQuick ? quick : full;
  const entryCount = isQuick ? 64_000 : 640_000;
  const parts = await measureAll<readonly Figure[] | PeerFigures>(choice.dir, [
    [choice.core, async () => [...measureElections(isQuick ? 200 : 3000), ...measureMessages()]],
    [choice.core, async () => [...measureCoreThroughput(entryCount), ...measureCoreCatchUp()]],
    [choice.core, () => measureCoreRecorder(entryCount)],
    [choice.whole, (dir) => measureWhole(dir, effort)],
    [choice.whole, (dir) => measureWholeOverheads(dir, effort)],
    [choice.releases, (dir) => measureReleases(dir, isQuick, choice.redisPlan.against)],
    [choice.failover, (dir) => measureFailover(dir, effort.elections)],
    [choice.counts, (dir) => measureCounts(dir, isQuick)],
    [choice.redis, (dir) => measureRedis(dir, choice.redisPlan)],
    [choice["catch-up"], (dir) => measureCatchUp(dir, isQuick ? quickCatchUp : fullCatchUp)],
    [choice.growth, (dir) => measureGrowth(dir, isQuick ? quickGrowth : fullGrowth, minutes)],
    [choice.store, (dir) => measureStore(dir, isQuick)],
    [choice.locks, (dir) => measureLocks(dir, isQuick)],
    [choice.jobs, (dir) => measureJobs(dir, isQuick)],
    ...[1e3, 1e5, 1e6].map((count) => [choice.typed, () => measureTypedState(count)] as const),
    [choice.forming, (dir) => measureForming(dir, isQuick ? quickForming : fullForming)],
    [choice.backup, (dir) => measureBackup(dir, isQuick)],
    [choice.arbiter, (dir) => measureArbiter(dir, isQuick, choice.redisPlan.against)],
    [choice.thread, (dir) => measureThread(dir, isQuick ? quickThread : fullThread, choice.only)],
    [choice.skeleton, (dir) => measureSkeleton(dir, isQuick)],
    [choice.large, (dir) => measureLarge(dir, isQuick, choice.redisPlan.against)],
    [choice.sqlite, (dir) => measureSqlite(dir, isQuick)],
    [choice.http, (dir) => measureHttp(dir, isQuick)],
    [choice.hosts, async (dir) => (await measureHosts(dir, isQuick, { only: [], log })).figures],
    [choice.spread, (dir) => measureSpread(dir, isQuick)],
  ]);
  const order = ["elections", "latency", "throughput", "catch-up", "messages", "counts", "growth"];
  const figures = parts.flatMap((part) => ("figures" in part ? part.figures : part));
  return {
    figures: figures.sort((a, b) => order.indexOf(a.group) - order.indexOf(b.group)),
    missing: parts.flatMap((part) => ("missing" in part ? part.missing : [])),
  };
}

/** Measures the figures that other systems have, too: first for the core, and then for the whole product. */
async function measureBeside(choice: Choice): Promise<readonly PeerFigures[]> {
  const peers = { only: choice.only, log };
  const effort = choice.quick ? quick : full;
  const [rounds, seconds] = choice.quick ? [2, 0.2] : [5, 0.5];
  return measureAll(choice.dir, [
    [choice.core, () => measureCorePeers(rounds, seconds, peers)],
    [
      choice.whole,
      (dir) => measureWholePeers(dir, effort, peers, choice.against, choice.roundTripMs),
    ],
    [choice.server, (dir) => measureServerPeers(dir, effort, peers)],
    [choice.failover, (dir) => measureFailoverPeers(dir, effort.elections, peers)],
    [choice["catch-up"], (dir) => measureCatchUpPeers(dir, effort.rounds, peers, choice.against)],
    [choice.hosts, (dir) => measureHosts(dir, choice.quick, peers)],
  ]);
}

type Measurement<T> = readonly [isChosen: boolean, measure: (dir: string) => Promise<T>];

/** Runs the measurements that are chosen, each in a directory of its own below `parent`. */
function measureAll<T>(parent: string, measurements: readonly Measurement<T>[]): Promise<T[]> {
  return measureInOrder(
    measurements.flatMap(([isChosen, measure]) =>
      isChosen ? [() => withRunDir(parent, measure)] : [],
    ),
  );
}

/** Calls `work` with a new directory below `parent`, which is removed afterwards. */
async function withRunDir<T>(parent: string, work: (dir: string) => Promise<T>): Promise<T> {
  mkdirSync(parent, { recursive: true });
  const dir = mkdtempSync(resolve(parent, "run-"));
  try {
    return await work(dir);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

try {
  await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  console.error(usage);
  process.exitCode = 2;
}
