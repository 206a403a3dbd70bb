// Definitions that the tests of `replicatedSqlite` share.
import {
  replicatedSqlite,
  type SqlInput,
  type SqlReader,
  type SqlWriter,
} from "../../src/sqlite.ts";

const templates = new Map<string, TemplateStringsArray>();

/** The template whose text is `sql`, with a value in place of each `§`. As in a program, it is always the same object. */
export function template(sql: string): TemplateStringsArray {
  const parts = sql.split("§");
  return templates.getOrInsert(sql, Object.freeze(Object.assign(parts, { raw: [...parts] })));
}

/** A database with the steps of `schema`, whose calls run whatever SQL they are given. */
export function anySql(...schema: string[]) {
  return anySqlUpTo(undefined, ...schema);
}

/** The same, for a member that agrees to no format after `formatMax`. */
export function anySqlUpTo(formatMax: number | undefined, ...schema: string[]) {
  return replicatedSqlite({
    schema,
    formatMax,
    rehearse: false,
    commands: {
      write: (db: SqlWriter, sql: string, ...values: SqlInput[]) =>
        db.all(template(sql), ...values),
      /** Runs each statement, and goes on after its error. Returns for each its count of changes, or the error. */
      writeEach: (db: SqlWriter, ...statements: string[]) =>
        statements.map((sql) => {
          try {
            return db.run(template(sql)).changes;
          } catch (error) {
            return String(error);
          }
        }),
      writeAndThrow(db: SqlWriter, sql: string) {
        db.run(template(sql));
        throw new Error("a bug");
      },
    },
    queries: {
      read: (db: SqlReader, sql: string, ...values: SqlInput[]) => db.all(template(sql), ...values),
    },
  });
}

export const notesTable = "CREATE TABLE notes (id INTEGER PRIMARY KEY, text ANY UNIQUE) STRICT";
