import { join } from "node:path";
import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import { short } from "../figure.ts";
import type { PeerFigures } from "../peers/peer-figures.ts";
import { log } from "../progress.ts";
import { TaskProcess } from "../task-process.ts";
import { startMembers } from "../typed/members.ts";
import { compareInTurns, type Contender, type Pace, turnOf } from "../typed/turns.ts";
import type { AloneLaunch } from "./alone-process.ts";
import { dqliteTurn, lackOfDqlite } from "./dqlite.ts";

const memberProgram = new URL("member-process.ts", import.meta.url);
const aloneProgram = new URL("alone-process.ts", import.meta.url);
const callerCount = 64;
const workerCounts = [1, 2, 4, 16, callerCount];

/** Compares three replicas of `replicatedSqlite` with three nodes of dqlite, and with one SQLite that syncs each row. */
export async function measureSqlite(dir: string, pace: Pace): Promise<PeerFigures> {
  const lack = await lackOfDqlite();
  const dqlite = (workers: number, ratioMin: number): Contender => ({
    name: `dqlite, ${workers === 1 ? "one worker" : `${workers} workers`}`,
    ratioMin,
    startsAnew: true,
    turn: (ms) => dqliteTurn(dir, workers, ms),
  });
  const [forMany, forOne] =
    lack === undefined ? [[dqlite(await bestWorkerCount(dir, pace), 6)], [dqlite(1, 1)]] : [[], []];
  return ProcessGroup.with(async (processes) => {
    const members = await startMembers<"write">(processes, dir, memberProgram);
    const own = (clients: number): Contender => ({
      name: "Quorate",
      turn: turnOf(at(members, 0), members.slice(1), clients),
    });
    const alone = await startAlone(processes, dir);
    const many = [own(callerCount), ...forMany, { ...alone, ratioMin: 1 }];
    const one = [own(1), ...forOne];
    const figures = [
      ...(await compareInTurns(`rows of 1 KiB, ${callerCount} callers`, many, pace, [0.2, 0.6])),
      ...(await compareInTurns("rows of 1 KiB, one caller", one, pace, [0.6, 1])),
    ];
    return { figures, missing: lack === undefined ? [] : [{ name: "dqlite", reason: lack }] };
  });
}

async function bestWorkerCount(dir: string, { turnMs }: Pace): Promise<number> {
  const rates: number[] = [];
  for (const workers of workerCounts) {
    const { count, seconds } = await dqliteTurn(dir, workers, turnMs);
    rates.push(count / seconds);
  }
  log(`dqlite with ${workerCounts.join(", ")} workers: ${rates.map(short).join(", ")} rows/s`);
  return at(workerCounts, rates.indexOf(Math.max(...rates)));
}

/** Its calls are synchronous, so more callers than one would make no difference. */
async function startAlone(processes: ProcessGroup, dir: string): Promise<Contender> {
  const launch: AloneLaunch = { path: join(processes.directory(dir), "alone.db") };
  const alone = new TaskProcess<"write">(processes, aloneProgram, launch);
  await alone.ready;
  return { name: "one SQLite", turn: turnOf(alone, [], 1) };
}
