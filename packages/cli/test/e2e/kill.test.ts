// @module-tag long
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { Cluster, type ClusterNode } from "../cluster.ts";
import { Load } from "../load.ts";

const roundCount = sized(1, 1, 3);
/** How many writes each step waits for. */
const writeCount = sized(15, 50);

test("kill -9 of leader and follower in turn loses no write and makes no read stale", async () => {
  const cluster = await Cluster.start(3);
  await cluster.leader();
  const load = new Load(cluster.endpoints);
  await load.progress(writeCount);

  for (let round = 0; round < roundCount; round++) {
    const leader = await cluster.leader();
    await killAndRestart(leader, load);
    const next = await cluster.leader();
    const follower = cluster.nodes.find((node) => node !== next);
    if (follower !== undefined) await killAndRestart(follower, load);
  }

  await load.stop();
  await cluster.settled();
  expect(await load.check()).toEqual([]);
  expect(load.writeCount).toBeGreaterThan(2 * writeCount * roundCount);
});

/** The cluster goes on without `node`, and takes it back. */
async function killAndRestart(node: ClusterNode, load: Load): Promise<void> {
  await node.kill();
  expect(node.process.exit?.signal).toBe("SIGKILL");
  await load.progress(writeCount);
  node.start();
  await load.readsAt(node.url, 10);
  await load.progress(10);
}
