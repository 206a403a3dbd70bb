import { bufferOf, entryJson } from "@quorate/client/internal";
import { shortened } from "@quorate/core";
import { type Command, Option } from "commander";
import { callTimeoutMs, withClient } from "../shell/client.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, checked, integer } from "../shell/options.ts";
import { writeOutput } from "../shell/output.ts";
import { printableLines } from "../shell/printable.ts";
import {
  addFreshness,
  freshnessOf,
  type FreshnessSettings,
  oneKey,
  parseKey,
  readValue,
  revisionOption,
} from "./arguments.ts";
import { keyCountText, report } from "./lines.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

interface PutSettings extends StoreSettings {
  readonly ifAbsent?: true;
  readonly ifRevision?: number;
  /** In milliseconds. */
  readonly ttl?: number;
}

interface GetSettings extends StoreSettings, FreshnessSettings {
  readonly atLeast?: number;
  readonly revision?: number;
}

interface DeleteSettings extends StoreSettings {
  readonly prefix?: true;
  readonly ifRevision?: number;
}

const putHelp = `
The value is stored as exactly the bytes that you give. With --if-absent, --if-revision, --ttl or --json, the
command prints the revision of the write, and otherwise its index in the log, which is a different number.
Only a revision fits --if-revision, and the flags of get, list and watch that take a revision.`;

/**
 * Adds `put`, `get` and `delete`. They use the store only for the options that need revisions: without
 * these, any group will do, also one of 0.1.0.
 */
export function addSingleKeyCommands(program: Command, done: Done): void {
  addClientOptions(
    program.command("put <key> <value>").addHelpText("after", putHelp),
    callTimeoutMs,
  )
    .description("store a value; - reads it from standard input")
    .option("--if-absent", "only if the key does not exist")
    .addOption(ifRevisionOption().conflicts("ifAbsent"))
    .option("--ttl <seconds>", "delete the key after this time, or 5m, 2h, 1d", checked(parseTtl))
    .option("--json", "print the revision as JSON", false)
    .action(async (key: string, value: string, settings: PutSettings) =>
      done(await putCommand(key, value, settings)),
    );
  addFreshness(addClientOptions(program.command("get <key>"), callTimeoutMs))
    .description("print a value")
    .option(
      "--at-least <index>",
      "reflect at least the write or read that returned this index",
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .addOption(revisionOption().conflicts("atLeast"))
    .addOption(
      new Option("--json", "print the value with its revisions, version and lease")
        .default(false)
        .conflicts("atLeast"),
    )
    .action(async (key: string, settings: GetSettings) => done(await getCommand(key, settings)));
  addClientOptions(program.command("delete <key>"), callTimeoutMs)
    .description("remove a value")
    .option("--prefix", "remove all keys that begin with <key>")
    .addOption(ifRevisionOption().conflicts("prefix"))
    .option("--json", "print the revision and the number of keys as JSON", false)
    .action(async (key: string, settings: DeleteSettings) =>
      done(await deleteCommand(key, settings)),
    );
}

function ifRevisionOption(): Option {
  return new Option(
    "--if-revision <revision>",
    "only if the key was last put at this revision: the modRevision of get --json",
  ).argParser(integer(0, Number.MAX_SAFE_INTEGER));
}

function conditionOf(ifRevision: number | undefined): { readonly ifRevision?: number } {
  return ifRevision === undefined ? {} : { ifRevision };
}

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5 };

function parseTtl(text: string): number {
  const [, number, unit = "s"] = /^(\d*\.?\d+)([a-z]{1,2})?$/.exec(text) ?? [];
  const ms = Math.round(Number(number) * (unitsMs[unit] ?? 0));
  if (ms >= 1) return ms;
  throw new RangeError("must be a time such as 30, 0.5, 500ms, 30s, 5m, 2h or 1d");
}

async function putCommand(key: string, value: string, settings: PutSettings): Promise<number> {
  const { ifAbsent = false, ifRevision, ttl: ttlMs, json } = settings;
  const keyBytes = parseKey(key);
  const valueBytes = await readValue(value);
  if (json || ifAbsent || (ifRevision ?? ttlMs) !== undefined) {
    const { revision } = await withStore(settings, (store) =>
      store.put(keyBytes, valueBytes, { ifAbsent, ttlMs, ...conditionOf(ifRevision) }),
    );
    await report(settings, `stored at revision ${revision}`, { revision });
  } else {
    const { index } = await withClient(settings, (client) => client.put(keyBytes, valueBytes));
    process.stdout.write(`stored at index ${index}\n`);
  }
  return exitStatus.ok;
}

async function getCommand(key: string, settings: GetSettings): Promise<number> {
  const { revision, atLeast, json } = settings;
  const keyBytes = parseKey(key);
  const options = freshnessOf(settings);
  if (json || revision !== undefined) {
    const request = { ...oneKey(key), revision };
    const [entry] = (await withStore(settings, ({ raw }) => raw.range(request, options))).entries;
    if (entry === undefined) return notFound(key);
    if (json) await report(settings, "", entryJson(entry));
    else await printValue(bufferOf(entry.value));
  } else {
    const { value } = await withClient(settings, (client) =>
      client.get(keyBytes, { ...options, atLeast }),
    );
    if (value === undefined) return notFound(key);
    await printValue(value);
  }
  return exitStatus.ok;
}

async function deleteCommand(key: string, settings: DeleteSettings): Promise<number> {
  const { prefix = false, ifRevision, json } = settings;
  if (prefix && key === "") {
    throw new CommandError(
      `the prefix is empty. To delete all your keys: echo '{"delete":{"prefix":""}}' | quorate txn`,
    );
  }
  const keyBytes = parseKey(key);
  if (json || prefix || ifRevision !== undefined) {
    const { revision, count } = await withStore(settings, (store) =>
      store.delete(prefix ? { prefix: keyBytes } : keyBytes, conditionOf(ifRevision)),
    );
    if (count === 0 && !prefix) return notFound(key);
    const text = `deleted ${keyCountText(count)} at revision ${revision}`;
    await report(settings, text, { revision, count });
  } else {
    const written = await withClient(settings, (client) => client.delete(keyBytes));
    if (written === undefined) return notFound(key);
    process.stdout.write(`deleted at index ${written.index}\n`);
  }
  return exitStatus.ok;
}

/** Prints exactly the bytes of `value`; on a terminal, something that it can show, and a line end. */
async function printValue(value: Uint8Array): Promise<void> {
  await writeOutput(process.stdout.isTTY ? `${printableLines(Buffer.from(value))}\n` : value);
}

/** Says that `key` has no value, and returns the exit status for that. */
function notFound(key: string): number {
  process.stderr.write(`quorate: ${shortened(key)}: not found\n`);
  return exitStatus.notFound;
}
