// What the SQL of commands and queries can do, and what is refused because replicas would stop or drift apart.
import { expect, onTestFinished, test } from "vitest";
import { replicatedSqlite, SqliteError, type SqlWriter } from "../../src/sqlite.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { anySql, notesTable } from "./databases.ts";

async function open(...schema: string[]) {
  const definition = anySql(notesTable, ...schema);
  const warnings: string[] = [];
  const onError = ({ message }: Error): unknown => warnings.push(message);
  const group = await testGroup({ stateMachine: definition, onError });
  onTestFinished(() => group.close());
  const db = definition.on(group.replicas[0]);
  const texts = async (): Promise<unknown[]> =>
    (await db.read("SELECT text FROM notes ORDER BY id")).map(({ text }) => text);
  return { db, texts, group, definition, warnings };
}

test("a command that throws changes nothing, and the others of its batch take effect", async () => {
  const { db, texts } = await open();
  await db.write("INSERT INTO notes (text) VALUES ('a')");
  const [, thrown, duplicate] = await Promise.allSettled([
    db.write("INSERT INTO notes (text) VALUES ('b')"),
    db.writeAndThrow("DELETE FROM notes"),
    db.write("INSERT OR FAIL INTO notes (text) VALUES ('c'), ('a')"),
    db.write("INSERT INTO notes (text) VALUES ('d')"),
  ]);
  expect(thrown).toMatchObject({ reason: { message: "a bug" } });
  expect(duplicate).toMatchObject({ reason: expect.any(SqliteError) as unknown });
  expect(duplicate).toMatchObject({ reason: { errcode: 2067 } });
  expect(await texts()).toEqual(["a", "b", "d"]);
});

test("a command may catch the error of a statement, and go on", async () => {
  const { db, texts } = await open();
  const insert = (text: string): string => `INSERT INTO notes (text) VALUES ('${text}')`;
  expect(await db.writeEach(insert("a"), insert("a"), insert("b"))).toEqual([
    1,
    "SqliteError: UNIQUE constraint failed: notes.text",
    1,
  ]);
  expect(await texts()).toEqual(["a", "b"]);
});

test("SQL that could end the transaction, or differ between replicas, is refused", async () => {
  const { db, texts, warnings } = await open(
    "CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT)",
    "CREATE TABLE stamped (id, at DEFAULT (unixepoch()))",
    "CREATE TABLE watched (id); CREATE TRIGGER watch AFTER INSERT ON watched BEGIN SELECT total_changes(); END",
    "CREATE VIEW version AS SELECT sqlite_version()",
  );
  await db.write("INSERT INTO notes (text) VALUES ('kept')");
  const statements = [
    ...["COMMIT", "ROLLBACK", "RELEASE command", "SAVEPOINT command", "END", "VACUUM", "ANALYZE"],
    ...["PRAGMA foreign_keys = OFF", "PRAGMA data_version", "ATTACH ':memory:' AS other"],
    ...[
      "CREATE TABLE more (a)",
      "CREATE TEMP TABLE more (a)",
      "DROP TABLE notes",
      "EXPLAIN SELECT 1",
    ],
    "SELECT 1; DELETE FROM notes",
    "INSERT OR ROLLBACK INTO notes (text) VALUES ('kept')",
    "INSERT OR/**/ROLLBACK INTO notes (text) VALUES ('kept')",
    ...[
      "random()",
      '"random"()',
      "randomblob(4)",
      "changes()",
      "total_changes()",
      "last_insert_rowid()",
    ]
      .concat("sqlite_version()", "CURRENT_TIMESTAMP", "date()", "date('now')", "date('n' || 'ow')")
      .concat(
        "unixepoch('subsec')",
        "datetime(0, 'unixepoch', 'localtime')",
        "time('12:00', 'utc')",
      )
      .concat(
        "strftime('%s')",
        "sin(1)",
        "load_extension('x')",
        "sqlite_offset(text) FROM notes",
        "?",
        ":a",
      )
      .map((expression) => `SELECT ${expression}`),
    ...["dbstat", "sqlite_schema", "sqlite_temp_schema", "sqlite_sequence", "pragma_database_list"]
      .concat("pragma_data_version", "quorate_state", "QUORATE_SESSIONS", "version")
      .flatMap((table) => [`SELECT * FROM ${table}`, `SELECT count(*) FROM ${table}`]),
    ...[
      "quorate_state",
      "sqlite_schema",
      "sqlite_temp_schema",
      "dbstat",
      "pragma_data_version",
    ].map(
      (table) =>
        `SELECT 1 FROM (SELECT 1 AS applied, 1 AS name, 1 AS data_version) NATURAL JOIN ${table}`,
    ),
    "UPDATE quorate_state SET applied = 0",
    "DELETE FROM quorate_sessions",
    "UPDATE sqlite_sequence SET seq = 9223372036854775807",
    "INSERT INTO stamped (id) VALUES (1)",
    "INSERT INTO watched VALUES (1)",
    "INSERT INTO notes VALUES (9223372036854775807, 'last')",
    "INSERT INTO counted VALUES (9223372036854775807)",
    "UPDATE notes SET id = 9223372036854775807",
    "INSERT INTO notes (text) VALUES ('kept') ON CONFLICT DO UPDATE SET id = 9223372036854775807",
  ];
  const outcomes = await db.writeEach(...statements);
  expect(statements.filter((_, at) => !String(outcomes[at]).startsWith("SqliteError"))).toEqual([]);
  expect([await texts(), warnings]).toEqual([["kept"], []]);
});

