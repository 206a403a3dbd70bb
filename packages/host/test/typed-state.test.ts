// @module-tag long
import type { NodeId } from "@quorate/core";
import { openSession } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { nextFormats, ownFormats, replicatedWith } from "../../typed/test/next-format.ts";
import { Cluster, found } from "./cluster.ts";

const ids = [1, 2, 3];
const add = (state: { count: number }): number => ++state.count;

/** A program with typed state. A `new` one has one more command, and one more format. */
function counterOf({ clock }: Cluster, version: "old" | "new") {
  const platform = {
    clock,
    isDevelopment: true,
    findImpurity: () => undefined,
    warn() {},
    notify() {},
  };
  return replicatedWith(version === "new" ? nextFormats : ownFormats, platform, {
    initial: () => ({ count: 0 }),
    commands: (version === "new" ? { add, more: add } : { add }) as Record<
      "add" | "more",
      typeof add
    >,
    queries: { count: ({ count }) => count },
  });
}

/** Starts the next run of a host. */
async function deploy(cluster: Cluster, id: NodeId, version: "old" | "new") {
  const counter = counterOf(cluster, version);
  await cluster.done(cluster.node(id).close());
  const host = await cluster.start(id);
  const replica = await cluster.done(host.replica("a", { stateMachine: counter, create: true }));
  return { replica, counter: counter.on(replica) };
}

longTest(
  "typed state is idle between deploys, and changes its format though nobody calls",
  async () => {
    const cluster = await Cluster.start(3);
    const runs = new Map<NodeId, Awaited<ReturnType<typeof deploy>>>();
    const statuses = () => [...runs.values()].map(({ replica }) => replica.status());
    const expectIdle = async (): Promise<void> => {
      await cluster.run(5000);
      const frameCounts = statuses().map(({ counters }) => counters.sent.frames);
      await cluster.run(2000);
      expect(statuses().map(({ counters }) => counters.sent.frames)).toEqual(frameCounts);
    };
    for (const id of ids) runs.set(id, await deploy(cluster, id, "old"));
    expect(await cluster.done(found(runs.get(1)).counter.add())).toBe(1);
    await expectIdle();

    for (const id of [1, 2]) runs.set(id, await deploy(cluster, id, "new"));
    await expectIdle();
    const { counter } = found(runs.get(2));
    await expect(cluster.done(counter.more())).rejects.toMatchObject({ outcome: "not-applied" });
    expect(statuses().map(({ format }) => format?.used)).toEqual([1, 1, 1]);

    runs.set(3, await deploy(cluster, 3, "new"));
    await expectIdle();
    expect(statuses().map(({ format }) => format?.used)).toEqual([2, 2, 2]);
    expect(await cluster.done(counter.more())).toBe(2);
  },
);

test("an argument that is too large is refused before it is encoded", async () => {
  const cluster = await Cluster.start(3);
  const counter = counterOf(cluster, "old");
  const replica = await cluster.done(
    cluster.node(1).replica("a", { stateMachine: counter, create: true }),
  );
  const call: (text: string) => Promise<number> = counter.on(replica).add;
  await expect(cluster.done(call("x".repeat(5e6)))).rejects.toThrow("got 5000000 or more");
});

/** What may happen to the host that leads. Each resolves once that is over. */
const mishaps: Record<string, (cluster: Cluster, id: NodeId) => Promise<void>> = {
  "is cut off": async (cluster, id) => {
    cluster.hub.isolate(id);
    await cluster.run(3000);
    cluster.hub.rejoin(id);
  },
  "falls silent": async (cluster, id) => {
    cluster.hub.meddle(({ from, to }) => (from === id || to === id ? 0 : 1));
    await cluster.run(4000);
    cluster.hub.meddle(() => 1);
  },
  "is drained": (cluster, id) => cluster.done(cluster.node(id).members.drain(id)),
};

longTest.each(Object.keys(mishaps))(
  "typed commands from every host take effect once while the leader %s",
  async (mishap) => {
    const cluster = await Cluster.start(4);
    const counter = counterOf(cluster, "old");
    const opening = cluster.nodes.map((host) =>
      host.replica("a", { stateMachine: counter, create: true }),
    );
    const replicas = await cluster.done(Promise.all(opening));
    const results: number[] = [];
    let isOver = false;
    const callers = replicas.map(async (replica) => {
      while (!isOver) {
        // Three at a time, so that some are past their rehearsal whenever the leader is lost.
        const calls = [0, 1, 2].map(() => counter.on(replica, { timeoutMs: 8000 }).add());
        results.push(...(await Promise.all(calls)));
        await new Promise<void>((resolve) => void cluster.clock.setTimer(200, resolve));
      }
    });
    const ended = Promise.allSettled(callers);
    const leading = () => replicas.find((replica) => replica.status().role === "leader");
    await cluster.until(
      () => results.length > 0 && (leading()?.status().pending.proposals ?? 0) > 0,
    );
    await found(mishaps[mishap])(cluster, found(leading()).id);
    isOver = true;
    expect((await cluster.done(ended)).filter(({ status }) => status === "rejected")).toEqual([]);
    results.push(await cluster.done(counter.on(found(replicas[0])).add()));
    expect(results.toSorted((a, b) => a - b)).toEqual(results.map((_, at) => at + 1));
  },
);

test.each(
  sampled(
    [
      [30_000, 30],
      [1000, 5],
    ],
    1,
  ),
)(
  "with a callTimeoutMs of %i, typed calls and sessions wait %i s",
  async (callTimeoutMs, seconds) => {
    const cluster = await Cluster.start(3);
    const { clock } = cluster;
    const stateMachine = counterOf(cluster, "old");
    const options = { stateMachine, callTimeoutMs, hosts: [1, 2], create: true };
    const replicas = await cluster.done(
      Promise.all(ids.map((id) => cluster.node(id).replica("a", options))),
    );
    await cluster.done(cluster.node(2).close());
    // Host 1 has a copy without a majority, and host 3 has none.
    const calls = [found(replicas[0]), found(replicas[2])].flatMap((replica) => [
      stateMachine.on(replica).add(),
      stateMachine.on(replica).count(),
      openSession(replica, { clock }),
    ]);
    let failedCount = 0;
    for (const call of calls) call.catch(() => failedCount++);
    await cluster.run(seconds * 1000 - 1000);
    expect(failedCount).toBe(0);
    // A deadline may expire late by 1/64 of its timeout.
    await cluster.run(1500);
    expect(failedCount).toBe(calls.length);
  },
);
