import { type Companion, type CompanionHost, explain } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import type { ReplicatedQuery } from "../src/machine/defined.ts";
import { TypedRegistry } from "../src/machine/registry.ts";
import { endOf, Group, type Version } from "./group.ts";

const old: Version = { commands: ["add"] };
const young: Version = { commands: ["add", "reset"] };
const onOldLibrary = (version: Version): Version => ({ ...version, hasOldLibrary: true });
const refused = "not-applied, unsupported_version: ";

test.for([1, 2, 3])(
  "a new command is refused until all have it, with leader %i",
  async (leader) => {
    const group = await Group.of(young, old, old);
    await group.elect(leader);
    expect(await group.call(1, "reset")).toBe(
      `${refused}nodes 2 and 3 lack the command reset: start them with a version of the program that has ` +
        "it, or remove them from the group. After the command's first use, no member can go back to a " +
        "version without it",
    );
    expect([await group.call(1, "add"), await group.call(3, "add")]).toEqual(["done", "done"]);
    await group.start(2, young);
    expect(await group.call(2, "reset")).toContain("node 3 lacks the command reset:");
    await group.start(3, young);
    expect(await group.call(1, "reset")).toBe("done");
    expect(await group.done(group.node(3).counts())).toEqual({ add: 2, reset: 1 });
  },
);

test("once all have the same commands, a call is not looked at, and nothing else is logged", async () => {
  const group = await Group.of(young, young, young);
  await group.call(1, "add");
  await group.run(200);
  const lastIndex = group.node(1).replica.status().last.index;
  using nameOf = vi.spyOn(TypedRegistry.prototype, "nameOf");
  expect([await group.call(1, "reset"), await group.call(1, "add")]).toEqual(["done", "done"]);
  await group.run(5000);
  expect(nameOf).not.toHaveBeenCalled();
  expect(group.node(1).replica.status().last.index).toBe(lastIndex + 2);
});

test("a new group works with a bare majority, and warns of nothing", async () => {
  const group = await Group.of(young, young);
  expect(await group.call(2, "reset")).toBe("done");
  expect([...group.node(1).warnings, ...group.node(2).warnings]).toEqual([]);
});

test.for([
  ["log", []],
  ["snapshots", [1, 2]],
] as const)("a member that is down counts as last seen, after all restart: %s", async ([, ids]) => {
  const newest = { commands: [...young.commands, "undo"] };
  const group = await Group.of(newest, newest, young);
  await group.compact(...ids);
  await group.stop(1, 2, 3);
  await group.start(1, newest);
  await group.start(2, newest);
  expect(await group.call(1, "undo")).toContain(
    `${refused}node 3 lacks the command undo (node 3: not connected, as last seen)`,
  );
  expect(await group.call(2, "reset")).toBe("done");
  await group.done(group.node(1).replica.members.remove(3));
  expect(await group.call(2, "undo")).toBe("done");
});

test("a member may go back before the first use, and the command is refused again", async () => {
  const group = await Group.of(young, young, young);
  await group.elect(1);
  await group.call(1, "add");
  await group.start(3, old);
  expect(await group.call(1, "reset")).toContain(`${refused}node 3 lacks`);
  await group.stop(3);
  await group.run(200);
  expect(await group.call(2, "reset")).toContain(`${refused}node 3 lacks`);
  for (const id of [1, 2, 3]) await group.start(id, old);
  expect(await group.call(3, "add")).toBe("done");
});

test("a first use waits for an answer that was lost, and other commands do not", async () => {
  const group = await Group.of(young, young, young);
  await group.elect(1);
  await group.call(1, "add");
  group.hub.meddle(({ from }) => (from === 3 ? 0 : 1));
  await group.start(3, old);
  const reset = endOf(group.node(1).call("reset"));
  const before = group.clock.now();
  expect([await group.call(1, "add"), group.clock.now()]).toEqual(["done", before]);
  await group.run(300);
  group.hub.meddle(() => 1);
  expect(await group.done(reset)).toContain(`${refused}node 3 lacks`);
});

test("a member that is connected and never answers holds up nothing for long", async () => {
  const group = await Group.of(young, young);
  group.hub.meddle(({ from }) => (from === 3 ? 0 : 1));
  await group.start(3, young);
  expect(await group.call(1, "reset")).toBe("done");
});

test("a member that goes back after the first use says what it lacks, and stops nobody else", async () => {
  const group = await Group.of(young, young, young);
  await group.elect(1);
  await group.stop(3);
  await group.call(1, "reset");
  for (let start = 0; start < 3; start++) {
    await group.start(3, old);
    expect(await group.call(1, "reset")).toBe("done");
    await group.run(500);
    expect(group.failureOf(3)).toMatch(
      /has no command reset, which the group has used at entry \d+: start this node with a version/,
    );
  }
  expect(await group.call(2, "reset")).toBe("done");
  await group.start(3, young);
  expect(await group.done(group.node(3).counts())).toEqual({ reset: 5 });
});

test("a report is overruled by a use that its member has not got past", async () => {
  const group = await Group.of(young, young, young);
  await group.elect(1);
  await group.stop(3);
  const { replica } = group.node(1);
  const report = { names: new Set(old.commands), index: replica.status().appliedIndex };
  await group.call(1, "reset");
  await group.done(replica.propose(new TypedRegistry([]).encodeReports(new Map([[3, report]]))));
  expect(await group.call(1, "reset")).toBe("done");
});

