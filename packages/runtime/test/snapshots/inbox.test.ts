// @module-tag long
import { assert, at, type LogIndex, RaftError } from "@quorate/core";
import { exactlyOnce } from "@quorate/runtime";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { inboxOf, type SnapshotInbox } from "../../src/api/state-machine.ts";
import { componentsOf } from "../components.ts";
import { startDatabases } from "../database-group.ts";
import { Database, damage } from "../database.ts";

/** A group with a follower that has an inbox, is cut off, and lacks 20 commands that no log has any more. */
async function withLaggard() {
  const group = await startDatabases();
  const { id } = at(group.followers, 0);
  const kept = new Map<LogIndex, Uint8Array[]>();
  const restart = () => group.start(id, (database) => database.addInbox(kept));
  const write = async (count: number): Promise<void> => {
    for (let done = 0; done < count; done++) await group.done(group.leader.replica.propose("a"));
  };
  const { database, replica } = await restart();
  await group.untilLed();
  await write(1);
  await group.run(500);
  group.hub.isolate(id);
  await write(20);
  const inbox = inboxOf(database);
  assert(inbox !== undefined, "the database was given an inbox");
  /** Resolves when the follower has all commands, and only once. */
  const untilWhole = async (): Promise<void> => {
    const isWhole = (): boolean => {
      const { commands } = group.node(id).database.contents;
      return commands.length === group.leader.database.contents.commands.length && kept.size === 0;
    };
    await group.untilLed();
    await group.within(30_000, isWhole);
    await write(8);
    await group.run(500);
    expect(group.node(id).replica.status().digest).toMatchObject({ differ: [], unknown: [] });
  };
  return { group, id, kept, database, replica, inbox, restart, write, untilWhole };
}

test("a state goes into the inbox, and not into a file", async () => {
  const { group, id, replica, database, untilWhole } = await withLaggard();
  const { store } = componentsOf(replica);
  let fileBytes = 0;
  database.onStep = () => {
    fileBytes += store.unfinishedBytes + (store.newest?.contentBytes ?? 0);
  };
  const sizes: number[] = [];
  replica.subscribe((event) => event.kind === "snapshot-received" && sizes.push(event.bytes));
  group.hub.rejoin(id);
  await untilWhole();
  expect(database.restoreCount).toBe(1);
  expect(fileBytes).toBe(0);
  expect(at(sizes, 0)).toBeGreaterThan(80);
});

test("a restore from the inbox makes the sessions be read again", async () => {
  const database = new Database();
  const kept = new Map([[9, await Array.fromAsync((await database.snapshots.pin()).chunks())]]);
  database.addInbox(kept);
  const machine = exactlyOnce(database);
  await machine.digest?.();
  expect(machine).toHaveProperty("table.size", 0);
  await inboxOf(machine)?.restore(9);
  expect(machine).toHaveProperty("table", undefined);
});

test("a member catches up after a crash at any step", { timeout: 60_000 }, async () => {
  let restoredAtStartCount = 0;
  for (let crashAt = 1; ; crashAt += sized(3, 1)) {
    const { group, id, kept, database, restart, untilWhole } = await withLaggard();
    const disk = group.disksOf(id).main;
    let stepCount = 0;
    let left: { synced: Database["synced"]; kept: typeof kept; disk: typeof disk } | undefined;
    const onStep = (): undefined => {
      if (++stepCount !== crashAt) return;
      const lasting = disk.afterPowerLoss(() => crashAt % 2 === 0);
      left = { synced: database.synced, kept: new Map(kept), disk: lasting };
      group.hub.isolate(id);
    };
    database.onStep = disk.intercept = onStep;
    group.hub.rejoin(id);
    await group.run(3000);
    if (left === undefined) break;
    await group.stop(id);
    database.synced = left.synced;
    group.disksOf(id).main = left.disk;
    kept.clear();
    for (const [index, chunks] of left.kept) kept.set(index, chunks);
    restoredAtStartCount += (await restart()).database.restoreCount;
    expect(kept.size).toBe(0);
    group.hub.rejoin(id);
    await untilWhole();
  }
  expect(restoredAtStartCount).toBeGreaterThan(0);
});

test.each<[string, SnapshotInbox["store"]]>([
  ["is damaged", (chunks) => Array.fromAsync(chunks).then(() => Promise.reject(damage()))],
  ["does not fit", () => Promise.reject(new RaftError("disk_full", "no space"))],
  ["meets an error of the system", () => Promise.reject(new Error("EMFILE"))],
  ["is not read", () => Promise.resolve()],
])("a state that %s fails only its transfer", async (_, failing) => {
  const { group, id, replica, inbox, untilWhole } = await withLaggard();
  const working = { ...inbox };
  inbox.store = failing;
  const refusals: string[] = [];
  group.leader.replica.subscribe(
    (event) => event.kind === "snapshot-given-up" && refusals.push(event.error.code),
  );
  group.hub.rejoin(id);
  await group.until(() => refusals.length === 2);
  expect(group.nodes.map((node) => node.replica.status().failure)).toEqual(
    Array.from({ length: 3 }),
  );
  expect(replica.status().state).toBe("running");
  Object.assign(inbox, working);
  await untilWhole();
});

test("the reserve makes room for a state that does not fit", async () => {
  const { group, id, replica, inbox, untilWhole } = await withLaggard();
  const { reserve } = componentsOf(replica);
  const working = { ...inbox };
  inbox.store = (chunks, index) =>
    reserve.limitBytes === 0
      ? working.store(chunks, index)
      : Promise.reject(new RaftError("disk_full", "no space"));
  group.hub.rejoin(id);
  await untilWhole();
});

test("a state whose sender was deposed is used, where a newer one would have no room", async () => {
  const { group, id, kept, replica, inbox, write, untilWhole } = await withLaggard();
  const working = { ...inbox };
  const checked = Promise.withResolvers<void>();
  inbox.store = async (chunks, index) => {
    if (kept.size > 0) throw new RaftError("disk_full", "no space");
    await working.store(chunks, index);
    await checked.promise;
  };
  group.hub.rejoin(id);
  await group.until(() => kept.size === 1);
  const { term } = replica.status();
  await group.start(group.leader.id);
  await group.untilLed();
  expect(replica.status().term).toBeGreaterThan(term);
  await write(20);
  checked.resolve();
  await untilWhole();
});

test("a replica closes although its inbox hangs", async () => {
  const { group, id, inbox } = await withLaggard();
  let isStoring = false;
  inbox.store = () => new Promise(() => (isStoring = true));
  group.hub.rejoin(id);
  await group.until(() => isStoring);
  const beganAt = group.clock.now();
  await group.stop(id);
  expect(group.clock.now() - beganAt).toBeLessThan(11_000);
});
