import { RaftError } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { DurableLedger, Ledger } from "../../runtime/test/ledger.ts";
import { OpenCopy } from "../src/copies/open-copy.ts";
import { Cluster, found, words } from "./cluster.ts";

test("a save that throws in many groups is one warning, and one finding until it works", async () => {
  const cluster = await Cluster.start(1, { limits: { snapshotEveryCount: 1 } });
  const host = cluster.node(1);
  const ledgers: Ledger[] = [];
  const stateMachine = (): Ledger => {
    const ledger = new Ledger();
    ledger.saveFailure = new Error("out of luck");
    ledgers.push(ledger);
    return ledger;
  };
  await cluster.done(host.shards("carts", { stateMachine, count: 3, copies: 1 }));
  await cluster.run(20_000);
  expect(cluster.errors).toEqual([
    expect.stringMatching(
      /snapshot_failed: In .*carts.*Host 1 cannot take a snapshot.*out of luck/,
    ),
  ]);
  expect(host.explain()).toMatchObject([{ code: "snapshot_failing" }]);
  for (const ledger of ledgers) ledger.saveFailure = undefined;
  await cluster.run(9000);
  expect(host.explain()).toEqual([]);
});

test("a copy whose state machine hangs at its start is reported, and lets the host close", async () => {
  const cluster = await Cluster.start(1);
  const stateMachine = new DurableLedger();
  stateMachine.snapshots.appliedIndex = () => new Promise(() => {});
  cluster
    .node(1)
    .replica("orders", { stateMachine, copies: 1, create: true })
    .catch(() => {});
  await cluster.run(125_000);
  expect(cluster.errors).toEqual([expect.stringMatching(/Host 1 cannot open a copy.*"orders"/)]);
  await cluster.done(cluster.node(1).close());
});

longTest("the warning and the finding of a move that keeps failing name the error", async () => {
  using open = vi.spyOn(OpenCopy, "open");
  const cluster = await Cluster.start(2);
  await cluster.onAll((host) => host.replica("orders", { ...words, copies: 1 }));
  const host = cluster.node(cluster.copyCounts.indexOf(1) + 1);
  const { members } = found(open.mock.settledResults.find((one) => one.type === "fulfilled")).value
    .replica;
  const replace = vi
    .spyOn(members, "replace")
    .mockRejectedValue(new RaftError("busy", "out of luck"));
  host.members.drain(host.id).catch(() => {});
  await cluster.run(45_000);
  expect(host.explain()).toContainEqual(expect.objectContaining({ subject: "move-copy" }));
  await cluster.run(20_000);
  expect(cluster.errors.filter((text) => text.startsWith(`${host.id} `))).toEqual([
    expect.stringContaining("out of luck"),
  ]);
  replace.mockRestore();
  await cluster.until(() => host.explain().length === 0);
});

longTest.each([
  {
    how: "hangs",
    commandMs: 60_000,
    count: 1,
    text: /unavailable: .*call of apply has not finished/,
  },
  { how: "is slow", commandMs: 50, count: 60, text: /busy: .*arriving faster/ },
  { how: "blocks", commandMs: 1200, count: 1, text: /unavailable: .*blocked its event loop/ },
])(
  "an apply that $how is one warning, which names the group",
  async ({ how, commandMs, count, text }) => {
    const cluster = await Cluster.start(1);
    const clock = cluster.clockOf(1);
    const now = clock.now.bind(clock);
    let blockedMs = 0;
    clock.now = () => now() + blockedMs;
    const stateMachine = new Ledger();
    stateMachine.apply = (entries) => {
      const [results, ms] = [entries.map(({ data }) => data), entries.length * commandMs];
      if (how !== "blocks") {
        return new Promise((resolve) => clock.setTimer(ms, () => resolve(results)));
      }
      blockedMs += ms;
      return results;
    };
    const orders = await cluster.done(
      cluster.node(1).replica("orders", { stateMachine, copies: 1, create: true }),
    );
    for (let round = 0; round < 12; round++) {
      for (let call = 0; call < count; call++) orders.propose("x").catch(() => {});
      await cluster.run(2000);
    }
    expect(cluster.errors).toEqual([expect.stringMatching(text)]);
    expect(cluster.errors[0]).toContain('In the group "orders"');
  },
);

test("a pause of the process during an apply is not blamed on the state machine", async () => {
  const cluster = await Cluster.start(1);
  const clock = cluster.clockOf(1);
  const sleep = (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
  const stateMachine = new Ledger();
  stateMachine.apply = async (entries) => {
    await sleep(600);
    await sleep(50);
    return entries.map(({ data }) => data);
  };
  const orders = await cluster.done(
    cluster.node(1).replica("orders", { stateMachine, copies: 1, create: true }),
  );
  const applied = orders.propose("x", { timeoutMs: 60_000 });
  await cluster.run(500);
  clock.block(15_000);
  await cluster.run(20_000);
  await applied;
  expect(cluster.errors).toEqual([]);
});

test("a link that loses large packets is one warning, however many groups use it", async () => {
  const cluster = await Cluster.start(2);
  await cluster.start(1, { network: { ...cluster.hub.network(1), isNarrow: () => true } });
  await cluster.onAll((host) => host.shards("carts", { ...words, count: 2, copies: 2 }));
  await cluster.run(5000);
  expect(cluster.errors).toEqual([
    expect.stringMatching(/^1 unavailable: Large packets from host 1 .* host 2.*MTU/),
  ]);
});
