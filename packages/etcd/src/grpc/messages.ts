import { gunzipSync } from "node:zlib";
import {
  type DescField,
  type DescMessage,
  fromBinary,
  type Message,
  ScalarType,
} from "@bufbuild/protobuf";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";
import { isError, messageOf } from "@quorate/core";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import { fieldCountMax } from "../calls/methods.ts";

/** Before each message come a flag for compression, and its length in four bytes. */
export const prefixBytes = 5;
/** What a decoded field counts besides its bytes. */
const fieldOverheadBytes = 128;

/** Cuts the body of a call into messages. */
export class MessageReader {
  readonly #bytesMax: number;
  readonly #isGzip: boolean;
  /** The message that has arrived in part, with its prefix, and space for more of it. */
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
    const buffer = length <= part.length ? part : Buffer.allocUnsafe(2 * length);
    if (buffer !== part) part.copy(buffer, 0, 0, this.partBytes);
    chunk.copy(buffer, this.partBytes);
    this.#part = buffer;
    return buffer.subarray(0, length);
  }

  #inflated(message: Buffer, flag: number | undefined): Buffer {
    if (flag !== 1 || !this.#isGzip) {
      throw new EtcdError(Code.internal, "grpc: a message is compressed, but not with gzip");
    }
    try {
      return gunzipSync(message, { maxOutputLength: this.#bytesMax });
    } catch (error) {
      if (!isError(error) || error.name !== "RangeError") {
        throw new EtcdError(Code.internal, "grpc: failed to decompress the received message");
      }
      const text = `grpc: received message after decompression larger than max ${this.#bytesMax}`;
      throw new EtcdError(Code.resourceExhausted, text);
    }
  }
}

/** Decodes a request, and tells about how much memory it takes. Throws an `EtcdError`. */
export function decodeRequest(
  schema: DescMessage,
  bytes: Uint8Array,
): { readonly request: Message; readonly memoryBytes: number } {
  try {
    const fieldCount = countFields(schema, new BinaryReader(bytes), bytes.length, 0);
    const request = fromBinary(schema, bytes, { readUnknownFields: false });
    return { request, memoryBytes: bytes.length + fieldCount * fieldOverheadBytes };
  } catch (error) {
    if (error instanceof EtcdError) throw error;
    throw new EtcdError(Code.internal, `grpc: error unmarshalling request: ${messageOf(error)}`);
  }
}

/**
 * Adds the fields before `end` to `count`. The library goes by the schema alone, so it would find others
 * wherever the wire says something else.
 */
function countFields(
  schema: DescMessage,
  reader: BinaryReader,
  end: number,
  count: number,
): number {
  while (reader.pos < end && count <= fieldCountMax) {
    const [number, type] = reader.tag();
    const field = schema.fields.find((each) => each.number === number);
    if (!fits(field, type)) throw new Error(`field ${number} has the wrong wire type`);
    count += 1;
    if (field?.message === undefined) {
      const { length } = reader.skip(type, number);
      if (field?.fieldKind === "list" && !hasLength(field)) count += length;
    } else {
      const length = reader.uint32();
      count = countFields(field.message, reader, reader.pos + length, count);
    }
  }
  if (count > fieldCountMax) throw etcdError("tooManyOperations");
  if (reader.pos > end) throw new Error("a field is longer than its message");
  return count;
}

/** Whether `field`, which may be unknown, can come as `type`. A list of numbers may be packed. */
function fits(field: DescField | undefined, type: WireType): boolean {
  if (field === undefined) return type !== WireType.StartGroup;
  if (type === WireType.Varint) return !hasLength(field);
  return type === WireType.LengthDelimited && (hasLength(field) || field.fieldKind === "list");
}

/** Whether each value of `field` comes with its length. All other fields of etcd are whole numbers. */
export function hasLength({ message, scalar }: DescField): boolean {
  return message !== undefined || scalar === ScalarType.BYTES || scalar === ScalarType.STRING;
}
