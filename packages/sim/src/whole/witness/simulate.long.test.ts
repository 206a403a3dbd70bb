import { expect, test } from "vitest";
import { runWitnessSeed, witnessSimulation } from "./simulate.ts";

test("a range of seeds holds, and has every fault and event", async () => {
  const simulation = witnessSimulation();
  const missing = new Set(simulation.coverageKinds);
  for (let seed = 1; seed <= 30; seed++) {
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
  ["the end of an earlier fault leaves the disk of a witness small", 6_931_875_834],
  ["the leader is lost while it adds learners, and the witness lags", 771_219_224_573],
] as const)("%s (seed %d)", async ([, seed]) => {
  expect(await runWitnessSeed(seed)).toEqual({});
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
