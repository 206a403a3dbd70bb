// @module-tag long
// What releases have stored besides the data of three fixed members: see ../released/README.md.
import { glob, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts, newSecret } from "@quorate/node";
import {
  type Host,
  type MemberStore,
  openSnapshotArchive,
  openStore,
  replicated,
  restoreGroup,
  restoreSnapshot,
  startHost,
  startReplica,
} from "quorate";
import { expect, onTestFinished, test, vi } from "vitest";
import { isSince } from "../../../../scripts/processes/released.ts";
import { longTest, sampled } from "../../../../scripts/suite/effort.ts";
import { until } from "../../../node/test/until.ts";
import { copyOfReleased, releasesWith } from "../releases.ts";

const budget = { timeoutMs: 600_000 };
const quiet = { tickMs: 20, callTimeoutMs: 600_000, onError: (): void => {} };
const asInstance = { ...quiet, leavesAtSignal: false, mayFound: false };

async function freeAddresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

async function valuesOf(store: MemberStore): Promise<Record<string, string>> {
  const entries = await store.as("text").list("key-").toArray();
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
}

/** The path of the only snapshot in or below `directory`. */
async function snapshotIn(directory: string): Promise<string> {
  const [name = ""] = await Array.fromAsync(glob("**/*.{snap,qsnap}", { cwd: directory }));
  return join(directory, name);
}

function numbered(count: number, valueOf: (at: number) => string): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`key-${at}`, valueOf(at)]));
}

/** What the sectors of the last segment in `dataDir` are stamped with, in order and without repetitions. */
async function stampsIn(dataDir: string): Promise<readonly string[]> {
  const names = (await readdir(dataDir)).filter((name) => name.endsWith(".wal")).toSorted();
  const file = await readFile(join(dataDir, names.at(-1) ?? ""));
  const kinds = new Set<string>();
  for (let end = 1536; end <= file.length; end += 512) {
    const stamp = file.subarray(end - 16, end);
    if (stamp.equals(file.subarray(48, 64))) kinds.add("own");
    else kinds.add(stamp.every((byte) => byte === 0) ? "none" : "earlier");
  }
  return [...kinds];
}

const logs = [
  { part: "sparse", rest: "none", count: 6, length: 100_000 },
  { part: "reused", rest: "earlier", count: 42, length: 1000 },
].flatMap((log) => releasesWith(log.part).map((release) => ({ ...log, release })));

test.for(logs)(
  "a log of $release that ends in a $part file opens whole, and goes on",
  async ({ release, part, rest, count, length }) => {
    const dataDir = await copyOfReleased(release, part);
    expect(await stampsIn(dataDir)).toEqual(["own", rest]);
    const [address = ""] = await freeAddresses(1);
    for (const visits of [2, 3]) {
      const store = await openStore({ ...quiet, id: 1, cluster: { 1: address }, dataDir });
      onTestFinished(() => store.close());
      expect(await valuesOf(store)).toEqual(numbered(count, (at) => `${at % 10}`.repeat(length)));
      expect(await store.increment("visits")).toBe(visits);
      await store.close();
    }
  },
);

longTest.for(releasesWith("instances"))(
  "instances of %s resume their group at other addresses",
  async (release) => {
    const directory = await copyOfReleased(release, "instances");
    const [discover, secret] = [await freeAddresses(4), newSecret()];
    const start = async (place: number): Promise<MemberStore> => {
      const where = { listen: discover[place - 1], dataDir: join(directory, String(place)) };
      const store = await openStore({ ...asInstance, ...where, discover, secret });
      onTestFinished(() => store.replica.close());
      return store;
    };
    const stores = await Promise.all([1, 2, 3].map(start));
    // Instance 1 has left, and its id is never used again.
    expect(stores.map(({ replica }) => replica.id).toSorted((a, b) => a - b)).toEqual([2, 3, 4]);
    const newcomer = await start(4);
    expect(newcomer.replica.id).toBeGreaterThan(4);
    for (const store of [...stores, newcomer]) {
      expect(await valuesOf(store)).toEqual(numbered(20, String));
    }
    // Revisions began at the time of the founding, in microseconds.
    expect((await newcomer.put("new", 1)).revision).toBeGreaterThan(Date.UTC(2026, 0) * 1000);
    await Promise.all([...stores, newcomer].map((store) => store.close()));
  },
);

