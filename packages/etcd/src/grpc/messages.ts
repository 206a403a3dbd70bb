import { gunzipSync } from "node:zlib";
import { type DescMessage, fromBinary, type Message } from "@bufbuild/protobuf";
import { Code, EtcdError } from "../api/errors.ts";

/** Before each message come a flag for compression, and its length in four bytes. */
export const prefixBytes = 5;

/** Cuts the body of a call into messages. */
export class MessageReader {
  readonly #bytesMax: number;
  readonly #isGzip: boolean;
  /** The message that has arrived in part, with its prefix, and room for more of it. */
  #part: Buffer | undefined;
  /** How much of it has arrived. */
  partBytes = 0;

  constructor(bytesMax: number, isGzip: boolean) {
    this.#bytesMax = bytesMax;
    this.#isGzip = isGzip;
  }

  /** Passes on each message that `chunk` completes, until `take` returns false. Throws an `EtcdError`. */
  read(chunk: Buffer, take: (message: Buffer) => boolean): void {
    const bytes = this.#part === undefined ? chunk : this.#joined(this.#part, chunk);
    let at = 0;
    while (bytes.length - at >= prefixBytes) {
      const length = bytes.readUInt32BE(at + 1);
      if (length > this.#bytesMax) {
        const sizes = `(${length} vs. ${this.#bytesMax})`;
        throw new EtcdError(
          Code.resourceExhausted,
          `grpc: received message larger than max ${sizes}`,
        );
      }
      const end = at + prefixBytes + length;
      if (end > bytes.length) break;
      const message = bytes.subarray(at + prefixBytes, end);
      const wantsMore = take(bytes[at] === 0 ? message : this.#inflated(message, bytes[at]));
      at = wantsMore ? end : bytes.length;
    }
    this.partBytes = bytes.length - at;
    if (this.partBytes === 0) this.#part = undefined;
    // A copy, since a few bytes would keep all that was read with them.
    else if (at > 0 || this.#part === undefined) this.#part = Buffer.from(bytes.subarray(at));
  }

  #joined(part: Buffer, chunk: Buffer): Buffer {
    const length = this.partBytes + chunk.length;
    const room = length <= part.length ? part : Buffer.allocUnsafe(2 * length);
    if (room !== part) part.copy(room, 0, 0, this.partBytes);
    chunk.copy(room, this.partBytes);
    this.#part = room;
    return room.subarray(0, length);
  }

  #inflated(message: Buffer, flag: number | undefined): Buffer {
    if (flag !== 1 || !this.#isGzip) {
      throw new EtcdError(Code.internal, "grpc: a message is compressed, but not with gzip");
    }
    try {
      return gunzipSync(message, { maxOutputLength: this.#bytesMax });
    } catch (error) {
      if (!(error instanceof RangeError)) {
        throw new EtcdError(Code.internal, "grpc: failed to decompress the received message");
      }
      const text = `grpc: received message after decompression larger than max ${this.#bytesMax}`;
      throw new EtcdError(Code.resourceExhausted, text);
    }
  }
}

/** Decodes a request. Throws an `EtcdError`. */
export function decodeRequest(schema: DescMessage, bytes: Buffer): Message {
  try {
    return fromBinary(schema, bytes, { readUnknownFields: false });
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new EtcdError(Code.internal, `grpc: error unmarshalling request: ${reason}`);
  }
}
