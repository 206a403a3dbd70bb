// @module-tag long
import { expected, type NodeId, RaftError } from "@quorate/core";
import { exactlyOnce, openSession, proposeWithKey, type Replica } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { componentsOf } from "../../runtime/test/components.ts";
import { diskWorkCountMax } from "../src/copies/copies.ts";
import type { SavedState } from "../src/index.ts";
import { partsOf } from "../src/open/host.ts";
import { restore, save, type Saved } from "./backups.ts";
import { Cluster, found, Words } from "./cluster.ts";

const options = { stateMachine: () => exactlyOnce(new Words()), create: true };
const existing = { ...options, create: false };
const groups = () => options;

/** Hosts on which the group "a" was saved with the word "saved", and then removed. */
async function withBackup(count = 3, hosts?: readonly NodeId[]) {
  const cluster = await Cluster.start(count, { groups });
  const old = await cluster.done(cluster.node(1).replica("a", { ...options, hosts }));
  await cluster.done(old.propose("saved"));
  const saved = await cluster.done(save(cluster.node(1), "a"));
  await cluster.done(cluster.node(1).remove("a"));
  return { cluster, old, saved };
}

async function wordsOf(cluster: Cluster, replica: Replica<undefined, string[]>): Promise<string[]> {
  return (await cluster.done(replica.read(undefined))).answer;
}

async function wordsAt(cluster: Cluster, id: NodeId, name = "a"): Promise<string[]> {
  return wordsOf(cluster, await cluster.done(cluster.node(id).replica(name, existing)));
}

/** `saved`, with another content for its last state. */
function withContent(
  saved: Saved,
  content: (state: SavedState) => AsyncIterable<Uint8Array>,
): Saved {
  const last = found(saved.states.at(-1));
  return {
    ...saved,
    states: [...saved.states.slice(0, -1), { ...last, content: () => content(last) }],
  };
}

/** `saved`, whose last state pauses after its first chunk until `resume` is called. */
function paused(saved: Saved) {
  const gate = { isReached: false, resume() {} };
  const stalling = withContent(saved, async function* (state) {
    for await (const chunk of state.content()) {
      yield chunk;
      if (gate.isReached) continue;
      gate.isReached = true;
      await new Promise<void>((resolve) => (gate.resume = resolve));
    }
  });
  return { gate, stalling };
}

async function untilAbsent(cluster: Cluster): Promise<void> {
  await cluster.until(() => cluster.copyCounts.every((count) => count === 0));
  await cluster.until(() => cluster.nodes.every((host) => host.status().groups.length === 0));
}

test("a host without a copy saves a group and restores it, with its keys and without its old callers", async () => {
  const cluster = await Cluster.start(4, { groups });
  const [host, { clock }] = [cluster.node(1), cluster];
  const old = await cluster.done(host.replica("a", { ...options, hosts: [2, 3, 4] }));
  const session = await cluster.done(openSession(old, { clock }));
  await cluster.done(proposeWithKey({ replica: old, clock }, "key", "paid"));
  const saved = await cluster.done(save(host, "a"));
  expect(saved.label).toEqual({
    name: "a",
    id: 1,
    count: 0,
    shard: 0,
    copies: 3,
    hosts: [2, 3, 4],
  });
  await cluster.done(session.propose("later"));
  const refusal = { code: "group_exists", outcome: "not-applied" };
  await expect(cluster.done(restore(host, saved))).rejects.toMatchObject(refusal);

  await cluster.done(host.remove("a"));
  expect(await cluster.done(restore(host, saved))).toEqual([2, 3, 4]);
  const replica = await cluster.done(host.replica("a", existing));
  const retried = await cluster.done(proposeWithKey({ replica, clock }, "key", "paid"));
  expect(retried.isReplay).toBe(true);
  await expect(cluster.done(session.propose("stale"))).rejects.toMatchObject({ code: "removed" });
  await expect(cluster.done(old.propose("stale"))).rejects.toMatchObject({ code: "removed" });
  expect(await wordsOf(cluster, replica)).toEqual(["paid"]);
  expect(cluster.errors).toEqual([]);
});

longTest("shards are restored into other hosts, and spread over them", async () => {
  const first = await Cluster.start(1, { groups });
  const shards = await first.done(first.node(1).shards("s", { ...options, count: 20 }));
  await first.done(Promise.all(shards.all.map((shard, at) => shard.propose(`w${at}`))));
  const saved = await first.done(save(first.node(1), "s"));
  await first.stop(1);

  const cluster = await Cluster.start(5, { groups });
  await cluster.done(restore(cluster.node(2), saved));
  expect(cluster.copyCounts).toEqual([12, 12, 12, 12, 12]);
  const restored = await cluster.done(cluster.node(5).shards("s", { ...existing, count: 20 }));
  for (const [at, shard] of restored.all.entries()) {
    expect(await wordsOf(cluster, shard)).toEqual([`w${at}`]);
  }
});

