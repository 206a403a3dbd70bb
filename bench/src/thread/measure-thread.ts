import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { Fleet, rolesIn } from "../forming/fleet.ts";
import { figureBeside } from "../peers/peer-figures.ts";
import { inSteps } from "../progress.ts";
import { Samples } from "../samples.ts";
import { calls } from "./calls.ts";

const full = { rounds: 5, idleMs: 20_000, warmUpMs: 5000, callMs: 300, blockedMs: 1500 };
const quick = { rounds: 2, idleMs: 0, warmUpMs: 500, callMs: 100, blockedMs: 500 };

type Row = readonly [name: string, unit: string, measure: (fleet: Fleet) => Promise<number>];

/** What a thread of its own gains and costs a member, beside the same store on the caller's thread. */
export function measureThread(dir: string, isQuick: boolean): Promise<Figure[]> {
  const { rounds, idleMs, warmUpMs, callMs, blockedMs } = isQuick ? quick : full;
  const call = async (fleet: Fleet, place: number, clients: number): Promise<readonly number[]> =>
    (await rolesIn(fleet))["a follower"].ask("call", place, clients, callMs);
  const rows: readonly Row[] = [
    ["puts of 64 clients", "/s", async (fleet) => at(await call(fleet, 0, 64), 1)],
    ...calls.map(({ name }, place): Row => [
      `a lone ${name}`,
      "ms",
      async (fleet) => at(await call(fleet, place, 1), 0),
    ]),
    ["99th percentile while the leader blocks", "ms", (fleet) => whileBlocked(fleet, blockedMs)],
  ];
  return ProcessGroup.with(async (processes) => {
    const fleets = [true, false].map((thread) => new Fleet(processes, dir, { thread }));
    for (const fleet of fleets) await fleet.start(3);
    await delay(idleMs);
    const figures = [await inTurns(fleets, ["resident memory", "MiB", residentMebibytes], 1)];
    for (const { running } of fleets) {
      await Promise.all(running.map((instance) => instance.ask("pace", 1000, warmUpMs)));
    }
    for (const row of inSteps(rows)) {
      // This round only warms up.
      await inTurns(fleets, row, 1);
      figures.push(await inTurns(fleets, row, rounds));
    }
    return figures;
  });
}

async function inTurns(
  fleets: readonly Fleet[],
  [name, unit, measure]: Row,
  rounds: number,
): Promise<Figure> {
  const values = fleets.map((): number[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
      at(values, side).push(await measure(at(fleets, side)));
    }
  }
  const what = { group: "thread", name, unit, better: unit === "/s" ? "more" : "less" } as const;
  const other = { name: "the caller's thread", samples: at(values, 1) };
  return figureBeside(what, Number, { name, samples: at(values, 0) }, [other]);
}

async function residentMebibytes({ running }: Fleet): Promise<number> {
  const answers = await Promise.all(running.map((instance) => instance.ask("resident")));
  return new Samples(answers.flat()).median / 2 ** 20;
}

async function whileBlocked(fleet: Fleet, ms: number): Promise<number> {
  const { "the leader": leader } = await rolesIn(fleet);
  const times = await Promise.all(
    fleet.running.map((each) =>
      each === leader ? each.ask("block", ms) : each.ask("pace", 200, ms),
    ),
  );
  return new Samples(times.flat()).percentile(99);
}
