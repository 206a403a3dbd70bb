import { RaftError } from "@quorate/core";
import { decodeUtf8, encodeUtf8 } from "@quorate/wire";
import type { CopyQuestion } from "../api/overview.ts";

const questionBytesMax = 4096;

/** The UTF-8 of `value` as JSON. */
export function jsonOf(value: object): Uint8Array {
  return encodeUtf8(JSON.stringify(value), Infinity);
}

/** Decodes a request of the kind `overview` that is not empty. Throws `malformed`. */
export function decodeCopyQuestion(bytes: Uint8Array): CopyQuestion {
  const { group, run, fromMs, eventCount } = fieldsIn(bytes);
  const isValid =
    typeof group === "string" && typeof run === "string" && isCount(fromMs) && isCount(eventCount);
  if (isValid) return { group, run, fromMs, eventCount };
  throw new RaftError("malformed", "this is no question about a copy");
}

function fieldsIn(bytes: Uint8Array): Partial<Record<keyof CopyQuestion, unknown>> {
  try {
    const value: unknown = bytes.length <= questionBytesMax && JSON.parse(decodeUtf8(bytes));
    return typeof value === "object" && value !== null ? value : {};
  } catch {
    return {};
  }
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}
