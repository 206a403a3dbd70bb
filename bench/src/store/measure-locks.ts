import { execFile } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { at } from "@quorate/core";
import { freePorts } from "@quorate/app/testing";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { buildPeers, npmProgram } from "../peers/peer-builds.ts";
import { reportShare } from "../progress.ts";
import { Samples } from "../samples.ts";
import { figureOf, Member } from "./measure-store.ts";

/** What locks cost in a group of three processes, and the same for redlock. */
export async function measureLocks(dir: string, isQuick: boolean): Promise<Figure[]> {
  const ports = await freePorts(3);
  const processes = new ProcessGroup();
  const start = (id: number): Member => new Member(processes, "store", id, dir, ports);
  const members = [1, 2, 3].map(start);
  const rounds = isQuick ? 2 : 5;
  const figures: Figure[] = [];
  try {
    figures.push(...(await measureCosts(at(members, 0), at(members, 1), rounds)));
    const killed: number[] = [];
    const resigned: number[] = [];
    for (let round = 0; round < rounds; round++) {
      if (round > 0) members[0] = start(1);
      const [first, next] = [at(members, 0), at(members, 1)];
      await first.ask("lead");
      resigned.push(await timeMove(first, next, () => first.ask("resign")));
      killed.push(await timeMove(first, next, () => first.kill()));
      reportShare((round + 1) / rounds);
    }
    figures.push(figureOf("lead moves after an orderly end", "ms", resigned));
    figures.push(figureOf("lead moves after kill -9 of the Raft leader", "ms", killed));
  } finally {
    await processes.close();
  }
  return [...figures, ...(await measureRedlock(dir))];
}

const unaware = "a holder that wakes from a pause believes in a lock that another has";

async function measureCosts(leader: Member, follower: Member, rounds: number): Promise<Figure[]> {
  await leader.ask("lead");
  const writes: number[] = [];
  const locks: number[] = [];
  for (let round = 0; round <= 20 * rounds; round++) {
    writes.push(...(await leader.ask("put", 10)));
    locks.push(...(await leader.ask("lock", 10)));
  }
  const [alone = 0] = await leader.ask("handOver", 100, 1);
  const crowded = await leader.ask("handOver", 100, 1000);
  await follower.ask("hold");
  const [believes] = await Promise.all([follower.ask("pause", 1500), leader.ask("hold")]);
  return [
    {
      ...figureOf("take and release a lock", "ms", locks.slice(1)),
      floor: { name: "a lone write", value: new Samples(writes.slice(1)).median },
    },
    {
      ...figureOf("release to the next of 1,000 waiters", "ms", crowded),
      floor: { name: "one waiter", value: alone },
    },
    figureOf(unaware, "of 1", believes),
  ];
}

async function timeMove(first: Member, next: Member, end: () => Promise<unknown>): Promise<number> {
  await first.ask("campaign");
  await first.ask("leading");
  await next.ask("campaign");
  // Any moment between two looks of the candidate.
  await delay(250 + 250 * Math.random());
  const startMs = performance.now();
  await Promise.all([end(), next.ask("leading")]);
  const ms = performance.now() - startMs;
  await next.ask("resign");
  return ms;
}

async function measureRedlock(dir: string): Promise<Figure[]> {
  const peer = { name: "redlock", build: npmProgram("locks-redlock") };
  const { built, missing } = await buildPeers([peer], console.error);
  try {
    if (built[0] === undefined) throw new Error(missing[0]?.reason);
    const { command, args } = built[0].program;
    const given = [...args, String(at(await freePorts(1), 0)), dir];
    const { stdout } = await promisify(execFile)(command, given);
    const values = stdout.split(" ").map(Number);
    return [
      ["take and release, one Redis without a disk", "ms"],
      ["take and release, one Redis that syncs", "ms"],
      [unaware, "of 1"],
    ].map(([name = "", unit = ""], place) =>
      Object.assign(figureOf(name, unit, [at(values, place)]), { name: `redlock, ${name}` }),
    );
  } catch (error) {
    console.error(`missing: redlock, which needs redis-server: ${String(error)}`);
    return [];
  }
}
