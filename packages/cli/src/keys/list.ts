import { entryJson } from "@quorate/client/internal";
import type { KeyValue, RawStore } from "@quorate/store";
import { type Command, Option } from "commander";
import { callTimeoutMs } from "../shell/client.ts";
import { type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, integer } from "../shell/options.ts";
import { Output } from "../shell/output.ts";
import { printableJson } from "../shell/printable.ts";
import {
  addFreshness,
  freshnessOf,
  type FreshnessSettings,
  keysWith,
  revisionOption,
} from "./arguments.ts";
import { entryLine, lineOf, report } from "./lines.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

interface ListSettings extends StoreSettings, FreshnessSettings {
  readonly keysOnly: boolean;
  readonly count: boolean;
  readonly descending: boolean;
  readonly limit?: number;
  readonly revision?: number;
}

const help = `
Each line has a key, a tab and the value. Bytes that are not printable text appear in the notation of the
shell, such as $'\\xff\\n'.`;

/** Adds the command that lists keys. */
export function addList(program: Command, done: Done): void {
  addFreshness(
    addClientOptions(program.command("list [prefix]").addHelpText("after", help), callTimeoutMs),
  )
    .description("print the keys with a prefix and their values, in order")
    .option("--keys-only", "leave out the values", false)
    .option("--limit <count>", "list at most this many keys", integer(1, Number.MAX_SAFE_INTEGER))
    .option("--descending", "begin with the last key", false)
    .addOption(new Option("--count", "only count the keys").default(false).conflicts("limit"))
    .addOption(revisionOption())
    .option("--json", "one line of JSON for each key", false)
    .action(async (prefix: string | undefined, settings: ListSettings) => {
      const print = settings.count ? printCount : printKeys;
      await withStore(settings, ({ raw }) => print(raw, prefix ?? "", settings));
      done(exitStatus.ok);
    });
}

async function printCount(store: RawStore, prefix: string, settings: ListSettings): Promise<void> {
  const request = { ...keysWith(prefix), revision: settings.revision, count: "only" } as const;
  const { count = 0, revision } = await store.range(request, freshnessOf(settings));
  await report(settings, String(count), { revision: settings.revision ?? revision, count });
}

async function printKeys(store: RawStore, prefix: string, settings: ListSettings): Promise<void> {
  const { keysOnly, descending, limit, revision } = settings;
  const request = { ...keysWith(prefix), keysOnly, descending, limit, revision };
  const output = new Output();
  for await (const { entries } of store.scan(request, freshnessOf(settings))) {
    for (const entry of entries) await output.line(render(entry, settings));
    await output.flush();
    if (!output.isOpen) return;
  }
}

function render(entry: KeyValue, { json, keysOnly }: ListSettings): string {
  if (json) return printableJson({ ...entryJson(entry), ...(keysOnly && { value: undefined }) });
  return keysOnly ? lineOf(entry.key) : entryLine(entry);
}
