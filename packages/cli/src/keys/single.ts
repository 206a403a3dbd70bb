import { randomUUID } from "node:crypto";
import { bufferOf, entryJson } from "@quorate/client/internal";
import { type Command, Option } from "commander";
import * as plain from "../group/key-value-commands.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { checked, integer } from "../shell/options.ts";
import { keyCountText, oneKey, report } from "./lines.ts";
import { type StoreSettings, withStore } from "./with-store.ts";

interface PutSettings extends StoreSettings {
  readonly ifAbsent?: true;
  readonly ifRevision?: number;
  /** In milliseconds. */
  readonly ttl?: number;
}

interface GetSettings extends StoreSettings, plain.GetSettings {
  readonly revision?: number;
}

interface DeleteSettings extends StoreSettings {
  readonly prefix?: true;
  readonly ifRevision?: number;
}

/** Adds `put`, `get` and `delete` with the options that need revisions. Without these, any group will do. */
export function addSingleKeyCommands(program: Command, done: Done): void {
  const { put, get, remove } = plain.addKeyValueCommands(program, done);
  put
    .option("--if-absent", "only if the key does not exist")
    .addOption(ifRevisionOption().conflicts("ifAbsent"))
    .option("--ttl <seconds>", "delete the key after this time, or 5m, 2h, 1d", checked(parseTtl))
    .option("--json", "print the revision as JSON", false)
    .action(async (key: string, value: string, settings: PutSettings) =>
      done(await putCommand(key, value, settings)),
    );
  get
    .addOption(revisionOption().conflicts("atLeast"))
    .addOption(
      new Option("--json", "print the value with its revisions, version and lease")
        .default(false)
        .conflicts("atLeast"),
    )
    .action(async (key: string, settings: GetSettings) => done(await getCommand(key, settings)));
  remove
    .option("--prefix", "remove all keys that begin with <key>")
    .addOption(ifRevisionOption().conflicts("prefix"))
    .option("--json", "print the revision and the number of keys as JSON", false)
    .action(async (key: string, settings: DeleteSettings) =>
      done(await deleteCommand(key, settings)),
    );
}

/** The option for reading from the history. */
export function revisionOption(): Option {
  return new Option("--revision <revision>", "read the store as it was then").argParser(
    integer(1, Number.MAX_SAFE_INTEGER),
  );
}

function ifRevisionOption(): Option {
  return new Option(
    "--if-revision <revision>",
    "only if the key was last put at this revision: the modRevision of get --json",
  ).argParser(integer(0, Number.MAX_SAFE_INTEGER));
}

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5 };

function parseTtl(text: string): number {
  const [, number, unit = "s"] = /^(\d*\.?\d+)([a-z]{1,2})?$/.exec(text) ?? [];
  const ms = Math.round(Number(number) * (unitsMs[unit] ?? 0));
  if (ms >= 1) return ms;
  throw new RangeError("must be a time such as 30, 0.5, 500ms, 30s, 5m, 2h or 1d");
}

async function putCommand(key: string, value: string, settings: PutSettings): Promise<number> {
  const { ifAbsent, ifRevision, ttl: ttlMs, json } = settings;
  if (!json && (ifAbsent ?? ifRevision ?? ttlMs) === undefined) {
    return plain.putCommand(key, value, settings);
  }
  const keyBytes = plain.parseKey(key);
  const valueBytes = await plain.readValue(value);
  const options = { ifAbsent, ifRevision, ttlMs, idempotencyKey: randomUUID() };
  const { revision } = await withStore(settings, (store) =>
    store.put(keyBytes, valueBytes, options),
  );
  await report(settings, `stored at revision ${revision}`, { revision });
  return exitStatus.ok;
}

async function getCommand(key: string, settings: GetSettings): Promise<number> {
  const { revision, json } = settings;
  if (!json && revision === undefined) return plain.getCommand(key, settings);
  const request = { ...oneKey(key), revision };
  const options = plain.freshnessOf(settings);
  const [entry] = (await withStore(settings, ({ raw }) => raw.range(request, options))).entries;
  if (entry === undefined) return plain.notFound(key);
  if (json) await report(settings, "", entryJson(entry));
  else await plain.printValue(bufferOf(entry.value));
  return exitStatus.ok;
}

async function deleteCommand(key: string, settings: DeleteSettings): Promise<number> {
  const { prefix = false, ifRevision, json } = settings;
  if (!json && !prefix && ifRevision === undefined) return plain.deleteCommand(key, settings);
  if (prefix && key === "") {
    throw new CommandError(
      `the prefix is empty. To delete every key: echo '{"delete":{"prefix":""}}' | quorate txn`,
    );
  }
  const keyBytes = plain.parseKey(key);
  const options = { ifRevision, idempotencyKey: randomUUID() };
  const { revision, count } = await withStore(settings, (store) =>
    store.delete(prefix ? { prefix: keyBytes } : keyBytes, options),
  );
  if (count === 0 && !prefix) return plain.notFound(key);
  const text = `deleted ${keyCountText(count)} at revision ${revision}`;
  await report(settings, text, { revision, count });
  return exitStatus.ok;
}
