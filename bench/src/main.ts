import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { fullCatchUp, measureCatchUp, quickCatchUp } from "./catch-up/measure-catch-up.ts";
import {
  type Choice,
  choiceOf,
  isBeside,
  networkPlanOf,
  readCommandLine,
  roundTripOf,
  type Values,
} from "./command-line.ts";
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
import { measureNetwork } from "./network/measure-network.ts";
import { formatNetwork } from "./network/table.ts";
import { measureCatchUpPeers } from "./peers/catch-up-peers.ts";
import { measureCorePeers } from "./peers/core-peers.ts";
import { measureServerPeers } from "./peers/server-peers.ts";
import { measureFailoverPeers } from "./peers/failover-peers.ts";
import type { PeerFigures } from "./peers/peer-figures.ts";
import { measureWholePeers } from "./peers/whole-peers.ts";
import { log, measureInOrder } from "./progress.ts";
import { measureRedis } from "./redis/measure-redis.ts";
import { formatExpiry, formatRedis, formatRequests } from "./redis/table.ts";
import { formatReleases, measureReleases } from "./releases.ts";
import { newReport, readReport, writeReport } from "./report.ts";
import { isOldRuntime, rerunOnNode24 } from "./runtime.ts";
import { measureSkeleton } from "./skeleton/measure-skeleton.ts";
import { formatSqlite, measureSqlite } from "./sqlite/measure-sqlite.ts";
import { measureJobs } from "./store/measure-jobs.ts";
import { measureLocks } from "./store/measure-locks.ts";
import { measureStore } from "./store/measure-store.ts";
import { fullThread, measureThread, quickThread } from "./thread/measure-thread.ts";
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

async function main(): Promise<void> {
  const values = readCommandLine();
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
