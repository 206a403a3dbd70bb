import { createReadStream } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { privateFileMode } from "@quorate/node";
import type { PinnedState, Scope } from "@quorate/runtime";
import { whileUnopened } from "./faults.ts";
import { removeDatabase } from "./inbox.ts";
import { preparedBy } from "./pinned.ts";
import { threads } from "./threads.ts";

let copyCount = 0;

/**
 * The state of `source` with only its live rows. `VACUUM INTO` cannot run in the transaction of a pinned state,
 * so that is copied into `dir` first, and then released.
 */
export function withLiveRows(source: PinnedState, dir: string, scope: Scope): PinnedState {
  const [path, into] = [join(dir, `copy-${++copyCount}`), join(dir, `copy-${++copyCount}`)];
  let releasing: Promise<void> | undefined;
  const compact = async (): Promise<void> => {
    await writeFile(into, "", { mode: privateFileMode });
    await scope.wait("a copy", threads.copies.run({ kind: "compact", path, into }));
  };
  const prepare = async (): Promise<void> => {
    if (releasing === undefined) await writeFile(path, source.chunks(), { mode: privateFileMode });
    await (releasing ??= source.release());
    await scope.retry(compact, whileUnopened);
    await removeDatabase(path);
  };
  return preparedBy(prepare, {
    chunks: () => createReadStream(into, { highWaterMark: 256 * 1024 }),
    async release() {
      await (releasing ??= source.release());
      for (const copy of [path, into]) await removeDatabase(copy);
    },
  });
}
