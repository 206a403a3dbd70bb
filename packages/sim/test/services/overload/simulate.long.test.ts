import { describe, expect, test } from "vitest";
import { type LoadEpisode, overloadFormat, type OverloadPlan } from "./plan.ts";
import { overloadSimulation, runOverload } from "./simulate.ts";

const links = { linkBytesPerSecond: 500_000, commandBytes: 20_000, roundTripMs: 20 };
const disks = { diskBytesPerSecond: 2e6, commandBytes: 80_000, syncMs: 3 };
const machines = { applyCommandMs: 15, commandBytes: 10 };
const database = { applyCallMs: 300, commandBytes: 10 };

const situations: readonly (readonly [string, Partial<OverloadPlan>, LoadEpisode])[] = [
  ["narrow links stay useful", links, { load: "overload", factor: 5, at: "leader" }],
  [
    "narrow links stay useful for a session elsewhere",
    links,
    { load: "overload", factor: 2, at: "outsider", inSessions: true },
  ],
  [
    "slow disks of followers stay useful",
    disks,
    { load: "overload", factor: 2, at: "leader", isLeaderDiskFast: true },
  ],
  ["slow disks stay useful", disks, { load: "overload", factor: 2, at: "leader" }],
  [
    "slow state machines stay useful",
    machines,
    { load: "overload", factor: 5, at: "all", inSessions: true },
  ],
  [
    "a group recovers from the loss of its leader under overload",
    links,
    { load: "overload", factor: 2, at: "all", disturbance: "kill-leader" },
  ],
  [
    "a command of 4 MB does not depose the leader",
    { linkBytesPerSecond: 2e6 },
    { load: "large-command", factor: 1, at: "leader" },
  ],
  [
    "reads pass the commands of waiting callers",
    links,
    { load: "waiting-callers", factor: 1, at: "leader" },
  ],
  [
    "a cost for each call is not taken for overload",
    database,
    { load: "light-load", factor: 0.1, at: "leader" },
  ],
  ["a first burst completes", database, { load: "burst", factor: 1, at: "follower" }],
  [
    "a sudden distance is not taken for overload",
    links,
    { load: "rising-delay", factor: 0.5, at: "follower", rises: "roundTripMs" },
  ],
  [
    "hosts adapt to a sudden distance",
    { onHosts: true, commandBytes: 50_000, roundTripMs: 2, linkBytesPerSecond: 2.5e6 },
    { load: "rising-delay", factor: 0.5, at: "leader", rises: "roundTripMs" },
  ],
  [
    "a slow minority does not slow the group",
    { ...machines, nodes: 5 },
    { load: "slow-minority", factor: 0.5, at: "all" },
  ],
];

describe.for(["replicas", "hosts"])("on %s", (where) => {
  test.for(situations)("%s", async ([, given, episode]) => {
    const plan = { ...overloadFormat().calmPlan, ...given, onHosts: where === "hosts" };
    const { coverage } = await runOverload({ ...plan, episodes: [episode] });
    expect(coverage.get(episode.load)).toBe(1);
  });
});

test.for([links, disks, machines])(
  "a burst of twice as much as %o serves in a timeout fails the run",
  async (given) => {
    const episodes = [{ load: "burst", factor: given === disks ? 8 : 4, at: "leader" }] as const;
    const run = runOverload({ ...overloadFormat().calmPlan, ...given, episodes });
    await expect(run).rejects.toMatchObject({ stall: "write-not-applied" });
  },
);

test.for([4, 15])("seed %d holds, and gives the same run each time", async (seed) => {
  const { hash } = await overloadSimulation().simulate(seed);
  expect((await overloadSimulation().simulate(seed)).hash).toBe(hash);
});

test("an overload stays reported while a session's commands arrive in waves", async () => {
  await expect(overloadSimulation().simulate(68_000_477_768)).resolves.toHaveProperty("hash");
});

test.for([2028, 2029, 513_489_133_538])(
  "seed %d meets the targets for useful work",
  async (seed) => {
    await expect(overloadSimulation().simulate(seed)).resolves.toHaveProperty("hash");
  },
);

test.for([
  ["links that an outsider fills cause no handover", 925_985_570_742],
  ["a far outsider refuses what would time out on its way", 925_985_570_745],
  ["a state machine with costly calls keeps its rate under overload", 925_985_570_749],
  ["a leader does not append what has used up its time on a link", 925_985_570_762],
  ["a far follower keeps up while it floods its leader", 1023],
  ["waits for apply do not raise the limit on commands", 1221],
  ["less than three seconds of waiting are not reported", 1213],
  ["a host that was slow gets its leaderships back", 1050],
  ["a host that could not reach another gets its leaderships back", 513_489_133_533],
  ["two syncs in a round leave most of a disk for commands", 1106],
  ["followers on narrow links learn the outcomes of their commands", 1026],
  ["a follower's commands leave room for the entries that come back", 2066],
  ["a light load at all members survives a longer path", 999_977_287_375],
  ["a stall of throttled disks does not let a flood into the log", 952_828_950_898],
  ["a link that has just been full causes no handover", 3525],
  ["a member whose links are all narrow causes no handover", 349_257_889_433],
  ["a delay that grows without a wait does not outgrow the timeout", 3322],
  ["an outsider's commands keep their order after a timeout", 5067],
  ["a host that was killed may get its leadership back during the next load", 306_974_622_504],
] as const)("%s", async ([, seed]) => {
  await expect(overloadSimulation().simulate(seed)).resolves.toHaveProperty("hash");
});
