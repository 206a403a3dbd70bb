import { bufferOf } from "@quorate/client/internal";
import type { Bytes, KeyValue } from "@quorate/store";
import { writeOutput } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";
import type { StoreSettings } from "./with-store.ts";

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
