// @module-tag long
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { formatOf, type Step, writeStep } from "../src/format/command.ts";
import { encodePlainCommand } from "../src/format/plain.ts";
import { Writer } from "../src/format/writer.ts";
import { StoreMachine } from "../src/machine/machine.ts";
import { type AdminChange, alarmKinds, rights } from "../src/model/admin.ts";
import { byteArrayOf } from "../src/model/bytes.ts";
import { endOfKeys } from "../src/model/keys.ts";
import type { Operation } from "../src/model/operations.ts";
import { countings, relations, sortTargets } from "../src/model/rules.ts";
import { TimeSlicer } from "../src/tree/work.ts";
import { entryOf, put, when } from "./driven-machine.ts";

const of = fc.constantFrom;
const key = of("a", "b", "c", "d", "k50", "\xff");
const end = of(undefined, undefined, "c", "k7", endOfKeys);
const value = of("", "v", "x".repeat(300));
const ids = ["00000000000000aa", "00000000000000ff", "7f00000000000003", "7f00000000000005"];
const id = of(...ids);
const revision = fc.nat(25);
const previous = fc.boolean();
const limits = fc.record({ countMax: of(0, 3, 150, 1000), bytesMax: of(2000, 1e6, 1e7) });
const simple: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({ kind: of("put"), key, value, lease: of("", ...ids), previous }),
  fc.record({ kind: of("put"), key, value: of(""), keepValue: previous, keepLease: previous }),
  fc.record({ kind: of("put"), key, value, ttlMs: of(1, 300), previous }),
  fc.record({ kind: of("delete"), key, end, previous }),
  fc.record({
    kind: of("range"),
    key,
    end,
    revision,
    count: of(...countings),
    sortBy: of(...sortTargets),
  }),
);
const comparison = fc.record({
  key,
  end,
  is: of(...relations),
  target: of("version", "modRevision"),
  operand: fc.nat(3),
});
const branch = fc.array(simple, { maxLength: 3 });
const many = Array.from({ length: 100 }, (_, number) => put(`k${number}`));
const operation = fc.oneof(
  { arbitrary: simple, weight: 6 },
  {
    arbitrary: fc.tuple(comparison, branch, branch).map(([one, yes, no]) => when([one], yes, no)),
    weight: 4,
  },
  simple.map((last) => when([], [...many, last])),
);
const user = of("root", "ann");
const role = of("root", "reader");
const change: fc.Arbitrary<AdminChange> = fc.oneof(
  fc.record({ kind: of("add-user", "set-password", "delete-user"), user, passwordHash: value }),
  fc.record({ kind: of("add-user"), user }),
  fc.record({ kind: of("grant-role", "revoke-role"), user, role }),
  fc.record({ kind: of("add-role", "delete-role"), role }),
  fc.record({ kind: of("permit"), role, permission: fc.record({ key, end, may: of(...rights) }) }),
  fc.record({ kind: of("forbid"), role, range: fc.record({ key, end }) }),
  fc.record({ kind: of("enable", "disable"), secret: key }),
  fc.record({
    kind: of("raise", "clear"),
    alarm: fc.record({ kind: of(...alarmKinds), member: id }),
  }),
  fc.record({ kind: of("note"), name: key, text: value, ifAbsent: previous }),
);
/** Most changes are refused unless these have been made. */
const founding: AdminChange[] = [
  { kind: "add-user", user: "root" },
  { kind: "grant-role", user: "root", role: "root" },
  { kind: "add-role", role: "reader" },
];
const caller = fc.record({ user: of("", "root", "ann"), since: fc.nat(9) });
const time = of(0, 200, 2 ** 53 - 1);
const checkpoint = fc.record({ ageMs: time, wallMs: time, boot: time, uptimeMs: time });
const step: fc.Arbitrary<Step> = fc.oneof(
  { arbitrary: fc.record({ kind: of("administer"), change }), weight: 4 },
  { arbitrary: fc.record({ kind: of("write"), operation, caller }), weight: 2 },
  { arbitrary: fc.record({ kind: of("write"), operation }), weight: 10 },
  { arbitrary: fc.record({ kind: of("grant", "revoke"), id, ttlMs: of(5) }), weight: 3 },
  fc.record({ kind: of("expire"), id, serial: fc.nat(3), term: of(1) }),
  fc.record({ kind: of("checkpoint"), id, serial: fc.nat(3), term: of(1), checkpoint }),
  fc.record({ kind: of("renewed", "unheld", "promote"), id }),
  fc.record({
    kind: of("increment"),
    key,
    by: of(1),
    max: of(undefined, 2),
    ttlMs: of(9),
    restarts: previous,
  }),
  fc.record({ kind: of("upgrade"), limits, format: of(3, 4) }),
  fc.record({ kind: of("compact"), revision }),
  fc.record({ kind: of("limit-history", "upgrade"), limits }),
);
const plain = fc
  .record({ kind: of("put", "delete"), key: key.map(byteArrayOf), value: value.map(byteArrayOf) })
  .map(encodePlainCommand);
