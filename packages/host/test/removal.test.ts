import { type Entry, RaftError } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import type { GroupLimits } from "../src/index.ts";
import { Cluster, found, Words, words } from "./cluster.ts";

/** Five hosts with the group "a" on the hosts 3, 4 and 5. `old` is that group as host 4 calls it. */
async function withGroup(limits: GroupLimits = {}) {
  const options = { ...words, ...limits };
  const cluster = await Cluster.start(5, { groups: () => options });
  const old = await cluster.done(cluster.node(4).replica("a", { ...options, hosts: [3, 4, 5] }));
  await cluster.done(old.propose("old"));
  await cluster.run(500);
  return { cluster, old };
}

longTest(
  "a removal waits for a majority of the copies that is cut off, and then goes on by itself",
  async () => {
    const { cluster, old } = await withGroup();
    for (const near of [1, 2, 3]) for (const far of [4, 5]) cluster.hub.cut(near, far);
    for (const id of [1, 2]) {
      await expect(cluster.done(cluster.node(id).remove("a", { timeoutMs: 4000 }))).rejects.toThrow(
        'deadline_exceeded: waited 4000 ms for hosts 4, 5 to stop the group "a"',
      );
    }
    const early = cluster.node(1).replica("a", { ...words, timeoutMs: 6000 });
    await expect(cluster.done(early)).rejects.toMatchObject({ code: "unavailable" });
    expect(cluster.errors).toContainEqual(
      expect.stringContaining("a removal waits for hosts 4, 5"),
    );

    const successor = cluster.node(1).replica("a", words);
    for (const id of [4, 5]) cluster.hub.rejoin(id);
    const fresh = await cluster.done(successor);
    await expect(old.propose("late")).rejects.toMatchObject({ code: "removed" });
    expect((await cluster.done(fresh.read(undefined))).answer).toEqual([]);
  },
);

longTest("a group whose majority is lost is removed once its hosts are", async () => {
  const { cluster } = await withGroup();
  for (const id of [4, 5]) cluster.kill(id);
  const host = cluster.node(1);
  const remove = () => cluster.done(host.remove("a", { timeoutMs: 6000 }));
  await expect(remove()).rejects.toThrow("call members.remove for each");
  await cluster.done(host.members.remove(4));
  await expect(remove()).rejects.toThrow("for host 5 to stop");
  await cluster.done(host.members.remove(5));
  await remove();
  expect(cluster.copyCounts).toEqual([0, 0, 0]);
});

longTest("a leader that is cut off answers no lease read once its group is removed", async () => {
  const { cluster, old } = await withGroup({ raft: { leaseReads: true } });
  // A host without a copy need not be told that the group has leases.
  await cluster.done(cluster.node(1).replica("a", words));
  await cluster.done(old.transferLeadership(4));
  await cluster.done(old.propose("lease"));
  await cluster.done(old.read(undefined));
  for (const other of [1, 2, 3, 5]) cluster.hub.cut(4, other);
  await cluster.done(cluster.node(1).remove("a"));
  const read = old.read(undefined, { consistency: "lease", timeoutMs: 500 });
  await expect(cluster.done(read)).rejects.toBeInstanceOf(RaftError);
});

/** The limits of a group whose leases last for more than two seconds. */
const longLeases = { raft: { leaseReads: true, electionTimeoutTicks: 30 } };

/** Host 4 runs its copy of "a" without leases. Host 3 leads it, is cut off, and has a lease from host 5. */
async function withUnequalLeases() {
  const cluster = await Cluster.start(5, { groups: () => ({ ...words, ...longLeases }) });
  await cluster.stop(4);
  await cluster.start(4, { groups: () => words });
  const options = { ...words, ...longLeases, hosts: [3, 4, 5] };
  const old = await cluster.done(cluster.node(3).replica("a", options));
  await cluster.done(old.transferLeadership(3));
  await cluster.done(old.propose("old"));
  await cluster.run(500);
  await cluster.done(old.read(undefined));
  await cluster.run(50);
  for (const other of [1, 2, 4, 5]) cluster.hub.cut(3, other);
  const read = () => cluster.done(old.read(undefined, { consistency: "lease", timeoutMs: 100 }));
  await read();
  return { cluster, read };
}

test("a removal outlasts a lease that is longer than the removing host's own", async () => {
  const { cluster, read } = await withUnequalLeases();
  await cluster.done(cluster.node(4).remove("a"));
  await expect(read()).rejects.toBeInstanceOf(RaftError);
});

test.for([
  { option: "groups", options: { groups: () => ({ ...words, ...longLeases }) } },
  { option: "limits", options: { groups: () => undefined, limits: longLeases } },
])("a removal outlasts a lease that a host's $option allowed before it restarted", async (row) => {
  const { cluster, read } = await withUnequalLeases();
  const removal = cluster.node(4).remove("a", { timeoutMs: 30_000 });
  // The host has stored that the group is retired, so its next process never opens the copy.
  await cluster.until(() => cluster.copyCounts.at(-1) === 0);
  await cluster.stop(5);
  await cluster.start(5, row.options);
  await cluster.done(removal);
  await expect(read()).rejects.toBeInstanceOf(RaftError);
});