test("ordinary SQL runs, also where a string or a name looks like what is refused", async () => {
  const { db } = await open();
  const answers = {
    "'or rollback; random() ?'": "or rollback; random() ?",
    "1 -- CURRENT_TIME;\n": 1,
    "date(86400, 'unixepoch', '+1 month')": "1970-02-02",
    "unixepoch('2000-01-01') / 7": 135_240_685,
    "date(NULL)": null,
    "'{\"a\":[7]}' ->> '$.a[0]'": 7,
    "(SELECT sum(value) FROM json_each('[1,2]'))": 3,
    "(WITH RECURSIVE n(i) AS (VALUES (1) UNION SELECT i + 1 FROM n WHERE i < 4) SELECT max(i) FROM n)": 4,
    "row_number() OVER () + ('a' LIKE 'A')": 2,
  };
  for (const [expression, answer] of Object.entries(answers)) {
    expect(await db.write(`SELECT ${expression} AS answer;`)).toEqual([{ answer }]);
  }
  expect(await db.read("SELECT pow(2, 3) AS answer")).toEqual([{ answer: 8 }]);
});

test("a query cannot write", async () => {
  const { db, texts } = await open();
  await expect(db.read("INSERT INTO notes (text) VALUES ('a')")).rejects.toThrow(
    "a query cannot write",
  );
  await expect(db.read("WITH a AS (SELECT 1) DELETE FROM notes")).rejects.toThrow(SqliteError);
  expect(await texts()).toEqual([]);
});

test("values come back as they were given, and never become SQL", async () => {
  const { db, texts } = await open();
  const bytes = [new Uint8Array(0), Uint8Array.of(0, 255)];
  const values = [null, 7, 0.5, 2n ** 62n, "", "a\0b", "'); DROP TABLE notes; --", ...bytes];
  for (const value of values) await db.write("INSERT INTO notes (text) VALUES (§)", value);
  expect(await texts()).toEqual(values);
  expect(await db.read("SELECT 7 / § AS half, § AS yes, 1 AS __proto__", 2, true)).toEqual([
    { half: 3, yes: 1, ["__proto__"]: 1 },
  ]);
  for (const value of [new Date(0), {}, [1], undefined, Number.NaN] as never[]) {
    await expect(db.write("SELECT §", value)).rejects.toThrow("a statement takes null, booleans");
  }
  await expect(db.write("SELECT §", 2n ** 64n)).rejects.toThrow("too large");
  await expect(db.write("SELECT '§'", 1)).rejects.toThrow("outside quotes");
});

test("a result has limits on its rows and its bytes", async () => {
  const { db } = await open();
  const numbers = "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n)";
  await expect(db.read(`${numbers} SELECT i FROM n`)).rejects.toThrow("add a LIMIT");
  await expect(db.read(`${numbers} SELECT zeroblob(1e7) FROM n`)).rejects.toThrow("add a LIMIT");
  await expect(db.write("SELECT zeroblob(1e8)")).rejects.toMatchObject({ errcode: 18 });
  expect(await db.write(`${numbers} SELECT i FROM n LIMIT 2`)).toEqual([{ i: 1 }, { i: 2 }]);
});