test.for(sampled(releasesWith("local"), 1))(
  "one process resumes the local group of %s",
  async (release) => {
    const dataDir = await copyOfReleased(release, "local");
    const store = await openStore({ ...asInstance, discover: "local", dataDir });
    onTestFinished(() => store.close());
    expect(await valuesOf(store)).toEqual(numbered(20, String));
  },
);

/** Starts three instances with the copy of a target, and with the directories below `folder`. */
async function startWithTarget(
  release: string,
  target: string,
  folder: string,
): Promise<MemberStore[]> {
  const directory = await copyOfReleased(release, "backups");
  const [discover, secret] = [await freeAddresses(3), newSecret()];
  const group = {
    discover,
    secret,
    backup: join(directory, target),
    onLoss: "auto" as const,
    lossWaitMs: 5000,
    backupIntervalMs: 1000,
  };
  return Promise.all(
    discover.map(async (listen, at) => {
      const own = { listen, dataDir: join(directory, folder, String(at + 1)) };
      const store = await openStore({ ...quiet, ...group, ...own, leavesAtSignal: false });
      onTestFinished(() => store.replica.close());
      return store;
    }),
  );
}

/** Expects `count` keys in each of `stores`, and that their group saves a backup of its own. */
async function expectSaving(stores: readonly MemberStore[], count: number): Promise<void> {
  for (const store of stores) expect(await valuesOf(store)).toEqual(numbered(count, String));
  await stores[0]?.put("new", 1);
  const index = Math.max(...stores.map(({ replica }) => replica.status().appliedIndex));
  await until("the group has saved a backup", () =>
    stores.some(({ replica }) => (replica.status().forming?.backup?.index ?? 0) >= index),
  );
}

for (const release of releasesWith("backups")) {
  longTest(`new instances begin from a target that ${release} has released`, async () => {
    await expectSaving(await startWithTarget(release, "released", "new"), 30);
  });

  longTest(`new instances begin from the target of a killed group of ${release}`, async () => {
    await expectSaving(await startWithTarget(release, "held", "new"), 20);
  });

  longTest(`killed instances of ${release} resume their group and their target`, async () => {
    const stores = await startWithTarget(release, "held", "instances");
    await expectSaving(stores, 20);
    for (const store of stores) {
      expect(store.replica.status().forming?.eventCounts).toMatchObject({
        founded: 0,
        continued: 0,
      });
      expect(store.status().restoredRevision ?? 0).toBeLessThanOrEqual(
        (await store.get("key-0"))?.revision ?? -1,
      );
    }
  });
}

const tally = replicated({
  initial: () => ({ times: new Map<string, number>() }),
  commands: { add: ({ times }, key: string) => void times.set(key, (times.get(key) ?? 0) + 1) },
  queries: { all: ({ times }) => Object.fromEntries(times) },
});

const twoCopies = { stateMachine: tally, copies: 2, ...budget };
const shardedTallies = [
  { a: 1, 42: 1, abc: 1 },
  { user: 1, hello: 1 },
];

/** Starts three hosts on the numbered folders in `directory`. */
async function startHosts(directory: string): Promise<[Host, Host, Host]> {
  const cluster = new Map((await freeAddresses(3)).map((address, at) => [at + 1, address]));
  const start = async (id: number): Promise<Host> => {
    const host = await startHost({
      ...{ id, cluster, dataDir: join(directory, String(id)), tickMs: 20, onError: () => {} },
      groups: () => ({ stateMachine: tally }),
    });
    onTestFinished(() => host.close());
    return host;
  };
  return Promise.all([start(1), start(2), start(3)]);
}

/** The states of the two shards `tallies`, and of `room`. */
async function talliesOf(host: Host): Promise<readonly unknown[]> {
  const { all } = await host.shards("tallies", { ...twoCopies, count: 2 });
  const groups = [...all, await host.replica("room", twoCopies)];
  return Promise.all(groups.map((group) => tally.on(group, budget).all()));
}

