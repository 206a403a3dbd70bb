import { DatabaseSync } from "node:sqlite";
import { rowsThrough, serveTasks, writeTask } from "../typed/writer.ts";
import { createTable } from "./table.ts";

/** The first message to a SQLite without replicas. */
export interface AloneLaunch {
  readonly path: string;
}

await serveTasks(async ({ path }: AloneLaunch) => {
  const db = new DatabaseSync(path);
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; ${createTable}`);
  const insert = db.prepare("INSERT OR REPLACE INTO model (key, value) VALUES (?, ?)");
  return { write: writeTask(rowsThrough(async (key, value) => insert.run(key, value))) };
});
