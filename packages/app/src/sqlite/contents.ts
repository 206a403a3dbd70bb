// What a database must be like after a step of the schema, and when it founds a group.
import { constants, DatabaseSync } from "node:sqlite";
import type { SqliteError } from "./api.ts";
import { isAllowed, refusal } from "./rules.ts";
import { quotedName } from "./scan.ts";
import { checkedWordsOf } from "./text.ts";

/** After the greatest rowid, SQLite draws one at random, or ends the transaction. No count gets from here to there. */
const rowidMax = 2n ** 63n - 2n ** 53n;

/** A column of a foreign key. The names of its tables are in lower case. */
export interface Reference {
  readonly child: string;
  readonly parent: string;
  /** Differs for each foreign key. */
  readonly key: string;
}

/** The columns of all foreign keys. */
export function referencesOf(database: DatabaseSync): Reference[] {
  const sql = `
    SELECT lower(name) AS child, lower("table") AS parent, json_array(name, "table", seq, "from", "to") AS key
    FROM sqlite_schema, pragma_foreign_key_list(name) WHERE type = 'table'`;
  return Array.from(database.prepare(sql).iterate(), ({ child, parent, key }) => {
    return { child: String(child), parent: String(parent), key: String(key) };
  });
}

/**
 * Throws `SqliteError`, or SQLite's own error, unless commands can run on the schema and the rows. To check a
 * foreign key is to read its whole table, so that is done only for `references`.
 */
export function checkContents(
  database: DatabaseSync,
  references: readonly Reference[] = referencesOf(database),
): void {
  checkDefinitions(database);
  for (const child of new Set(references.map((each) => each.child))) {
    const { parent } =
      database.prepare("SELECT parent FROM pragma_foreign_key_check(?)").get(child) ?? {};
    if (parent !== undefined) {
      throw refusal(`a row of ${child} refers to no row of ${String(parent)}`);
    }
  }
  if (rowidQueries(database).some(({ sql }) => database.prepare(sql).get())) throw rowidRefusal();
}

/** A query that finds a row if `table`, whose name is in lower case, has a rowid above the limit. */
export interface RowidQuery {
  readonly table: string;
  readonly sql: string;
}

/** The queries for all tables with rowids, and for the counters of `AUTOINCREMENT`. */
export function rowidQueries(database: DatabaseSync): RowidQuery[] {
  const counters = tablesWhere(database, "name = 'sqlite_sequence'");
  return [...tablesWithRowids(database), ...counters].map((name) => {
    const column = counters.includes(name) ? "seq" : "_rowid_";
    const sql = `SELECT 1 FROM ${quotedName(name)} WHERE ${column} > ${rowidMax}`;
    return { table: name.toLowerCase(), sql };
  });
}

/**
 * Queries that each find a row if an FTS5 table has the greatest rowid. Such a table can have no trigger, and may
 * have rows above the limit.
 */
export function searchRowidQueries(database: DatabaseSync): string[] {
  const condition = "type = 'shadow' AND (name GLOB '*_content' OR name GLOB '*_docsize')";
  return tablesWhere(database, condition).map(
    (table) => `SELECT 1 FROM ${quotedName(table)} WHERE _rowid_ = ${2n ** 63n - 1n}`,
  );
}

/** The error for a rowid above the limit. */
export function rowidRefusal(): SqliteError {
  return refusal(`a rowid must be at most ${rowidMax}`);
}

/** The authorizer does not see all expressions of a table that was altered or imported, so each is made again. */
function checkDefinitions(database: DatabaseSync): void {
  const definitions = database.prepare(`
    SELECT name, sql FROM sqlite_schema WHERE sql NOT NULL
    AND NOT (type = 'table' AND (name GLOB 'sqlite_*' OR name IN ('quorate_state', 'quorate_sessions')))
    ORDER BY type != 'table', name`);
  const empty = new DatabaseSync(":memory:");
  empty.setAuthorizer((action, first, second, schema) =>
    isAllowed("step", action, first ?? "", second ?? "", schema ?? "")
      ? constants.SQLITE_OK
      : constants.SQLITE_DENY,
  );
  try {
    for (const { name, sql } of definitions.all()) {
      if (/\bquorate_|^CREATE TABLE.*?\b_rowid_\b/is.test(String(sql))) {
        throw refusal(`${String(name)} uses _rowid_, or a name that begins with quorate_`);
      }
      if (/^CREATE (TABLE|INDEX|UNIQUE)/.test(checkedWordsOf(String(sql)))) empty.exec(String(sql));
    }
  } finally {
    empty.close();
  }
}

/** Adds triggers to this connection that keep all rowids below their limit. */
export function guardRowids(database: DatabaseSync): void {
  for (const [at, table] of tablesWithRowids(database).entries()) {
    for (const event of ["INSERT", "UPDATE"]) {
      database.exec(`
        CREATE TEMP TRIGGER quorate_${event}_${at} BEFORE ${event} ON main.${quotedName(table)} WHEN NEW._rowid_ > ${rowidMax}
        BEGIN SELECT RAISE(ABORT, 'a rowid must be at most ${rowidMax}'); END`);
    }
  }
}

/** Removes the triggers of `guardRowids`, which would be in the way of a step. */
export function unguardRowids(database: DatabaseSync): void {
  for (const { name } of database.prepare("SELECT name FROM sqlite_temp_schema").all()) {
    database.exec(`DROP TRIGGER temp.${String(name)}`);
  }
}

/** The names of the tables for which `condition` holds in `pragma_table_list`. */
export function tablesWhere(database: DatabaseSync, condition: string): string[] {
  const sql = `SELECT name FROM pragma_table_list WHERE schema = 'main' AND ${condition}`;
  return Array.from(database.prepare(sql).iterate(), ({ name }) => String(name));
}

function tablesWithRowids(database: DatabaseSync): string[] {
  const condition =
    "type = 'table' AND NOT wr AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'quorate_*'";
  return tablesWhere(database, condition);
}