test.for(sampled(releasesWith("hosts"), 1))(
  "hosts of %s have their groups, and none that was removed",
  async (release) => {
    const directory = await copyOfReleased(release, "hosts");
    const hasRemovedCopy = async (): Promise<boolean> =>
      (await readdir(join(directory, "3/host-logs"))).includes("group-5-3");
    // Host 3 was down when that group was removed.
    expect(await hasRemovedCopy()).toBe(true);
    const [one, two, three] = await startHosts(directory);
    await until("host 3 has deleted its copy", async () => !(await hasRemovedCopy()));

    for (const host of [one, two, three]) {
      expect(await talliesOf(host)).toEqual([...shardedTallies, { successor: 1 }]);
    }
    const again = tally.on(await three.replica("gone", { ...twoCopies, create: true }), budget);
    await again.add("new");
    expect(await again.all()).toEqual({ new: 1 });
    const status = three.status();
    expect(status.hosts.map(({ isDrained }) => isDrained)).toEqual([true, false, false]);
    expect(status.groups.map(({ id, name }) => `${id} ${name}`)).toEqual([
      "1 tallies/0",
      "2 tallies/1",
      "4 room",
      "6 gone",
    ]);
  },
);

test.for(releasesWith("groups"))("the backups of groups of %s restore", async (release) => {
  // An idempotency key is forgotten after a day.
  vi.useFakeTimers({ toFake: ["Date"], now: Date.UTC(2026, 0) });
  onTestFinished(() => void vi.useRealTimers());
  const directory = await copyOfReleased(release, "groups");
  const [host] = await startHosts(directory);
  await restoreGroup(host, directory, { name: "tallies" });
  const file = isSince("0.11.0", release) ? "room.qsnap" : "room.snap";
  const restored = await restoreGroup(host, join(directory, file));
  expect(restored).toEqual({ name: "room", hosts: [2, 3] });
  // What was done once is not done again.
  const room = await host.replica("room", twoCopies);
  await tally.on(room, { ...budget, idempotencyKey: "abc" }).add("once");
  expect(await talliesOf(host)).toEqual([...shardedTallies, { once: 1 }]);
});

test.for(releasesWith("restoring"))(
  "hosts of %s keep the groups that they have restored, and abandon an unfinished restore",
  async (release) => {
    const directory = await copyOfReleased(release, "restoring");
    const catalog = await openSnapshotArchive(
      await snapshotIn(join(directory, "1/host-logs/catalog")),
    );
    onTestFinished(() => catalog?.close());
    const [version] = Buffer.concat(await Array.fromAsync(catalog?.content() ?? []));
    expect(version).toBe(2);

    const hosts = await startHosts(directory);
    for (const host of hosts) {
      expect(await talliesOf(host)).toEqual([...shardedTallies, { once: 1, later: 1 }]);
    }
    const unfinished = hosts[0].replica("unfinished", twoCopies);
    await expect(unfinished).rejects.toMatchObject({ code: "group_not_found" });
  },
);

test.for(releasesWith("witness"))(
  "a witness of %s gives a member the write that it has missed, while the other member is down",
  async (release) => {
    const directory = await copyOfReleased(release, "witness");
    const [one = "", two = "", four = ""] = await freeAddresses(3);
    const cluster = { 1: one, 2: two, 4: four };
    const placeOf = (id: number) => ({ ...quiet, id, cluster, dataDir: join(directory, `${id}`) });
    const startMember = async (id: number) => {
      const replica = await startReplica({ ...placeOf(id), stateMachine: tally });
      onTestFinished(() => replica.close());
      return replica;
    };
    const witness = await startReplica({ ...placeOf(4), witness: true });
    onTestFinished(() => witness.close());
    const behind = await startMember(2);
    expect(await tally.on(behind, budget).all()).toEqual({ first: 1, second: 1, missed: 1 });
    const { members } = behind.members.list();
    expect(members.filter(({ isWitness }) => isWitness).map(({ id }) => id)).toEqual([4]);

    await tally.on(behind, budget).add("new");
    const other = tally.on(await startMember(1), budget);
    expect(await other.all()).toEqual({ first: 1, second: 1, missed: 1, new: 1 });
  },
);

test.for(releasesWith("rescued"))(
  "the state that a member of %s has saved after the deletion of its directory restores",
  async (release) => {
    const directory = await copyOfReleased(release, "rescued");
    const [snapshot, [address = ""]] = [await snapshotIn(directory), await freeAddresses(1)];
    const place = { id: 1, cluster: { 1: address }, dataDir: join(directory, "restored") };
    const { clusterId } = await restoreSnapshot({ ...place, snapshot });
    const replica = await startReplica({ ...quiet, ...place, clusterId, stateMachine: tally });
    onTestFinished(() => replica.close());
    expect(await tally.on(replica, budget).all()).toEqual({ before: 1, after: 1 });
  },
);
