// The schema changes through the log.
import { DatabaseSync } from "node:sqlite";
import { explain } from "@quorate/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { replicatedSqlite, type SqlWriter } from "../../src/sqlite.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { anySql, notesTable } from "./databases.ts";

async function open(...schema: string[]) {
  const warnings: string[] = [];
  const onError = ({ message }: Error): unknown => warnings.push(message);
  const group = await testGroup({ stateMachine: anySql(...schema), onError });
  onTestFinished(() => group.close());
  /** Restarts the replicas at `places` with the steps of `next`, and returns the calls of the first replica. */
  async function deploy(next: string[], places = [0, 1, 2]) {
    const stateMachine = anySql(...next);
    for (const at of places) await group.restart(at, { stateMachine });
    await group.advance("2s");
    return stateMachine.on(group.replicas[0]);
  }
  return { db: await deploy(schema, []), deploy, group, warnings };
}

test("a new step runs once, when every member has it", async () => {
  const { db, deploy } = await open(notesTable);
  await db.write("INSERT INTO notes (text) VALUES ('a')");
  const next = [
    notesTable,
    "ALTER TABLE notes ADD likes INT NOT NULL DEFAULT 0; UPDATE notes SET likes = likes + 1",
  ];
  const early = await deploy(next, [0, 1]);
  await early.write("INSERT INTO notes (text) VALUES ('b')");
  await expect(early.read("SELECT likes FROM notes")).rejects.toThrow(
    "step 2 of the schema has not run yet",
  );
  await deploy(next, [2]);
  expect(await early.read("SELECT likes FROM notes")).toEqual([{ likes: 1 }, { likes: 1 }]);
  expect(await (await deploy(next)).read("SELECT likes FROM notes")).toEqual([
    { likes: 1 },
    { likes: 1 },
  ]);
});

test("the rebuild of a table keeps the rows that refer to it, and foreign keys hold afterwards", async () => {
  const { db, warnings } = await open(
    `${notesTable}; CREATE TABLE tags (note REFERENCES notes ON DELETE CASCADE);
     INSERT INTO notes VALUES (1, 'a'); INSERT INTO tags VALUES (1)`,
    `CREATE TABLE next (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT); INSERT INTO next SELECT * FROM notes;
     DROP TABLE notes; ALTER TABLE next RENAME TO notes; CREATE INDEX by_text ON notes (lower(text))`,
    `ALTER TABLE tags ADD name TEXT CHECK (name != ''); ALTER TABLE tags RENAME name TO label;
     ALTER TABLE tags ALTER note SET NOT NULL; ALTER TABLE tags DROP label; DROP INDEX by_text`,
  );
  expect([await db.read("SELECT * FROM tags"), warnings]).toEqual([[{ note: 1 }], []]);
  await expect(db.write("INSERT INTO tags VALUES (2)")).rejects.toThrow("FOREIGN KEY");
  await expect(db.write("INSERT INTO notes VALUES (9223372036854775807, '')")).rejects.toThrow(
    "a rowid must",
  );
});

test("a step that fails changes nothing, fails the deploy, is a finding, and may be edited", async () => {
  const first = `${notesTable}; CREATE TABLE tags (note REFERENCES notes)`;
  const { db, deploy, group, warnings } = await open(first);
  const why = "a row of tags refers to no row of notes";
  const failing = [first, "CREATE TABLE more (a); INSERT INTO tags VALUES (7)"];
  await expect(deploy(failing)).rejects.toThrow(`has failed, and has changed nothing: ${why}`);
  await expect(db.read("SELECT * FROM more")).rejects.toThrow(
    `step 2 of the schema has failed: ${why}`,
  );
  expect(warnings).toContainEqual(
    expect.stringContaining(`has failed, and has changed nothing: ${why}`),
  );
  expect(explain(group.replicas[0].status())).toMatchObject([
    { code: "step_failed", severity: "error" },
  ]);
  await expect(db.write("INSERT INTO notes VALUES (9223372036854775807, '')")).rejects.toThrow(
    "a rowid must",
  );
  const edited = await deploy([first, "CREATE TABLE more (a)"]);
  expect([await edited.read("SELECT * FROM more"), explain(group.replicas[0].status())]).toEqual([
    [],
    [],
  ]);
});

test("a test group does not start with a step that fails, and its error names the statement", async () => {
  const step =
    "CREATE TRIGGER a AFTER DELETE ON notes BEGIN SELECT ';'; END; -- ;\n DROP TABLE\n  missing; SELECT 1";
  await expect(open(notesTable, step)).rejects.toThrow(
    /step 2 .* no such table: missing, in DROP TABLE missing$/,
  );
});