const clock = fc.record({ kind: of("clock"), term: of(1), epoch: of(0), checkpoint });
const timing: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ kind: of("date"), first: fc.nat(5), last: fc.nat(200), startMs: fc.nat(300) }),
  fc.record({ kind: of("expire-keys", "drop-windows"), untilMs: fc.nat(600), countMax: of(1, 9) }),
);
const steps = fc
  .oneof(
    { arbitrary: fc.array(step, { minLength: 1, maxLength: 3 }), weight: 4 },
    fc.tuple(clock, fc.oneof(timing, step), timing),
  )
  .map(unchecked);
const logs = fc
  .tuple(
    fc.array(plain, { maxLength: 3 }),
    fc.tuple(limits, of([], founding), of(2, 3, 4, 4)),
    fc.array(fc.oneof(plain, { arbitrary: steps, weight: 6 }), { maxLength: 30, size: "max" }),
  )
  .map(([old, [first, changes, format], rest]) => [
    ...old,
    unchecked([
      { kind: "upgrade", limits: first, format },
      ...changes.map((one): Step => ({ kind: "administer", change: one })),
    ]),
    ...rest,
  ]);

/** A command that may break the rules. */
function unchecked(some: Step[]): Uint8Array {
  const writer = new Writer().number(Math.max(2, ...some.map(formatOf)));
  for (const one of some) writeStep(writer, one);
  return writer.take();
}

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

async function* cut(chunks: Chunks, size: number): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += size) yield chunk.subarray(at, at + size);
  }
}

async function textOf(chunks: Chunks): Promise<string> {
  let text = "";
  for await (const chunk of chunks) text += Buffer.from(chunk).toString("hex");
  return text;
}

function summaryOf(machine: StoreMachine): unknown {
  machine.verify();
  return [machine.digest(), machine.figures(), machine.memoryBytes(), machine.admin];
}

test("results, digests and snapshots depend neither on restores nor on slices nor on pruning", async () => {
  const points = fc.array(fc.nat(33));
  const sizes = of(1, 7, 50, 2000);
  const property = fc.property(logs, points, sizes, async (log, restoresAt, size) => {
    const steady = new StoreMachine();
    const restored = new StoreMachine(new TimeSlicer(size, { defer: queueMicrotask }));
    restored.prunesAtOnce = false;
    const saved: [unread: Chunks, text: string][] = [];
    for (const [place, command] of log.entries()) {
      if (restoresAt.includes(place)) {
        await restored.snapshots.restore(cut(restored.snapshots.save(), 13 * size));
        saved.push([steady.snapshots.save(), await textOf(restored.snapshots.save())]);
      }
      if (place % 3 === 0) restored.prune(size);
      const entries = [entryOf(place + 1, command)];
      const lent = command.slice();
      const results = await restored.apply([entryOf(place + 1, lent)]);
      // The machine must keep no bytes of a command.
      lent.fill(0xdd);
      expect(await textOf(results)).toBe(await textOf(steady.applyNow(entries)));
      expect(summaryOf(restored)).toEqual(summaryOf(steady));
    }
    for (const [unread, text] of saved) expect(await textOf(unread)).toBe(text);
  });
  await fc.assert(property, { numRuns: sized(10, 60) });
});

test("a snapshot is restored whose records are as long as they can be", async () => {
  const [one, other] = [new StoreMachine(), new StoreMachine()];
  const long = put("k".repeat(1024), "v".repeat(1536 * 1024));
  const upgrade: Step = { kind: "upgrade", limits: { countMax: 3, bytesMax: 1e9 } };
  const writes = Array.from({ length: 5 }, (): Step => ({ kind: "write", operation: long }));
  one.applyNow([entryOf(1, unchecked([upgrade, ...writes]))]);
  await other.snapshots.restore(cut(one.snapshots.save(), 50_001));
  expect(summaryOf(other)).toEqual(summaryOf(one));
});

test.each([20, 300, 2000])(
  "values of %d bytes outlast their commands, also in the history",
  async (length) => {
    const [steady, overwritten] = [new StoreMachine(), new StoreMachine()];
    const log = unchecked([
      { kind: "upgrade", limits: { countMax: 9, bytesMax: 1e6 } },
      { kind: "write", operation: put("k", "a".repeat(length)) },
      { kind: "write", operation: when([], [put("k", "b".repeat(length))]) },
    ]);
    steady.applyNow([entryOf(1, log.slice())]);
    overwritten.applyNow([entryOf(1, log)]);
    log.fill(0xdd);
    expect(await textOf(overwritten.snapshots.save())).toBe(await textOf(steady.snapshots.save()));
  },
);
