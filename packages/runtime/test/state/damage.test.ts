import { RaftError } from "@quorate/core";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { subcodeOf } from "../../src/api/subcode.ts";
import { backUpTo } from "../../src/inner/replica.ts";
import { Watched } from "../cluster.ts";
import { type DatabaseGroup, startDatabases } from "../database-group.ts";
import { type Database, damage } from "../database.ts";

type Member = DatabaseGroup["leader"];

const advice = /^corrupt: the database is damaged\. The log cannot repair it: replace this node/;

function raise(): never {
  throw damage();
}

async function reject(): Promise<never> {
  throw damage();
}

const damagedPin = async () => ({
  chunks: () => ({ [Symbol.asyncIterator]: () => ({ next: reject }) }),
  release: async () => {},
});

async function write(group: DatabaseGroup, { replica }: Member, count: number): Promise<void> {
  for (let done = 0; done < count; done++) await group.done(replica.propose("a"));
}

/** Lets `member` fall behind the log of the leader, and return. */
async function leaveBehind(group: DatabaseGroup, member: Member): Promise<void> {
  group.hub.isolate(member.id);
  await write(group, group.leader, 20);
  group.hub.rejoin(member.id);
}

/** Resolves once `member` has stopped for damage. */
async function untilDamaged(group: DatabaseGroup, { replica }: Member): Promise<void> {
  await group.within(10_000, () => replica.status().state === "failed");
  expect(replica.status().failure).toMatch(advice);
}

test.each([raise, reject])(
  "damage in apply stops a replica, and outcomes are unknown",
  async (apply) => {
    const group = await startDatabases();
    const { leader } = group;
    const errors: Error[] = [];
    leader.replica.subscribe((event) => event.kind === "failed" && errors.push(event.error));
    leader.database.apply = apply;
    const call = new Watched(leader.replica.propose("a"));
    await untilDamaged(group, leader);
    expect(call.error.outcome).toBe("unknown");
    expect(errors.map(subcodeOf)).toEqual(["state_damaged"]);
  },
);

test.each([raise, reject])("damage in a query stops a replica", async (query) => {
  const group = await startDatabases();
  const { leader } = group;
  Object.assign(leader.database, { query });
  const call = new Watched(leader.replica.read(null));
  await untilDamaged(group, leader);
  expect(call.code).toBe("closed");
});

test("a query's own error with the code corrupt reaches only its reader", async () => {
  const group = await startDatabases();
  const { replica, database } = group.leader;
  Object.assign(database, { query: () => Promise.reject(new RaftError("corrupt", "a row")) });
  await expect(group.done(replica.read(null))).rejects.toThrow("a row");
  expect(replica.status().state).toBe("running");
});

test.each<[string, (database: Database) => unknown]>([
  ["digest", (database) => Object.assign(database, { digest: reject })],
  ["appliedIndex", ({ snapshots }) => Object.assign(snapshots, { appliedIndex: reject })],
])("damage in %s stops a replica", async (_, spoil) => {
  const group = await startDatabases();
  const [follower] = group.followers as [Member];
  spoil(follower.database);
  await write(group, group.leader, 10);
  await untilDamaged(group, follower);
});

test.each([reject, damagedPin])("damage in a state that is sent stops its sender", async (pin) => {
  const group = await startDatabases();
  const { leader } = group;
  const [follower] = group.followers as [Member];
  Object.assign(leader.database.snapshots, { pin });
  await leaveBehind(group, follower);
  await untilDamaged(group, leader);
  await group.until(() => follower.database.contents.commands.length === 20);
});

test.each([reject, damagedPin])("damage fails a backup, and stops its replica", async (pin) => {
  const group = await startDatabases();
  const { leader } = group;
  Object.assign(leader.database.snapshots, { pin });
  const backup = new Watched(backUpTo(leader.replica, new MemoryDisk(), {}));
  await untilDamaged(group, leader);
  expect(backup.code).toBe("corrupt");
});

test.each<[string, (database: Database) => unknown]>([
  ["restore", ({ snapshots }) => Object.assign(snapshots, { restore: reject })],
  ["sessionRecords", (database) => Object.assign(database, { sessionRecords: raise })],
])("damage in %s stops a replica that has received a state", async (_, spoil) => {
  const group = await startDatabases();
  const [follower] = group.followers as [Member];
  await write(group, group.leader, 1);
  await group.run(500);
  spoil(follower.database);
  await leaveBehind(group, follower);
  await group.run(5000);
  await write(group, group.leader, 1);
  await untilDamaged(group, follower);
});

test("damage at the start is told with its remedy", async () => {
  const group = await startDatabases();
  const spoil = ({ snapshots }: Database) => Object.assign(snapshots, { appliedIndex: reject });
  await expect(group.start(1, spoil)).rejects.toThrow(advice);
});
