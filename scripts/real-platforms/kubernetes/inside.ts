import assert from "node:assert/strict";
import { inspect } from "node:util";
import { ProcessGroup } from "../../processes/group.ts";
import { chosenStages, runStages, type Stage, summary, type Verdict } from "../../stage.ts";
import { until } from "../until.ts";
import { startCluster } from "./cluster.ts";
import {
  deploy,
  type Group,
  instances,
  type Manifest,
  members,
  prepare,
  servers,
} from "./groups.ts";
import { listenToPods, type Observed } from "./load.ts";
import type { Namespace } from "./namespace.ts";
import {
  changeServers,
  checkAddresses,
  checkPods,
  deleteTwoPods,
  drainNode,
  killStorageLeader,
  moveToShipped,
  rollOut,
  runSqlite,
  scaleToZeroAndBack,
} from "./steps.ts";
import type { Storage } from "./storage.ts";

// The three manifests run side by side, each in a namespace that enforces the standard `restricted`, and take
// each step together. In every step, no acknowledged write may be lost, no lock may have two holders, and no
// slot of the job may run twice. Times are printed, and decide nothing.

/**
 * The failures for which Quorate or a manifest is to blame. On a busy machine, Kubernetes may need more than the
 * five seconds of `preStop`, which `checkPods` demands, to take a pod out of its Service. So connections may
 * fail, but only if a pod has still got requests in the last three seconds before its SIGTERM.
 */
function unexplainedFailures({ failures, quietMs }: Observed): readonly string[] {
  return quietMs < 3000 ? failures.filter((reason) => /^\d{3} /.test(reason)) : failures;
}

const processes = new ProcessGroup();
const namespaces: Namespace[] = [];
const groups: Group[] = [];
let storage: Storage | undefined;

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

/** Runs `work` for each group at the same time. The verdict has a line for each. */
async function forEach<Item extends Manifest>(
  items: readonly Item[],
  work: (item: Item) => Promise<string>,
): Promise<Verdict> {
  const results = await Promise.allSettled(items.map(work));
  const lines = results.map((result, index) => {
    const text = result.status === "fulfilled" ? result.value : inspect(result.reason);
    return `${items[index]?.name ?? ""}: ${text}`;
  });
  return { ok: results.every(({ status }) => status === "fulfilled"), details: lines.join("\n") };
}

/** Runs `step` under load, and says what the load has seen. A step may resolve with the time of new pods. */
async function loaded(
  group: Group,
  step: () => Promise<number | void>,
  { isOutage = false } = {},
): Promise<string> {
  const notes: string[] = [];
  const observed = await group.load.during(async () => {
    const readyMs = await step();
    if (typeof readyMs === "number") notes.push(`new pods ready after ${seconds(readyMs)}`);
  });
  const { answeredCount, failures, pauseMs, quietMs } = observed;
  if (!isOutage) assert.deepEqual(unexplainedFailures(observed), []);
  if (quietMs < Infinity) notes.push(`last request ${seconds(quietMs)} before a SIGTERM`);
  const counts = [`${answeredCount} requests succeeded`, `${failures.length} failed`];
  return [...counts, `longest pause ${seconds(pauseMs)}`, ...notes].join(", ");
}

async function firstDeploy(manifest: Manifest): Promise<string> {
  const namespace = await prepare(manifest, "today");
  namespaces.push(namespace);
  const before = performance.now();
  const group = await deploy(manifest, namespace);
  const tookMs = performance.now() - before;
  await checkPods(group);
  if (group.kind === "statefulset") await checkAddresses(group);
  groups.push(group);
  return `deployed in ${seconds(tookMs)}`;
}

/** Returns a function that runs `work` once, when all groups have called it, and resolves with its end. */
function together(work: () => Promise<void>): () => Promise<void> {
  let arrivedCount = 0;
  const done = until("all groups are under load", () => arrivedCount === groups.length).then(work);
  return () => {
    arrivedCount++;
    return done;
  };
}

/** This step comes first, so that all others depend on the watches that have outlived the leader. */
function storageFailure(): Promise<Verdict> {
  const fail = together(async () => {
    const [namespace] = namespaces;
    assert.ok(storage !== undefined && namespace !== undefined);
    await killStorageLeader(storage, namespace);
  });
  return forEach(groups, (group) => loaded(group, fail));
}

function rollouts(): Promise<Verdict> {
  return forEach(groups, async (group) => {
    const report = await loaded(group, () => rollOut(group));
    if (group.kind === "statefulset") await checkAddresses(group);
    return report;
  });
}

function drain(): Promise<Verdict> {
  const evict = together(() => drainNode(groups));
  return forEach(groups, (group) => loaded(group, evict));
}

async function move(manifest: Manifest): Promise<string> {
  const namespace = await prepare(manifest, "0.9.0");
  namespaces.push(namespace);
  const group = await deploy(manifest, namespace);
  // The earlier pods of an application have no `preStop`, so they stop listening while the Service lists them.
  const report = await loaded(group, () => moveToShipped(group));
  await checkAddresses(group);
  return report;
}

function only({ name }: Manifest): readonly Group[] {
  return groups.filter((group) => group.name === name);
}

const beginning: readonly Stage[] = [
  {
    name: "cluster",
    async run() {
      storage = await startCluster(processes);
      await listenToPods();
      return { ok: true, details: "" };
    },
  },
  { name: "first-deploy", run: () => forEach([instances, members, servers], firstDeploy) },
];

const steps: readonly Stage[] = [
  { name: "storage", run: storageFailure },
  { name: "sqlite", run: () => forEach(groups, runSqlite) },
  { name: "rollouts", run: rollouts },
  {
    name: "two-deleted",
    run: () =>
      forEach(groups, (group) => loaded(group, () => deleteTwoPods(group), { isOutage: true })),
  },
  { name: "drain", run: drain },
  {
    name: "scaling",
    run: () =>
      forEach([...only(instances), ...only(servers)], (group) =>
        group.kind === "deployment"
          ? loaded(group, () => scaleToZeroAndBack(group), { isOutage: true })
          : loaded(group, () => changeServers(group)),
      ),
  },
  { name: "moves", run: () => forEach([members, servers], move) },
];

/** A step that has failed leaves the groups in no known state, so it is the last. */
let [passed, failures]: [number, readonly string[]] = [0, []];
for (const stage of [...beginning, ...chosenStages(steps, process.argv.slice(2))]) {
  ({ failures } = await runStages([stage], console.log));
  if (failures.length > 0) break;
  passed++;
}
if (failures.length > 0) {
  for (const { commandLine, output, isRunning } of processes.all) {
    const lines = output
      .trimEnd()
      .split("\n")
      .slice(isRunning ? -3 : -10);
    console.log(
      `${commandLine[0] ?? ""} ${isRunning ? "runs" : "has ended"}:\n${lines.join("\n")}`,
    );
  }
  for (const namespace of namespaces) console.log(await namespace.describe().catch(inspect));
}
console.log(summary({ passed, failures }));
// oxlint-disable-next-line unicorn/no-process-exit -- The end of this process ends the whole cluster.
process.stdout.write("", () => process.exit(failures.length === 0 ? 0 : 1));
