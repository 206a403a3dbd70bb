// Opens the files of a database without a replica.
import { closeSync, openSync, writeSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { PinnedState } from "@quorate/runtime";
import { onTestFinished } from "vitest";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { DatabaseFiles } from "../../src/sqlite/files.ts";

/** Makes a database too large to be read at once, with a table that no digest covers. */
export const ballast = "CREATE TABLE quorate_ballast AS SELECT zeroblob(1e6) AS bytes";

/** The files in `given` or a new folder, after `sql`. `commit` runs further SQL as a batch would. */
export async function openFiles(sql = "", given?: string) {
  const dir = given ?? (await temporaryDirectory());
  const files = await DatabaseFiles.open(dir);
  let closing: Promise<void> | undefined;
  const close = () => (closing ??= files.close());
  onTestFinished(close);
  function commit(statements: string): void {
    files.connection.database.exec(statements);
    files.onCommit();
  }
  commit(sql);
  const hex = async () => Buffer.from((await files.digest()) ?? "skipped").toString("hex");
  return { dir, files, commit, close, hex, path: join(dir, "0.sqlite") };
}

/** SQL that adds `count` rows of `bytes` to the table `rows`. */
export function addRows(count: number, bytes = 1000): string {
  return `CREATE TABLE IF NOT EXISTS rows (body);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO rows SELECT randomblob(${bytes}) FROM n;`;
}

export async function bytesOf(pinned: PinnedState): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(pinned.chunks()));
}

/** Opens what `pinned` has as a database of its own. */
export async function openCopy(pinned: PinnedState) {
  const dir = await temporaryDirectory();
  await writeFile(join(dir, "0.sqlite"), pinned.chunks());
  return openFiles("", dir);
}

/** Overwrites the page with the `number` in the file at `path`. */
export function losePage(path: string, number: number): void {
  const descriptor = openSync(path, "r+");
  writeSync(descriptor, Buffer.alloc(4096), 0, 4096, (number - 1) * 4096);
  closeSync(descriptor);
}
