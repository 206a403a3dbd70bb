import { RaftError } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { nodeIdOf } from "../src/api/ids.ts";
import { type Copy, Linked, tickMs, timeoutMs } from "./linked.ts";

const bytes = Uint8Array.of(1, 2, 3);

test("what groups send in one turn shares a frame, and reaches each its own", async () => {
  const world = await Linked.of(3);
  const groups = [1, 2, 3];
  for (const group of groups) await world.found(group, 1);
  world.sent.length = 0;
  await world.done(Promise.all(groups.map((id) => world.copy(id, 1).replica.propose(`${id}`))));
  const first = world.sent.find(({ to, bundle }) => to === 2 && bundle.parcels.length > 0);
  expect(first?.bundle.parcels.map(({ group }) => group)).toEqual(groups);
  await world.untilIdle();
  const journals = groups.map((group) => world.copy(group, 2).journal.commands);
  expect(journals).toEqual(groups.map((group) => ["first", `${group}`]));
});

longTest(
  "a flood of one group on a slow link delays neither the writes of another nor liveness",
  async () => {
    const world = await Linked.of(2);
    for (const group of [1, 2]) await world.found(group, 1);
    // One line for each direction, of 2 MB a second.
    const freeAt = [0, 0, 0];
    world.delaysOf = (from, _, size) => {
      const now = world.clock.now();
      freeAt[from] = Math.max(now, freeAt[from] ?? 0) + size / 2000;
      return [freeAt[from] - now];
    };
    const changes: number[] = [];
    world.links(2).onLiveness((host) => changes.push(host));
    const big = [1, 2, 3, 4].map((fill) => new Uint8Array(1_000_000).fill(96 + fill));
    const flood = Promise.all(big.map((command) => world.copy(1, 1).replica.propose(command)));
    await world.run(300);
    const startMs = world.clock.now();
    await world.done(world.copy(2, 1).replica.propose("small"));
    expect(world.clock.now() - startMs).toBeLessThan(1.5 * tickMs);
    await world.done(flood);
    await world.until(() => world.copy(1, 2).journal.commands.length === 5);
    const ends = world.copy(1, 2).journal.commands.map((text) => [text.length, text.at(-1)]);
    expect(ends.slice(1)).toEqual(["a", "b", "c", "d"].map((last) => [1_000_000, last]));
    expect(changes).toEqual([]);
  },
);

longTest.for([1, 2])(
  "a large command on host %i does not depose the leader of its own group",
  async (host) => {
    const world = await Linked.of(3);
    await world.found(1, 1, { callTimeoutMs: 30_000 });
    const { term } = world.copy(1, 1).replica.status();
    const freeAt = new Map<string, number>();
    world.delaysOf = (from, to, bytes) => {
      const endMs = Math.max(freeAt.get(`${from}-${to}`) ?? 0, world.clock.now()) + bytes / 500;
      freeAt.set(`${from}-${to}`, endMs);
      return [endMs - world.clock.now()];
    };
    const { replica } = world.copy(1, host);
    const written = replica.propose("x".repeat(2_000_000));
    await world.run(500);
    const askedAt = world.clock.now();
    await world.done(world.copy(1, 2).replica.read("all"));
    expect(world.clock.now() - askedAt).toBeLessThan(1500);
    await world.done(written);
    expect(world.copy(1, 1).replica.status()).toMatchObject({ term, role: "leader" });
  },
);

longTest(
  "a command whose time runs out in the queue of a narrow link is not appended",
  async () => {
    const world = await Linked.of(2);
    await world.found(1, 1);
    let freeAt = 0;
    world.delaysOf = (from, _, size) => {
      if (from === 1) return [0];
      freeAt = Math.max(freeAt, world.clock.now()) + size / 500;
      return [freeAt - world.clock.now()];
    };
    const { replica } = world.copy(1, 2);
    const outcomes = Promise.allSettled([
      replica.propose("a".repeat(900_000), { timeoutMs: 20_000 }),
      replica.propose("b", { timeoutMs: 500 }),
      replica.propose("c".repeat(200_000), { timeoutMs: 17_000 }),
    ]);
    const statuses = (await world.done(outcomes)).map(({ status }) => status);
    expect(statuses).toEqual(["fulfilled", "rejected", "fulfilled"]);
    expect(world.copy(1, 1).journal.commands.map((text) => text[0])).toEqual(["f", "a", "c"]);
  },
);

