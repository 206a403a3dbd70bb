import type { NodeId } from "@quorate/core";
import { expect, test } from "vitest";
import { nextFormats, ownFormats, replicatedWith } from "../../typed/test/next-format.ts";
import { Cluster, found } from "./cluster.ts";

const ids = [1, 2, 3];
const add = (state: { count: number }): number => ++state.count;

/** Starts the next run of a host. A `new` program has one more command, and one more format. */
async function deploy(cluster: Cluster, id: NodeId, version: "old" | "new") {
  const { clock } = cluster;
  const platform = {
    clock,
    isDevelopment: true,
    findImpurity: () => undefined,
    warn() {},
    notify() {},
  };
  const counter = replicatedWith(version === "new" ? nextFormats : ownFormats, platform, {
    initial: () => ({ count: 0 }),
    commands: (version === "new" ? { add, more: add } : { add }) as Record<
      "add" | "more",
      typeof add
    >,
  });
  await cluster.run(cluster.host(id).close());
  const host = await cluster.start(id);
  const replica = await cluster.run(host.replica("a", { stateMachine: counter }));
  return { replica, counter: counter.on(replica) };
}

test("typed state is idle between deploys, and changes its format though nobody calls", async () => {
  const cluster = await Cluster.start(3);
  const runs = new Map<NodeId, Awaited<ReturnType<typeof deploy>>>();
  const statuses = () => [...runs.values()].map(({ replica }) => replica.status());
  const expectIdle = async (): Promise<void> => {
    await cluster.pass(5000);
    const frameCounts = statuses().map(({ counters }) => counters.sent.frames);
    await cluster.pass(2000);
    expect(statuses().map(({ counters }) => counters.sent.frames)).toEqual(frameCounts);
  };
  for (const id of ids) runs.set(id, await deploy(cluster, id, "old"));
  expect(await cluster.run(found(runs.get(1)).counter.add())).toBe(1);
  await expectIdle();

  for (const id of [1, 2]) runs.set(id, await deploy(cluster, id, "new"));
  await expectIdle();
  const { counter } = found(runs.get(2));
  await expect(cluster.run(counter.more())).rejects.toMatchObject({ outcome: "not-applied" });
  expect(statuses().map(({ format }) => format?.used)).toEqual([1, 1, 1]);

  runs.set(3, await deploy(cluster, 3, "new"));
  await expectIdle();
  expect(statuses().map(({ format }) => format?.used)).toEqual([2, 2, 2]);
  expect(await cluster.run(counter.more())).toBe(2);
});
