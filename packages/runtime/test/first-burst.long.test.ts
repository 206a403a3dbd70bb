import { expect, test } from "vitest";
import { Cluster } from "./cluster.ts";
import { NarrowLinks } from "./narrow-link.ts";

const command = "x".repeat(17_000);

/** Proposes 4.8 MB on syncs of 150 ms, and returns how many mebibytes enter the log before a sync ends. */
async function mebibytesAtOnce(bytesPerMs: number, timeoutMs: number): Promise<number> {
  const cluster = new Cluster(3, { segmentBytes: 2 ** 23 }, 1);
  const links = new NarrowLinks();
  for (const id of cluster.voters) {
    const network = links.wrap(id, cluster.hub.network(id), cluster.clock);
    await cluster.start(id, undefined, { network });
  }
  await cluster.untilLed();
  await cluster.run(1500, 10);
  const { leader, clock, nodes } = cluster;
  links.bytesPerMs = () => bytesPerMs;
  for (const { disk } of nodes) {
    disk.beforeSync = () => new Promise((resolve) => clock.setTimer(150, resolve));
  }
  await cluster.write(leader, "small");
  const before = leader.replica.status().last.index;
  for (let count = 0; count < 280; count++) cluster.propose(leader, command, timeoutMs);
  await cluster.run(140);
  for (const { disk } of nodes) disk.beforeSync = undefined;
  return Math.round(((leader.replica.status().last.index - before) * command.length) / 2 ** 20);
}

test.for([
  ["enters whole if its timeout lasts only a few syncs", 125_000, 1000, 5],
  ["waits for a measurement if it has the time", 125_000, 5000, 1],
  ["waits for a measurement if the links are narrow", 2500, 1000, 1],
] as const)("a first burst on slow syncs %s", async ([, bytesPerMs, timeoutMs, mebibytes]) => {
  expect(await mebibytesAtOnce(bytesPerMs, timeoutMs)).toBe(mebibytes);
});
