// Rolling deploys of a service without disks, whose instances end by every means in turn.
import { at } from "@quorate/core";
import { expect, onTestFailed, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";
import { ends } from "./ends.ts";
import { expectGrowingFences, expectWhole } from "./service-checks.ts";
import { aftermathMs, linesOf, type Moment, Service } from "./service.ts";

/** Each deploy replaces three instances, so three deploys have every kind of end. */
const deployCount = sized(3, 3, 100);

/** How many instances start together. Every tenth deploy starts its three one by one, which takes longer. */
const surges = Array.from({ length: deployCount }, (_, deploy) =>
  deploy % 10 === 0 ? [1, 1, 1] : [3],
).flat();

/** Their number has no factor in common with that of the ends, so each end meets each moment. */
const moments: readonly Moment[] = [
  { afterSlotMs: 1, iterationCount: 1, busyMs: 30 },
  {},
  { afterSlotMs: 0 },
  { afterSlotMs: 2, iterationCount: 2, busyMs: 30 },
  { afterSlotMs: -5 },
  { afterSlotMs: 3 },
  {},
  { afterSlotMs: 1, iterationCount: 2 },
  { afterSlotMs: 8 },
];

/** In every other round of the ends, nobody can tell by its process id that an instance has ended. */
function planOf(number: number) {
  return {
    end: at(ends, number % ends.length),
    moment: at(moments, number % moments.length),
    isHidden: Math.floor(number / ends.length) % 2 === 0,
  };
}

test("rolling deploys lose no write and no slot, however their instances end", async () => {
  const service = await Service.open();
  const exits: { name: string; ms: number }[] = [];
  const steps: string[] = [];
  onTestFailed(() => void process.stderr.write(`${steps.join("\n")}\n`));
  let startCount = 0;
  const nextArguments = (): string[] => {
    const { end, isHidden } = planOf(startCount++);
    return isHidden ? [end.name, "hidden"] : [end.name];
  };
  const endOldest = async (count: number): Promise<void> => {
    for (const old of service.running.slice(0, count)) {
      const plan = planOf(exits.length);
      const ms = await service.end(old, plan.moment);
      steps.push(`${Date.now()}: ${old.pid} has ended in ${ms} ms: ${JSON.stringify(plan)}`);
      exits.push({ name: plan.end.name, ms });
      expect(old.exit).toEqual(plan.end.exit);
      expect(linesOf(old, "hidden").length > 0).toBe(plan.isHidden);
    }
  };

  await service.start(3, nextArguments);
  await until("the job runs", () => service.lines("ran").length > 0);
  for (const surge of surges) {
    await service.start(surge, nextArguments);
    await endOldest(surge);
  }
  const endMs = Date.now();
  await until("the job goes on", () => service.lines("ran").some(({ slot }) => slot > endMs));
  if (deployCount >= 100) process.stdout.write(figuresOf(service, exits, endMs));

  await expectWhole(service);
  expectGrowingFences(service);
  expect(slotsOf(service, endMs)).toMatchObject({ missed: [], repeated: [] });
  const failed = service.lines("failed");
  expect(failed.filter((one) => !service.wasStarved(one.at - aftermathMs, one.at))).toEqual([]);
});

/** What has become of the slots of the job, from its first run until `endMs`. */
function slotsOf(service: Service, endMs: number) {
  const ran = service.lines("ran").map(({ slot }) => slot);
  const first = Math.min(...ran);
  const count = Math.floor((endMs - first) / 1000) + 1;
  const due = Array.from({ length: count }, (_, place) => first + 1000 * place);
  return {
    count,
    missed: due.filter((slot) => !ran.includes(slot)),
    repeated: ran.filter((slot, place) => ran.indexOf(slot) !== place),
  };
}

function figuresOf(
  service: Service,
  exits: readonly { name: string; ms: number }[],
  endMs: number,
): string {
  const writes = service.lines("wrote");
  const times = writes.map(({ to }) => to).toSorted((one, other) => one - other);
  const pauses = times.slice(1).map((time, place) => time - at(times, place));
  const lines = [
    `${exits.length / 3} deploys, ${writes.length} writes, ${service.lines("failed").length} failed calls`,
    `slots: ${JSON.stringify(slotsOf(service, endMs))}`,
    `the delay of a run: ${spreadOf(service.lines("ran").map((run) => run.at - run.slot))}`,
    `a write: ${spreadOf(writes.map(({ from, to }) => to - from))}`,
    `a pause between the writes of all instances: ${spreadOf(pauses)}`,
    ...ends.map(({ name }) => {
      const own = exits.filter((exit) => exit.name === name);
      return `${own.length} ends by ${name}: ${spreadOf(own.map(({ ms }) => ms))}`;
    }),
    `stalls of the machine: ${service.lines("starved").length}`,
  ];
  return `${lines.join("\n")}\n`;
}

function spreadOf(times: readonly number[]): string {
  const sorted = times.toSorted((one, other) => one - other);
  const upTo = (share: number): number => at(sorted, Math.ceil(share * sorted.length) - 1);
  return `median ${upTo(0.5)} ms, 99th percentile ${upTo(0.99)} ms, longest ${upTo(1)} ms`;
}
