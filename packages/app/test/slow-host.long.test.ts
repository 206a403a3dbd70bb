import { at, type Entry } from "@quorate/core";
import { NodeMetrics } from "@quorate/server";
import { expect, test } from "vitest";
import { Cluster, Words } from "../../host/test/cluster.ts";

test.for([true, false])(
  "a slow host is one warning, finding and series for all its groups, with handOverWhenSlow: %s",
  async (handOverWhenSlow) => {
    const cluster = await Cluster.start(3, { limits: { handOverWhenSlow } });
    let isSlow = true;
    const carts = await cluster.onAll((host) => {
      const stateMachine = () => ({
        query: () => 0,
        snapshots: new Words().snapshots,
        async apply(entries: readonly Entry[]) {
          if (isSlow && host.id === 3) {
            await new Promise<void>((resolve) => cluster.clockOf(3).setTimer(200, resolve));
          }
          return entries.map(({ data }) => data);
        },
      });
      return host.shards("carts", { stateMachine, count: 9 });
    });
    const write = async (): Promise<void> => {
      for (let round = 0; round < 160; round++) {
        const writes = carts.all.map((shard) => shard.propose("a"));
        await cluster.run(250);
        await cluster.done(Promise.all(writes));
      }
    };
    const metrics = new NodeMetrics();
    metrics.watch(cluster.node(1));
    const series = async () => (await metrics.text()).text.match(/^quorate_slow_member\S*/gm);

    await cluster.run(8000);
    await write();
    expect(at(cluster.leaderCounts, 2)).toBe(handOverWhenSlow ? 0 : 3);
    expect(cluster.node(1).explain()).toMatchObject([{ code: "member_slow", peers: [3] }]);
    expect(await series()).toEqual([
      'quorate_slow_member_seconds{member="3",cause="state-machine"}',
    ]);

    // Idle groups forget the figures. Measuring them again is no news.
    await cluster.run(300_000);
    expect(cluster.node(1).explain()).toEqual([]);
    await write();
    expect(cluster.errors.toSorted()).toEqual(
      [1, 2, 3].map((id): unknown =>
        expect.stringMatching(`^${id} .*Host 3 has a slow state machine`),
      ),
    );

    isSlow = false;
    await write();
    expect(await series()).toBeNull();
  },
);
