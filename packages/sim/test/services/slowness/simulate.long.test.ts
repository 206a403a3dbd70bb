import { describe, expect, test } from "vitest";
import { type SlowEpisode, slownessFormat, type SlownessPlan } from "./plan.ts";
import { runSlowness, slownessSimulation } from "./simulate.ts";

type Situation = readonly [string, SlowEpisode, Partial<SlownessPlan>?];

const everywhere: readonly Situation[] = [
  [
    "a leader whose syncs take seconds is replaced",
    { fault: "slow-syncs", on: "leader", ms: 3000 },
  ],
  ["a leader that loses packets is replaced", { fault: "packet-loss", on: "leader" }],
  ["a voter that reaches both ends of a cut link leads", { fault: "cut-link", on: "leader" }],
  ["a follower with a late event loop is named", { fault: "late-loop", on: "follower" }],
  ["distance does not undo a transfer", { fault: "distance", on: "leader", chosenBy: "transfer" }],
  [
    "a shutdown passes over a follower that hangs",
    { fault: "hung-process", on: "follower" },
    { voters: 5 },
  ],
  ["a leader is elected if all syncs take 2 s", { fault: "slow-election", on: "all", ms: 2000 }],
  [
    "a leader is elected if all disks count as stuck",
    { fault: "slow-election", on: "all", ms: 15_000 },
    { voters: 5 },
  ],
];

const forMs = 600_000;

const others: readonly Situation[] = [
  [
    "a distant leader is replaced",
    { fault: "distance", on: "leader" },
    { voters: 5, leaseReads: true },
  ],
  ["a voter without the slow link leads", { fault: "slow-link", on: "leader" }],
  [
    "a slow learner changes nothing",
    { fault: "slow-syncs", on: "non-voter" },
    { hasNonVoter: true },
  ],
  [
    "a priority waits until its voter has recovered",
    { fault: "slow-apply", on: "leader", chosenBy: "priority", forMs: 240_000 },
  ],
  [
    "placement waits until its host has recovered",
    { fault: "slow-syncs", on: "leader", forMs: 720_000 },
    { runs: "hosts" },
  ],
  ["noise causes no handover in half an hour", { fault: "noise", on: "all", forMs: 3 * forMs }],
  ["equally distant regions keep their leader", { fault: "distance", on: "all", forMs }],
  ["leadership rests under overload", { fault: "overloaded-links", on: "all", forMs }],
  ["leadership rests if slowness follows it", { fault: "late-loop", on: "each-leader", forMs }],
];

async function expectToHold(episode: SlowEpisode, given?: Partial<SlownessPlan>): Promise<void> {
  const plan = { ...slownessFormat().calmPlan, ...given, episodes: [episode] };
  const { coverage } = await runSlowness(plan);
  expect(coverage.get(episode.fault)).toBe(1);
}

describe.for(["replicas", "instances", "hosts"] as const)("on %s", (runs) => {
  test.for(everywhere)("%s", ([, episode, given]) => expectToHold(episode, { ...given, runs }));
});

test.for(others)("%s", ([, episode, given]) => expectToHold(episode, given));

test.for([8, 32])("seed %d holds, and gives the same run each time", async (seed) => {
  const { hash } = await slownessSimulation().simulate(seed);
  expect((await slownessSimulation().simulate(seed)).hash).toBe(hash);
});

test.for([
  ["event loops that are late everywhere do not pass for a slow disk", 232_018_433_161],
  ["a handover counts if it succeeds after its leader has given it up", 909_350_627_942],
  ["a leader with a slow clock clears its name in time by that clock", 616_491_517_401],
] as const)("%s (seed %d)", async ([, seed]) => {
  await expect(slownessSimulation().simulate(seed)).resolves.toHaveProperty("hash");
});
