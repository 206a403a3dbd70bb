import { expect, test } from "vitest";
import { slownessSimulation } from "./simulate.ts";

test.for([
  ["a leader with a slow disk is replaced and named", '"slow-syncs","on":"leader","forMs":35000'],
  ["a leader that shuts down passes over a follower that replays", '"replay","on":"follower"'],
  ["a leader is elected while all syncs take 2 s", '"slow-election","on":"all","ms":2000'],
])("%s", async ([, episode]) => {
  const lines = ["plan callEveryMs=1000", "expect holds", `episode {"fault":${episode}}`];
  const played = await slownessSimulation().play(lines.join("\n"));
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});
