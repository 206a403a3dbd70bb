// Draws schemas, steps and commands for `generated.test.ts`. Values are few, so that they often conflict.
import type { Draw } from "../../../sim/src/engine/draw.ts";
import type { SqlInput } from "../../src/sqlite.ts";

/** A statement of a command, with `§` for each of its values. */
export interface DrawnStatement {
  readonly sql: string;
  readonly values: readonly SqlInput[];
  readonly method: "run" | "get" | "all";
  /** Whether the command goes on after an error of this statement. */
  readonly isCaught: boolean;
  /** Whether Quorate must refuse it, although SQLite would run it. */
  readonly isRefused: boolean;
}

export interface DrawnCommand {
  readonly statements: readonly DrawnStatement[];
  /** Whether the command throws after its last statement. */
  readonly throws: boolean;
}

const tables = ["t0", "t1", "t2"];

const oddValues: readonly SqlInput[] = [
  ...[null, true, 0.5, -0.25, 1e300, Infinity, 2n ** 62n, -(2n ** 63n), "", "1", " 1", "1.0", "A"],
  ...["a\0b", "é😀", "red fox", "fox, red", '{"k":[1]}', "2027-03-28 02:30", "2027-02-30"],
  ...[new Uint8Array(0), Uint8Array.of(0xff, 0), "long ".repeat(2000)],
];

/** What differs between replicas, or would stop them. `@` stands for a table. */
const refused = [
  "SELECT count(*) AS n FROM @ JOIN quorate_state USING (applied)",
  "UPDATE @ SET b = (SELECT count(*) FROM @ NATURAL JOIN quorate_state)",
  "SELECT count(*) AS n FROM (SELECT 3 AS rootpage) JOIN sqlite_schema USING (rootpage)",
  "SELECT count(*) AS n FROM (SELECT 'x' AS name) LEFT JOIN sqlite_temp_schema USING (name)",
  "SELECT count(*) AS n FROM (SELECT 2 AS data_version) NATURAL JOIN pragma_data_version",
  "INSERT INTO log (what) SELECT count(*) FROM own_data",
  "INSERT INTO own (own, rank) VALUES ('rank', 'bm25(9.0)')",
  "INSERT INTO log (what) VALUES (date('2027-01-01', 'localtime')) RETURNING what",
  "INSERT INTO log (what) VALUES (last_insert_rowid())",
  "INSERT OR ROLLBACK INTO @ (id) VALUES (1)",
];

/** Statements about the table `@`. `#` stands for another table, `!` for a conflict clause, and `$` for a RETURNING clause. */
const statements = [
  "INSERT ! INTO @ (id, a, b, parent) VALUES (§, §, §, §) $",
  "INSERT ! INTO @ (id, a, b) VALUES (§, §, §), (§, §, §) $",
  "INSERT ! INTO @ (a) VALUES (§) $",
  "INSERT ! INTO @ (a, b) VALUES (§, §) $",
  "INSERT ! INTO @ (id, a, b) SELECT id, b, a FROM # ORDER BY 1, 2, 3 LIMIT 4 $",
  "INSERT INTO @ (id, a) VALUES (§, §) ON CONFLICT DO UPDATE SET b = excluded.a $",
  "UPDATE ! @ SET a = § WHERE id = § $",
  "UPDATE ! @ SET id = id + 1, parent = § WHERE id > § $",
  "UPDATE ! @ SET b = json_extract(a, '$.k') $",
  "UPDATE ! @ SET b = (SELECT max(a) FROM #) || b WHERE a < § AND length(b) < 99 $",
  "DELETE FROM @ WHERE id = § OR a = § $",
  "DELETE FROM @ WHERE a LIKE § $",
  "SELECT * FROM @",
  "SELECT a, count(*) AS n, total(b) AS sum FROM @ JOIN (SELECT id FROM #) USING (id) GROUP BY a",
  "SELECT abs(§) AS value, datetime(§, '+1 day') AS time FROM @",
  "SELECT value FROM json_each(§)",
  "INSERT ! INTO own (rowid, text) VALUES (§, §)",
  "UPDATE own SET text = § WHERE rowid = §",
  "DELETE FROM own WHERE own MATCH 'red'",
  "INSERT INTO log (what) SELECT bm25(own) FROM own('fox') ORDER BY rowid",
  "SELECT rowid, text FROM own(§)",
  "SELECT rowid, bm25(outer_) AS score FROM outer_('fox OR 1')",
  "INSERT INTO outer_ (outer_) VALUES ('rebuild')",
  "INSERT INTO own (own) VALUES ('optimize')",
  "INSERT INTO texts (text) VALUES (§) $",
  // The index may not have these words, which makes it inconsistent on all replicas alike.
  "INSERT INTO outer_ (outer_, rowid, text) VALUES ('delete', §, §)",
];

const queries = [
  "SELECT * FROM @ LIMIT 2",
  "SELECT rowid, rank FROM own('fox') ORDER BY rank",
  "SELECT * FROM outer_('fox')",
  "SELECT json(a), sin(id) FROM @",
];

