import { at } from "@quorate/core";
import type { Network } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";
import { NarrowLinks } from "../narrow-link.ts";

interface Setting {
  /** The rate of the link to the slow follower. */
  readonly bytesPerMs: number;
  readonly commandCount: number;
  readonly additions?: Partial<Network>;
}

/** Returns a group in which one follower drops appends, since its state machine hangs. */
async function withSlowFollower({ bytesPerMs, commandCount, additions }: Setting) {
  const cluster = new Cluster(3, { segmentBytes: 2 ** 22, unappliedBytesMax: 150_000 });
  const links = new NarrowLinks();
  for (const id of cluster.voters) {
    const network = links.wrap(id, cluster.hub.network(id), cluster.clock);
    await cluster.start(id, undefined, { network: { ...network, ...additions } });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  const [leader, slow] = [cluster.leader, at(cluster.followers, 0)];
  links.bytesPerMs = (_, to) => (to === slow.id ? bytesPerMs : Infinity);
  slow.journal.holdsApplies = true;
  for (let count = 0; count < commandCount; count++) {
    await cluster.write(leader, "x".repeat(100_000));
  }
  const expectToGoOn = async (): Promise<void> => {
    const { lastIndex } = slow.raft;
    expect(lastIndex).toBeLessThan(leader.raft.lastIndex);
    slow.journal.holdsApplies = false;
    slow.journal.release();
    await cluster.within(1000, () => slow.raft.lastIndex > lastIndex);
    await cluster.until(() => slow.journal.commands.length === commandCount);
  };
  return { cluster, links, leader, expectToGoOn };
}

test("a follower that is fast again goes on within a second, although other frames wait for it", async () => {
  const additions = { queuedBytes: () => 100 };
  const group = await withSlowFollower({ bytesPerMs: 100_000, commandCount: 8, additions });
  await group.cluster.run(13_000, 50);
  await group.expectToGoOn();
});

test.for([1000, 1700, 2400, 3100])(
  "a follower on a narrow link that is fast again after %i ms is not sent the appends that it must reject",
  async (ms) => {
    const group = await withSlowFollower({ bytesPerMs: 1000, commandCount: 50 });
    await group.cluster.run(ms);
    await group.expectToGoOn();
  },
);

test.for([
  ["wide", 100_000, 500_000],
  ["narrow", 200, 150_000],
] as const)(
  "a follower that stays slow is not flooded on a %s link, however many reads there are",
  async ([, bytesPerMs, bytesPerSecondMax]) => {
    const { cluster, links, leader } = await withSlowFollower({ bytesPerMs, commandCount: 12 });
    await cluster.run(5000);
    const { sentBytes } = links;
    for (let count = 0; count < 500; count++) {
      cluster.ask(leader);
      await cluster.run(20);
    }
    expect((links.sentBytes - sentBytes) / 10).toBeLessThan(bytesPerSecondMax);
  },
);
