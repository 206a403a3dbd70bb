import { expect, test } from "vitest";
import { Cluster, Words } from "./cluster.ts";

test("the slow digests of all groups on a host together take a small share of the time", async () => {
  const cluster = await Cluster.start(1);
  const digestMs = 100;
  let digestCount = 0;
  const digest = (): Promise<Uint8Array> => {
    digestCount++;
    return new Promise((resolve) =>
      cluster.clock.setTimer(digestMs, () => resolve(Uint8Array.of(1))),
    );
  };
  const stateMachine = (): Words => Object.assign(new Words(), { digest });
  const replicas = [];
  for (let group = 0; group < 8; group++) {
    replicas.push(
      await cluster.done(cluster.node(1).replica(`g${group}`, { stateMachine, create: true })),
    );
  }
  for (let round = 0; round < 16; round++) {
    await cluster.done(Promise.all(replicas.map((replica) => replica.propose(Uint8Array.of(97)))));
  }
  // Each group finds out from its first digest what one costs. Alone, each could afford three.
  expect(digestCount).toBeGreaterThanOrEqual(8);
  expect(digestCount).toBeLessThan(2 * 8);
});