test("hosts that have restarted remove a group that the program has dropped without waiting", async () => {
  const { cluster } = await withGroup();
  for (const id of [3, 4, 5]) {
    await cluster.stop(id);
    await cluster.start(id, { groups: () => undefined });
  }
  await cluster.done(cluster.node(4).remove("a", { timeoutMs: 5000 }));
  expect(cluster.copyCounts).toEqual([0, 0, 0, 0, 0]);
});

longTest("a removal does not wait for copies to give up the repair of their logs", async () => {
  const cluster = await Cluster.start(3, { groups: () => words });
  const old = await cluster.done(cluster.node(2).replica("a", { ...words, hosts: [2, 3] }));
  for (const word of ["first", "damaged", "last"]) await cluster.done(old.propose(word));
  await cluster.run(500);
  for (const id of [2, 3]) cluster.kill(id);
  for (const id of [2, 3]) {
    const disk = found(cluster.disksOf(id).directories.get(found(cluster.directoriesOf(id)[0])));
    const file = await disk.open(found((await disk.list()).find((name) => name.endsWith(".wal"))));
    const bytes = Buffer.from(await file.read(0, await file.size()));
    await file.write(bytes.indexOf("damaged"), [new Uint8Array(1)]);
    await file.close();
    await cluster.start(id);
  }
  await cluster.run(3000);
  expect(cluster.node(2).status().groups).toMatchObject([{ state: "opening" }]);
  const waits: unknown = expect.stringContaining("its start waits");
  expect(cluster.errors.splice(0)).toEqual([waits, waits]);

  await cluster.done(cluster.node(1).remove("a", { timeoutMs: 5000 }));
  await cluster.run(1000);
  expect([cluster.copyCounts, cluster.errors]).toEqual([[0, 0, 0], []]);
});

test("a successor gets no state machine while the removed copy on its host still applies", async () => {
  const cluster = await Cluster.start(3);
  const onThird: string[] = [];
  let endApply: (() => void) | undefined;
  const slow = () => {
    const machine = new Words();
    onThird.push("made");
    const apply = async (entries: readonly Entry[]): Promise<Uint8Array[]> => {
      if (endApply === undefined) await new Promise<void>((resolve) => (endApply = resolve));
      const results = machine.apply(entries);
      onThird.push(`applied ${machine.words.join()}`);
      return results;
    };
    return { apply, query: () => machine.query(), snapshots: machine.snapshots };
  };
  const open = (id: number) =>
    cluster
      .node(id)
      .replica("a", { stateMachine: id === 3 ? slow : words.stateMachine, create: true });
  const [old] = await cluster.done(Promise.all([open(1), open(2), open(3)]));
  await cluster.done(old.transferLeadership(1));
  await cluster.done(old.propose("old"));
  await cluster.until(() => endApply !== undefined);

  await cluster.done(cluster.node(1).remove("a"));
  const third = open(3);
  const [fresh] = await cluster.done(Promise.all([open(1), open(2)]));
  await cluster.done(fresh.propose("new", { timeoutMs: 20_000 }));
  await cluster.run(12_000);
  expect(onThird).toEqual(["made"]);
  expect(cluster.errors).toEqual([expect.stringContaining("host 3 has not begun its copy")]);

  endApply?.();
  await cluster.done(third);
  await cluster.until(() => onThird.length === 4);
  expect(onThird).toEqual(["made", "applied old", "made", "applied new"]);
});

test("a state machine that fails while its removed copy closes is emptied for the successor", async () => {
  const cluster = await Cluster.start(3);
  const machine = new Words();
  const open = () =>
    cluster.onAll((host) =>
      host.replica("a", host.id === 1 ? { ...words, stateMachine: machine } : words),
    );
  const old = await open();
  await cluster.done(old.transferLeadership(1));
  await cluster.done(old.propose("old"));
  const { promise: failing, reject: fail } = Promise.withResolvers<never>();
  const apply = vi.spyOn<StateMachine<undefined, string[]>, "apply">(machine, "apply");
  apply.mockReturnValueOnce(failing);
  void Promise.allSettled([old.propose("fails")]);
  await cluster.until(() => apply.mock.calls.length > 0);

  // The leader is still handing over when its state machine fails.
  old.subscribe(({ kind }) => kind === "removed" && fail(new Error("on purpose")));
  await cluster.done(cluster.node(1).remove("a"));
  const fresh = await open();
  await cluster.done(fresh.propose("new"));
  expect(machine.words).toEqual(["new"]);
});

longTest(
  "a host that has forgotten a removal and is cut off does not claim to have lost the copy",
  async () => {
    const { cluster } = await withGroup();
    // A crash may lose what a host has learned of commits, but not the removal of a directory.
    cluster.kill(5);
    const catalog = found(cluster.disksOf(5).directories.get("catalog")).afterKill();
    await cluster.start(5);
    await cluster.done(cluster.node(1).remove("a"));
    await cluster.until(() => cluster.directoriesOf(5).length === 0);
    cluster.kill(5);
    cluster.disksOf(5).directories.set("catalog", catalog);
    for (const id of [1, 2, 3, 4]) cluster.hub.cut(id, 5);
    await cluster.start(5);
    await cluster.until(() => cluster.errors.some((error) => error.includes('the group "a"')));
    expect(cluster.errors.filter((error) => error.includes('the group "a"'))).toEqual([
      expect.stringMatching(/^5 unavailable: host 5 has no copy of the group "a", and cannot tell/),
    ]);
  },
);