test("a step that fails runs once, and once more for each member that restarts", async () => {
  const { db, deploy, group } = await open(notesTable);
  await db.write("INSERT INTO notes VALUES (1, 'a'), (2, 'A')");
  // In this case of letters, it differs from the definition that SQLite stores.
  const index = "create unique index once ON notes (lower(text))";
  const stateMachine = anySql(notesTable, index);
  using exec = vi.spyOn(DatabaseSync.prototype, "exec");
  const runsOfEach = (): number => exec.mock.calls.filter(([sql]) => sql === index).length / 3;
  async function callAll(): Promise<void> {
    for (const _ of [1, 2]) {
      await Promise.all(
        group.replicas.map((replica) => stateMachine.on(replica).write("SELECT 1")),
      );
      await group.advance("2m");
    }
  }
  await deploy([notesTable, index], [0, 1]);
  // These members know of no failure, and propose the step too.
  await callAll();
  await expect(deploy([notesTable, index], [2])).rejects.toThrow("UNIQUE");
  await callAll();
  expect(runsOfEach()).toBe(1);
  await group.restart(1);
  await callAll();
  expect(runsOfEach()).toBe(2);
  await db.write("DELETE FROM notes WHERE id = 2");
  await group.restart(0);
  await callAll();
  expect([runsOfEach(), group.replicas[2].status().failedStep]).toEqual([3, undefined]);
});

test("a command that comes with a step is refused until that step has run, and earlier ones are not", async () => {
  const old = {
    add: (db: SqlWriter, text: string) => db.run`INSERT INTO coupons VALUES (${text})`.changes,
    neverUsed: (db: SqlWriter) => db.run`DELETE FROM coupons WHERE text = 'other'`.changes,
  };
  const redeem = (db: SqlWriter) => db.run`INSERT OR IGNORE INTO coupons VALUES ('a')`.changes;
  const version = (...more: string[]) =>
    replicatedSqlite({
      schema: ["CREATE TABLE coupons (text)", ...more],
      commands: { ...old, redeem },
    });
  const first = replicatedSqlite({ schema: ["CREATE TABLE coupons (text)"], commands: old });
  await using group = await testGroup({ stateMachine: first, onError() {} });
  for (const text of ["a", "a"]) await first.on(group.replicas[0]).add(text);
  async function deploy(...more: string[]) {
    const stateMachine = version(...more);
    for (const at of [0, 1, 2]) {
      await group.restart(at, { stateMachine }).catch(() => {});
      await group.advance("2s");
    }
    return group.replicas.map((replica) => stateMachine.on(replica));
  }
  const index = "CREATE UNIQUE INDEX once ON coupons (text)";
  // Neither an edit of the step, nor a further step before the one that fails, lets the command in.
  for (const steps of [[index], [`${index};`], ["CREATE TABLE more (a)", index]]) {
    for (const calls of await deploy(...steps)) {
      await expect(calls.redeem()).rejects.toMatchObject({
        code: "unsupported_version",
        message: expect.stringContaining("of the schema has failed: UNIQUE") as unknown,
      });
    }
  }
  expect(await first.on(group.replicas[1]).neverUsed()).toBe(0);
  const [calls] = await deploy(
    "CREATE TABLE more (a)",
    `DELETE FROM coupons WHERE rowid = 2; ${index}`,
  );
  expect(await calls?.redeem()).toBe(0);
});

test.for([
  "COMMIT",
  "PRAGMA journal_mode = OFF",
  "CREATE TEMP TABLE more (a)",
  "CREATE TABLE temp.more (a)",
  "CREATE TABLE more (a DEFAULT (last_insert_rowid()))",
  "CREATE TABLE quorate_more (a)",
  "CREATE TABLE more (_rowid_)",
  "CREATE TABLE more (a CHECK (timediff(a) NOT NULL))",
  "ALTER TABLE notes ADD more ANY CHECK (total_changes() % 2 = 0)",
  "CREATE TABLE more (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO sqlite_sequence VALUES ('more', 9223372036854775807)",
  "ALTER TABLE notes RENAME TO quorate_notes",
  "DROP TABLE quorate_sessions",
  "CREATE TRIGGER spy AFTER UPDATE ON quorate_state BEGIN SELECT 1; END",
  "CREATE TABLE more (key REFERENCES quorate_sessions)",
  "CREATE VIRTUAL TABLE more USING dbstat",
  "INSERT INTO notes VALUES (9223372036854775807, '')",
  "INSERT INTO notes VALUES (1, date('now'))",
  "CREATE VIRTUAL TABLE found USING fts5(misspelled, content = notes); INSERT INTO found (found) VALUES ('rebuild')",
  "CREATE VIRTUAL TABLE found USING fts5(a); INSERT INTO found VALUES ('a'); SELECT missing",
  "CREATE VIRTUAL TABLE found USING fts5(a); INSERT INTO found VALUES ('a'); INSERT INTO found (rowid) VALUES (1)",
  "CREATE VIRTUAL TABLE found USING fts5(a); INSERT INTO found VALUES ('a'); CREATE TABLE more (_rowid_)",
  "CREATE TABLE more AS SELECT rootpage FROM sqlite_schema",
  "INSERT INTO notes SELECT rootpage, name FROM sqlite_master",
  "CREATE VIRTUAL TABLE found USING fts5(rootpage, content = sqlite_schema); CREATE TABLE more AS SELECT * FROM found",
  "CREATE VIEW pages AS SELECT rowid, rootpage AS a FROM sqlite_schema; CREATE VIRTUAL TABLE found USING fts5(a, content = pages); INSERT INTO found (found) VALUES ('rebuild')",
  "INSERT INTO notes SELECT * FROM notes; CREATE VIRTUAL TABLE found USING fts5(a); INSERT INTO notes SELECT id, block FROM found_data",
  "INSERT INTO notes VALUES (1, 1); CREATE TABLE more (a); INSERT INTO more (rowid) VALUES (9223372036854775807); DELETE FROM more",
  "CREATE TABLE more (applied); DELETE FROM more WHERE applied IN (SELECT 1 FROM more NATURAL JOIN quorate_state)",
  "CREATE TABLE more AS SELECT 1 FROM (SELECT 3 AS pageno) NATURAL JOIN dbstat",
  "CREATE VIRTUAL TABLE found USING fts5(a); CREATE TABLE more AS SELECT * FROM found_data",
  "INSERT INTO notes VALUES (9223372036854775807, 1), (NULL, 2); DELETE FROM notes WHERE text = 1",
  "CREATE VIRTUAL TABLE found USING fts5(a); INSERT INTO found (rowid) VALUES (9223372036854775807), (NULL)",
])("the step %s fails, and the group goes on", async (sql) => {
  const { db, deploy } = await open(notesTable);
  await expect(deploy([notesTable, sql])).rejects.toThrow(/step 2 of the schema .* has failed/);
  expect(await db.write("INSERT INTO notes (text) VALUES ('a') RETURNING id")).toEqual([{ id: 1 }]);
});

