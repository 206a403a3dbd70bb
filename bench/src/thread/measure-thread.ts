import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/core";
import type { Figure, Target } from "../figure.ts";
import type { Fleet } from "../forming/fleet.ts";
import { inSteps } from "../progress.ts";
import { Samples } from "../samples.ts";
import { calls } from "./calls.ts";
import { Comparison, roles, rolesIn, type Side, sidesIn, withFleet, withGroups } from "./sides.ts";

/** How thoroughly to measure the store's thread. */
export interface ThreadEffort {
  readonly rounds: number;
  /** The rounds of elections and of memory, each of which takes about half a minute. */
  readonly longRounds: number;
  /** The rounds of starts and of exits, each of which founds new groups. */
  readonly foundingRounds: number;
  /** How long one kind of call is made in a turn. */
  readonly callMs: number;
  /** How long calls are made at a fixed rate in a turn. */
  readonly pacedMs: number;
}

/** The effort with which documented figures are measured. */
export const fullThread: ThreadEffort = {
  rounds: 5,
  longRounds: 2,
  foundingRounds: 5,
  callMs: 300,
  pacedMs: 2500,
};

/** The same on a smaller scale: for a first impression, not for real figures. */
export const quickThread: ThreadEffort = {
  rounds: 3,
  longRounds: 1,
  foundingRounds: 1,
  callMs: 120,
  pacedMs: 1000,
};

/** What the parts of a run share. */
interface Run extends ThreadEffort {
  readonly dir: string;
  readonly comparison: Comparison;
  /** Yields the numbers of `count` rounds, and reports their progress. */
  readonly inRounds: (count: number) => Iterable<number>;
}

const parts = {
  blocked: measureBlocked,
  elections: measureElections,
  calls: measureCalls,
  memory: measureMemory,
  start: measureStart,
  follower: measureFollower,
  exit: measureExit,
};

/** The names of the parts that can be measured alone. */
export const threadParts: readonly string[] = Object.keys(parts);

const targets = {
  blocked: { of: "value", limit: 15 },
  elections: { of: "value", limit: 0 },
  lone: { of: "ratio", limit: 1.15 },
  rate: { of: "ratio", limit: 0.9 },
  memory: { of: "added", limit: 20 },
  start: { of: "added", limit: 100 },
  follower: { of: "value", limit: 1 },
} satisfies Record<string, Target>;

/** What a thread of its own gains and costs a member, beside the same store on the caller's thread. */
export async function measureThread(
  dir: string,
  effort: ThreadEffort,
  only: readonly string[],
): Promise<Figure[]> {
  const comparison = new Comparison();
  const chosen = Object.entries(parts).filter(([name]) => only.includes(name));
  for (const [place, [, measure]] of chosen.entries()) {
    const inRounds = (length: number): Iterable<number> =>
      inSteps(
        [...Array.from({ length }).keys()],
        place / chosen.length,
        (place + 1) / chosen.length,
      );
    await measure({ dir, comparison, inRounds, ...effort });
  }
  return comparison.figures;
}

function measureBlocked({ dir, comparison, inRounds, rounds, pacedMs }: Run): Promise<void> {
  return withGroups(dir, async (fleets) => {
    for (const side of sidesIn(0)) await warmUp(fleets[side], pacedMs);
    for (const round of inRounds(rounds)) {
      for (const who of ["nobody", ...roles] as const) {
        for (const side of sidesIn(round)) {
          const found = await rolesIn(fleets[side]);
          const blocker = who === "nobody" ? undefined : found[who];
          const times = await Promise.all(
            fleets[side].running.map((each) =>
              each === blocker ? each.ask("block", pacedMs) : each.ask("pace", 200, pacedMs),
            ),
          );
          const name = `99th percentile of calls while ${who} blocks`;
          const subject = { name, unit: "ms", target: blocker && targets.blocked };
          comparison.add(subject, side, new Samples(times.flat()).percentile(99));
        }
      }
    }
  });
}

/** Makes enough calls on every instance for V8 to compile their path. */
async function warmUp(fleet: Fleet, ms: number): Promise<void> {
  await Promise.all(fleet.running.map((instance) => instance.ask("pace", 1000, ms)));
}

async function measureElections(run: Run): Promise<void> {
  const name = "elections while every instance computes for 10 s";
  await inNewFleets(run, run.inRounds(run.longRounds), async (fleet, side) => {
    await fleet.start(3);
    const { "the leader": leader } = await rolesIn(fleet);
    const before = await termOf(fleet);
    const slotMs = 1000 * Math.ceil(Date.now() / 1000 + 1);
    // Followers that block at the same moment as their leader cannot notice that it is silent.
    await Promise.all(
      fleet.running.map((each) =>
        each.ask("job", each === leader ? slotMs : slotMs + 3000, 10_000),
      ),
    );
    const subject = { name, unit: "terms", target: targets.elections };
    run.comparison.add(subject, side, (await termOf(fleet)) - before);
  });
}

