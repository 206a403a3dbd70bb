import { create, type DescMessage, fromBinary, type Message, toBinary } from "@bufbuild/protobuf";
import { Code, EtcdError } from "../api/errors.ts";
import type { Answer } from "../calls/methods.ts";
import { prefixBytes } from "./messages.ts";

/** Decodes a request. Throws an `EtcdError`. */
export function decodeRequest(schema: DescMessage, bytes: Buffer): Message {
  try {
    return fromBinary(schema, bytes, { readUnknownFields: false });
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new EtcdError(Code.internal, `grpc: error unmarshalling request: ${reason}`);
  }
}

/** Encodes an answer, with its prefix. */
export function encodeAnswer(schema: DescMessage, answer: Answer): Buffer {
  const bytes = toBinary(schema, create(schema, answer));
  const message = Buffer.allocUnsafe(prefixBytes + bytes.length);
  message[0] = 0;
  message.writeUInt32BE(bytes.length, 1);
  message.set(bytes, prefixBytes);
  return message;
}