test("full-text search works, and a wrong command to its table stops no replica", async () => {
  const { db, group, definition } = await open(
    "CREATE VIRTUAL TABLE found USING fts5(text, content = notes, content_rowid = id)",
  );
  await db.write("INSERT INTO notes VALUES (1, 'a red fox')");
  await db.write("INSERT INTO found (rowid, text) VALUES (1, 'a red fox')");
  await db.writeAndThrow("INSERT INTO found (rowid, text) VALUES (2, 'a fox')").catch(() => {});
  const wrong = "INSERT INTO found (found, rowid, text) VALUES ('delete', 5, 'a b c d e')";
  await expect(db.write(wrong)).rejects.toMatchObject({ errcode: 267 });
  const sorted = "SELECT rowid FROM found('fox') ORDER BY";
  await expect(db.write(`${sorted} rank`)).rejects.toThrow("found.rank is prohibited");
  expect(await db.write(`${sorted} bm25(found)`)).toEqual([{ rowid: 1 }]);
  await group.restart(1);
  for (const replica of group.replicas) {
    const search =
      "SELECT rowid, highlight(found, 0, '<', '>') AS text FROM found('fox') ORDER BY rank";
    expect(await definition.on(replica).read(search)).toEqual([{ rowid: 1, text: "a red <fox>" }]);
  }
});

test("a query that sorts by a wrong index of a search gets an error, and stops no replica", async () => {
  const { db } = await open(
    `CREATE TABLE texts (a); CREATE VIRTUAL TABLE found USING fts5(a, content = texts);
    CREATE VIEW best AS SELECT rowid AS id FROM found('a') ORDER BY rank`,
  );
  await db.write("INSERT INTO found (rowid, a) VALUES (1, 'a')");
  await db.write("INSERT INTO found (found, rowid, a) VALUES ('delete', 2, 'b')");
  const ranked = "SELECT rowid AS id FROM found('a') ORDER BY rank";
  for (const sql of [ranked, "SELECT * FROM best", ranked.replace("rank", "bm25(found)")]) {
    await expect(db.read(sql)).rejects.toMatchObject({ name: "SqliteError", errcode: 267 });
  }
  await db.write("INSERT INTO texts VALUES ('a')");
  await db.write("INSERT INTO found (found) VALUES ('rebuild')");
  expect(await db.read(ranked)).toEqual([{ id: 1 }]);
});

test("a statement that has failed works again, as it does after a restart", async () => {
  const { db } = await open();
  const insert = (text: string) =>
    db.write("INSERT INTO notes (text) VALUES (§) RETURNING id", text);
  await insert("a");
  await expect(insert("a")).rejects.toThrow("UNIQUE");
  expect(await insert("b")).toEqual([{ id: 2 }]);
  await expect(db.read("SELECT json(§) AS a", "{")).rejects.toThrow("malformed JSON");
  expect(await db.read("SELECT json(§) AS a", "1")).toEqual([{ a: "1" }]);
});

test("a command reaches neither the index of a search, nor its settings, nor its greatest rowid", async () => {
  const { db } = await open(
    `CREATE VIRTUAL TABLE "my search" USING fts5(a); CREATE TABLE tuned (tuned, rank); CREATE TABLE ranks (ranks, rank);
     CREATE TRIGGER tune AFTER INSERT ON tuned BEGIN INSERT INTO [my search] ("rank", 'my search') VALUES ('bm25(9.0)', 'rank'); END;
     CREATE TRIGGER copy AFTER INSERT ON ranks BEGIN INSERT INTO "my search" VALUES (new.rank); END`,
  );
  await expect(db.write('SELECT * FROM "my search_data"')).rejects.toThrow(
    "could differ between replicas",
  );
  for (const sql of [
    "REPLACE INTO main.\"my search\" (\"my search\", RANK) VALUES ('rank', 'bm25(9.0)')",
    "INSERT INTO tuned VALUES (1, 1)",
  ]) {
    await expect(db.write(sql)).rejects.toThrow("cannot change the settings");
  }
  await db.write("INSERT INTO ranks (ranks, rank) VALUES (1, 'fox')");
  const random = 'INSERT INTO "my search" (rowid) VALUES (9223372036854775807), (NULL)';
  await expect(
    db.writeEach(random, 'DELETE FROM "my search" WHERE rowid = 9223372036854775807'),
  ).rejects.toThrow("a rowid must");
  expect(await db.read('SELECT rowid, a FROM "my search"')).toEqual([{ rowid: 1, a: "fox" }]);
});

