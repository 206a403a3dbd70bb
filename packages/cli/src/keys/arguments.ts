import {
  bufferOf,
  type ClientReadOptions,
  consistencies,
  type Consistency,
  keyBytesMax,
  valueBytesMax,
} from "@quorate/client/internal";
import { type KeyRange, prefixRange } from "@quorate/store";
import { type Command, Option } from "commander";
import { CommandError } from "../shell/exit-status.ts";
import { readInput } from "../shell/input.ts";
import { integer } from "../shell/options.ts";

/** How fresh a read must be. */
export interface FreshnessSettings {
  readonly local: boolean;
  readonly consistency?: Consistency;
  readonly stalenessMs?: number;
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

/** The option for reading from the history. */
export function revisionOption(): Option {
  return new Option("--revision <revision>", "read the store as it was then").argParser(
    integer(1, Number.MAX_SAFE_INTEGER),
  );
}

/** The bytes of a key. Throws `CommandError`. */
export function parseKey(text: string): Uint8Array {
  const key = Buffer.from(text);
  if (key.length >= 1 && key.length <= keyBytesMax) return key;
  throw new CommandError(`the key has ${key.length} bytes, must have 1 to ${keyBytesMax}`);
}

/** The key that was typed. Throws `CommandError`. */
export function oneKey(text: string): KeyRange {
  return { key: bufferOf(parseKey(text)).toString("latin1") };
}

/** The keys that begin with what was typed. Throws `CommandError`. */
export function keysWith(prefix: string): KeyRange {
  return prefixRange(prefix === "" ? "" : oneKey(prefix).key);
}

/** The bytes of `value`, or standard input if that is `-`. */
export async function readValue(value: string): Promise<Uint8Array> {
  return value === "-" ? readInput(value, valueBytesMax) : Buffer.from(value);
}
