// @module-tag long
import { expect, test } from "vitest";
import { sampled } from "../../../../../scripts/suite/effort.ts";
import { witnessSimulation } from "./simulate.ts";

test.for(
  sampled(
    [
      ["the leader is lost while the other member is down", '"lag":"member-down","loss":"leader"'],
      ["the witness is replaced, and then lost", '"change":"replace-witness","loss":"witness"'],
      ["a dead voter is removed when the witness has no more room", '"fillsLog":true'],
    ],
    1,
  ),
)("%s", async ([, episode]) => {
  const played = await witnessSimulation().play(`expect holds\nepisode {${episode}}`);
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});