test("a command that a version has removed is refused to those that still call it", async () => {
  const renamed = { commands: ["add", "clear"] };
  const group = await Group.of(young, young, young);
  await group.elect(1);
  await group.call(1, "reset");
  await group.compact(3);
  await group.start(3, renamed);
  expect(await group.call(1, "reset")).toMatch(/node 3 lacks the command reset.*stop calling it/);
  expect(await group.call(3, "clear")).toContain("nodes 1 and 2 lack the command clear");
  expect(group.node(3).warnings).toEqual([
    expect.stringContaining("adds the command clear"),
    expect.stringContaining("lacks the command reset, which the group has used"),
  ]);
  await group.stop(3);
  expect(await group.call(2, "reset")).toContain(`${refused}node 3 lacks`);
});

test("a member reports in an idle group, where it has nothing to apply after its snapshot", async () => {
  const group = await Group.of(young, young, young);
  await group.elect(1);
  await group.call(1, "reset");
  await group.compact(3);
  await group.start(3, old);
  await group.run(500);
  await group.stop(3);
  expect(await group.call(1, "reset")).toContain(`${refused}node 3 lacks`);
});

test("a learner that joins with old code counts, and is warned of the snapshot that it gets", async () => {
  const newest = { commands: [...young.commands, "undo"] };
  const group = await Group.of(newest, newest, newest);
  await group.call(1, "reset");
  await group.compact(1, 2, 3);
  await group.start(4, old);
  await group.done(group.node(1).replica.members.add({ id: 4, address: "d:1", as: "learner" }));
  expect(await group.call(2, "undo")).toContain(`${refused}node 4 lacks the command undo`);
  expect(await group.call(2, "reset")).toContain(`${refused}node 4 lacks the command reset`);
  expect(await group.done(group.node(4).counts())).toEqual({ reset: 1 });
  await group.run(200);
  expect(group.node(4).warnings).toEqual([expect.stringContaining("it may misread the state")]);
});

test("a version with a new command says once, before its first use, that there is no way back", async () => {
  const group = await Group.of(old, old, old);
  for (const id of [1, 2, 3]) {
    await group.start(id, young);
    await group.run(1500);
    expect(group.node(id).warnings).toEqual([
      "this is expected during a rolling deploy: this version of the program adds the command reset. " +
        "A new command is refused until every member has it, and after its first use no member can " +
        "go back to a version without it",
    ]);
  }
  await group.start(1, young);
  await group.run(1500);
  expect(group.node(1).warnings).toEqual([]);
});

test.for([1, 2, 3])("members with Quorate 0.2.0 are asked too, with leader %i", async (leader) => {
  const group = await Group.of(onOldLibrary(old), onOldLibrary(old), onOldLibrary(young));
  await group.elect(leader === 1 ? 2 : leader);
  await group.start(1, young);
  await group.elect(leader);
  expect(await group.call(1, "add")).toBe("done");
  expect(await group.call(1, "reset")).toContain(`${refused}node 2 lacks the command reset:`);
  await group.run(200);
  await group.stop(2);
  await group.start(1, young);
  expect(await group.call(1, "reset")).toContain(`${refused}node 2 lacks`);
  await group.start(2, onOldLibrary(young));
  expect(await group.call(1, "reset")).toBe("done");
  expect(await group.done(group.node(2).counts())).toEqual({ add: 1, reset: 1 });
});

test("the leader refuses for a caller that does not check", async () => {
  const group = await Group.of(old, onOldLibrary(young), young);
  for (const leader of [1, 3]) {
    await group.elect(leader);
    expect(await group.call(2, "reset")).toContain(`${refused}node 1 lacks the command reset`);
  }
});

test("a companion keeps its questions to itself", async () => {
  const group = new Group();
  const hosts: CompanionHost<ReplicatedQuery, unknown>[] = [];
  const asked: number[][] = [];
  const companion: Companion<ReplicatedQuery, unknown> = {
    start: (host) => hosts.push(host),
    answer: async (request) => Uint8Array.of(asked.push([...request])),
    stop() {},
  };
  await group.start(1, young, { companion });
  await group.start(2, old, { companion });
  expect(await group.call(1, "reset")).toContain(`${refused}node 2 lacks`);
  expect(await group.done(hosts[0]?.ask(2, Uint8Array.of(7), 1000))).toEqual(Uint8Array.of(1));
  expect(asked).toEqual([[7]]);
});

test("a report of commands that keeps being refused is a finding until it succeeds", async () => {
  const group = new Group();
  using encode = vi
    .spyOn(TypedRegistry.prototype, "encodeReports")
    .mockReturnValue(new Uint8Array(2000));
  const { replica } = await group.start(1, young, { voters: [1], raft: { commandBytesMax: 1000 } });
  await group.run(36_000);
  expect(explain(replica.status())).toMatchObject([
    { code: "task_failing", subject: "report-version" },
  ]);
  expect(encode.mock.calls.length).toBeLessThan(15);
  encode.mockRestore();
  await group.run(5000);
  expect(explain(replica.status())).toEqual([]);
});
