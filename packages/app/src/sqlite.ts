// `quorate/sqlite`: typed state in a SQLite database. No other entry loads `node:sqlite`.
export {
  SqliteError,
  type SqlInput,
  type SqlReader,
  type SqlValue,
  type SqlWriter,
} from "./sqlite/api.ts";
export {
  type ReplicatedSqlite,
  replicatedSqlite,
  type ReplicatedSqliteOptions,
} from "./sqlite/replicated.ts";
