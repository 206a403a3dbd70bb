import { explain, type Network, requiredFrameBytes } from "@quorate/runtime";
import { at, joinChunks } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster } from "../cluster.ts";

const large = "x".repeat(40_000);

/** Three replicas whose networks do not carry frames beyond `limit.frameBytesMax`. */
async function limited(way: "refuses" | "drops" | "disconnects at") {
  const cluster = new Cluster(3);
  const limit = way === "disconnects at" ? cluster.hub : { frameBytesMax: 0 };
  // Not even a piece of a large frame fits.
  limit.frameBytesMax = 5000;
  for (const id of cluster.voters) {
    const inner = cluster.hub.network(id);
    const send: Network["send"] = (to, chunks) =>
      joinChunks(chunks).length > limit.frameBytesMax ? way === "drops" : inner.send(to, chunks);
    await cluster.start(id, undefined, {
      network: limit === cluster.hub ? inner : { ...inner, send },
    });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return { cluster, limit };
}

test.for(["refuses", "drops", "disconnects at"] as const)(
  "a leader whose network %s large frames says so, until the network is fixed",
  async (way) => {
    const { cluster, limit } = await limited(way);
    const { leader } = cluster;
    const findings = () => explain(leader.replica.status());
    cluster.propose(leader, large);
    const small = cluster.propose(leader, "a");
    await cluster.until(() => small.isSettled);
    const advice = /the network carries a message of 40\d{3} bytes/;
    expect(small.code).toBe("deadline_exceeded");
    expect(small.error.message).toMatch(advice);
    const ofPeers = way === "disconnects at" ? [] : ["peer_stalled", "peer_stalled"];
    expect(findings().map(({ code }) => code)).toEqual(["commit_stalled", ...ofPeers]);
    for (const { remedy } of findings()) expect(remedy).toMatch(advice);
    limit.frameBytesMax = Infinity;
    await cluster.write(leader, "b");
    await cluster.until(() => findings().length === 0);
    expect(JSON.stringify(leader.replica.status())).not.toContain("unacknowledgedBytes");
    await cluster.close();
  },
);

test.for([
  ["refuses", "unavailable"],
  ["drops", "deadline_exceeded"],
  ["disconnects at", "leadership_lost"],
] as const)("a follower whose network %s a large command names its size", async ([way, code]) => {
  const { cluster } = await limited(way);
  const call = cluster.propose(at(cluster.followers, 0), "x".repeat(1_000_000));
  await cluster.until(() => call.isSettled);
  expect(call.code).toBe(code);
  expect(call.error.message).toContain("the network carries a message of 1000000 bytes");
  await cluster.write(at(cluster.followers, 0), "a");
  await cluster.close();
});

longTest("the frames that the contract demands are enough for the largest command", async () => {
  const cluster = await Cluster.ready(2);
  cluster.hub.frameBytesMax = requiredFrameBytes();
  const commands = [large, "x".repeat(4 * 2 ** 20), large];
  const calls = commands.map((command) => cluster.propose(at(cluster.followers, 0), command));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved", "resolved"]);
  await cluster.close();
});
