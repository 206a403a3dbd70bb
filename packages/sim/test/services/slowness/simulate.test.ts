import { expect, test } from "vitest";
import { slownessSimulation } from "./simulate.ts";

test.for([
  ["a leader that shuts down passes over a follower that replays", '"replay","on":"follower"'],
])("%s", async ([, episode]) => {
  const lines = ["plan callEveryMs=1000", "expect holds", `episode {"fault":${episode}}`];
  const played = await slownessSimulation().play(lines.join("\n"));
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});
