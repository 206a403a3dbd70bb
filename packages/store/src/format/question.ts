import type { LeaseId } from "../model/keys.ts";
import { leaseIdFrom, readerOf } from "./reader.ts";
import { Writer } from "./writer.ts";

const kinds = [
  "format",
  "renew",
  "look",
  "note",
  "age",
  "clocks",
  "activity",
  "time",
  "overdue",
] as const;

/**
 * A question that one member asks another directly, not through the log. The answer is a list of
 * numbers.
 */
export interface Question {
  readonly kind: (typeof kinds)[number];
  readonly ids: readonly LeaseId[];
}

/** The most leases in a question. */
export const questionLeaseCountMax = 512;

/** Encodes `question`. */
export function encodeQuestion({ kind, ids }: Question): Uint8Array {
  const writer = new Writer().number(kinds.indexOf(kind));
  return writer.list(ids, (id) => writer.lease(id)).take();
}

/** Decodes a question. Throws `malformed`. */
export function decodeQuestion(bytes: Uint8Array): Question {
  const reader = readerOf(bytes);
  const kind = reader.choice(kinds);
  return { kind, ids: reader.list(() => leaseIdFrom(reader), questionLeaseCountMax) };
}

/** Encodes the answer to a `Question`, which is a list of numbers. */
export function encodeNumbers(numbers: readonly number[]): Uint8Array {
  const writer = new Writer();
  for (const number of numbers) writer.number(number);
  return writer.take();
}

/**
 * Decodes the answer to a `Question`. Throws `malformed` if the bytes are not a list of numbers.
 */
export function decodeNumbers(bytes: Uint8Array): number[] {
  const reader = readerOf(bytes);
  return reader.rest(() => reader.number());
}
