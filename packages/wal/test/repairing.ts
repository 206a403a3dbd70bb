import { type Entry, RaftError } from "@quorate/core";
import { expect } from "vitest";
import { findDamage, type MissingEntries } from "../src/internal.ts";
import { entryAt, type Harness, walOptions } from "./harness.ts";

/** The entries that another log of the group would give, if it holds the same as `harness` should. */
export function given(
  harness: Harness,
  { first, last, lastTerm }: MissingEntries,
): Entry[] | undefined {
  const entries: Entry[] = [];
  for (const text of harness.durable.entries.slice(first - 1, last)) {
    const [id = "", kind, length] = text.split(" ", 3);
    if (kind === "snapshot") return undefined;
    const [term = 0, index = 0] = id.split("/").map(Number);
    entries.push(entryAt(term, index, Number(length)));
  }
  if (entries.length !== last - first + 1) return undefined;
  return lastTerm === 0 || entries.at(-1)?.term === lastTerm ? entries : undefined;
}

/** What became of a log that was damaged: it opens as it is, or was repaired, or is refused. */
export type Outcome = "held" | "repaired" | "refused";

/** Repairs the log as often as it must be, with what another log gives, until it opens or is refused. */
export async function repair(harness: Harness): Promise<Outcome> {
  let outcome: Outcome = "held";
  for (let round = 0; round < 20; round++) {
    try {
      await harness.fork(harness.disk.afterKill()).look();
      return outcome;
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== "corrupt") throw error;
    }
    const found = await findDamage(harness.disk, walOptions.identity);
    if (found === undefined) return "refused";
    expect(found.incarnation).toEqual(walOptions.incarnation);
    let isRepaired = false;
    for (const { missing, mend } of found.ways) {
      const entries = missing === undefined ? [] : given(harness, missing);
      isRepaired ||= entries !== undefined && (await mend(entries));
    }
    if (!isRepaired) return "refused";
    outcome = "repaired";
  }
  throw new Error("repairing does not end");
}

/** `bytes` with one bit turned over. */
export function flipped(bytes: Uint8Array, bit: number): Uint8Array {
  const copy = bytes.slice();
  copy[bit >> 3] = (copy[bit >> 3] ?? 0) ^ (1 << (bit & 7));
  return copy;
}