test.for(['"a"', "[a]", "`a`", "/**/a "])(
  "a step may have a trigger whose name follows its keyword as %s",
  async (name) => {
    const body = "BEGIN UPDATE notes SET text = 'b'; END";
    const { db } = await open(`${notesTable}; CREATE TRIGGER${name}AFTER INSERT ON notes ${body}`);
    await db.write("INSERT INTO notes (text) VALUES ('a')");
    expect(await db.read("SELECT text FROM notes")).toEqual([{ text: "b" }]);
  },
);

test("a step lists the tables no more often for having more statements about rows", async () => {
  const prepare = vi.spyOn(DatabaseSync.prototype, "prepare");
  onTestFinished(() => prepare.mockRestore());
  const counts: number[] = [];
  for (const count of [1, 100]) {
    prepare.mockClear();
    await open(
      `${notesTable};${"INSERT INTO notes (text) SELECT count(*) FROM notes;".repeat(count)}`,
    );
    counts.push(prepare.mock.calls.filter(([sql]) => sql.includes("pragma_table_list")).length);
  }
  expect(counts[1]).toBe(counts[0]);
});

test.for([
  ["CREATE TABLE a (b UNIQUE ON CONFLICT ROLLBACK)", "use ABORT"],
  ["CREATE TRIGGER a BEFORE INSERT ON b BEGIN SELECT RAISE(ROLLBACK, ''); END", "use ABORT"],
  ["CREATE TABLE a (b REFERENCES c DEFERRABLE INITIALLY DEFERRED)", "order the statements"],
  ["CREATE TABLE a (b DEFAULT CURRENT_TIMESTAMP)", "pass the value as an argument"],
] as const)("the step %s is refused by the definition", ([sql, remedy]) => {
  expect(() => anySql(sql)).toThrow(remedy);
});

test("a replica does not start with an edit to a step that has run, unless only its line ends differ", async () => {
  const { db, deploy } = await open(`${notesTable};\n`);
  await db.write("INSERT INTO notes (text) VALUES ('a')");
  expect(await (await deploy([`${notesTable};\r\n`])).read("SELECT id FROM notes")).toEqual([
    { id: 1 },
  ]);
  await expect(deploy([notesTable.replace("ANY", "TEXT")], [0])).rejects.toThrow(
    "this program has edited or lacks it",
  );
});

test.for([
  "DELETE FROM Notes",
  "UPDATE tags SET note = 7",
  "DROP TABLE notes",
  "ALTER TABLE tags ADD other REFERENCES notes DEFAULT 7",
  "CREATE TABLE next (id INTEGER PRIMARY KEY); DROP TABLE notes; ALTER TABLE next RENAME TO notes",
  "CREATE TABLE next (note REFERENCES notes); INSERT INTO next VALUES (7); ALTER TABLE next RENAME TO more",
])("the step %s cannot leave a row without its parent", async (sql) => {
  const first = `${notesTable}; CREATE TABLE Tags (note REFERENCES NOTES);
     INSERT INTO notes VALUES (1, 'a'); INSERT INTO tags VALUES (1)`;
  const { db, deploy } = await open(first);
  await expect(deploy([first, sql])).rejects.toThrow("refers to no row of");
  expect(await db.read("SELECT * FROM tags JOIN notes ON note = id")).toHaveLength(1);
});

test("a command that catches an error learns nothing of the steps that its replica has", async () => {
  const { db, deploy } = await open(notesTable);
  await expect(deploy([notesTable, "DROP TABLE missing"])).rejects.toThrow("has failed");
  expect(await db.writeEach("DELETE FROM more")).toEqual(["SqliteError: no such table: more"]);
  await expect(db.write("DELETE FROM more")).rejects.toThrow("step 2 of the schema has failed");
});
