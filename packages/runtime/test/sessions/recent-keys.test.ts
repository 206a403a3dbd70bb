// @module-tag long
import { assert, at, type Entry, expected, hasCode, newEntry } from "@quorate/core";
import {
  decodeSessionResult,
  encodeSessionCommand,
  exactlyOnce,
  explain,
  openReplica,
  openSession,
  proposeWithKey,
  type Replica,
  type StateMachine,
  subcodeOf,
} from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import { ExactlyOnce } from "../../src/sessions/exactly-once.ts";
import { recentCountMax } from "../../src/sessions/key-guard.ts";
import { Database } from "../database.ts";
import { bytesOf, textOf } from "../journal.ts";
import { led } from "../led.ts";
import { MemoryGroup, replicaOptionsOf } from "../memory-group.ts";

type Node = Replica<never, unknown>;

const nothing = new Uint8Array(0);
const patient = { timeoutMs: 30_000 };

/** A machine without state, which tells `onApply` of every entry that its sessions let through. */
function newMachine(onApply: (entry: Entry) => void): StateMachine<never, unknown> {
  return exactlyOnce({
    apply: (entries: readonly Entry[]) =>
      entries.map((entry) => {
        onApply(entry);
        return nothing;
      }),
    query() {},
    snapshots: { kind: "memory", save: () => [], restore: async () => {} },
  });
}

async function start(
  ids: readonly number[],
  machine: () => StateMachine<never, unknown> = () => newMachine(() => {}),
): Promise<MemoryGroup<Node>> {
  const group = new MemoryGroup<Node>(
    (process) =>
      openReplica({
        ...replicaOptionsOf(process),
        voters: ids,
        stateMachine: machine(),
        snapshotEveryCount: 50_000,
      }),
    { close: (node) => node.close(), statusOf: (node) => node.status(), stepMs: 50 },
  );
  for (const id of ids) await group.start(id);
  await group.untilLed();
  return group;
}

function keyed(name: string, stamp = 1): Uint8Array {
  const key = bytesOf(name);
  return encodeSessionCommand({ kind: "once", stamp, ttlMs: 2 ** 47, key, command: key });
}

/** Proposes the key `name` once. Resolves with the kind of its result, or its error's code. */
function attempt(node: Node, name: string, stamp = 1): Promise<string | undefined> {
  return node.propose(keyed(name, stamp), patient).then(
    ({ result }) => decodeSessionResult(result)?.kind,
    (error: unknown) => subcodeOf(error) ?? expected(error).code,
  );
}

/** Offers `count` new keys, and returns how many were applied. */
async function flood(group: MemoryGroup<Node>, node: Node, count: number): Promise<number> {
  let appliedCount = 0;
  for (let first = 0; first < count; first += 2000) {
    const calls = Array.from({ length: 2000 }, (_, place) =>
      attempt(node, `k${first + place}`, group.clock.wall()),
    );
    const endings = await group.done(Promise.all(calls));
    expect(endings.filter((one) => one !== "applied" && one !== "no_key_space")).toEqual([]);
    appliedCount += endings.filter((one) => one === "applied").length;
  }
  return appliedCount;
}

test("a retry is recognized after 66,000 other keys, even behind a wrapper", async () => {
  const group = await start([1], () => {
    const inner = newMachine(() => {});
    return { apply: (entries) => inner.apply(entries), query() {} };
  });
  const via = { replica: group.leader, clock: group.clock };
  const pay = () => group.done(proposeWithKey(via, "payment", "50"));
  expect((await pay()).isReplay).toBe(false);
  const appliedCount = await flood(group, group.leader, 66_000);
  expect((await pay()).isReplay).toBe(true);
  expect(appliedCount).toBe(recentCountMax - 1);
  await group.stop(1);
});

longTest(
  "a follower's keys are refused, but are no overload, and its other writes go on",
  async () => {
    const group = await start([1, 2, 3]);
    const [follower = group.leader] = group.followers;
    expect(await flood(group, follower, 66_000)).toBe(recentCountMax);
    const session = await group.done(openSession(follower, { clock: group.clock }));
    for (let round = 0; round < 40; round++) {
      const refused = Array.from({ length: 200 }, (_, place) => attempt(follower, `late ${place}`));
      await group.done(Promise.all(Array.from({ length: 200 }, () => session.propose("a"))));
      expect(new Set(await Promise.all(refused))).toEqual(new Set(["no_key_space"]));
      await group.run(100);
    }
    const findings = group.nodes.flatMap((node) => explain(node.status()));
    expect(findings.map(({ code }) => code)).toEqual(["idempotency_keys_short_lived"]);

    // The next leader has seen the keys being used, and so refuses for only the rest of their minute.
    await group.run(30_000);
    await group.done(group.leader.transferLeadership(follower.status().id));
    const write = () =>
      group.done(proposeWithKey({ replica: follower, clock: group.clock }, "b", "b"));
    await expect(write()).rejects.toMatchObject({ code: "busy", outcome: "not-applied" });
    await group.run(27_000);
    expect(await group.done(attempt(follower, "c"))).toBe("applied");
    await group.stop(...group.ids);
  },
);