test("a leader whose heartbeats are late is not taken for gone while its host's bundles arrive", async () => {
  const world = await Linked.of(3);
  await world.found(1, 1);
  const { replica } = world.copy(1, 1);
  const { term } = replica.status();
  await world.done(replica.propose("awake"));
  let probeCount = 0;
  world.answers = (ms) => {
    probeCount++;
    return new Promise((resolve) => world.clock.setTimer(ms, () => resolve(false)));
  };
  world.delaysOf = (from) => [
    from === 1 && world.sent.at(-1)?.bundle.parcels.length !== 0 ? 800 : 0,
  ];
  await world.run(2000);
  expect(probeCount).toBeGreaterThan(0);
  expect(replica.status()).toMatchObject({ term, role: "leader" });
});

test("a copy that is not open elsewhere sends nothing, and says why it is alone", async () => {
  const world = await Linked.of(3);
  const { replica } = await world.open(1, 1);
  await world.run(tickMs);
  expect(await world.talking(3 * timeoutMs)).toEqual([]);
  expect(world.sent.filter(({ bundle }) => bundle.cards)).toEqual([]);
  expect(replica.status().peers[0]?.lostReason).toBe("its copy on host 2 is not open");
  await expect(world.open(1, 1)).rejects.toThrow(/locked: a copy of group 1 is open/);
});

longTest(
  "a copy that has lost its disk is refused under its old id, and joins under a new one",
  async () => {
    const world = await Linked.of(3);
    await world.found(1, 1);
    await world.done(world.copy(1, 3).replica.close());
    const { replica } = await world.open(1, 3);
    await world.run(timeoutMs, tickMs);
    expect(replica.status().connected).toEqual([]);
    expect(replica.status().peers[0]?.lostReason).toMatch(
      /^wrong_identity: node 3 has a different/,
    );
    await world.done(replica.close());
    const id = nodeIdOf(3, 1);
    const { journal } = await world.open(1, id, { join: true });
    await world.done(world.copy(1, 1).replica.members.replace(3, { id, address: "host 3:1" }));
    await world.untilIdle();
    expect(journal.commands).toEqual(["first"]);
  },
);

test("a copy that was removed while it was closed is told so", async () => {
  const world = await Linked.of(3);
  await world.found(1, 1);
  const { replica: old, disk } = world.copy(1, 3);
  await world.done(old.close());
  await world.done(world.copy(1, 1).replica.members.remove(3));
  await world.untilIdle();
  const { replica } = await world.open(1, 3, { disk });
  await world.until(() => replica.status().state === "removed");
});

test("what was sent to one run of a copy does not reach the next", async () => {
  const world = await Linked.of(3);
  await world.found(1, 1, { handOverTimeoutMs: 0 });
  world.delaysOf = (from, to) => [from === 2 && to === 1 ? 500 : 0];
  const late = world.copy(1, 2).replica.propose("late");
  late.catch(() => {});
  await world.run(10);
  world.delaysOf = () => [0];
  const { replica: old, disk } = world.copy(1, 1);
  await world.done(old.close());
  const { replica } = await world.open(1, 1, { disk });
  await world.done(replica.transferLeadership(1));
  await world.untilIdle();
  await expect(late).rejects.toMatchObject({ outcome: "unknown" });
  expect(world.copy(1, 1).journal.commands).toEqual(["first"]);
});

test("the answer to one run of a copy does not end a call of the next", async () => {
  const world = await Linked.of(3);
  await world.found(1, 1, { handOverTimeoutMs: 0 });
  // Both runs draw the same ids for their calls, so only the link can tell the answers apart.
  const restart = async (): Promise<Copy> => {
    const { replica, disk } = world.copy(1, 2);
    await world.done(replica.close());
    const copy = await world.open(1, 2, { disk, random: new SeededRandom(2) });
    await world.until(() => copy.replica.status().leader === 1);
    return copy;
  };
  const { replica: old } = await restart();
  world.delaysOf = (from, to) => [from === 1 && to === 2 ? 600 : 0];
  old.propose("old").catch(() => {});
  await world.run(10);
  world.delaysOf = () => [0];
  const { replica } = await restart();
  // The leader ignores the new call as a repetition, so it must not succeed when the old answer arrives.
  await expect(world.done(replica.propose("new"))).rejects.toMatchObject({ outcome: "unknown" });
  expect(world.copy(1, 1).journal.commands).toEqual(["first", "old"]);
});

