/** The table of `dqlite-benchmark`, which all systems use. */
export const createTable = "CREATE TABLE model (key TEXT, value TEXT, UNIQUE(key))";
