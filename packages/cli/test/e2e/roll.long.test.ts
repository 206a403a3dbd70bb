import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";
import { Load } from "../load.ts";

test("every node is restarted once under load, and no request fails that may not be repeated", async () => {
  const cluster = await Cluster.led(3);
  const leader = await cluster.leader();
  const load = new Load(cluster.endpoints);

  for (const node of cluster.nodes) {
    await load.progress(20);
    expect(await node.stop()).toEqual({ status: 0, signal: null });
    await load.progress(10);
    node.start();
    await cluster.settled();
    await load.readsAt(node.url, 5);
  }

  await load.stop();
  // The leader has handed over before it went.
  expect(leader.log).toContain('"reason":"shutting-down","message":"no longer the leader"');
  expect(load.unknownWrites).toEqual([]);
  expect(await load.check()).toEqual([]);
});
