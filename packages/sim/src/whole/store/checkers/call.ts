import { RaftError } from "@quorate/core";
import { AccessError, byteStringOf, CompactedError } from "@quorate/store";
import type { Time } from "../model/reference-store.ts";
import { AccessRefusal, Refusal, type State } from "../model/state.ts";

/** When a call was made. It is checked in the moment in which it ends. */
export interface Called extends Time {
  /** How many steps the reference store had. */
  readonly place: number;
}

/** The codes with which the store answers a request, rather than failing to serve it. */
export const verdicts: ReadonlySet<string> = new Set([
  "compacted",
  "future_revision",
  "key_not_found",
  "lease_not_found",
  "lease_exists",
  "invalid_argument",
]);

/** Whether a call has ended with what the model says in `state`: a value, or a refusal. */
export function agrees(told: unknown, expected: unknown, state: State): boolean {
  if (told instanceof CompactedError && told.compactedRevision !== state.compactedRevision) {
    return false;
  }
  return textOf(told) === textOf(expected);
}

/** A text that depends neither on the order of fields nor on the form of bytes. */
export function textOf(
  value: unknown,
  isLeftOut?: (name: string, field: unknown) => boolean,
): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "nothing";
  if (value instanceof AccessError || value instanceof AccessRefusal) {
    return `${value.code} (${value.flaw})`;
  }
  if (value instanceof RaftError || value instanceof Refusal) return value.code;
  if (value instanceof Uint8Array) return JSON.stringify(byteStringOf(value));
  if (Array.isArray(value)) return `[${value.map((each) => textOf(each, isLeftOut)).join(" ")}]`;
  const fields = Object.entries(value)
    .filter(([name, field]) => field !== undefined && isLeftOut?.(name, field) !== true)
    .map(([name, field]) => `${name}=${textOf(field, isLeftOut)}`);
  return `{${fields.sort().join(" ")}}`;
}
