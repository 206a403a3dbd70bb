import { bytesJson, entryJson } from "@quorate/client/internal";
import type { KeyRange, RawChange, RawStore } from "@quorate/store";
import { type Command, Option } from "commander";
import { callTimeoutMs } from "../shell/client.ts";
import { type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { Output } from "../shell/output.ts";
import { printableJson } from "../shell/printable.ts";
import { keysWith, oneKey } from "./arguments.ts";
import { lineOf } from "./lines.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

interface WatchSettings extends StoreSettings {
  readonly exact: boolean;
  readonly fromRevision?: number;
  readonly list: boolean;
  readonly only?: "put" | "delete";
  readonly previous: boolean;
  readonly limit?: number;
}

const help = `
Each line has the revision, "put" or "delete", and then what quorate list would print.`;

/** Adds the command that prints changes. */
export function addWatch(program: Command, done: Done): void {
  const positive = integer(1, Number.MAX_SAFE_INTEGER);
  addClientOptions(program.command("watch [prefix]").addHelpText("after", help), callTimeoutMs)
    .description("print the changes of keys with a prefix, until interrupted")
    .option("--exact", "only the key that is named, not those that begin with it", false)
    .option("--from-revision <revision>", "begin with this revision, not the next one", positive)
    .addOption(
      new Option("--list", "begin with the keys that exist, as puts")
        .default(false)
        .conflicts("fromRevision"),
    )
    .addOption(
      new Option("--only <kind>", "print only changes of this kind").choices(["put", "delete"]),
    )
    .option("--previous", "also print what each key was before", false)
    .option("--limit <count>", "end after this many lines", positive)
    .option("--json", "one line of JSON for each change", false)
    .action(async (prefix: string | undefined, settings: WatchSettings) => {
      const keys = (settings.exact ? oneKey : keysWith)(prefix ?? "");
      await withStore(settings, ({ raw }) =>
        untilInterrupted(raw, () => print(changesOf(raw, keys, settings), settings)),
      );
      done(exitStatus.ok);
    });
}

/** Runs `work`. A signal ends it without an error, by closing the store that it uses. */
async function untilInterrupted(store: RawStore, work: () => Promise<void>): Promise<void> {
  let isInterrupted = false;
  const interrupt = (signal: NodeJS.Signals): void => {
    isInterrupted = true;
    void store.close();
    // Nothing else ends a write to a pipe that nobody reads.
    setTimeout(() => process.kill(process.pid, signal), 1_000).unref();
  };
  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  try {
    await work();
  } catch (error) {
    if (!isInterrupted) throw error;
  } finally {
    process.off("SIGINT", interrupt).off("SIGTERM", interrupt);
  }
}

async function* changesOf(
  store: RawStore,
  keys: KeyRange,
  { list, fromRevision, only, previous }: WatchSettings,
): AsyncIterable<readonly RawChange[]> {
  let from = fromRevision;
  if (list) {
    for await (const { entries, revision } of store.scan(keys)) {
      from = revision + 1;
      yield entries.map((entry) => ({ kind: "put", entry, previous: undefined }));
    }
  }
  const watch = await store.watch({ ...keys, from, only, previous });
  try {
    process.stderr.write(`quorate: watching from revision ${watch.revision + 1}\n`);
    for (let batch = await watch.next(); batch !== undefined; batch = await watch.next()) {
      yield batch.changes;
    }
  } finally {
    watch.close();
  }
}

async function print(
  batches: AsyncIterable<readonly RawChange[]>,
  { limit = Infinity, json }: WatchSettings,
): Promise<void> {
  const output = new Output();
  const render = json ? changeJson : changeLine;
  let left = limit;
  for await (const changes of batches) {
    for (const change of changes.slice(0, left)) await output.line(render(change));
    await output.flush();
    left -= changes.length;
    if (left <= 0 || !output.isOpen) return;
  }
}

function changeLine({ kind, entry, previous }: RawChange): string {
  const head = [String(entry.modRevision), kind, entry.key];
  if (previous !== undefined) return lineOf(...head, entry.value, previous.value);
  return kind === "put" ? lineOf(...head, entry.value) : lineOf(...head);
}

function changeJson({ kind, entry, previous }: RawChange): string {
  const { key, modRevision, index } = entry;
  const fields = kind === "put" ? entryJson(entry) : { key: bytesJson(key), modRevision, index };
  return printableJson({ kind, ...fields, previous: previous && entryJson(previous) });
}