async function termOf({ running }: Fleet): Promise<number> {
  const answers = await Promise.all(running.map((instance) => instance.ask("role")));
  return Math.max(...answers.map((answer) => at(answer, 1)));
}

function measureCalls({ dir, comparison, inRounds, rounds, callMs, pacedMs }: Run): Promise<void> {
  const settings = [64, 1].flatMap((clients) =>
    calls.flatMap(({ name }, place) => roles.map((who) => ({ clients, name, place, who }))),
  );
  return withGroups(dir, async (fleets) => {
    // V8 takes some thousands of entries to compile the path of a lone call.
    for (const side of sidesIn(0)) await warmUp(fleets[side], 4 * pacedMs);
    for (const round of inRounds(rounds + 1)) {
      for (const { clients, name, place, who } of settings) {
        for (const side of sidesIn(round)) {
          const instance = (await rolesIn(fleets[side]))[who];
          const [ms = 0, rate = 0] = await instance.ask("call", place, clients, callMs);
          // The first round only warms up.
          if (round === 0) continue;
          const subject =
            clients === 1
              ? { name: `a lone ${name} from ${who}`, unit: "ms", target: targets.lone }
              : { name: `${name}, ${clients} clients on ${who}`, unit: "/s", target: targets.rate };
          comparison.add(subject, side, clients === 1 ? ms : rate);
        }
      }
    }
  });
}

/** The two groups are idle at the same time, but the age of each counts from its own start. */
async function measureMemory({ dir, comparison, inRounds, longRounds }: Run): Promise<void> {
  const weigh = async (fleet: Fleet, side: Side, when: string, afterMs: number): Promise<void> => {
    await delay(afterMs);
    const subject = { name: `resident memory ${when}`, unit: "MiB", target: targets.memory };
    for (const instance of fleet.running) {
      comparison.add(subject, side, at(await instance.ask("resident"), 0) / 2 ** 20);
    }
  };
  const watch = ([side, ...others]: readonly Side[]): Promise<unknown> | undefined =>
    side &&
    withFleet(dir, side, async (fleet) => {
      await fleet.start(3);
      await weigh(fleet, side, "1 s after the start", 1000);
      return Promise.all([weigh(fleet, side, "after 20 idle seconds", 20_000), watch(others)]);
    });
  for (const round of inRounds(longRounds)) await watch(sidesIn(round));
}

async function measureStart(run: Run): Promise<void> {
  const first = { name: "from start to ready, the first three", unit: "ms" };
  const joiner = { name: "from start to ready, a joiner", unit: "ms", target: targets.start };
  await inNewFleets(run, run.inRounds(run.foundingRounds), async (fleet, side) => {
    run.comparison.add(first, side, await fleet.start(3));
    await rolesIn(fleet);
    run.comparison.add(joiner, side, await fleet.start(1));
  });
}

function measureFollower({ dir, comparison, inRounds, rounds, pacedMs }: Run): Promise<void> {
  const [setting, unit] = ["a follower that stores 1,000 writes a second", "% of a core"];
  const ofThread = { name: `${setting}, application's thread`, unit, target: targets.follower };
  const ofProcess = { name: `${setting}, whole process`, unit };
  return withGroups(dir, async (fleets) => {
    for (const round of inRounds(rounds + 1)) {
      for (const side of sidesIn(round)) {
        const { "the leader": leader, "a follower": follower } = await rolesIn(fleets[side]);
        const before = await follower.ask("busy");
        await leader.ask("pace", 1000, pacedMs);
        const after = await follower.ask("busy");
        // The first round only warms up.
        if (round === 0) continue;
        const spentMs = (place: number): number => at(after, place) - at(before, place);
        comparison.add(ofThread, side, (100 * spentMs(0)) / spentMs(2));
        comparison.add(ofProcess, side, (100 * spentMs(1)) / spentMs(2));
      }
    }
  });
}

/** Each exit has a new group, since on the caller's thread it leaves a dead voter behind. */
async function measureExit(run: Run): Promise<void> {
  for (const round of run.inRounds(run.foundingRounds)) {
    for (const who of roles) {
      await inNewFleets(run, [round], async (fleet, side) => {
        await fleet.start(3);
        const instance = (await rolesIn(fleet))[who];
        const subject = { name: `from process.exit() to the end, ${who}`, unit: "ms" };
        run.comparison.add(subject, side, await instance.exit());
      });
    }
  }
}

/** Calls `work` with a new, empty fleet for each side in each of `rounds`, one at a time. */
async function inNewFleets(
  { dir }: Run,
  rounds: Iterable<number>,
  work: (fleet: Fleet, side: Side) => Promise<void>,
): Promise<void> {
  for (const round of rounds) {
    for (const side of sidesIn(round)) await withFleet(dir, side, (fleet) => work(fleet, side));
  }
}
