import { expect, test, type TestContext } from "vitest";
import { until } from "../../packages/node/test/until.ts";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { NetworkGroup } from "../src/network/group.ts";
import { type Overload, runOverload } from "../src/network/overload.ts";
import type { System } from "../src/network/service.ts";
import { figuresOf, isMissed } from "../src/network/targets.ts";

// The rates are so low that the links and disks stay the bottleneck on a busy machine.
const link = { kind: "link", megabitsPerSecond: 5 } as const;
const disk = { kind: "disk", megabytesPerSecond: 4 } as const;
/** A busy machine may add this to a call. A queue that is left from the overload adds seconds. */
const noiseMs = 500;

async function keepsItsRate(
  context: TestContext,
  system: System,
  overload: Omit<Overload, "bytes" | "ms">,
): Promise<void> {
  const group = await NetworkGroup.start(testProcesses(context), { system });
  const outcome = await runOverload(group, { bytes: 16_384, ms: 30_000, ...overload });
  expect(figuresOf(outcome, noiseMs).filter(isMissed), JSON.stringify(outcome)).toEqual([]);
  expect(outcome.writes.codes["busy"]).toBeGreaterThan(0);
}

test.concurrent("a store whose follower overloads a link keeps its rate, and refuses the rest", (context) =>
  keepsItsRate(context, "store", { bottleneck: link, place: "follower", factor: 5 }));

test.concurrent("a leader that overloads its links keeps its rate, and refuses the rest", (context) =>
  keepsItsRate(context, "replica", { bottleneck: link, place: "leader", factor: 2 }));

test.concurrent.for(["replica", "store"] as const)(
  "a %s warns of an overload although its callers have short timeouts",
  async (system, context) => {
    const group = await NetworkGroup.start(testProcesses(context), { system });
    const leader = await group.leader();
    group.machines.setAllLinks({ megabitsPerSecond: link.megabitsPerSecond });
    const load = { call: "write", bytes: 16_384, perSecond: 80, timeoutMs: 250 } as const;
    const hasWarned = async (): Promise<boolean> => {
      await group.ask(leader, "load", { ...load, ms: 25_000 });
      return group.processOf(leader).stderr.includes("Commands have been arriving faster");
    };
    await until("the leader warns", hasWarned, 120_000);
  },
);

// These disks carry six times as much as the links, so this group runs by itself.
test("a leader that overloads the disks keeps its rate, and refuses the rest", (context) =>
  keepsItsRate(context, "replica", { bottleneck: disk, place: "leader", factor: 2 }));
