// @module-tag long
import { at, hasCode } from "@quorate/core";
import {
  decodeSessionResult,
  encodeSessionCommand,
  openSession,
  type Proposer,
  proposeWithKey,
} from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { type DatabaseGroup, startDatabases } from "../database-group.ts";
import { bytesOf, textOf } from "../journal.ts";

const patient = { timeoutMs: 120_000 };

function once(text: string): Uint8Array {
  const command = bytesOf(text);
  return encodeSessionCommand({ kind: "once", stamp: 1, ttlMs: 1, key: command, command });
}

/** Checks that all databases come to hold the same, and returns their commands. */
async function agreedCommands(group: DatabaseGroup): Promise<readonly string[]> {
  await group.untilLed();
  for (const { replica } of group.nodes) await group.done(replica.read(null, patient));
  const { commands, records } = group.leader.database.contents;
  for (const { database } of group.nodes) {
    expect([database.contents.commands, database.contents.records]).toEqual([commands, records]);
  }
  await group.stop(...group.ids);
  return commands;
}

/**
 * Lets a follower apply, restore and apply again, and cuts its power at one `step` of its database or its
 * disk. Returns how many steps there were.
 */
async function crashAt(step: number, syncEveryCount: number): Promise<number> {
  const group = await startDatabases();
  const { id, database } = at(group.followers, 0);
  const { replica } = group.leader;
  let stepCount = 0;
  database.syncEveryCount = syncEveryCount;
  database.onStep = () => {
    if (++stepCount >= step) throw new Error("the power has failed");
  };
  group.disksOf(id).main.intercept = () => (++stepCount >= step ? "kill-before" : undefined);
  const write = async (texts: string): Promise<void> => {
    await group.done(Promise.all(Array.from(texts, (text) => replica.propose(once(text)))));
    await group.run(200);
    if (stepCount < step || group.node(id).database !== database) return;
    await group.crash(id);
    await group.start(id);
  };
  for (const texts of ["aba", "bc"]) await write(texts);
  group.hub.isolate(id);
  await write("cdef");
  await group.done(replica.snapshot());
  group.hub.rejoin(id);
  for (const texts of ["", "dg", "ag"]) await write(texts);
  const count = stepCount;
  stepCount = -Infinity;
  await write("abcdefg");
  expect((await agreedCommands(group)).join(""), `step ${step}`).toBe("abcdefg");
  if (step === Infinity) expect(database.restoreCount).toBeGreaterThan(0);
  return count;
}

const stride = sized(23, 1);

test.each([1, 2])(
  "no crash repeats a command in a database that syncs every %i batches",
  async (count) => {
    const stepCount = await crashAt(Infinity, count);
    for (let step = stepCount; step > 0; step -= stride) await crashAt(step, count);
  },
);

test("an idempotency key outlasts a restore and a crash of all databases", async () => {
  const group = await startDatabases();
  const { clock, leader } = group;
  const absent = at(group.followers, 0);
  const order = (replica: Proposer) =>
    group.done(proposeWithKey({ replica, clock }, "order-1", "a", patient));
  group.hub.isolate(absent.id);
  const first = await order(leader.replica);
  await group.done(leader.replica.snapshot());
  group.hub.rejoin(absent.id);
  await group.done(absent.replica.read(null, patient));
  expect(absent.database.restoreCount).toBe(1);

  const ids = [...group.ids];
  for (const id of ids) await group.crash(id);
  for (const id of ids) await group.start(id);
  for (const { replica } of group.nodes) {
    expect(await order(replica)).toEqual({ ...first, isReplay: true });
  }
  expect(await agreedCommands(group)).toEqual(["a"]);
});

/** Returns a function that draws whole numbers below its argument. */
function drawing(seed: number): (count: number) => number {
  const random = new SeededRandom(seed);
  return (count) => random.uint32() % count;
}

/** How often a repeated command was recognised, and how often a replica crashed with a caller's attempt. */
interface Tally {
  replayCount: number;
  closedCount: number;
}

/** Proposes through any replica, and puts each command into the log a second time, somewhat later. */
function repeating(group: DatabaseGroup, draw: (count: number) => number, tally: Tally): Proposer {
  const propose: Proposer["propose"] = (command, options) =>
    at(group.nodes, draw(group.nodes.length)).replica.propose(command, options);
  return {
    propose: (command, options) => {
      group.clock.setTimer(draw(2) * draw(2000), () => {
        propose(command).then(
          ({ result }) => decodeSessionResult(result)?.kind === "replayed" && tally.replayCount++,
          () => {},
        );
      });
      return propose(command, options).catch((error: unknown) => {
        if (hasCode(error, "closed")) tally.closedCount++;
        throw error;
      });
    },
  };
}

const seeds = Array.from({ length: sized(1, 30, 500) }, (_, place) => place + 1);

test.each(seeds)(
  "sessions apply once through crashes, partitions and snapshots: seed %i",
  async (seed) => {
    // The replicas decide how often `react` is called, so it must not share its numbers with the faults.
    const [draw, react] = [drawing(seed), drawing(seed + 1_000_000)];
    const group = await startDatabases(seed);
    const tally = { replayCount: 0, closedCount: 0 };
    const proposer = repeating(group, react, tally);
    const opening = [1, 2, 3].map(() => openSession(proposer, { clock: group.clock, ...patient }));
    const sessions = await group.done(Promise.all(opening));
    const places = new Map<string, number>();
    const calls: Promise<unknown>[] = [];
    for (let round = 0; round < 20; round++) {
      const id = 1 + draw(3);
      if (draw(3) === 0) group.hub.isolate(id);
      for (let count = 0; count < 4; count++) {
        const text = `${round}.${count}`;
        const call = at(sessions, draw(3)).propose(bytesOf(text), patient);
        calls.push(
          Promise.allSettled([call.then(({ result }) => places.set(text, Number(textOf(result))))]),
        );
      }
      await group.run(draw(2) * draw(2500));
      group.hub.rejoin(id);
      if (draw(2) === 0) continue;
      await group.crash(id, () => react(2) === 0);
      (await group.start(id)).database.syncEveryCount = 1 + draw(4);
    }
    await group.done(Promise.all(calls));
    await group.run(10_000);
    const commands = await agreedCommands(group);
    expect(commands).toEqual([...new Set(commands)]);
    for (const [text, place] of places) expect(commands[place - 1]).toBe(text);
    // Only a crash of its replica may fail a command. If crashes follow one another faster than elections,
    // that happens to more than half of them.
    expect(calls.length - places.size).toBeLessThanOrEqual(tally.closedCount);
    expect(places.size).toBeGreaterThan(calls.length / 3);
    expect(tally.replayCount).toBeGreaterThan(0);
  },
);
