// SQLite spills savepoints and sorts into temporary files, whose folder is a setting of the whole process.
import { DatabaseSync } from "node:sqlite";
import { ignoreError } from "@quorate/core";
import { machineFolderName } from "@quorate/runtime";

/** The folders of the open databases. */
const offered = new Set<string>();
let isNeeded: boolean | undefined;

/**
 * Lets SQLite keep its temporary files in `dir` if it can write to none of the usual folders. Call the returned
 * function before `dir` may be removed, so that another replica's folder takes its place.
 */
export function offerFolder(dir: string): () => void {
  offered.add(dir);
  choose();
  return () => {
    offered.delete(dir);
    choose();
  };
}

function choose(): void {
  const [dir] = offered;
  if (dir === undefined || isNeeded === false) return;
  // The pragma drops the temporary triggers of its connection, so it gets one of its own.
  const scratch = new DatabaseSync("");
  try {
    if ((isNeeded ??= lacksFolder(scratch))) {
      scratch.exec(`PRAGMA temp_store_directory = '${dir.replaceAll("'", "''")}'`);
    }
  } catch (error) {
    // That folder was deleted, which stops its own replica and no other.
    ignoreError(error);
    offered.delete(dir);
    choose();
  } finally {
    scratch.close();
  }
}

/** `scratch` is a temporary database, which gets a file once it outgrows its cache. */
function lacksFolder(scratch: DatabaseSync): boolean {
  try {
    scratch.exec("PRAGMA cache_size = 1; CREATE TABLE probe AS SELECT zeroblob(100000)");
  } catch (error) {
    ignoreError(error);
    return true;
  }
  // A replica on another thread may have set its own folder, which will not last.
  const [set] = Object.values(scratch.prepare("PRAGMA temp_store_directory").get() ?? {});
  return String(set).endsWith(machineFolderName);
}