test("what FTS5 has prepared for a query is of no use to a command", async () => {
  const { db } = await open(
    `CREATE VIEW scored AS SELECT id, text, sin(id) AS score FROM notes; INSERT INTO notes VALUES (1, 'fox');
     CREATE VIRTUAL TABLE found USING fts5(text, score, content = scored, content_rowid = id)`,
  );
  const reading = "SELECT score FROM found WHERE rowid = 1";
  const before = await db.writeEach(reading);
  expect(await db.read(reading)).toEqual([{ score: Math.sin(1) }]);
  expect([before, await db.writeEach(reading)]).toEqual([
    [expect.stringContaining("SqliteError")],
    before,
  ]);
});

test("a template runs as it was written, or is refused", async () => {
  const written = {
    invalid: (db: SqlWriter) => db.get`SELECT ${1}, 'D:\\a\uploads' AS text`,
    dropped: (db: SqlWriter) => db.get`SELECT '\d' AS text`,
    beforeQuote: (db: SqlWriter) => db.get`SELECT replace('a', '\', '/') AS text`,
    path: (db: SqlWriter) => db.get`SELECT 'C:\temp' AS text`,
    escaped: (db: SqlWriter) => db.get`SELECT 'C:\\data\\\n\u00e9\`\${' AS text`,
  };
  const definition = replicatedSqlite({ schema: [notesTable], commands: written });
  await using group = await testGroup({ stateMachine: definition });
  const { escaped, ...others } = definition.on(group.replicas[0]);
  for (const call of Object.values(others)) {
    await expect(call()).rejects.toThrow("remove a backslash");
  }
  expect(await escaped()).toEqual({ text: "C:\\data\\\né`${" });
});

test("wrong uses of the handle say what to do", async () => {
  const kept: SqlWriter[] = [];
  const definition = replicatedSqlite({
    schema: [notesTable],
    commands: {
      keep: (db) => void kept.push(db),
      withText: (db) => db.run("DELETE FROM notes" as never),
      stamp: (db) => db.run`INSERT INTO notes (text) VALUES (${Date.now()})`,
      add: (db) =>
        db.get<{ id: number }>`INSERT INTO notes (text) VALUES ('a'), ('b') RETURNING id`,
    },
    queries: { count: (db) => db.get`SELECT count(*) AS count FROM notes` },
  });
  await using group = await testGroup({ stateMachine: definition });
  const db = definition.on(group.replicas[0]);
  await db.keep();
  expect(() => kept.map((each) => each.run`DELETE FROM notes`)).toThrow(
    "only until its function returns",
  );
  await expect(db.withText()).rejects.toThrow("as a tagged template");
  await expect(db.stamp()).rejects.toThrow("Date.now");
  expect([await db.add(), await db.count()]).toEqual([{ id: 1 }, { count: 2 }]);
});

test("a key takes effect once across restarts, and a live query follows", async () => {
  const { group, definition, texts } = await open();
  const on = (at: 0 | 1) => definition.on(group.replicas[at], { idempotencyKey: "first" });
  const counts = definition.watch(group.replicas[2]).read("SELECT count(*) AS count FROM notes");
  const reader = counts[Symbol.asyncIterator]();
  const insert = "INSERT INTO notes (text) VALUES ('a') RETURNING id";
  expect(await on(0).write(insert)).toEqual([{ id: 1 }]);
  expect((await reader.next()).value).toEqual([{ count: 1 }]);
  await reader.return?.();
  for (const at of [0, 1, 2]) await group.restart(at);
  expect([await on(1).write(insert), await texts()]).toEqual([[{ id: 1 }], ["a"]]);
});
