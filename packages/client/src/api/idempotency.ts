import type { IncomingHttpHeaders } from "node:http";
import { type LogIndex, shown } from "@quorate/core";
import { onceKeyBytesMax } from "@quorate/runtime";
import type { Idempotency } from "@quorate/store";
import { ApiError } from "./error.ts";

/** The header in which a user shows that a session is its own, while the store controls access. */
export const sealHeader = "x-quorate-session-seal";

/** The value of the header `x-quorate-session` for the write with this number. */
export function sessionHeader(session: LogIndex, sequence: number, floor: number): string {
  return `${session}.${sequence}.${floor}`;
}

/**
 * Reads the header by which a write to a key can be recognized when it is repeated:
 *
 * - `idempotency-key`: 1 to 64 visible ASCII characters, with or without quotes.
 * - `x-quorate-session`: `SESSION.SEQUENCE` or `SESSION.SEQUENCE.FLOOR`.
 * - `x-quorate-idempotency-hex`: a key of any bytes, in hexadecimal.
 *
 * Returns undefined if the request has none of them. Throws `invalid_argument` if it has several,
 * or a malformed one.
 */
export function idempotencyOf(headers: IncomingHttpHeaders): Idempotency | undefined {
  const { "idempotency-key": key, "x-quorate-session": place } = headers;
  if (key !== undefined && place !== undefined) {
    throw invalid("idempotency-key and x-quorate-session cannot be used together");
  }
  const hex = headers["x-quorate-idempotency-hex"]?.toString();
  if (hex !== undefined) {
    if ((key ?? place) !== undefined) throw invalid("only one header may identify a write");
    if (hex.length > 2 * onceKeyBytesMax || !/^([0-9a-f]{2})+$/i.test(hex)) {
      throw invalid(
        `x-quorate-idempotency-hex must be an idempotency key of 1 to ${onceKeyBytesMax} bytes`,
      );
    }
    return { kind: "once", key: Buffer.from(hex, "hex").toString("latin1") };
  }
  if (place !== undefined) return placeIn(String(place));
  if (key === undefined) return undefined;
  return { kind: "once", key: checkKey(unquoted(String(key))) };
}

/** Returns the key unchanged. Throws `invalid_argument` unless it is 1 to 64 visible ASCII characters. */
export function checkKey(key: string): string {
  if (key.length <= onceKeyBytesMax && /^[\x21-\x7e]+$/.test(key)) return key;
  throw invalid(`an idempotency key must be 1 to ${onceKeyBytesMax} visible ASCII characters`);
}

/** The contents of a string in quotes, as a structured field has it (RFC 9651, 3.3.3); others unchanged. */
function unquoted(text: string): string {
  const [, inner] = /^"((?:[^"\\]|\\["\\])*)"$/.exec(text) ?? [];
  return inner?.replaceAll(/\\(.)/g, "$1") ?? text;
}

function placeIn(text: string): Idempotency {
  const isPlace = /^\d{1,15}\.\d{1,15}(\.\d{1,15})?$/.test(text);
  const [session = 0, sequence = 0, floor = 1] = isPlace ? text.split(".").map(Number) : [];
  const isSound = session >= 1 && floor >= 1 && floor <= sequence;
  if (isSound && Math.max(session, sequence) < 2 ** 48) {
    return { kind: "command", session, sequence, floor };
  }
  throw invalid(
    `x-quorate-session is ${shown(text)}, must be SESSION.SEQUENCE or SESSION.SEQUENCE.FLOOR`,
  );
}

function invalid(message: string): ApiError {
  return new ApiError("invalid_argument", message);
}
