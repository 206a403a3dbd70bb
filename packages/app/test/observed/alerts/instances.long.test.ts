import { at } from "@quorate/core";
import { NodeMetrics } from "@quorate/server";
import { expect } from "vitest";
import { backedUp, saved } from "../../../../forming/test/backed-up.ts";
import { type Process, replicaOf, World } from "../../../../forming/test/world.ts";
import { Cluster as Hosts, words } from "../../../../host/test/cluster.ts";
import { breakCopy, brokenWords } from "../../../../host/test/damage.ts";
import { calm, day, fires, hour, lasting, minute, watch, watchNode } from "./fires.ts";
import type { Scraper } from "./scraper.ts";

async function instances(
  scraper: Scraper,
  world: World,
  options: Parameters<World["joined"]>[1] = {},
): Promise<Process[]> {
  const all = await world.joined(3, options);
  await world.run(5000);
  for (const one of all) watch(scraper, one.address, replicaOf(one));
  await calm(scraper);
  return all;
}

function end(scraper: Scraper, world: World, all: readonly Process[]): void {
  for (const { pid, address } of all) {
    world.kill(pid);
    scraper.targets.delete(address);
  }
}

fires([], "during a rolling deploy", "instances", async (scraper) => {
  const world = new World();
  for (const old of await instances(scraper, world)) {
    for (const one of await world.joined(1)) watch(scraper, one.address, replicaOf(one));
    await world.leave([old]);
    await scraper.scrape();
    scraper.expectFiring();
    scraper.targets.delete(old.address);
  }
  await lasting(scraper, world, 16 * minute);
});

fires(["HasNoSpareVoter"], "when an instance is not replaced", "instances", async (scraper) => {
  const world = new World();
  end(scraper, world, (await instances(scraper, world)).slice(2));
  await lasting(scraper, world, 5 * minute);
});

fires(
  ["InstanceStranded", "InstanceNotReady"],
  "when it is cut off",
  "instances",
  async (scraper) => {
    const world = new World();
    await instances(scraper, world);
    const cut = at(await world.joined(1), 0);
    watch(scraper, cut.address, replicaOf(cut));
    world.split([cut.address]);
    await lasting(scraper, world, minute);
    scraper.expectFiring("InstanceStranded");
    scraper.stay(5 * minute);
  },
);

fires(["InstanceNotReady"], "while it has never joined", "instances", async (scraper) => {
  await instances(scraper, new World());
  // This is what the port of `QUORATE_HTTP` serves until there is a store.
  watchNode(scraper, "waiting", new NodeMetrics());
  await scraper.scrape();
  scraper.stay(5 * minute);
});

fires(["DependsOnOneZone"], "when two of three voters share one", "instances", async (scraper) => {
  const world = new World();
  const all = ["a", "a", "b"].flatMap((zone) => world.add(1, { zone }));
  await world.done(Promise.all(all.map(({ instance }) => instance.joined)));
  for (const one of all) watch(scraper, one.address, replicaOf(one));
  await lasting(scraper, world, 15 * minute);
});

fires(["BackupsFail"], "when the target has no room", "instances", async (scraper) => {
  const { world, target, options } = backedUp();
  const [one] = await instances(scraper, world, options);
  await saved(world, target, one);
  target.before = (method, name) => {
    if (method === "create" && !name.startsWith("claim")) throw new Error("no room");
  };
  await world.write(one, "a");
  await lasting(scraper, world, 0);
});

fires(["HasTwoGroups", "WasFoundedAgain"], "when two groups meet", "instances", async (scraper) => {
  const world = new World();
  const apart = (await instances(scraper, world)).map(({ address }) => address);
  const { discover } = world;
  world.split(apart);
  world.discover = (asker) =>
    discover(asker).filter((one) => apart.includes(one) === apart.includes(asker));
  for (const one of await world.joined(3)) watch(scraper, one.address, replicaOf(one));
  await scraper.scrape();
  world.discover = discover;
  world.split([]);
  await scraper.follow(minute, (ms) => world.run(ms));
});

for (const outage of [5 * minute, 3 * day]) {
  fires([], `an hour after a loss with an outage of ${outage} s`, "instances", async (scraper) => {
    const world = new World();
    scraper.interval = 4 * minute;
    end(scraper, world, await instances(scraper, world));
    await scraper.scrape();
    scraper.stay(outage);
    for (const one of await world.joined(3)) watch(scraper, one.address, replicaOf(one));
    await world.run(5000);
    await scraper.scrape();
    scraper.expectFiring("WasFoundedAgain");
    scraper.stay(hour - 5 * minute);
    scraper.expectFiring("WasFoundedAgain");
    scraper.stay(10 * minute);
  });
}

async function hosts(scraper: Scraper, stateMachine = words.stateMachine) {
  const cluster = await Hosts.start(4);
  const orders = await cluster.onAll((host) =>
    host.replica("orders", { stateMachine, hosts: [2, 3, 4], create: true }),
  );
  await cluster.run(8000);
  for (const host of cluster.nodes) watch(scraper, host.id, host);
  await calm(scraper);
  return { cluster, orders };
}

fires(["HostWarning"], "when a host is down", "hosts", async (scraper) => {
  const { cluster } = await hosts(scraper);
  cluster.kill(4);
  scraper.targets.delete("4");
  await lasting(scraper, cluster, 10 * minute);
});

fires(["GroupInTrouble", "HostError"], "when one copy fails", "hosts", async (scraper) => {
  const { cluster } = await hosts(scraper);
  await cluster.onAll((host) => host.replica("sound", words));
  watch(scraper, 4, await breakCopy(cluster, 4, "orders"));
  await lasting(scraper, cluster, 5 * minute);
  scraper.expectNamed("orders");
});

fires(["HostError", "GroupHasNoLeader"], "when all copies fail", "hosts", async (scraper) => {
  const { cluster, orders } = await hosts(scraper, brokenWords);
  await expect(cluster.done(orders.propose("a"))).rejects.toThrow(Error);
  await lasting(scraper, cluster, minute);
});
