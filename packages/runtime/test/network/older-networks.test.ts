import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster } from "../cluster.ts";
import { NarrowLinks } from "../narrow-link.ts";
import { OlderNetworks } from "../older-networks.ts";

async function onOlderNetworks(way: OlderNetworks["way"]) {
  const cluster = new Cluster(3, { segmentBytes: 2 ** 22 });
  const [older, links] = [new OlderNetworks(cluster, way), new NarrowLinks()];
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, {
      network: links.wrap(id, older.network(id), cluster.clock),
    });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return { cluster, older, links };
}

test.for(["drops the frame", "ends the connection"] as const)(
  "a network that %s at what 0.6.0 never sent carries large commands without a pause",
  async (way) => {
    const { cluster, older } = await onOlderNetworks(way);
    for (const member of cluster.nodes) {
      const calls = ["x".repeat(100_000), "a"].map((text) => cluster.propose(member, text));
      await cluster.untilSettled(calls, 100);
      expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved"]);
    }
    expect(older.refusedTypes).toEqual([]);
    await cluster.close();
  },
);

longTest(
  "heartbeats and reads pass a large command on such a network too, if it is narrow",
  async () => {
    const { cluster, older, links } = await onOlderNetworks("drops the frame");
    const { leader, followers } = cluster;
    const { term } = leader.raft;
    links.bytesPerMs = () => 200;
    const call = cluster.propose(leader, "x".repeat(600_000), 10_000);
    while (!call.isSettled) await cluster.untilSettled([cluster.ask(at(followers, 0))], 1000);
    expect([call.code, leader.raft.term, older.refusedTypes]).toEqual(["resolved", term, []]);
  },
);
