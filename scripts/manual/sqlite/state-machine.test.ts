import { readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import {
  commandFlaw,
  decodeResult,
  encode,
  type Result,
  type Statement,
} from "../../../examples/sqlite/commands.ts";
import { SqliteMachine } from "../../../examples/sqlite/state-machine.ts";
import { testProcesses } from "../../processes/of-test.ts";
import { needs } from "../../suite/needs.ts";

const create: Statement = ["CREATE TABLE items (id INTEGER PRIMARY KEY, body TEXT)"];
const insert = (id: number | string): Statement => ["INSERT INTO items (id) VALUES (?)", id];

function open(folder = testProcesses().directory()): SqliteMachine {
  needs("POSIX files");
  const machine = new SqliteMachine(folder);
  onTestFinished(() => machine.close());
  return machine;
}

/** Applies a batch, which replaces the session record of the batch before it with a byte that is `index`. */
function apply(machine: SqliteMachine, index: number, ...commands: Statement[][]): Result[] {
  const entries = commands.map(
    (each) => ({ kind: "command", term: 1, index, data: encode(each) }) as const,
  );
  const changes = [
    { key: `${index - 1}`, value: undefined },
    { key: `${index}`, value: Uint8Array.of(index) },
  ];
  const results = machine.apply(entries, { index, sessionChanges: () => changes });
  // The machine says that it keeps no commands.
  for (const { data } of entries) data.fill(0xdd);
  return results.map(decodeResult);
}

async function stateOf(machine: SqliteMachine): Promise<object> {
  return {
    index: await machine.snapshots.appliedIndex(),
    ids: (machine.query(["SELECT id FROM items"]) as { id: number }[]).map(({ id }) => id),
    records: machine.sessionRecords().map(([byte]) => byte),
  };
}

test.for<Statement>([
  insert(1),
  insert("text"),
  ["INSERT OR FAIL INTO items (id) VALUES (7), (1)"],
  ["INSERT INTO"],
  ["DELETE FROM missing"],
  ["SELECT json('{')"],
  ["SELECT zeroblob(2e9)"],
])(
  "a command with the failing statement %s changes nothing, and its batch goes on",
  async (failing) => {
    const machine = open();
    apply(machine, 1, [create]);
    const results = apply(machine, 2, [insert(1)], [insert(2), failing], [insert(3)]);
    expect(results.flatMap(Object.keys)).toEqual(["rows", "error", "rows"]);
    expect(await stateOf(machine)).toEqual({ index: 2, ids: [1, 3], records: [2] });
  },
);

test("a full database throws and undoes the batch, since other replicas may have room", async () => {
  const machine = open();
  apply(machine, 1, [create, ["PRAGMA max_page_count = 10"]]);
  const large: Statement = ["INSERT INTO items VALUES (2, zeroblob(1e6))"];
  expect(() => apply(machine, 2, [insert(1)], [large])).toThrow(/full/);
  expect(await stateOf(machine)).toEqual({ index: 1, ids: [], records: [1] });
});

test("a result does not depend on the values of an earlier call", () => {
  const results = apply(open(), 1, [["SELECT ? AS value", 1]], [["SELECT ? AS value"]]);
  expect(results).toEqual([{ rows: [{ value: 1 }] }, { rows: [{ value: null }] }]);
});

test.for([
  "[",
  "{}",
  "[[]]",
  '[["SELECT ?", true]]',
  '[["SELECT ?", "\\u0000"]]',
  '[["COMMIT"]]',
  '[["SELECT random()"]]',
  '[["CREATE TABLE items (at DEFAULT CURRENT_TIMESTAMP)"]]',
  '[["SELECT last_insert_rowid()"]]',
  '[["CREATE TEMPORARY TABLE items (id)"]]',
  '[["INSERT OR ROLLBACK INTO items VALUES (1)"]]',
  '[["SELECT 1"], ["DROP TABLE raft_applied"]]',
])("the command %s is kept out of the log", (command) => {
  expect(commandFlaw(Buffer.from(command))).toBeTypeOf("string");
});

test("a query cannot write", () => {
  const machine = open();
  apply(machine, 1, [create]);
  expect(() => machine.query(insert(1))).toThrow(/syntax error/);
});

test("a pin keeps its bytes through writes and a restore, and they restore its state", async () => {
  const machine = open();
  apply(machine, 1, [create, ["INSERT INTO items VALUES (1, zeroblob(2e6))"]]);
  const pinned = await machine.snapshots.pin();
  apply(machine, 2, [["DELETE FROM items"], ["INSERT INTO items VALUES (2, zeroblob(5e6))"]]);
  // The release of another pin attempts a checkpoint.
  await (await machine.snapshots.pin()).release();
  const bytes = await buffer(pinned.chunks());
  await machine.snapshots.restore(pinned.chunks(), 9);
  expect(bytes.equals(await buffer(pinned.chunks()))).toBe(true);
  await pinned.release();
  expect(await stateOf(machine)).toEqual({ index: 9, ids: [1], records: [1] });
  expect(machine.query(["SELECT * FROM pragma_integrity_check"])).toEqual([
    { integrity_check: "ok" },
  ]);
});

test("the release of a pin makes the checkpoint that is due, and later commits make theirs", async () => {
  const folder = testProcesses().directory();
  const machine = open(folder);
  const grow: Statement = ["INSERT INTO items (body) VALUES (zeroblob(5e6))"];
  apply(machine, 1, [create]);
  const pinned = await machine.snapshots.pin();
  apply(machine, 2, [grow]);
  await pinned.release();
  expect(statSync(join(folder, "0.db")).size).toBeGreaterThan(5e6);
  apply(machine, 3, [grow]);
  expect(statSync(join(folder, "0.db")).size).toBeGreaterThan(10e6);
});

test.for(["0.db", "0.db-wal"])(
  "a pin throws if %s was deleted, and creates no file",
  async (name) => {
    const folder = testProcesses().directory();
    const machine = open(folder);
    apply(machine, 1, [create, insert(1)]);
    const earlier = await machine.snapshots.pin();
    rmSync(join(folder, name));
    await expect(machine.snapshots.pin()).rejects.toThrow("ENOENT");
    await expect(earlier.release()).rejects.toThrow("ENOENT");
    expect(readdirSync(folder)).not.toContain(name);
    expect(machine.query(["SELECT id FROM items"])).toEqual([{ id: 1 }]);
  },
);

test("an interrupted restore leaves the old state, and a complete one only the new files", async () => {
  const folder = testProcesses().directory();
  const [source, machine] = [open(), open(folder)];
  apply(source, 5, [create, insert(5)]);
  apply(machine, 1, [create, insert(1)]);
  const pinned = await source.snapshots.pin();
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(100);
    throw new Error("cut off");
  }
  await expect(machine.snapshots.restore(broken(), 6)).rejects.toThrow("cut off");
  expect(await stateOf(machine)).toEqual({ index: 1, ids: [1], records: [1] });

  await machine.snapshots.restore(pinned.chunks(), 6);
  await pinned.release();
  expect(readdirSync(folder).toSorted()).toEqual(["1.db", "1.db-shm", "1.db-wal"]);
  machine.close();
  expect(await stateOf(open(folder))).toEqual({ index: 6, ids: [5], records: [5] });
});