test("a forwarded command that waits for the table of keys is not passed by a later one", async () => {
  const cluster = await led(3);
  const { leader } = cluster;
  let isKnown = false;
  leader.components.keys.check = (command) =>
    isKnown || textOf(command) !== "first" ? undefined : "wait";
  const calls = ["first", "second"].map((text) =>
    cluster.propose(at(cluster.others(leader), 0), text),
  );
  await cluster.run(200);
  isKnown = true;
  await cluster.untilSettled(calls);
  expect(await cluster.read(leader)).toEqual(["first", "second"]);
});

test("the table of a state machine with a database is unknown until it was read again", async () => {
  const machine = exactlyOnce(new Database());
  assert(machine instanceof ExactlyOnce && machine.snapshots?.kind === "durable", "it is durable");
  expect(machine.table).toBeUndefined();
  await machine.apply([newEntry({ term: 1, index: 1 }, "command", keyed("a"))]);
  expect(machine.table?.keyCount).toBe(1);
  const pinned = await machine.snapshots.pin();
  await machine.snapshots.restore(pinned.chunks(), 1);
  expect(machine.table).toBeUndefined();
  await machine.apply([newEntry({ term: 1, index: 2 }, "command", keyed("b"))]);
  expect(machine.table?.uses.recentCount).toBe(2);
});

longTest.for(sized([1], [1], [1, 2, 3, 4, 5, 6]))(
  "no key is applied twice within a minute, across crashes and changes of leader: seed %i",
  { timeout: 600_000 },
  async (seed) => {
    const random = new SeededRandom(seed);
    const below = (count: number): number => random.uint32() % count;
    /** For each key, the entry that has applied it last, and when the first replica did so. */
    const applied = new Map<string, { index: number; at: number }>();
    const order: string[] = [];
    const twice: string[] = [];
    const onApply = ({ index, data }: Entry): void => {
      const [name, at] = [textOf(data), group.clock.now()];
      const earlier = applied.get(name);
      if (earlier !== undefined && earlier.index >= index) return;
      if (earlier !== undefined && at - earlier.at < 60_000) twice.push(name);
      applied.set(name, { index, at });
      order.push(name);
    };
    const group: MemoryGroup<Node> = await start([1, 2, 3], () => newMachine(onApply));
    const counts = new Map<string | undefined, number>();
    const offer = (id: number, name: string): void =>
      void attempt(group.node(id), name, Math.floor(group.clockOf(id).wall())).then((ending) =>
        counts.set(ending, (counts.get(ending) ?? 0) + 1),
      );
    const terms = new Set<number>();
    for (let round = 0; round < 32; round++) {
      await group.untilLed();
      const { id: leader, term } = group.leader.status();
      terms.add(term);
      const id = 1 + below(3);
      for (let place = 0; place < 8000; place++) offer(id, `${round}/${place}`);
      // The keys that are closest to being forgotten are those that have just left a full table.
      for (let count = 0; count < 50; count++) {
        offer(id, order[Math.max(0, order.length - 65_537 - below(3000))] ?? "first");
      }
      void openSession(group.node(id), { clock: group.clockOf(id) }).catch((error: unknown) => {
        if (hasCode(error, "busy")) counts.set("session refused", 1);
      });
      // The fault comes while those commands are on their way.
      for (let turn = below(6); turn > 0; turn--) group.clock.runDeferred();
      const fault = (round + 3 * seed) % 16;
      if (fault % 8 === 0) group.hub.isolate(leader);
      else if (fault % 8 === 5) void group.leader.transferLeadership().catch(() => {});
      else if (fault === 2) group.clockOf(id).setWall(3_600_000);
      else if (fault === 3 || fault === 12) {
        const ids = fault === 3 ? [leader] : [1, 2, 3];
        for (const one of ids) group.kill(one);
        for (const one of ids) await group.start(one);
      }
      await group.run(3000 + below(4000));
      group.hub.rejoin(leader);
    }
    await group.stop(...group.ids);
    expect(twice).toEqual([]);
    expect(counts.has("session refused")).toBe(false);
    expect(counts.get("no_key_space")).toBeGreaterThan(10_000);
    expect(applied.size).toBeGreaterThan(70_000);
    expect(terms.size).toBeGreaterThan(3);
  },
);
