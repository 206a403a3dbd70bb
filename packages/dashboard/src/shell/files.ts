import { decodeText, shown } from "@quorate/core";
import type { Origin } from "../runs/run.ts";
import { packed } from "./packing.ts";

/** The largest file that is opened, in bytes. */
export const fileBytesMax: number = 512 * 1024 * 1024;
/** The most letters of a scenario that are put into an address: other programs cut longer links. */
const lettersMax = 32_000;

/** What a file stands for: the parameters of an address if it fits into one, or else the run itself. */
export type Opened = URLSearchParams | Origin;

/**
 * Finds out what a file is: a flight record, a scenario, or a text that names a seed. Rejects with a
 * `RangeError` if it is none of these.
 *
 * A flight record shows one member, and its step N is the state that `quorate replay --at N` prints. A run
 * of the core shows all nodes and messages, and can be changed. A run of whole replicas shows their states,
 * their Raft messages and the faults. The page runs a seed with its own copy of the simulator, so it must be
 * of the version that has failed.
 */
export async function opened(file: Blob): Promise<Opened> {
  if (file.size > fileBytesMax) {
    throw new RangeError(`the file has more than ${fileBytesMax} bytes`);
  }
  const bytes = new Uint8Array(await file.arrayBuffer());
  if (String.fromCharCode(...bytes.subarray(0, 7)) === "QFLIGHT") return { kind: "flight", bytes };
  const text = decodeText(bytes);
  if (/^[ \t]*(level|node|expect)[ \t]/m.test(text) && !/^seed \d+:/m.test(text)) {
    const scenario = await packed(text);
    return scenario.length > lettersMax
      ? { kind: "scenario", text }
      : new URLSearchParams({ scenario });
  }
  const seed = seedIn(text);
  if (seed !== undefined) return seed;
  throw new RangeError(
    "this is no flight record (quorate flight-record makes one), " +
      "no scenario of quorate sim, and names no seed",
  );
}

/** The last seed in a command line, a report or a list of failures of `quorate sim`; or a number alone. */
function seedIn(text: string): URLSearchParams | undefined {
  const lines = text.trim().split("\n");
  const valueIn = (line: string, name: string): string | undefined =>
    new RegExp(`(?:--${name}[ =]|${shown(name)}: ?"?)(\\w+)`).exec(line)?.[1];
  const line = lines.findLast((each) => valueIn(each, "seed") !== undefined) ?? "";
  const seed = valueIn(line, "seed") ?? /^(?:seed )?(\d+)(?::|$)/.exec(text.trim())?.[1];
  if (seed === undefined) return undefined;
  const service = valueIn(line, "service");
  return new URLSearchParams({
    seed,
    level: valueIn(line, "level") ?? "core",
    ...(service && { service }),
  });
}
