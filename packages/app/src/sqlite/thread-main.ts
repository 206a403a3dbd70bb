// The program of the threads in threads.ts. It imports no package, so that a thread can load it from the source.
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { parentPort } from "node:worker_threads";
import { checkPages, digestOf, isOfContents, quotedName } from "./scan.ts";

/** What a thread does with the database at `path`. A scan ends once `stop` is not 0. */
export type Task = { readonly path: string } & (
  | { readonly kind: "checkpoint" | "check" }
  | { readonly kind: "scan"; readonly stop: Int32Array }
  | { readonly kind: "compact"; readonly into: string }
);

/** A scan says when its read transaction has begun. Every task ends with one of the other replies. */
export type Reply =
  | { readonly kind: "begun" }
  | { readonly kind: "done"; readonly digest: Uint8Array | undefined }
  | { readonly kind: "failed"; readonly message: string; readonly errcode: unknown };

parentPort?.on("message", (task: Task) => {
  try {
    reply({ kind: "done", digest: carryOut(task) });
  } catch (error) {
    const message = Error.isError(error) ? error.message : String(error);
    reply({ kind: "failed", message, errcode: Reflect.get(Object(error), "errcode") });
  }
});

function reply(message: Reply): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
  parentPort?.postMessage(message);
}

function carryOut(task: Task): Uint8Array | undefined {
  const url = urlOf(task.path, task.kind === "scan" || task.kind === "check" ? "ro" : "rw");
  const database = new DatabaseSync(url, { timeout: 1000, enableForeignKeyConstraints: false });
  try {
    if (task.kind === "scan") return scan(database, task.stop);
    if (task.kind === "compact") compact(database, task.into);
    else if (task.kind === "check") checkPages(database);
    else database.exec("PRAGMA checkpoint_fullfsync = ON; PRAGMA wal_checkpoint(PASSIVE)");
    return undefined;
  } finally {
    database.close();
  }
}

function scan(database: DatabaseSync, stop: Int32Array): Uint8Array {
  database.exec("BEGIN; SELECT count(*) FROM sqlite_schema");
  reply({ kind: "begun" });
  return digestOf(database, () => {
    if (Atomics.load(stop, 0) !== 0) throw new Error("the scan is no longer needed");
  });
}

/** Writes the live rows of a scratch copy into the empty file `into`. A `VACUUM` in place would renumber rowids. */
function compact(copy: DatabaseSync, into: string): void {
  copy.exec("PRAGMA synchronous = OFF; PRAGMA journal_mode = DELETE");
  for (const { name, type } of copy.prepare("PRAGMA main.table_list").all()) {
    if (type !== "virtual") continue;
    try {
      // An index for search takes its commands in a hidden column that has the name of the table.
      const columns = copy.prepare(`PRAGMA main.table_xinfo(${quotedName(name)})`).all();
      if (!columns.some((column) => column["name"] === name && column["hidden"] === 1)) continue;
      // FTS5 keeps deleted words until it merges its index.
      copy.exec(`INSERT INTO ${quotedName(name)} (${quotedName(name)}) VALUES ('optimize')`);
    } catch (error) {
      if (!isOfContents(error)) throw error;
    }
  }
  copy.exec("PRAGMA auto_vacuum = INCREMENTAL");
  copy.prepare("VACUUM INTO ?").run(urlOf(into, "rw").href);
}

/** Without the mode, a file that was deleted would be created again. */
function urlOf(path: string, mode: "ro" | "rw"): URL {
  return new URL(`${pathToFileURL(path).href}?mode=${mode}`);
}