/** The steps of a schema, of which all but the first may fail. */
export function drawSchema(draw: Draw): string[] {
  const first = [
    "CREATE TABLE log (what)",
    "CREATE VIRTUAL TABLE own USING fts5(text)",
    "CREATE TABLE texts (id INTEGER PRIMARY KEY, text)",
    "CREATE VIRTUAL TABLE outer_ USING fts5(text, content = texts, content_rowid = id)",
    "CREATE TRIGGER indexed AFTER INSERT ON texts BEGIN INSERT INTO outer_ (rowid, text) VALUES (new.id, new.text); END",
    `CREATE TRIGGER unindexed AFTER DELETE ON texts
       BEGIN INSERT INTO outer_ (outer_, rowid, text) VALUES ('delete', old.id, old.text); END`,
    ...tables.map((name) => drawTable(draw, name)),
    ...Array.from({ length: draw.between(0, 5) }, (_, at) => drawTrigger(draw, `first_${at}`)),
  ];
  return [first.join(";\n"), ...Array.from({ length: 3 }, (_, at) => drawStep(draw, at))];
}

function drawTable(draw: Draw, name: string): string {
  const conflict = (): string =>
    draw.pick(["", "", "ON CONFLICT REPLACE", "ON CONFLICT IGNORE", "ON CONFLICT FAIL"]);
  const action = (): string => draw.pick(["CASCADE", "SET NULL", "RESTRICT", "NO ACTION"]);
  // The first table is the parent of all, so it needs a key.
  const keys = [
    "INTEGER PRIMARY KEY",
    "INTEGER PRIMARY KEY AUTOINCREMENT",
    "INT PRIMARY KEY",
    "UNIQUE",
  ];
  const key = draw.pick(name === "t0" ? keys : [...keys, ""]);
  const columns = [
    `id ${key}`,
    `a ${draw.pick(["", "TEXT COLLATE NOCASE", "NUMERIC", "REAL"])} ${draw.pick(["", `UNIQUE ${conflict()}`])}`,
    `b ${draw.pick(["", "CHECK (b != 2)", `NOT NULL ${conflict()} DEFAULT 'fox'`])}`,
    `parent REFERENCES t0 (id) ON DELETE ${action()} ON UPDATE ${action()}`,
    "applied DEFAULT 5",
    `size AS (length(a)) ${draw.pick(["STORED", "VIRTUAL"])}`,
  ];
  const isClustered = key === "INT PRIMARY KEY" && draw.chance(700);
  return `CREATE TABLE ${name} (${columns.join(", ")}) ${isClustered ? "WITHOUT ROWID" : ""}`;
}

function drawTrigger(draw: Draw, name: string): string {
  const [table, event] = [draw.pick(tables), draw.pick(["INSERT", "UPDATE", "DELETE"])];
  const row = event === "DELETE" ? "old" : "new";
  const body = draw.pick([
    `INSERT INTO log VALUES ('${name}; ' || quote(${row}.a))`,
    `INSERT INTO own (text) VALUES (${row}.a)`,
    `INSERT INTO texts (text) VALUES (${row}.b); DELETE FROM texts WHERE id % 3 = 0`,
    `UPDATE ${table} SET b = CASE WHEN b = 1 THEN 3 ELSE b END WHERE id = ${row}.id`,
    `SELECT RAISE(${draw.pick(["IGNORE", "ABORT, 'no'", "FAIL, 'no'"])}) WHERE ${row}.id % 3 = 0`,
  ]);
  return `CREATE TRIGGER ${name} AFTER ${event} ON ${table} BEGIN ${body}; END`;
}

function drawStep(draw: Draw, at: number): string {
  const table = draw.pick(tables);
  const parts = [
    `CREATE ${draw.pick(["", "UNIQUE"])} INDEX b_${at} ON ${table} (${draw.pick(["b", "lower(b) DESC", "b, a"])})`,
    `CREATE INDEX a_${at} ON ${table} (a) WHERE b NOT NULL`,
    `ALTER TABLE ${table} ADD more_${at} DEFAULT ${at}`,
    `ALTER TABLE ${table} RENAME b TO c; ALTER TABLE ${table} RENAME c TO b`,
    `CREATE TABLE copy_${at} AS SELECT a, b FROM ${table}`,
    `CREATE TABLE gone (a); INSERT INTO gone SELECT a FROM ${table}; /* ; */ DROP TABLE gone`,
    `DELETE FROM ${table} WHERE id = 1`,
    `INSERT INTO own (own, rank) VALUES ('rank', 'bm25(${at + 2}.0)')`,
    drawTrigger(draw, `later_${at}`),
  ];
  return [...new Set([draw.pick(parts), draw.pick(parts)])].join(";\n");
}

export function drawCommand(draw: Draw): DrawnCommand {
  const drawStatement = (): DrawnStatement => {
    const isRefused = draw.chance(60);
    const sql = filled(draw, draw.pick(isRefused ? refused : statements));
    const values = Array.from(sql.matchAll(/§/g), () =>
      draw.chance(750) ? draw.between(1, 6) : draw.pick(oddValues),
    );
    return {
      sql,
      values,
      isRefused,
      method: draw.pick(["run", "get", "all"] as const),
      isCaught: draw.chance(700),
    };
  };
  return {
    statements: Array.from({ length: draw.between(1, 4) }, drawStatement),
    throws: draw.chance(100),
  };
}

export function drawQuery(draw: Draw): string {
  return filled(draw, draw.pick(queries));
}

function filled(draw: Draw, sql: string): string {
  return sql
    .replaceAll("@", draw.pick(tables))
    .replace("#", draw.pick(tables))
    .replace("! ", draw.pick(["", "", "", "OR REPLACE ", "OR IGNORE ", "OR FAIL "]))
    .replace(/\$$/, draw.pick(["", "RETURNING *"]));
}
