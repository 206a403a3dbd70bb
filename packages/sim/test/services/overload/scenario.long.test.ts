import { expect, test } from "vitest";
import { overloadSimulation } from "./simulate.ts";

test("a group stays useful with twice the load that its links carry", async () => {
  const plan = ["plan linkBytesPerSecond=250000", "plan commandBytes=25000"];
  const episode = 'episode {"load":"overload","factor":2,"at":"follower"}';
  const played = await overloadSimulation().play([...plan, "expect holds", episode].join("\n"));
  expect(played).toEqual({ outcome: "holds", expect: "holds" });
});