longTest("every copy that replaces a founder begins with the restored state", async () => {
  const { cluster, saved } = await withBackup(3, [1, 2, 3]);
  await cluster.done(restore(cluster.node(1), saved));
  for (const id of [4, 5, 6]) {
    await cluster.add(id);
    await cluster.done(cluster.node(4).members.drain(id - 3));
  }
  for (const id of [4, 5, 6]) {
    const replica = await cluster.done(cluster.node(id).replica("a", existing));
    const { answer } = await cluster.done(replica.read(undefined, { consistency: "local" }));
    expect(answer).toEqual(["saved"]);
  }
  // The group has applied nothing but changes of its members.
  expect((await cluster.done(save(cluster.node(1), "a"))).states).toHaveLength(1);
});

longTest("calls wait for a restore, and do not create the group meanwhile", async () => {
  const { cluster, saved } = await withBackup();
  const { gate, stalling } = paused(saved);
  const restoring = restore(cluster.node(1), stalling);
  await cluster.until(() => gate.isReached);
  const opened = [cluster.node(2).replica("a", options), cluster.node(3).replica("a", existing)];
  const second = restore(cluster.node(2), saved).catch((error: unknown) => error);
  await cluster.run(20_000);
  expect(await cluster.done(cluster.node(2).backups.names())).toEqual([]);
  gate.resume();
  await cluster.done(restoring);
  for (const replica of opened) {
    expect(await wordsOf(cluster, await cluster.done(replica))).toEqual(["saved"]);
  }
  expect(await cluster.done(second)).toMatchObject({ code: "group_exists" });
  expect(cluster.errors).toEqual([]);
});

test.for(
  sampled(
    [
      { victim: 1, isBack: true },
      { victim: 1, isBack: false },
      { victim: 2, isBack: true },
      { victim: 2, isBack: false },
    ],
    1,
  ),
)(
  "a restore at host 1 leaves nothing if a host crashes half-way: %o",
  async ({ victim, isBack }) => {
    const cluster = await Cluster.start(3, { groups });
    await cluster.done(cluster.node(1).shards("s", { ...options, count: 2 }));
    const saved = await cluster.done(save(cluster.node(1), "s"));
    await cluster.done(cluster.node(1).remove("s"));
    const { gate, stalling } = paused(saved);
    const failure = restore(cluster.node(1), stalling).catch((error: unknown) => error);
    await cluster.until(() => gate.isReached);
    await cluster.run(1000);
    cluster.kill(victim);
    if (isBack) await cluster.start(victim);
    if (victim !== 1) expect(await cluster.done(failure)).toMatchObject({ outcome: "not-applied" });
    await untilAbsent(cluster);

    if (!isBack) await cluster.start(victim);
    await cluster.done(restore(cluster.node(3), saved));
    await cluster.until(() => cluster.copyCounts.join() === "2,2,2");
  },
);

longTest("copies that wait for the state of a restore are no trouble", async () => {
  const cluster = await Cluster.start(3, { groups });
  await cluster.done(cluster.node(1).shards("s", { ...options, count: 2 }));
  const saved = await cluster.done(save(cluster.node(1), "s"));
  await cluster.done(cluster.node(1).remove("s"));
  const { gate, stalling } = paused(saved);
  void restore(cluster.node(1), stalling).catch(() => {});
  await cluster.until(() => gate.isReached);
  await cluster.run(5000);
  expect(cluster.nodes.flatMap((host) => host.explain())).toEqual([]);
  // The restore is given up then, so its groups are not among those that the absence of a host costs.
  cluster.kill(1);
  await cluster.run(3000);
  expect(cluster.node(2).explain()).toMatchObject([{ code: "host_down" }]);
  expect(cluster.node(2).explain()[0]?.groups).toBeUndefined();
  cluster.kill(2);
  const host = await cluster.start(2);
  await cluster.within(5000, () => host.inspector.isReady(false));
  expect(host.status().groups).toHaveLength(2);
});

longTest("a removal ends a restore, which then cannot finish", async () => {
  const { cluster, saved } = await withBackup();
  const { gate, stalling } = paused(saved);
  const failure = restore(cluster.node(1), stalling).catch((error: unknown) => error);
  await cluster.until(() => gate.isReached);
  await cluster.done(cluster.node(2).remove("a"));
  gate.resume();
  expect(await cluster.done(failure)).toMatchObject({
    code: "unavailable",
    outcome: "not-applied",
  });
  await untilAbsent(cluster);
});

