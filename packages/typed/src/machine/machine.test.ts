import { readFileSync } from "node:fs";
import { newEntry } from "@quorate/core";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { encodeTypedCommand } from "./command.ts";
import { definitionOf } from "./definition.ts";
import { TypedMachine } from "./machine.ts";
import { decodeTypedResult } from "./result.ts";

interface State {
  rows: { n: number; at: Date }[];
  note?: string;
}

const commands = {
  grow({ rows }: State, count: number) {
    while (rows.length < count) rows.push({ n: 0, at: new Date(0) });
  },
  touch({ rows }: State) {
    for (const row of rows.slice(-2)) row.at.setTime(++row.n);
    rows.shift();
  },
  note: (state: State, words: string[]) => (state.note = words.splice(0).join()),
  forget: (state: State) => delete state.note,
  fail(state: State, message: string) {
    state.rows.length = 0;
    throw Object.assign(new RangeError(message), { code: 7, socket: /a/, long: "x".repeat(2000) });
  },
  large: (state: State) => (state.note = "x".repeat(2 ** 20)),
  later: (state: State) => Promise.reject(new Error((state.note = "later"))),
};

/** One replica's machine. */
class Member {
  readonly warnings: unknown[] = [];
  readonly definition;
  readonly machine;

  constructor(initial: State = { rows: [] }) {
    const queries = { all: (state: State) => state, meddle: (state: State) => state.rows.pop() };
    this.definition = definitionOf(
      { initial: () => initial, commands, queries, frees: ["forget"] },
      true,
    );
    const warn = (error: unknown): void => void this.warnings.push(error);
    const platform = {
      clock: new ManualClock(),
      isDevelopment: true,
      findImpurity: () => undefined,
      warn,
    };
    this.machine = new TypedMachine(this.definition, platform, async () => {});
  }

  command(name: string, ...args: unknown[]): Uint8Array {
    return encodeTypedCommand({ name, args, fields: this.definition.initial });
  }

  apply(data: Uint8Array): Uint8Array {
    return (
      this.machine.apply([newEntry({ term: 1, index: 9 }, "command", data)])[0] ?? Uint8Array.of()
    );
  }

  run(name: string, ...args: unknown[]): unknown {
    return decodeTypedResult(this.apply(this.command(name, ...args)), this.definition.errors).value;
  }

  ask(name = "all"): State {
    return this.machine.query({ kind: "query", name, args: [] }) as State;
  }

  save(): AsyncIterable<Uint8Array> {
    return this.machine.snapshots.save() as AsyncIterable<Uint8Array>;
  }
}

longTest(
  "a snapshot has the state of the moment of save, however that changes while it is read",
  async () => {
    const [first, second] = [new Member(), new Member()];
    first.run("grow", 10_000);
    const digest = await first.machine.digest();
    const saved = first.save();
    async function* disturbed(): AsyncGenerator<Uint8Array> {
      for await (const chunk of saved) {
        first.run("touch");
        await first.machine.digest();
        yield* [chunk.subarray(0, 1), chunk.subarray(1)];
      }
    }
    await second.machine.snapshots.restore(disturbed());
    expect(second.machine.memoryBytes()).toBeGreaterThan(1e6);
    expect(await second.machine.digest()).toEqual(digest);
    expect(await first.machine.digest()).not.toEqual(digest);
  },
);

test("digests and a snapshot that overlap each have the state of their own moment", async () => {
  const [member, other] = [new Member(), new Member()];
  const expected = [];
  const digests = [];
  for (const each of [member, other]) each.run("grow", 3);
  const saved = member.save();
  for (let round = 0; round < 3; round++) {
    expected.push(await other.machine.digest());
    other.run("touch");
  }
  for (let round = 0; round < 3; round++) {
    digests.push(member.machine.digest());
    member.run("touch");
  }
  await member.machine.snapshots.restore(saved);
  expect(await Promise.all(digests)).toEqual(expected);
  expect(await member.machine.digest()).toEqual(expected[0]);
});

test("a snapshot fails if a later one has begun", async () => {
  const member = new Member();
  const saved = member.save();
  member.save();
  await expect(new Member().machine.snapshots.restore(saved)).rejects.toThrow("a later snapshot");
});

test("nothing changes through a command that fails, a query, or an answer", () => {
  const member = new Member();
  member.run("grow", 1);
  const error = member.run("fail", "no");
  expect(error).toBeInstanceOf(RangeError);
  expect([String(error), Object.entries(error as object)]).toEqual([
    "RangeError: no",
    [["code", 7]],
  ]);
  expect(String(member.run("large"))).toContain("fetch it with a query");
  expect(String(member.run("later"))).toContain("must not be async");
  member.ask("meddle");
  member.ask().rows[0]?.at.setTime(5);
  expect(member.ask()).toEqual({ rows: [{ n: 0, at: new Date(0) }] });
});

