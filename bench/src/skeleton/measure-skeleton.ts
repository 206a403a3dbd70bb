import { setTimeout } from "node:timers/promises";
import { freePorts } from "@quorate/app/testing";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { inSteps } from "../progress.ts";
import { Samples } from "../samples.ts";
import { Member } from "../store/measure-store.ts";

/** Three replicas with default options, in turns with three processes that do only what they must. */
export async function measureSkeleton(dir: string, isQuick: boolean): Promise<Figure[]> {
  const ports = await freePorts(6);
  const processes = new ProcessGroup();
  const start = (kind: "bare" | "skeleton", id: number): Member =>
    new Member(processes, kind, id, dir, kind === "bare" ? ports.slice(0, 3) : ports.slice(3));
  try {
    await Promise.all([2, 3].map((id) => start("skeleton", id).ask("listens")));
    const [skeleton, replica] = [start("skeleton", 1), start("bare", 1)];
    for (const id of [2, 3]) start("bare", id);
    await replica.ask("lead");
    await setTimeout(1500);
    const figures = await measureLoads(skeleton, replica, isQuick ? 3 : 7);
    return [...figures, await measureWaves(skeleton, replica, isQuick ? 5 : 60)];
  } finally {
    await processes.close();
  }
}

/** How even the rate is where the disk is the limit. The skeleton shows the disk's own waves. */
async function measureWaves(skeleton: Member, replica: Member, seconds: number): Promise<Figure> {
  const shareOf = async (member: Member): Promise<number> => {
    const { min, median } = new Samples(await member.ask("waves", 256, 4096, 1000 * seconds));
    return min / median;
  };
  return {
    group: "throughput",
    name: `256 clients, 4096 B, the slowest half second of ${seconds} s`,
    value: await shareOf(replica),
    unit: "of the median",
    floor: { name: "the skeleton", value: await shareOf(skeleton) },
    better: "more",
  };
}

async function measureLoads(skeleton: Member, replica: Member, rounds: number): Promise<Figure[]> {
  const compare = async (name: string, roundCount: number, ...load: number[]): Promise<Figure> => {
    const floors: number[] = [];
    const owns: number[] = [];
    for (let round = 0; round < roundCount; round++) {
      floors.push(...(await skeleton.ask("load", ...load)));
      owns.push(...(await replica.ask("load", ...load)));
    }
    const { median: value, min, max } = new Samples(owns);
    const floor = { name: "the skeleton", value: new Samples(floors).median };
    const figure = { name, value, spread: [min, max], floor } as const;
    return load[0] === 1
      ? { ...figure, group: "latency", unit: "ms", better: "less" }
      : { ...figure, group: "throughput", unit: "/s", better: "more" };
  };
  const figures = [await compare("the first hundred writes", 1, 1, 16, 5000, 100)];
  await compare("warm-up", 1, 1, 16, 9000, 6000);
  figures.push(await compare("lone write, 16 B", rounds, 1, 16, 1000));
  await compare("warm-up", 1, 256, 256, 2000);
  for (const [clients, bytes] of inSteps(
    [
      [256, 16],
      [1024, 256],
      [256, 4096],
    ] as const,
    0,
    0.6,
  )) {
    figures.push(await compare(`${clients} clients, ${bytes} B`, rounds, clients, bytes, 1000));
  }
  return figures;
}