longTest(
  "a state that is cut short, or that the state machine refuses, is not restored",
  async () => {
    const { cluster, saved } = await withBackup();
    const host = cluster.node(1);
    const short = withContent(saved, async function* (state) {
      for await (const chunk of state.content()) return yield chunk;
    });
    await expect(cluster.done(restore(host, short))).rejects.toMatchObject({ code: "corrupt" });
    await untilAbsent(cluster);

    await cluster.stop(3);
    const refusing = new Words();
    refusing.snapshots.restore = () => Promise.reject(new Error("not my format"));
    await cluster.start(3, { groups: () => ({ stateMachine: refusing }) });
    await expect(cluster.done(restore(host, saved))).rejects.toThrow(
      /host 3 could not restore its copy: .*not my format/,
    );
    await untilAbsent(cluster);
    expect(cluster.errors).toEqual([]);
  },
);

longTest(
  "a restore avoids hosts without the state machine, and says if too few have it",
  async () => {
    const { cluster, saved } = await withBackup(4);
    const withoutMachine = async (id: NodeId): Promise<void> => {
      await cluster.stop(id);
      await cluster.start(id, { groups: undefined });
    };
    await withoutMachine(1);
    expect(await cluster.done(restore(cluster.node(1), saved))).toEqual([2, 3, 4]);
    await cluster.done(cluster.node(1).remove("a"));
    await withoutMachine(2);
    await expect(cluster.done(restore(cluster.node(1), saved))).rejects.toThrow(
      "the option groups",
    );
    await untilAbsent(cluster);
  },
);

longTest("a restore is refused while a host is down, or does not know restores", async () => {
  const { cluster, saved } = await withBackup();
  await cluster.stop(3);
  await expect(cluster.done(restore(cluster.node(1), saved))).rejects.toThrow(
    "but host 3 has given none",
  );
  const { links, catalog } = partsOf(await cluster.start(3));
  links.serve("backup", () => {
    throw new RaftError("unavailable", "host 3 does not take such requests now");
  });
  await expect(cluster.done(restore(cluster.node(1), saved))).rejects.toMatchObject({
    code: "unsupported_version",
    message: expect.stringContaining("host 3 runs Quorate 0.9.0 or older") as unknown,
  });
  expect(catalog.state.nextId).toBe(2);
});

longTest("a save goes to another copy if one is down, and fails without a majority", async () => {
  const cluster = await Cluster.start(5, { groups });
  const host = cluster.node(5);
  const replica = await cluster.done(host.replica("a", { ...options, hosts: [1, 2, 3] }));
  await cluster.done(replica.propose("saved"));
  cluster.kill(1);
  const saved = await cluster.done(save(host, "a"));
  cluster.kill(2);
  await expect(cluster.done(save(host, "a"))).rejects.toThrow('no host could save the group "a"');
  for (const id of [1, 2]) await cluster.start(id);
  await cluster.done(restore(host, { ...saved, label: { ...saved.label, name: "b" } }));
  expect(await wordsAt(cluster, 4, "b")).toEqual(["saved"]);
});

longTest(
  "a restore whose group was used and removed does not claim to have had no effect",
  async () => {
    const { cluster, saved } = await withBackup();
    const { catalog } = partsOf(cluster.node(1));
    const submit = catalog.submit.bind(catalog);
    const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
    // A host that is cut off hears of its own change only together with those that came after it.
    catalog.submit = (change, isWanted) =>
      submit(change, isWanted).then(() => (change.kind === "finish" ? answered : undefined));
    const failure = restore(cluster.node(1), saved).catch((error: unknown) => error);
    await cluster.until(() => catalog.state.names.has("a"));
    expect(await wordsAt(cluster, 2)).toEqual(["saved"]);
    await cluster.done(cluster.node(2).remove("a"));
    await untilAbsent(cluster);
    answer();
    expect(await cluster.done(failure)).toMatchObject({ outcome: "unknown" });
  },
);

longTest("a state that no copy could take is refused, and leaves no empty group", async () => {
  const { cluster, saved } = await withBackup(1);
  const early = { ...saved, states: saved.states.map((state) => ({ ...state, index: 0 })) };
  await expect(cluster.done(restore(cluster.node(1), early))).rejects.toThrow("holds no state");
  await cluster.stop(1);
  const stateMachine = { apply: () => [], query: () => [] };
  await cluster.start(1, { groups: () => ({ stateMachine }) });
  await expect(cluster.done(restore(cluster.node(1), saved))).rejects.toThrow("could not restore");
  await untilAbsent(cluster);
});