test("errors have one length, whatever their messages", () => {
  const member = new Member();
  const messages = Array.from({ length: 320 }, (_, length) => "語".repeat(length));
  const lengths = messages.map((message) => member.apply(member.command("fail", message)).length);
  expect(new Set(lengths)).toEqual(new Set([1024]));
});

test("versions with different initial states agree, since fields come from the log, once", async () => {
  const old = new Member();
  const young = new Member({ rows: [{ n: 5, at: new Date(5) }], note: "new" });
  const both = async (command: Uint8Array): Promise<void> => {
    expect(young.apply(command)).toEqual(old.apply(command));
    expect(await young.machine.digest()).toEqual(await old.machine.digest());
  };
  await both(old.command("grow", 0));
  expect([old.ask(), young.ask()]).toEqual([{ rows: [] }, { rows: [], note: "new" }]);
  await both(young.command("grow", 0));
  expect(old.ask()).toEqual({ rows: [], note: "new" });
  await both(young.command("forget"));
  await young.machine.snapshots.restore(old.save());
  await both(young.command("grow", 0));
  expect(young.ask()).toEqual({ rows: [] });
});

test("what a machine does not know is kept out of the log, and never skipped in it", () => {
  const member = new Member();
  for (const [command, problem] of [
    [member.command("toString"), "has no command toString"],
    [Uint8Array.of(0x51, 0x54, 2), "has format 2"],
    [Uint8Array.of(1), "of another state machine"],
  ] as const) {
    expect(member.machine.commandFlaw(command)).toContain(problem);
    expect(member.machine.frees(command)).toBe(false);
    expect(() => member.apply(command)).toThrow(problem);
  }
  expect(["forget", "grow"].map((name) => member.machine.frees(member.command(name)))).toEqual([
    true,
    false,
  ]);
});

test("a listener hears of every change until it ends, and can do no harm", async () => {
  const member = new Member();
  const heard: unknown[] = [];
  const ends: (() => void)[] = [];
  member.machine.query({
    kind: "listen",
    onListening: (end) => ends.push(end),
    listener(change, state) {
      heard.push([change, (state as State).rows.splice(0).length]);
      throw new Error("broken");
    },
  });
  member.run("grow", 1);
  member.run("fail", "no");
  await member.machine.snapshots.restore(member.save());
  ends[0]?.();
  member.run("grow", 2);
  expect(heard).toEqual([
    [{ kind: "restored" }, 0],
    [{ kind: "applied", index: 9, command: "grow", args: [1], paths: [["rows", 0]] }, 1],
    [{ kind: "restored" }, 1],
  ]);
  expect(member.warnings).toHaveLength(3);
});

test("initial fields are safe from queries, and reach no earlier answer or snapshot", async () => {
  const rows = [{ n: 5, at: new Date(5) }];
  const [member, other] = [new Member({ rows }), new Member()];
  member.ask("meddle");
  const [answer, saved] = [member.ask(), member.save()];
  member.run("note", ["a"]);
  await other.machine.snapshots.restore(saved);
  expect([answer, other.ask()]).toEqual([{ rows }, { rows: [] }]);
});

test("initial fields of another version are announced, and spare what a command has set", async () => {
  const member = new Member();
  const heard: unknown[] = [];
  member.machine.query({
    kind: "listen",
    onListening() {},
    listener(change) {
      heard.push(change.kind === "applied" ? change.args : change.kind);
      return Promise.reject(new Error("broken"));
    },
  });
  member.run("note", ["mine"]);
  member.apply(new Member({ rows: [], note: "new" }).command("grow", 0));
  expect(member.ask().note).toBe("mine");
  expect(heard).toEqual(["restored", [["mine"]], "restored", [0]]);
  await expect.poll(() => member.warnings).toHaveLength(4);
});

test("reports and uses are in snapshots, but not in the digest, which Quorate 0.2.0 must share", async () => {
  const [member, other] = [new Member(), new Member()];
  const { registry } = member.machine;
  member.run("grow", 1);
  const digest = await member.machine.digest();
  const report = { names: new Set(["grow"]), index: 5 };
  member.apply(registry.encodeReports(new Map([1, 2].map((id) => [id, report]))));
  member.apply(registry.encodeReports(new Map([[2, undefined]])));
  const odd = new Map<unknown, unknown>([[1, "later"]]).set("id", [new Set(), 1]);
  member.apply(encodeTypedCommand({ name: undefined, args: [odd], fields: undefined }));
  await other.machine.snapshots.restore(member.save());
  expect(other.machine.registry.reports).toEqual(new Map([[1, report]]));
  expect(other.machine.registry.uses).toEqual(new Map([["grow", 9]]));
  expect([await member.machine.digest(), await other.machine.digest()]).toEqual([digest, digest]);
});

test("FORMAT.md shows the bytes of a command", () => {
  const bytes = encodeTypedCommand({ name: "take", args: ["apple", 2], fields: undefined });
  const hex = [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
  expect(readFileSync(new URL("../../FORMAT.md", import.meta.url), "utf8")).toContain(`\`${hex}\``);
});
