import { RaftError } from "@quorate/core";
import { decodeJson, decodeUtf8, encodeUtf8, objectOf, text, whole } from "@quorate/wire";
import type { CopyQuestion } from "../api/overview.ts";

const questionBytesMax = 4096;

const question = objectOf<CopyQuestion>({
  group: text,
  run: text,
  fromMs: whole,
  eventCount: whole,
});

/** The UTF-8 of `value` as JSON. */
export function jsonOf(value: object): Uint8Array {
  return encodeUtf8(JSON.stringify(value), Infinity);
}

/** Decodes a request of the kind `overview` that is not empty. Throws `malformed`. */
export function decodeCopyQuestion(bytes: Uint8Array): CopyQuestion {
  if (bytes.length > questionBytesMax) refuse();
  return decodeJson(decodeUtf8(bytes), "the question", question, refuse);
}

function refuse(): never {
  throw new RaftError("malformed", "this is no question about a copy");
}
