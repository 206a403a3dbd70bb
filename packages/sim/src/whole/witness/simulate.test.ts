import { expect, test } from "vitest";
import { witnessSimulation } from "./simulate.ts";

test.for([
  ["the leader is lost while the other member is down", '"lag":"member-down","loss":"leader"'],
  ["the witness is replaced, and then lost", '"change":"replace-witness","loss":"witness"'],
  ["a dead voter is removed when the witness has no more room", '"fillsLog":true'],
])("%s", async ([, episode]) => {
  const played = await witnessSimulation().play(`expect holds\nepisode {${episode}}`);
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});
