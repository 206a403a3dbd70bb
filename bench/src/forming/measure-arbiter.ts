import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/core";
import { installedClient, startMinio } from "@quorate/scripts/minio";
import { NameServer } from "@quorate/scripts/name-server";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { reportShare } from "../progress.ts";
import type { Build } from "../redis/systems.ts";
import { Samples } from "../samples.ts";
import { Fleet, type StoreProcess } from "./fleet.ts";

/** The default of that option. */
const lossWaitMs = 60_000;
/** By then a group has noticed that its target works, and has written a claim. */
const settlingMs = 15_000;

/** Starts three instances with a prefix of their own in the bucket. The leader comes first. */
type Starter = (build?: Build) => Promise<{ instances: StoreProcess[]; names: NameServer }>;

/**
 * What a backup target in MinIO costs and gives as the arbiter of three instances with default options. Their
 * calls are compared with those of the build `against`, if there is one.
 */
export function measureArbiter(
  dir: string,
  isQuick: boolean,
  against: Build | undefined,
): Promise<Figure[]> {
  return ProcessGroup.with(async (servers) => {
    const [minio, cwd] = await Promise.all([startMinio(servers), installedClient()]);
    const setting = {
      cwd,
      env: minio.variables,
      inherits: (name: string) => !name.startsWith("AWS_"),
    };
    const nameServers: NameServer[] = [];
    const withGroups = <T>(work: (start: Starter) => Promise<T>): Promise<T> =>
      ProcessGroup.with((processes) =>
        work(async (build) => {
          const names = await NameServer.start();
          const fleet = new Fleet(processes, dir, { names, setting, library: build?.library });
          fleet.backups = { backup: `s3://${minio.bucket}/${nameServers.push(names)}` };
          await fleet.start(3);
          await delay(settlingMs);
          return { instances: await leaderFirst(fleet.running), names };
        }),
      );
    try {
      const figures = await withGroups((start) => measureCosts(start, isQuick, against));
      reportShare(1 / 3);
      const signal = (name: NodeJS.Signals): void => at(servers.all, 0).signal(name);
      figures.push(...(await withGroups((start) => measureOutages(start, signal, isQuick))));
      reportShare(2 / 3);
      for (const role of ["the leader", "a follower"] as const) {
        const times: number[] = [];
        while (times.length < (isQuick ? 1 : 3)) {
          times.push(await withGroups((start) => timeSurvivor(start, role)));
        }
        figures.push({
          ...figureOf(`until ${role} serves as the only survivor`, "s", times),
          floor: { name: "lossWaitMs", value: lossWaitMs / 1000 },
          target: { of: "value", limit: lossWaitMs / 1000 + 15 },
        });
      }
      return figures;
    } finally {
      await Promise.all(nameServers.map((names) => names.close()));
    }
  });
}

async function leaderFirst(instances: readonly StoreProcess[]): Promise<StoreProcess[]> {
  const roles = await Promise.all(instances.map((each) => each.ask("role")));
  const place = roles.findIndex(([leads]) => leads === 1);
  return [at(instances, place), ...instances.toSpliced(place, 1)];
}

const loads = [
  { name: "a put, of 64 clients in each", isRead: 0, clients: 64 },
  { name: "a get, of 64 clients in each", isRead: 1, clients: 64 },
  { name: "a put, of one client in each", isRead: 0, clients: 1 },
  { name: "a get, of one client in each", isRead: 1, clients: 1 },
] as const;

async function measureCosts(
  start: Starter,
  isQuick: boolean,
  against: Build | undefined,
): Promise<Figure[]> {
  const groups = await Promise.all([start(), ...(against === undefined ? [] : [start(against)])]);
  const [warmUpCount, roundCount, turnMs] = isQuick ? [1, 2, 1000] : [3, 9, 2000];
  const figures: Figure[] = [];
  for (const { name, isRead, clients } of loads) {
    const costs = groups.map((): number[] => []);
    for (let round = 0; round < warmUpCount + roundCount; round++) {
      // Another build goes first in each round.
      for (const place of groups.map((_, turn) => (round + turn) % groups.length)) {
        const { instances } = at(groups, place);
        const answers = await Promise.all(
          instances.map((each) => each.ask("cost", isRead, clients, turnMs)),
        );
        if (round >= warmUpCount) at(costs, place).push(sumOf(answers, 0) / sumOf(answers, 1));
      }
    }
    figures.push({
      ...figureOf(`processor time for ${name}`, "µs", at(costs, 0)),
      ...(against && { floor: { name: against.name, value: new Samples(at(costs, 1)).median } }),
    });
  }
  return figures;
}

async function measureOutages(
  start: Starter,
  signalTarget: (name: NodeJS.Signals) => void,
  isQuick: boolean,
): Promise<Figure[]> {
  const { instances, names } = await start();
  const outageMs = isQuick ? 40_000 : 90_000;
  const outages = {
    "the target": (isDown: boolean) => signalTarget(isDown ? "SIGSTOP" : "SIGCONT"),
    DNS: (isDown: boolean) => void (names.mood = isDown ? "silent" : "answers"),
  };
  const figures: Figure[] = [];
  for (const [what, setDown] of Object.entries(outages)) {
    setDown(true);
    const [answers] = await Promise.all([
      Promise.all(instances.map((each) => each.ask("endure", outageMs + settlingMs))),
      delay(outageMs).then(() => setDown(false)),
    ]);
    const subject = `${outageMs / 1000} s without ${what}`;
    const [doneCount, failedCount] = [sumOf(answers, 0), sumOf(answers, 1)];
    figures.push(
      {
        ...figureOf(`${subject}, failures among ${doneCount + failedCount}`, "calls", [
          failedCount,
        ]),
        target: { of: "value", limit: 0 },
      },
      figureOf(`${subject}, the longest call`, "ms", [
        Math.max(...answers.map((each) => at(each, 2))),
      ]),
    );
  }
  return figures;
}

/** The seconds until a write succeeds, after the two others have fallen silent. They stay listed. */
async function timeSurvivor(start: Starter, role: "the leader" | "a follower"): Promise<number> {
  const { instances } = await start();
  const survivor = at(instances, role === "the leader" ? 0 : 1);
  for (const other of instances) if (other !== survivor) other.child.signal("SIGSTOP");
  const startMs = performance.now();
  // A signal takes a moment, in which a write could still succeed.
  await delay(1000);
  await survivor.ask("insist");
  return (performance.now() - startMs) / 1000;
}

function sumOf(answers: readonly (readonly number[])[], place: number): number {
  return answers.reduce((sum, answer) => sum + at(answer, place), 0);
}

function figureOf(name: string, unit: string, values: readonly number[]): Figure {
  const { median: value, min, max } = new Samples(values);
  return {
    group: "latency",
    name: `instances with MinIO, ${name}`,
    value,
    unit,
    ...(values.length > 1 && { spread: [min, max] }),
    better: "less",
  };
}
