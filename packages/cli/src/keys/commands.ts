import type { Command } from "commander";
import { callTimeoutMs } from "../shell/client.ts";
import { type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { report } from "./lines.ts";
import { addList } from "./list.ts";
import { addTransaction } from "./transaction.ts";
import { addWatch } from "./watch.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

/** Adds the commands for many keys at once, and for their history. */
export function addStoreCommands(program: Command, done: Done): void {
  for (const add of [addList, addWatch, addTransaction, addCompact]) {
    add(program, done);
  }
}

function addCompact(program: Command, done: Done): void {
  addClientOptions(program.command("compact"), callTimeoutMs)
    .description("forget the history before a revision; the keys stay")
    .argument("<revision>", "the oldest revision to keep", integer(1, Number.MAX_SAFE_INTEGER))
    .option("--json", "print the result as JSON", false)
    .action(async (revision: number, settings: StoreSettings) => {
      await withStore(settings, (store) => store.compact(revision));
      const text = `the history begins at revision ${revision}`;
      await report(settings, text, { compactedRevision: revision });
      done(exitStatus.ok);
    });
}
