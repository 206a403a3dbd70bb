import type { ReplicaStatus } from "@quorate/runtime";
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

test("groups that come to rest together are digested one by one, and are then silent", async () => {
  const cluster = await Cluster.start(3);
  await cluster.run(15_000);
  const { timerCount } = cluster.clock;
  const [groupCount, digestMs] = [20, 50];
  let runningCount = 0;
  let runningCountMax = 0;
  const slowDigest = async (): Promise<Uint8Array> => {
    runningCountMax = Math.max(runningCountMax, ++runningCount);
    await new Promise<void>((resolve) => cluster.clock.setTimer(digestMs, resolve));
    runningCount--;
    return Uint8Array.of(1);
  };
  const optionsWith = (digest: () => Uint8Array | Promise<Uint8Array>) => ({
    stateMachine: (): Words => Object.assign(new Words(), { digest }),
    create: true,
  });
  const names = Array.from({ length: groupCount }, (_, group) => `g${group}`);
  let isSlow = false;
  const quick = optionsWith(() => Uint8Array.of(1));
  const slow = optionsWith(() => (isSlow ? slowDigest() : Uint8Array.of(1)));
  const replicas = await cluster.onAll((host) =>
    Promise.all(names.map((name) => host.replica(name, host === cluster.node(1) ? slow : quick))),
  );
  // The last index is odd, and follows others at once, so it gets its digest only at rest.
  const isAtEnd = (index: number): boolean => index > 8 && index % 2 === 1;
  await cluster.done(
    Promise.all(
      replicas.map(async (replica) => {
        while (!isAtEnd((await replica.propose("a")).index));
      }),
    ),
  );
  await cluster.run(100);
  isSlow = true;
  const beganAt = cluster.clock.now();
  const isCompared = ({ digest, appliedIndex }: ReplicaStatus): boolean =>
    digest?.index === appliedIndex && digest.agree.length === 2;
  await cluster.within(60_000, () => replicas.every((one) => isCompared(one.status())), 10);
  expect(runningCountMax).toBe(1);
  expect(cluster.clock.now() - beganAt).toBeGreaterThan(20 * (groupCount * digestMs - 300));
  await cluster.run(15_000);
  expect(cluster.clock.timerCount).toBe(timerCount);
});