test("a request is handled once, though the network repeats it, and its error comes back", async () => {
  const world = await Linked.of(2);
  world.delaysOf = () => [0, 0, 30];
  const calls: unknown[] = [];
  world.links(2).serve("route", async (...call) => {
    calls.push(call);
    return bytes.toReversed();
  });
  const links = world.links(1);
  const unsent = { code: "unavailable", outcome: "not-applied" };
  await expect(world.done(links.ask(2, "overview", bytes, 500))).rejects.toMatchObject(unsent);
  world.links(2).serve("overview", async () => {
    throw new RaftError("aborted", "never mind", { leader: 7, outcome: "not-applied" });
  });
  expect(await world.done(links.ask(2, "route", bytes, 500))).toEqual(Uint8Array.of(3, 2, 1));
  await expect(world.done(links.ask(2, "overview", bytes, 500))).rejects.toMatchObject({
    message: "aborted: never mind",
    leader: 7,
    outcome: "not-applied",
  });
  await expect(links.ask(3, "route", bytes, 500)).rejects.toMatchObject(unsent);
  await world.run(tickMs);
  expect(calls).toEqual([[1, bytes, 500]]);
});

test("a request has an unknown outcome once its time or its link ends", async () => {
  const world = await Linked.of(2);
  world.links(2).serve("route", () => new Promise(() => {}));
  const ask = (ms: number): Promise<unknown> =>
    world.done(world.links(1).ask(2, "route", bytes, ms));
  await expect(ask(200)).rejects.toMatchObject({ code: "deadline_exceeded", outcome: "unknown" });
  const pending = ask(3_600_000);
  world.kill(2);
  await expect(pending).rejects.toMatchObject({ outcome: "unknown" });
});

test("a link that works in one direction is dead for both hosts, until it heals", async () => {
  const world = await Linked.of(2);
  const seen: string[] = [];
  for (const id of world.ids) {
    world.links(id).onLiveness((host) => seen.push(`${host} ${world.links(id).isAlive(host)}`));
  }
  for (const brokenMs of [2 * timeoutMs, 8 * timeoutMs]) {
    world.delaysOf = (from) => (from === 1 ? [] : [0]);
    await world.run(brokenMs, tickMs);
    expect(seen.splice(0).sort()).toEqual(["1 false", "2 false"]);
    world.delaysOf = () => [0];
    await world.run(timeoutMs, tickMs);
    expect(seen.splice(0).sort()).toEqual(["1 true", "2 true"]);
  }
});

test("closing the links ends what is pending, and leaves no timer", async () => {
  const world = await Linked.of(2);
  for (const id of world.ids) world.links(id).serve("route", () => new Promise(() => {}));
  const asked = Promise.allSettled(
    world.ids.map((to) => world.links(1).ask(to, "route", bytes, 9e6)),
  );
  for (const id of world.ids) await world.links(id).catalogNetwork.close();
  expect(await asked).toMatchObject(world.ids.map(() => ({ reason: { outcome: "unknown" } })));
  expect(world.clock.timerCount).toBe(0);
});

longTest("a copy that has dropped appends on a narrow link goes on within a second", async () => {
  const world = await Linked.of(3);
  await world.found(1, 1, { unappliedBytesMax: 200_000, segmentBytes: 2 ** 22 });
  const [leader, slow] = [world.copy(1, 1), world.copy(1, 2)];
  let freeAt = 0;
  world.delaysOf = (from, to, size) => {
    if (from !== 1 || to !== 2) return [0];
    const now = world.clock.now();
    freeAt = Math.max(freeAt, now) + size / 1000;
    return [freeAt - now];
  };
  slow.journal.holdsApplies = true;
  for (let count = 0; count < 50; count++) {
    await world.done(leader.replica.propose("x".repeat(100_000)));
  }
  await world.run(1500);
  const { index } = slow.replica.status().last;
  slow.journal.holdsApplies = false;
  slow.journal.release();
  await world.within(1000, () => slow.replica.status().last.index > index);
  await world.until(() => slow.journal.commands.length === 51);
});
