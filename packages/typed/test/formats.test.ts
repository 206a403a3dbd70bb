import type { NodeId } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { TypedRegistry } from "../src/machine/registry.ts";
import { endOf, Group, type Version } from "./group.ts";
import { nextFormats } from "./next-format.ts";

const present: Version = { commands: ["add"] };
const released: Version = { ...present, hasOldLibrary: true };
const next: Version = { ...present, formats: nextFormats };
const held: Version = { ...next, formatMax: 1 };
const ids = [1, 2, 3];

function formatAt(group: Group, id: NodeId) {
  return group.node(id).replica.status().format;
}

/** Calls the command at each of `at`, often enough for a digest, and checks results and digests. */
async function expectAgreement(group: Group, at: readonly NodeId[]): Promise<void> {
  for (const id of at) {
    let count = (await group.done(group.node(id).counts()))["add"] ?? 0;
    for (let call = 0; call < 3; call++) {
      expect(await group.done(group.node(id).call("add"))).toBe(++count);
    }
  }
  await group.run(200);
  for (const id of at) {
    const agree: unknown = expect.arrayContaining(at.filter((other) => other !== id));
    expect(group.node(id).replica.status()).toMatchObject({ digest: { agree, differ: [] } });
  }
}

/** The switch to format 2, as a leader proposes it. */
function switchEntry(): Uint8Array {
  return new TypedRegistry([], { known: nextFormats, formatMax: 2, used: () => 1 }).encodeSwitch(2);
}

test("a group switches when its last member is upgraded, and until then each may go back", async () => {
  const group = await Group.of(released, released, present);
  await expectAgreement(group, ids);
  expect(formatAt(group, 3)).toEqual({ used: 1, newest: 1, waitsFor: [] });
  await group.start(1, next);
  await group.elect(1);
  await expectAgreement(group, ids);
  const waitsFor = [2, 3].map((id) => ({ id, newest: 1 }));
  expect(formatAt(group, 1)).toEqual({ used: 1, newest: 2, waitsFor });

  // The newer version's snapshot is sent to the oldest, and then read by it.
  await group.stop(2);
  await expectAgreement(group, [1, 3]);
  await group.compact(1, 3);
  await group.start(2, released);
  await expectAgreement(group, ids);
  await group.start(1, released);
  await expectAgreement(group, ids);

  for (const id of ids) await group.start(id, next);
  await expectAgreement(group, ids);
  for (const id of ids) expect(formatAt(group, id)).toEqual({ used: 2, newest: 2, waitsFor: [] });
});

longTest.for([
  ["log", []],
  ["snapshots", ids],
] as const)("the format outlasts a restart of all, with less agreed: %s", async ([, compacted]) => {
  const group = await Group.of(present, present, present);
  await group.call(1, "add");
  for (const id of ids) await group.start(id, next);
  await expectAgreement(group, ids);
  await group.compact(...compacted);
  await group.stop(...ids);
  for (const id of ids) await group.start(id, held);
  await expectAgreement(group, ids);
  expect(formatAt(group, 2)).toEqual({ used: 2, newest: 1, waitsFor: [] });
  expect(await group.done(group.node(2).counts())).toEqual({ add: 19 });
});

test("commands have the format of the group, also from a caller that began before the switch", async () => {
  const group = await Group.of(next, next, held);
  using encode = vi.spyOn(nextFormats.at(2), "encodeCommand");
  await group.call(1, "add");
  expect(encode).not.toHaveBeenCalled();
  await group.start(3, next);
  await group.run(1500);
  await group.call(1, "add");
  expect(encode.mock.calls.map(([{ name }]) => name)).toEqual([undefined, "add"]);
});

test("a command that is repeated across the switch takes effect once, and its result is read", async () => {
  const group = await Group.of(next, next, held);
  await group.elect(1);
  await group.call(2, "add");
  // The leader hears node 2, which hears nothing.
  group.hub.meddle(({ to }) => (to === 2 ? 0 : 1));
  const call = group.node(2).call("add");
  await group.run(100);
  await group.start(3, next);
  await group.run(500);
  expect([formatAt(group, 1)?.used, formatAt(group, 2)?.used]).toEqual([2, 1]);
  await group.compact(1, 3);
  group.hub.meddle(() => 1);
  await group.elect(3);
  expect(await group.done(call)).toBe(2);
  expect(await group.done(group.node(2).counts())).toEqual({ add: 2 });
});

test("a member that is down holds the switch up, whatever it has said, until it is removed", async () => {
  const group = await Group.of(next, held, next);
  await group.elect(1);
  await group.call(1, "add");
  expect(formatAt(group, 1)?.waitsFor).toEqual([{ id: 2, newest: 1 }]);
  await group.stop(3);
  await group.start(2, next);
  await group.run(3000);
  expect(formatAt(group, 2)).toEqual({ used: 1, newest: 2, waitsFor: [{ id: 3, newest: 0 }] });
  await group.done(group.node(1).replica.members.remove(3));
  await expectAgreement(group, [1, 2]);
  expect(formatAt(group, 2)?.used).toBe(2);
});

test("a group that has run no command switches without a member that is down", async () => {
  const group = await Group.of(next, held, next);
  await group.elect(1);
  await group.stop(3);
  await group.start(2, next);
  await group.run(3000);
  expect(formatAt(group, 2)?.used).toBe(2);
});

