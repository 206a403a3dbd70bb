// @module-tag long
import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../../../../scripts/suite/effort.ts";
import { machinesFormat, type MachinesPlan } from "../../../../src/whole/state-machines/plan.ts";
import { Callers } from "../../../../src/whole/world/callers.ts";
import { runMachines, stateMachinesSimulation } from "../simulate.ts";
import type { LoadEpisode, Strain } from "./plan.ts";

type Given = Partial<MachinesPlan & Strain>;

const links = { linkBytesPerSecond: 100_000, commandBytes: 10_000, roundTripMs: 20, syncMs: 20 };
const disks = { diskBytesPerSecond: 2e6, commandBytes: 200_000, syncMs: 20 };
const machines = { applyCommandMs: 60, commandBytes: 10, syncMs: 100 };

function run(given: Given, load: LoadEpisode, writer?: (line: string) => void) {
  return runMachines({ ...machinesFormat().calmPlan, ...given, loads: [load] }, writer);
}

const crashes: LoadEpisode = {
  factor: 5,
  at: "all",
  disturbances: ["power-loss", "kill-leader", "power-loss"],
};

async function expectRefusalsAmongCrashes(given: Given): Promise<void> {
  const lines: string[] = [];
  const { coverage } = await run(given, crashes, (line) => lines.push(line));
  const firstCrash = lines.findIndex((line) => line.endsWith("power-loss"));
  const refusals = lines.slice(firstCrash).filter((line) => line.endsWith("failed busy"));
  expect(refusals.length).toBeGreaterThan(0);
  expect(coverage.get("unsynced-entries-lost")).toBeGreaterThan(0);
  expect(coverage.get("write-applied")).toBeGreaterThan(20);
}

test("calls are refused while nodes crash and lose unsynced entries", () =>
  expectRefusalsAmongCrashes(machines));

longTest.for([disks, { ...links, syncMs: 300 }])(
  "the same holds with %o",
  expectRefusalsAmongCrashes,
);

test("a command that is refused for overload, and applied all the same, fails the run", async () => {
  const make = Object.getOwnPropertyDescriptor(Callers.prototype, "make")?.value as Callers<
    unknown,
    unknown
  >["make"];
  using _ = vi.spyOn(Callers.prototype, "make").mockImplementation(function (
    this: Callers<unknown, unknown>,
    request,
    given,
  ) {
    if (given?.propose === undefined) return make.call(this, request, given);
    const { call, propose } = given;
    return make.call(this, request, {
      call,
      propose: (replica) =>
        propose(replica).catch((error: unknown) => {
          // The planted bug: the refused command stays in a queue, and is proposed again.
          if (error instanceof RaftError && error.code === "busy") propose(replica).catch(() => {});
          throw error;
        }),
    });
  });
  await expect(run(machines, crashes)).rejects.toThrow(/^I12: .* told that it had failed/);
});

const situations: readonly (readonly [string, Given, LoadEpisode])[] = [
  ["narrow links keep short queues", links, { factor: 5, at: "leader" }],
  ["slow disks keep short queues", disks, { factor: 2, at: "follower" }],
  ["sessions keep their order", machines, { factor: 5, at: "all", inSessions: true }],
  ["a session elsewhere keeps its order", links, { factor: 2, at: "outsider", inSessions: true }],
  [
    "a command of 4 MB arrives whole",
    { linkBytesPerSecond: 2e6, commandBytes: 200_000 },
    { factor: 0.1, at: "leader", largeBytes: 4e6 },
  ],
  [
    "lease reads stay fresh beside slow members",
    { ...links, leaseReads: true, nodes: 5 },
    {
      factor: 2,
      at: "all",
      disturbances: ["slow-leader", "packet-loss", "pauses", "slow-follower"],
    },
  ],
  [
    "a group recovers from a shutdown and broken connections",
    links,
    { factor: 2, at: "all", disturbances: ["restart-leader", "cuts", "resets"] },
  ],
  [
    "a leader is elected if all syncs take 2 s",
    links,
    { factor: 0.1, at: "all", disturbances: ["slow-election"] },
  ],
  [
    "a leader is elected if all disks count as stuck",
    { ...links, nodes: 5 },
    { factor: 0.1, at: "all", disturbances: ["slow-election"], electionSyncMs: 15_000 },
  ],
];

for (const where of ["replicas", "hosts"]) {
  longTest.for(situations)(`on ${where}, %s`, async ([, given, load]) => {
    expect(await run({ ...given, onHosts: where === "hosts" }, load)).toHaveProperty("hash");
  });
}

longTest("an outsider's commands keep their order after a timeout", async () => {
  const far = { linkBytesPerSecond: 250_000, commandBytes: 2000, roundTripMs: 300 };
  const given = { ...far, seed: 5067, onHosts: true };
  expect(await run(given, { factor: 2, at: "outsider" })).toHaveProperty("hash");
});

longTest.for([105])("seed %d is strained, and gives the same run each time", async (seed) => {
  const lines: string[] = [];
  const { hash } = await stateMachinesSimulation().simulate(seed, (line) => lines.push(line));
  expect(lines.some((line) => line.endsWith("the load ends"))).toBe(true);
  expect((await stateMachinesSimulation().simulate(seed)).hash).toBe(hash);
});
