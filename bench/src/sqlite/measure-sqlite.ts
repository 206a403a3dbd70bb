import { join } from "node:path";
import { freePorts } from "@quorate/app/testing";
import { assert } from "@quorate/core";
import { ProcessGroup } from "@quorate/scripts/processes";
import { type Figure, formatFigures, formatPeers } from "../figure.ts";
import { figureBeside } from "../peers/peer-figures.ts";
import { forgetPeak, peakBytesOf } from "../process-memory.ts";
import { inSteps } from "../progress.ts";
import { TaskProcess } from "../task-process.ts";
import type { Launch, Task } from "./database-process.ts";

type Process = TaskProcess<Task>;

const program = new URL("../../dist/sqlite/database-process.js", import.meta.url);
const callers = 64;
const insertsPerSecond = 1000;

/** Measures examples/sqlite with default options: its rate of inserts, and then how a member joins it. */
export function measureSqlite(dir: string, isQuick: boolean): Promise<Figure[]> {
  return ProcessGroup.with(async (processes) => {
    const start = async (member?: Launch["member"]): Promise<Process> => {
      const dataDir = join(dir, `${member?.id ?? "alone"}`);
      const started = new TaskProcess<Task>(processes, program, { dataDir, member });
      await started.ready;
      return started;
    };
    const [port = 0, ...ports] = await freePorts(4);
    const cluster = Object.fromEntries(ports.map((each, at) => [at + 1, `127.0.0.1:${each}`]));
    const members = await Promise.all([1, 2, 3].map((id) => start({ id, cluster, join: false })));
    const startNewcomer = (): Promise<Process> =>
      start({ id: 4, cluster: { 4: `127.0.0.1:${port}` }, join: true });
    return [
      await measureInserts(members, await start(), isQuick),
      ...(await measureJoin(members, startNewcomer, port, isQuick ? 50 : 2000)),
    ];
  });
}

/** The comparison with one SQLite, and the figures of the join. */
export function formatSqlite(figures: readonly Figure[]): string {
  return `${formatPeers(figures)}\n\n${formatFigures(figures.filter(({ peers }) => !peers))}`;
}

async function leaderOf(members: readonly Process[]): Promise<Process> {
  const [id = 0] = (await members[0]?.ask("leader")) ?? [];
  const leader = members[id - 1];
  assert(leader !== undefined, "a member that has just read knows its leader");
  return leader;
}

async function measureInserts(
  members: readonly Process[],
  alone: Process,
  isQuick: boolean,
): Promise<Figure> {
  const [rounds, ms] = isQuick ? [3, 500] : [7, 3000];
  const replicated: number[] = [];
  const unreplicated: number[] = [];
  for (const _ of inSteps(Array.from({ length: 1 + rounds }), 0, 0.25)) {
    replicated.push(...(await (await leaderOf(members)).ask("insert", callers, ms)));
    // Followers that lag would take processor time from the next turn.
    await Promise.all(members.map((member) => member.ask("count")));
    unreplicated.push(...(await alone.ask("insert", callers, ms)));
  }
  // The first round only warms up.
  return figureBeside(
    { group: "sqlite", name: `inserts of 100 B, ${callers} callers`, unit: "/s", better: "more" },
    Number,
    { name: "the example", samples: replicated.slice(1) },
    [{ name: "one SQLite that syncs each", samples: unreplicated.slice(1) }],
  );
}

async function measureJoin(
  members: readonly Process[],
  startNewcomer: () => Promise<Process>,
  port: number,
  megabytes: number,
): Promise<Figure[]> {
  const leader = await leaderOf(members);
  const sizes = Array.from({ length: 10 }, (_, step) => (step + 1) * megabytes * 1e5);
  for (const bytes of inSteps(sizes, 0.25, 0.5)) await leader.ask("fill", bytes);
  await leader.ask("compact");
  await Promise.all(members.map((member) => member.ask("count")));
  const [before = 0] = await leader.ask("count");
  const newcomer = await startNewcomer();
  for (const { pid } of members) forgetPeak(pid);

  const [ms = 0, doneCount = 0, failedCount = 0, p99Ms = 0, longestMs = 0] = await leader.ask(
    "add",
    4,
    port,
    insertsPerSecond,
  );
  const [after = 0] = await newcomer.ask("count");
  const surplus = after - before - doneCount;
  assert(surplus >= 0 && surplus <= failedCount, "the new member has each insert once");
  const [snapshotCount = 0] = await newcomer.ask("snapshots");
  const peakOf = ({ pid }: Process): number => peakBytesOf(pid) / 2 ** 20;
  const rows = [
    ["until it votes", ms / 1000, "s"],
    ["snapshots that it receives", snapshotCount, ""],
    ["its peak memory", peakOf(newcomer), "MiB"],
    ["the highest peak memory of the others", Math.max(...members.map(peakOf)), "MiB"],
    [`failed calls, of ${doneCount + failedCount}`, failedCount, ""],
    ["99th percentile of the calls", p99Ms, "ms"],
    ["the longest call", longestMs, "ms"],
  ] as const;
  return rows.map(([what, value, unit]) => {
    const name = `a member joins ${megabytes} MB: ${what}`;
    return { group: "sqlite", name, value, unit, better: "less" };
  });
}
