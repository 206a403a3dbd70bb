import { expect, test } from "vitest";
import { drawLagPlan } from "./plan.ts";
import { runWitness, runWitnessSeed, witnessSimulation } from "./simulate.ts";

/** Between them, these have every kind of flood and of fault amid one, and typed state. */
const floodSeeds = [100, 133, 181, 199, 256, 301, 691, 898];

/** Between them, these have every kind of change, step, casualty and learner, every obstacle, and both skips. */
const changeSeeds = [
  105, 111, 114, 147, 159, 201, 267, 315, 366, 399, 525, 531, 597, 702, 726, 804, 834, 1221, 1326,
  1497, 3021,
];

test("a range of seeds holds, and has every fault and event", async () => {
  const simulation = witnessSimulation();
  const missing = new Set(simulation.coverageKinds);
  const firstSeeds = Array.from({ length: 30 }, (_, offset) => offset + 1);
  for (const seed of [...firstSeeds, ...floodSeeds, ...changeSeeds]) {
    for (const [kind] of (await simulation.simulate(seed)).coverage) missing.delete(kind);
  }
  expect([...missing]).toEqual([]);
});

test("a seed gives the same run each time", async () => {
  const { hash } = await witnessSimulation().simulate(4);
  expect((await witnessSimulation().simulate(4)).hash).toBe(hash);
});

test.for([
  ["a new leader does not know yet who has the committed entries", 70],
  ["the leader is lost while it adds learners, and the witness lags", 771_219_224_573],
  ["a witness that helps four voters to commit is sent no more than it has offered", 109],
  ["the leader is lost while it replaces the witness under load", 112],
  ["a witness offers no space that is too small for a segment", 166_642_246_420],
  ["a whole offer in one batch fits on a disk that copies on write", 166_642_246_414],
  ["the leader crashes as it commits, and the follower that has the entry is lost", 65_307_017_120],
  ["an event loop lags for longer than its episode, and a flood is next", 665_820_763_450],
  ["a new leader lets the witness skip while two of five voters are down", 65_307_016_987],
  ["the loss of two of five voters leaves the witness room for writes", 665_820_763_363],
  ["a new leader does not fill the disk of the witness with its backlog", 707_718_331_537],
  ["a new leader lets the witness skip what a learner lacks", 665_820_763_436],
  ["a leader names the new voter that it awaits in a joint configuration", 65_307_021_526],
  ["a backlog that the witness may not skip after a restart fills its disk", 71_190],
  ["a change that waits for a lost site gives way to a replacement", 71_310],
  ["the only voter with state returns, and the clients were at a removed one", 606],
] as const)("%s (seed %d)", async ([, seed]) => {
  expect(await runWitnessSeed(seed)).toEqual({});
});

test.for([
  ["the end of an earlier fault leaves the disk of a witness small", 6_931_875_834],
  ["the log of a witness does not grow while one of four voters is down", 397_700_893_329],
  ["half of the planned tick would be too short for a lease", 665_820_763_551],
  ["the last step of a leader before it crashes syncs and commits an entry", 747_947_831_898],
  ["a node that has never run was removed, and cannot replace another", 847_254_706_938],
  ["a new leader commits beside a learner that is down", 65_307_017_067],
] as const)("%s (plan of lags of seed %d)", async ([, seed]) => {
  await expect(runWitness(drawLagPlan(seed))).resolves.toHaveProperty("coverage");
});

test("what is proposed while the witness restarts does not fill its disk", async () => {
  const lines = [
    "plan seed=8",
    "plan drawsOptions=true",
    "expect holds",
    'episode {"fillsLog":true}',
  ];
  const played = await witnessSimulation().play(lines.join("\n"));
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});

const flood = { bytesPerSecond: 500_000, commandBytes: 20_000, windowBytes: 125_000 };

test.for([
  [
    "a witness with a narrow link counts soon after an import",
    "linkBytesPerSecond=64000",
    { victim: "follower", harm: "is-killed", afterMs: 5000 },
  ],
  [
    "a member that freezes during an import is replaced beside a small witness",
    "roomBytes=320000",
    { victim: "follower", harm: "freezes", afterMs: 1500, floodsOnMs: 4000 },
  ],
] as const)("%s", async ([, means, fault]) => {
  const lines = [
    "plan drawsOptions=true",
    `plan ${means}`,
    "expect holds",
    `episode ${JSON.stringify({ flood, fault })}`,
  ];
  const played = await witnessSimulation().play(lines.join("\n"));
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});

test("a group that has shrunk to a lost member and a witness need not replace that member", async () => {
  await expect(witnessSimulation().simulate(292_011_980_145)).resolves.toBeDefined();
});

test("a replacement that waits for a lost member lets that member be replaced", async () => {
  await expect(witnessSimulation().simulate(609_938_229_678)).resolves.toBeDefined();
});

test("the witness is needed while only the lost leader has applied the end of a change", async () => {
  await expect(witnessSimulation().simulate(1002)).resolves.toBeDefined();
});