longTest("a learner holds it up too, and so no switch is logged, whoever proposes it", async () => {
  const group = await Group.of(next, next, held);
  await group.start(4, released);
  await group.done(group.node(1).replica.members.add({ id: 4, address: "d:1", as: "learner" }));
  await group.start(3, next);
  expect(await group.done(endOf(group.node(1).replica.propose(switchEntry())))).toMatch(
    /^not-applied/,
  );
  await expectAgreement(group, [1, 2, 3, 4]);
  expect(formatAt(group, 1)).toEqual({ used: 1, newest: 2, waitsFor: [{ id: 4, newest: 1 }] });
});

test("a switch that is logged twice does no harm", async () => {
  const group = await Group.of(next, next, next);
  await group.call(1, "add");
  await group.done(group.node(2).replica.propose(switchEntry()));
  await expectAgreement(group, ids);
});

test.for([
  ["command", []],
  ["snapshot", [1, 2]],
] as const)(
  "a member that goes back too late stops at the %s, unharmed",
  async ([what, compacted]) => {
    const group = await Group.of(next, held, next);
    await group.elect(1);
    // It has agreed, and hears no more.
    group.hub.meddle(({ to }) => (to === 3 ? 0 : 1));
    await group.start(2, next);
    await expectAgreement(group, [1, 2]);
    await group.stop(3);
    await group.run(1500);
    await group.compact(...compacted);
    await group.start(3, present);
    group.hub.meddle(() => 1);
    await group.run(1000);
    expect(group.failureOf(3)).toContain(
      `the ${what} has format 2, and this version of Quorate reads none after 1: upgrade Quorate`,
    );
    await group.start(3, next);
    await expectAgreement(group, ids);
  },
);

longTest.for([
  [present, /unsupported_version: node 4 lacks format 2, .* so it stays a learner/],
  // It answers no question before it knows the members.
  [released, /catch_up_failed: .* it stays a learner/],
] as const)("a late joiner that is too old becomes no voter: %o", async ([old, refusal]) => {
  const group = await Group.of(next, next, next);
  await group.call(1, "add");
  await group.compact(...ids);
  await group.start(4, old);
  const { members } = group.node(1).replica;
  const adding = members.add({ id: 4, address: "d:1" }, { timeoutMs: 2000 });
  expect(await group.done(endOf(adding))).toMatch(refusal);
  await group.run(1000);
  expect(group.failureOf(4)).toContain("the snapshot has format 2");
  await group.start(4, held);
  await group.done(members.promote(4));
  await expectAgreement(group, [1, 2, 3, 4]);
});

test.for([present, released])(
  "nor does one that has the whole log before it stops: %o",
  async (old) => {
    const group = await Group.of(next, next, next);
    await group.start(4, old);
    const { members } = group.node(1).replica;
    const adding = members.add({ id: 4, address: "d:1" }, { timeoutMs: 2000 });
    expect(await group.done(endOf(adding))).toContain("it stays a learner");
    await group.run(1000);
    expect(group.failureOf(4)).toContain("the command has format 2");
    expect(group.node(1).replica.status().confState).toMatchObject({ voters: ids, learners: [4] });
  },
);

const unmarked: Version = { commands: ["add", "split"] };
const migrating: Version = { ...unmarked, migrations: ["split"] };
const lacksMigration = "lacks the migration split";

longTest(
  "a version without a migration runs until its first use, and never on a later snapshot",
  async () => {
    const group = await Group.of(migrating, migrating, migrating);
    await group.compact(...ids);
    await group.start(3, present);
    await expectAgreement(group, ids);
    await group.start(3, migrating);
    expect(await group.call(1, "split")).toBe("done");
    await group.compact(...ids);
    // It passes the name on, though it does not call it a migration.
    await group.start(3, unmarked);
    await expectAgreement(group, ids);
    await group.compact(3);
    await expect(group.start(3, present)).rejects.toThrow(lacksMigration);
    expect(await group.call(1, "split")).toBe("done");
    await group.start(3, migrating);
    await expectAgreement(group, ids);
  },
);

test("a joiner without a migration stops at the snapshot, even if that was called one later", async () => {
  const group = await Group.of(unmarked, unmarked, unmarked);
  await group.call(1, "split");
  await group.compact(...ids);
  for (const id of ids) await group.start(id, migrating);
  await expectAgreement(group, ids);
  await group.compact(...ids);
  await group.start(4, present);
  const adding = group.node(1).replica.members.add({ id: 4, address: "d:1" });
  expect(await group.done(endOf(adding))).toContain(`node 4 ${lacksMigration}`);
  await group.run(1000);
  expect(group.failureOf(4)).toContain(lacksMigration);
});

test("an idempotency key from before the switch is recognized after it, at another member", async () => {
  const group = await Group.of(next, next, held);
  expect(await group.done(group.node(1).call("add", "first"))).toBe(1);
  await group.start(3, next);
  await group.run(1500);
  expect(formatAt(group, 2)?.used).toBe(2);
  expect(await group.done(group.node(2).call("add", "first"))).toBe(1);
  expect(await group.done(group.node(2).call("add", "second"))).toBe(2);
  await expectAgreement(group, ids);
});
