import { bufferOf } from "@quorate/client/internal";
import { type Bytes, type KeyRange, type KeyValue, prefixRange } from "@quorate/store";
import { parseKey } from "../group/key-value-commands.ts";
import { writeOutput } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";
import type { StoreSettings } from "./with-store.ts";

/** The key that was typed. Throws `CommandError`. */
export function oneKey(text: string): KeyRange {
  return { key: bufferOf(parseKey(text)).toString("latin1") };
}

/** The keys that begin with what was typed. Throws `CommandError`. */
export function keysWith(prefix: string): KeyRange {
  return prefixRange(prefix === "" ? "" : oneKey(prefix).key);
}

/** Fields with tabs between them. No field contains one. */
export function lineOf(...fields: readonly Bytes[]): string {
  return fields.map((field) => printable(bufferOf(field))).join("\t");
}

/** A key and its value. */
export function entryLine({ key, value }: KeyValue): string {
  return lineOf(key, value);
}

/** `1 key`, `2 keys`. */
export function keyCountText(count: number): string {
  return count === 1 ? "1 key" : `${count} keys`;
}

/** Prints the outcome of a command, in the form that was asked for. */
export async function report(settings: StoreSettings, text: string, json: object): Promise<void> {
  await writeOutput(`${settings.json ? printableJson(json) : text}\n`);
}
