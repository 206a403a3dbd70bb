// @module-tag long
import type { Entry } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { Host } from "../src/index.ts";
import { Cluster, Words, words } from "./cluster.ts";

const groups = () => words;
const broken = (): never => {
  throw new Error("a bug");
};
const isReady = (host: Host): boolean => host.inspector.isReady(false);
const codesOf = (host: Host): string[] => host.explain().map(({ code }) => code);

/** Three hosts with the groups "a" and "b". Host 3 is down, and has missed a write to "a". */
async function withoutThird(): Promise<Cluster> {
  const cluster = await Cluster.start(3, { groups });
  const replica = await cluster.onAll((host) => host.replica("a", words));
  await cluster.onAll((host) => host.replica("b", words));
  await cluster.run(1000);
  await cluster.done(cluster.node(3).close());
  cluster.kill(3);
  await cluster.done(replica.propose("missed"));
  return cluster;
}

/** The option `groups`, with a state machine for "a" that applies nothing before `gate` resolves. */
function heldBy(gate: Promise<void>) {
  const stateMachine = () => {
    const inner = new Words();
    const apply = (entries: readonly Entry[]) => gate.then(() => inner.apply(entries));
    return { apply, query: () => inner.query(), snapshots: inner.snapshots };
  };
  return (name: string) => (name === "a" ? { stateMachine } : words);
}

test("a restarted host is unready, and has a finding, until its copies have caught up", async () => {
  const cluster = await withoutThird();
  let open = (): void => {};
  const host = await cluster.start(3, { groups: heldBy(new Promise((done) => (open = done))) });
  await cluster.run(15_000);
  expect([isReady(host), host.inspector.isReady(true)]).toEqual([false, true]);
  expect(host.explain()).toContainEqual({
    code: "host_starting",
    severity: "info",
    message: 'Since its start, host 3 has not caught up with the group "a".',
    remedy: "Stop no other host until this finding has ended.",
    groups: ["a"],
  });
  expect(codesOf(host)).not.toContain("reads_stalled");
  open();
  await cluster.until(() => isReady(host));
  expect(codesOf(host)).not.toContain("host_starting");

  cluster.kill(1);
  cluster.kill(2);
  await cluster.run(15_000);
  expect(isReady(host)).toBe(true);
  expect(codesOf(host)).toContain("catalog_unavailable");
  await cluster.done(host.close());
  expect(isReady(host)).toBe(false);
});

longTest("a host awaits a group that was created while it was down", async () => {
  const cluster = await withoutThird();
  await cluster.done(cluster.node(1).replica("c", words));
  const host = await cluster.start(3);
  await cluster.until(() => isReady(host) || host.explain().length === 0);
  expect(host.status().groups.map(({ state }) => state)).toEqual(["running", "running", "running"]);
});

longTest("a host waits for its program to give a state machine, but not for ever", async () => {
  const cluster = await withoutThird();
  const host = await cluster.start(3, { groups: () => undefined });
  await cluster.run(8000);
  expect(isReady(host)).toBe(false);
  await cluster.within(4000, () => isReady(host));
  expect(host.explain()).toMatchObject([{ code: "copy_unclaimed", groups: ["a", "b"] }]);
});

longTest("a host does not wait for a copy that has failed", async () => {
  const cluster = await withoutThird();
  const host = await cluster.start(3, {
    groups: (name) => (name === "a" ? { stateMachine: broken } : words),
  });
  await cluster.within(3000, () => isReady(host));
  expect(host.explain()).toMatchObject([{ code: "replica_failed", groups: ["a"] }]);
});

longTest(
  "a host that starts alone becomes ready, and has findings until it has caught up",
  async () => {
    const cluster = await withoutThird();
    cluster.kill(1);
    cluster.kill(2);
    let open = (): void => {};
    const host = await cluster.start(3, { groups: heldBy(new Promise((done) => (open = done))) });
    await cluster.run(8000);
    expect(isReady(host)).toBe(false);
    await cluster.within(4000, () => isReady(host));
    expect(codesOf(host)).toEqual(["host_down", "catalog_unavailable"]);
    await Promise.all([cluster.start(1), cluster.start(2)]);
    await cluster.run(8000);
    expect([isReady(host), codesOf(host)]).toEqual([
      true,
      expect.arrayContaining(["host_starting"]),
    ]);
    open();
    await cluster.until(() => host.explain().length === 0);
  },
);

longTest("a state machine that hangs does not keep its host unready for ever", async () => {
  const cluster = await withoutThird();
  const host = await cluster.start(3, { groups: heldBy(new Promise(() => {})) });
  await cluster.run(115_000);
  expect(isReady(host)).toBe(false);
  await cluster.until(() => isReady(host));
  expect(host.explain()).toContainEqual(
    expect.objectContaining({ code: "host_starting", severity: "warning", groups: ["a"] }),
  );
  cluster.kill(3);
});

longTest("a host that waits to be added, or has come back empty, is not ready", async () => {
  const cluster = await withoutThird();
  cluster.wipe(3);
  const hosts = [await cluster.start(3), await cluster.start(4)];
  await cluster.run(15_000);
  expect(hosts.some(isReady)).toBe(false);
  await cluster.done(cluster.node(1).members.add({ id: 4, address: "" }));
  await cluster.until(() => isReady(cluster.node(4)));
});
