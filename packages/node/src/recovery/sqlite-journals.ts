// SQLite keeps a part of a database's state in files beside it, so the main file alone can lack committed
// transactions, or have half of one. Its header does not tell: it looks the same after a proper close.
import { open, realpath, stat } from "node:fs/promises";
import { ignoreError, orElse } from "@quorate/core";
import { refusal } from "../disk/new-directory.ts";
import { pinnedPathOf } from "../disk/owner.ts";

/**
 * Yields what `read` returns. If that is a stream of a file, throws `invalid_options` if the file has a write-ahead log
 * with content or a hot journal when the reading begins or ends.
 */
export async function* unlessJournaled(
  read: () => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  const content = read();
  let paths: readonly Buffer[] | undefined;
  // A stream reports a missing file only to its reader, so the first check follows the first chunk.
  for await (const chunk of content) {
    if (paths === undefined) await checkJournals((paths = await pathsOf(content)));
    yield chunk;
  }
  await checkJournals(paths ?? (await pathsOf(content)));
}

/** The path of a stream's file, and where its links lead. Node.js has already made a path of a URL. */
async function pathsOf(stream: object): Promise<readonly Buffer[]> {
  const { path, fd }: { readonly path?: unknown; readonly fd?: unknown } = stream;
  const given = path ?? (typeof fd === "number" ? pinnedPathOf(fd, "") : "");
  if (given === "" || !(typeof given === "string" || given instanceof Uint8Array)) return [];
  const own = Buffer.from(given);
  return [own, await realpath(own, { encoding: "buffer" }).catch(orElse(own))];
}

async function checkJournals(paths: readonly Buffer[]): Promise<void> {
  for (const path of paths) {
    const beside = (ending: string): Buffer => Buffer.concat([path, Buffer.from(ending)]);
    const refuse = (ending: string, flaw: string): never => {
      throw refusal(
        `${String(beside(ending))} has content, so ${String(path)} alone may ${flaw}. Do not delete the ${ending} file. ` +
          'Stop all programs that use the database, run "PRAGMA wal_checkpoint(TRUNCATE)" on it, and try again',
      );
    };
    const log = await stat(beside("-wal")).catch(ignoreError);
    if (log !== undefined && log.size > 0) refuse("-wal", "lack committed rows");
    if (await isHot(beside("-journal"))) refuse("-journal", "have half of a transaction");
  }
}

/** The modes `TRUNCATE` and `PERSIST` leave a journal behind, which is empty or begins with zeros. */
async function isHot(journal: Buffer): Promise<boolean> {
  if (((await stat(journal).catch(ignoreError))?.size ?? 0) === 0) return false;
  const file = await open(journal).catch(ignoreError);
  // SQLite, too, takes a journal that it cannot read for a hot one.
  const read = await file?.read(Buffer.alloc(1)).catch(ignoreError);
  await file?.close();
  return read?.buffer[0] !== 0;
}
