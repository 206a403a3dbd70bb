import { randomUUID } from "node:crypto";
import { Client, type ClientOptions } from "@quorate/client";
import {
  type ClientReadOptions,
  consistencies,
  type Consistency,
  keyBytesMax,
  timeoutMsMax,
  valueBytesMax,
} from "@quorate/client/internal";
import { type Command, Option } from "commander";
import { type CredentialSettings, readCredentials } from "../shell/credentials.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { addClientOptions, type ClientTimeout, integer } from "../shell/options.ts";
import { writeOutput } from "../shell/output.ts";
import { printableLines } from "../shell/printable.ts";

/** The settings of every command that talks to servers. */
export interface ClientSettings extends CredentialSettings {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
}

/** How fresh a read must be. */
export interface FreshnessSettings {
  readonly local: boolean;
  readonly consistency?: Consistency;
  readonly stalenessMs?: number;
}

/** The settings of a plain `get`. */
export interface GetSettings extends ClientSettings, FreshnessSettings {
  readonly atLeast?: number;
}

/** The default and the maximum timeout of a call, in milliseconds. */
export const callTimeoutMs: ClientTimeout = { usual: 10_000, most: timeoutMsMax };

/** Adds the plain commands for single keys, which need no revisions, and returns them. */
export function addKeyValueCommands(
  program: Command,
  done: Done,
): Record<"put" | "get" | "remove", Command> {
  const put = addClientOptions(program.command("put <key> <value>"), callTimeoutMs)
    .description("store a value; - reads it from standard input")
    .action(async (key: string, value: string, settings: ClientSettings) =>
      done(await putCommand(key, value, settings)),
    );
  const get = addFreshness(addClientOptions(program.command("get <key>"), callTimeoutMs))
    .description("print a value")
    .option(
      "--at-least <index>",
      "reflect at least the write or read that returned this index",
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .action(async (key: string, settings: GetSettings) => done(await getCommand(key, settings)));
  const remove = addClientOptions(program.command("delete <key>"), callTimeoutMs)
    .description("remove a value")
    .action(async (key: string, settings: ClientSettings) =>
      done(await deleteCommand(key, settings)),
    );
  return { put, get, remove };
}

/** Adds the options for `FreshnessSettings`. */
export function addFreshness(command: Command): Command {
  return command
    .addOption(
      new Option(
        "--consistency <kind>",
        "consistency of the read; linearizable by default",
      ).choices(consistencies),
    )
    .addOption(
      new Option("--local", "ask a single node: fast, works without a majority, may be stale")
        .default(false)
        .conflicts("consistency"),
    )
    .option(
      "--staleness-ms <ms>",
      "maximum staleness of a local read",
      integer(0, Number.MAX_SAFE_INTEGER),
    );
}

/** Puts `value`, or standard input if that is `-`, at `key`. */
export async function putCommand(
  key: string,
  value: string,
  settings: ClientSettings,
): Promise<number> {
  const keyBytes = parseKey(key);
  const valueBytes = await readValue(value);
  const { index } = await withClient(settings, (client) =>
    client.put(keyBytes, valueBytes, { idempotencyKey: randomUUID() }),
  );
  process.stdout.write(`stored at index ${index}\n`);
  return exitStatus.ok;
}

/** Prints the value of `key`. */
export async function getCommand(key: string, settings: GetSettings): Promise<number> {
  const keyBytes = parseKey(key);
  const options = { ...freshnessOf(settings), atLeast: settings.atLeast };
  const { value } = await withClient(settings, (client) => client.get(keyBytes, options));
  if (value === undefined) return notFound(key);
  await printValue(value);
  return exitStatus.ok;
}

/** Prints exactly the bytes of `value`; on a terminal, something that it can show, and a line end. */
export async function printValue(value: Uint8Array): Promise<void> {
  await writeOutput(process.stdout.isTTY ? `${printableLines(Buffer.from(value))}\n` : value);
}

/** The options of a read. Throws `CommandError`. */
export function freshnessOf(
  settings: FreshnessSettings,
): Pick<ClientReadOptions, "consistency" | "stalenessMsMax"> {
  const { local, stalenessMs } = settings;
  // Limiting the age of a read only makes sense for a local one.
  const isLocal = local || stalenessMs !== undefined;
  const consistency = settings.consistency ?? (isLocal ? "local" : undefined);
  if (stalenessMs !== undefined && consistency !== "local") {
    throw new CommandError("--staleness-ms works with local reads only");
  }
  return { consistency, stalenessMsMax: stalenessMs };
}

/** Removes `key`. */
export async function deleteCommand(key: string, settings: ClientSettings): Promise<number> {
  const keyBytes = parseKey(key);
  const written = await withClient(settings, (client) =>
    client.delete(keyBytes, { idempotencyKey: randomUUID() }),
  );
  if (written === undefined) return notFound(key);
  process.stdout.write(`deleted at index ${written.index}\n`);
  return exitStatus.ok;
}

/**
 * Calls `call` with a client, which is closed afterwards. Tells the user while no node can serve the call.
 */
export async function withClient<T>(
  settings: ClientSettings,
  call: (client: Client) => Promise<T>,
): Promise<T> {
  const client = new Client(clientOptionsOf(settings));
  try {
    return await call(client);
  } finally {
    client.close();
  }
}

/** How to reach the servers. Throws `CommandError`. */
export function clientOptionsOf(settings: ClientSettings): ClientOptions {
  const { endpoints, timeoutMs } = settings;
  return { ...readCredentials(settings), endpoints, timeoutMs, onRetry: sayRetry };
}

/** Tells the user why nothing has happened yet, and how long that may last. */
function sayRetry(reason: string, leftMs: number): void {
  const seconds = Math.ceil(leftMs / 1000);
  process.stderr.write(`quorate: ${reason}; trying again for up to ${seconds} s\n`);
}

/** The bytes of a key. Throws `CommandError`. */
export function parseKey(text: string): Uint8Array {
  const key = Buffer.from(text);
  if (key.length >= 1 && key.length <= keyBytesMax) return key;
  throw new CommandError(`the key has ${key.length} bytes, must have 1 to ${keyBytesMax}`);
}

/** The bytes of `value`, or standard input if that is `-`. */
export function readValue(value: string): Promise<Uint8Array> {
  return readAll(value === "-" ? process.stdin : [Buffer.from(value)], "the value", valueBytesMax);
}

/** All of `input`, which holds `what`. Throws `CommandError` as soon as it is too long. */
export async function readAll(
  input: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  what: string,
  bytesMax: number,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new CommandError(`${what} has more than ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Says that `key` has no value, and returns the exit status for that. */
export function notFound(key: string): number {
  process.stderr.write(`quorate: ${key}: not found\n`);
  return exitStatus.notFound;
}