longTest(
  "a founder that fails after a restart is reported, since no restore hears of it",
  async () => {
    const { cluster, saved } = await withBackup();
    const { catalog } = partsOf(cluster.node(1));
    const submit = catalog.submit.bind(catalog);
    let finish: (() => void) | undefined;
    catalog.submit = async (change, isWanted) => {
      if (change.kind === "finish") await new Promise<void>((resolve) => (finish = resolve));
      return submit(change, isWanted);
    };
    const restoring = restore(cluster.node(1), saved);
    await cluster.until(() => finish !== undefined);
    cluster.kill(3);
    const refusing = new Words();
    refusing.snapshots.restore = () => Promise.reject(new Error("not my format"));
    await cluster.start(3, { groups: () => ({ stateMachine: refusing }) });
    await cluster.run(1000);
    finish?.();
    await cluster.done(restoring);
    await cluster.run(20_000);
    expect(cluster.errors).toEqual([expect.stringMatching(/^3 .*not my format/)]);
  },
);

longTest(
  "a save goes to another copy if one cannot take a snapshot, and says if none can",
  async () => {
    const broken = new Set<NodeId>([1]);
    const cluster = await Cluster.start(3);
    const replica = await cluster.onAll((host) => {
      const stateMachine = new Words();
      const { save: ownSave } = stateMachine.snapshots;
      stateMachine.snapshots.save = () => {
        if (broken.has(host.id)) throw new Error("out of luck");
        return ownSave();
      };
      return host.replica("a", { stateMachine: () => stateMachine, create: true });
    });
    await cluster.done(replica.propose("saved"));
    expect((await cluster.done(save(cluster.node(1), "a"))).states).toHaveLength(1);
    await cluster.done(replica.propose("later"));
    broken.add(2).add(3);
    await expect(cluster.done(save(cluster.node(1), "a"))).rejects.toMatchObject({
      code: "snapshot_failed",
    });
  },
);

longTest.for(["crashes", "gives up"])(
  "a copy is free for the next save at once if the reader of the last one %s",
  async (how) => {
    const cluster = await Cluster.start(3, { groups });
    await cluster.done(cluster.node(1).replica("a", { ...options, hosts: [1] }));
    const [backup] = (await cluster.done(cluster.node(2).backups.find("a"))).backups;
    const caller = new AbortController();
    const first = found(backup).file({ signal: caller.signal })[Symbol.asyncIterator]().next();
    if (how === "gives up") caller.abort();
    await cluster.done(first.catch(expected));
    if (how === "crashes") cluster.kill(2);
    expect((await cluster.done(save(cluster.node(3), "a"))).states).toHaveLength(1);
  },
);

test("restores whose states are late keep no other group from being created", async () => {
  const { cluster, saved } = await withBackup(1);
  const host = cluster.node(1);
  const pauses = Array.from({ length: diskWorkCountMax }, () => paused(saved));
  const restores = pauses.map(({ stalling }, at) =>
    restore(host, { ...stalling, label: { ...saved.label, name: `tenant-${at}` } }),
  );
  await cluster.until(() => pauses.every(({ gate }) => gate.isReached));
  const other = await cluster.done(host.replica("other", { ...options, timeoutMs: 5000 }));
  await cluster.done(other.propose("written"));
  for (const { gate } of pauses) gate.resume();
  await cluster.done(Promise.all(restores));
});

test.for([
  ["deleted", "replaces it"],
  ["damaged", "replaces it"],
  ["damaged", "cannot replace it"],
])(
  "an idle group is saved although the snapshot of a copy is %s, and it %s",
  async ([harm, how]) => {
    const cluster = await Cluster.start(2, { groups });
    const [host, machine] = [cluster.node(1), new Words()];
    const replica = await cluster.done(
      host.replica("a", { ...options, stateMachine: exactlyOnce(machine) }),
    );
    await cluster.done(replica.propose("precious"));
    await cluster.done(save(host, "a"));
    await cluster.run(1000);
    const disk = found(cluster.disksOf(1).directories.get(found(cluster.directoriesOf(1)[0])));
    const { store } = componentsOf(found(partsOf(host).copies.find(1)?.copy));
    const name = found(store.newestName);
    const bytes = Buffer.from(disk.readFile(name));
    if (harm === "deleted") await disk.remove(name);
    else disk.writeFile(name, bytes.fill(0, bytes.indexOf("precious"), bytes.indexOf("cious")));
    if (how === "cannot replace it") vi.spyOn(machine.snapshots, "save").mockThrow(new Error("no"));

    const saved = await cluster.done(save(host, "a"));
    expect(store.newestName === name).toBe(how === "cannot replace it");
    await cluster.done(restore(host, { ...saved, label: { ...saved.label, name: "b" } }));
    expect(await wordsAt(cluster, 2, "b")).toEqual(["precious"]);
  },
);
