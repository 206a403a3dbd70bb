import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { NetworkGroup } from "../network/group.ts";
import { type Call, callDuring, failedCountOf } from "../network/traffic.ts";
import { inSteps } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { Samples } from "../samples.ts";
import type { Builds } from "./builds.ts";
import { pairedFigure, type Results, rotated } from "./pairs.ts";

/** What a new group of three stores goes through in one turn. */
interface StoreLoad {
  /** The names of the times that it measures. */
  readonly names: readonly string[];
  readonly run: (group: NetworkGroup, megabytes: number) => Promise<Turn>;
}

interface Turn {
  /** The milliseconds for each of the load's names. */
  readonly times: readonly number[];
  /** The small calls that were made meanwhile. */
  readonly calls: readonly Call[];
}

const syncMs = 200;
/** Two thirds of the small calls are writes, so that the log is always being synced. */
const callsPerSecond = 15;
const valueBytes = 100_000;
const snapshotCount = 3;
const readMsMax = 180_000;
/** The data stay below the size at which a store takes a snapshot by itself, so a follower gets entries. */
const full = { rounds: 3, megabytes: 24 };
const quick = { rounds: 1, megabytes: 2 };

/** The loads, by their words for `--only`. */
export const storeLoads: Readonly<Record<string, StoreLoad>> = {
  "catch-up": {
    names: ["catching up, from the first entries", "catching up, from the start of the process"],
    run: catchUp,
  },
  snapshot: {
    names: [
      "a snapshot",
      "the median write during snapshots",
      "the slowest write during snapshots",
    ],
    run: writeDuringSnapshots,
  },
};

/** Gives each build a new group for each turn. The progress is reported between the two `shares`. */
export async function measureOnSlowSyncs(
  dir: string,
  load: StoreLoad,
  { own, others }: Builds,
  isQuick: boolean,
  shares: readonly [from: number, to: number],
): Promise<Figure[]> {
  const { rounds, megabytes } = isQuick ? quick : full;
  const order = Array.from({ length: rounds }, (_, round) => rotated([own, ...others], round));
  const turns: (Turn & { readonly build: Build })[] = [];
  for (const build of inSteps(order.flat(), ...shares)) {
    const libraries = [build.library, build.library, build.library];
    await ProcessGroup.with(async (processes) => {
      const group = await NetworkGroup.start(processes, { system: "store", libraries, dir });
      turns.push({ build, ...(await load.run(group, megabytes)) });
    });
  }
  return load.names.map((subject, place) => {
    const resultsOf = (build: Build): Results => {
      const its = turns.filter((turn) => turn.build === build);
      return {
        name: build.name,
        samples: its.map(({ times }) => at(times, place)),
        failedCount: failedCountOf(its.flatMap(({ calls }) => calls)),
      };
    };
    const name = `${megabytes} MB, syncs of ${syncMs} ms: ${subject}`;
    return pairedFigure(
      { name, unit: "ms", better: "less" },
      resultsOf(own),
      others.map(resultsOf),
    );
  });
}

/** Starts a follower that has missed the data, and measures the times until it answers a read. */
async function catchUp(group: NetworkGroup, megabytes: number): Promise<Turn> {
  const leader = await group.leader();
  const follower = at(group.othersThan(leader), 0);
  await group.kill(follower);
  await fillAndSlowDown(group, leader, megabytes);
  const times: number[] = [];
  const work = async (): Promise<void> => {
    const startMs = performance.now();
    const [firstEntriesMs, endMs] = await Promise.all([
      untilLastMemberAdvances(group),
      group.startMember(follower).then(() => untilRead(group, follower)),
    ]);
    times.push(endMs - firstEntriesMs, endMs - startMs);
  };
  return { times, calls: await callDuring(group, [leader], work, callsPerSecond) };
}

/** Resolves with the time at which the member that is furthest behind acknowledges further entries. */
async function untilLastMemberAdvances(group: NetworkGroup): Promise<number> {
  const { running } = group;
  const matchIndex = async (): Promise<number> => {
    const raftStatuses = await Promise.all(running.map((id) => group.ask(id, "raftStatus")));
    return Math.max(...raftStatuses.map(({ matchIndexMin = 0 }) => matchIndexMin));
  };
  const before = await matchIndex();
  while ((await matchIndex()) <= before) await delay(100);
  return performance.now();
}

/** Resolves with the time at which a member answers a linearizable read, for which it needs all entries. */
async function untilRead(group: NetworkGroup, id: number): Promise<number> {
  const endMs = performance.now() + readMsMax;
  while ((await group.ask(id, "read", 0)).outcome !== "ok") {
    assert(performance.now() < endMs, "the follower catches up");
  }
  return performance.now();
}

/** Has all members take their snapshots together, as they do when their logs reach the same size. */
async function writeDuringSnapshots(group: NetworkGroup, megabytes: number): Promise<Turn> {
  const leader = await group.leader();
  await fillAndSlowDown(group, leader, megabytes);
  const snapshotTimes: number[] = [];
  const work = async (): Promise<void> => {
    while (snapshotTimes.length < snapshotCount) {
      const startMs = performance.now();
      await Promise.all(group.running.map((id) => group.ask(id, "snapshot")));
      snapshotTimes.push(performance.now() - startMs);
    }
  };
  const calls = await callDuring(group, [leader], work, callsPerSecond);
  const writes = new Samples(calls.filter(({ kind }) => kind === "write").map(({ ms }) => ms));
  return { times: [new Samples(snapshotTimes).median, writes.median, writes.max], calls };
}

/** Puts the data while the disks are still fast, and then slows the syncs of all machines. */
async function fillAndSlowDown(group: NetworkGroup, id: number, megabytes: number): Promise<void> {
  for (let key = 0; key < (megabytes * 1e6) / valueBytes; key++) {
    const { outcome } = await group.ask(id, "write", key, key, valueBytes);
    assert(outcome === "ok", "the group takes the data");
  }
  for (const machine of group.machines.ids) group.machines.setDisk(machine, { syncMs });
}
