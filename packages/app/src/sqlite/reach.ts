// The authorizer is not told of a table that is only joined by USING or NATURAL, and cannot tell whether FTS5 or the
// program reads the index of a search. So the tables that a statement opens are also read from its bytecode.
import type { DatabaseSync, SQLOutputValue } from "node:sqlite";
import { errcodeOf } from "./faults.ts";
import { refusal } from "./rules.ts";
import { quotedName } from "./scan.ts";

/** A row of `EXPLAIN`. */
export type Instruction = Readonly<Record<string, SQLOutputValue>>;

/** The virtual tables that need no schema, and depend only on their arguments. */
const tableFunctions = ["json_each", "json_tree", "jsonb_each", "jsonb_tree"];

/** The tables and indexes that differ between replicas, or belong to Quorate. `AUTOINCREMENT` needs the one left out. */
const hiddenPages = `
  SELECT rootpage, tbl_name FROM sqlite_schema WHERE tbl_name != 'sqlite_sequence' AND (
    tbl_name LIKE 'sqlite@_%' ESCAPE '@' OR tbl_name LIKE 'quorate@_%' ESCAPE '@'
    OR tbl_name IN (SELECT name FROM pragma_table_list WHERE type = 'shadow'))
  UNION ALL VALUES (1, 'sqlite_schema')`;

/** The names of the hidden tables by their root pages, and by those of their indexes. */
export type HiddenPages = ReadonlyMap<SQLOutputValue | undefined, string>;

/** Reads the hidden pages, which hold until the schema changes. The authorizer must allow everything meanwhile. */
export function hiddenPagesOf(database: DatabaseSync): HiddenPages {
  const rows = database.prepare(hiddenPages).all();
  return new Map(rows.map(({ rootpage, tbl_name }) => [rootpage, String(tbl_name)]));
}

/**
 * Throws `SqliteError` unless the bytecode in `program` reads only what all replicas share. The authorizer of
 * `database` must allow everything meanwhile.
 */
export function checkReach(
  database: DatabaseSync,
  program: readonly Instruction[],
  searchTables: readonly string[],
  hidden: HiddenPages,
): void {
  for (const { opcode, p2: page = null, p3: schema, p4: address } of program) {
    let table: string | undefined;
    if (opcode === "OpenRead" || opcode === "ReopenIdx") {
      table = schema === 0n ? hidden.get(page) : "a temporary table";
    } else if (opcode === "VOpen") {
      const isOpen = [...searchTables, ...tableFunctions].some(
        (name) => addressOf(database, name) === address,
      );
      table = isOpen ? undefined : "a virtual table of SQLite's";
    }
    if (table !== undefined) {
      throw refusal(
        `access to ${table} is refused, since it could differ between replicas: use only the program's own tables`,
      );
    }
  }
}

/** How bytecode refers to the virtual table `name`, unless that cannot be read at all. */
function addressOf(database: DatabaseSync, name: string): unknown {
  try {
    const program = database.prepare(`EXPLAIN SELECT 1 FROM ${quotedName(name)}`).all();
    return program.find(({ opcode }) => opcode === "VOpen")?.["p4"];
  } catch (error) {
    if (errcodeOf(error) === 1) return undefined;
    throw error;
  }
}
