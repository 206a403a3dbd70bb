import { bufferOf, keyBytesMax, valueBytesMax } from "@quorate/client/internal";
import { type LogIndex, RaftError } from "@quorate/core";

const headBytes = 14;
const endBytes = 10;

/** One key of a snapshot with its value. `name` is the key, with one character per byte. */
export interface KvRecord {
  readonly name: string;
  readonly value: Uint8Array;
  readonly modifiedIndex: LogIndex;
}

/**
 * Hands out the keys of a snapshot of format 1, from chunks that may be divided anywhere. Holds at most one
 * record and one chunk.
 */
export class SnapshotDecoder {
  /** What has not been decoded yet, in order; joined once there is enough of it. */
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  /** How many bytes are needed before anything can be decoded. */
  #needed = 1;
  #part: "version" | "records" | "over" = "version";
  #count = 0;

  /**
   * The records that `chunk` completes. Their values are copies.
   *
   * Throws `malformed` if this is not a snapshot, and `unsupported_version` if it is from a later version.
   */
  push(chunk: Uint8Array): KvRecord[] {
    this.#pieces.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#needed) return [];
    const bytes = this.#pieces.length === 1 ? bufferOf(chunk) : Buffer.concat(this.#pieces);
    const records: KvRecord[] = [];
    let offset = 0;
    for (;;) {
      const next = this.#readPart(bytes, offset, records);
      if (next === undefined) break;
      offset = next;
    }
    this.#pieces = offset === bytes.length ? [] : [bytes.subarray(offset)];
    this.#bytes = bytes.length - offset;
    return records;
  }

  /** Ends the input. Throws `malformed` unless the snapshot is complete. */
  finish(): void {
    if (this.#part !== "over") throw malformed("it is cut short");
  }

  /** Decodes the part at `offset`, and returns where it ends; undefined if it is incomplete. */
  #readPart(bytes: Buffer, offset: number, records: KvRecord[]): number | undefined {
    const left = bytes.length - offset;
    this.#needed = 1;
    if (left === 0) return undefined;
    switch (this.#part) {
      case "version":
        return this.#readVersion(bytes.readUInt8(offset), offset + 1);
      case "records":
        return this.#readRecord(bytes, offset, records);
      case "over":
        throw malformed("bytes follow its end");
    }
  }

  #readVersion(found: number, next: number): number {
    if (found > 1) {
      throw new RaftError(
        "unsupported_version",
        `the snapshot has version ${found}, this decoder reads version 1; restore it into a KvStore`,
      );
    }
    if (found < 1) throw malformed(`its version is ${found}`);
    this.#part = "records";
    return next;
  }

  #readRecord(bytes: Buffer, offset: number, records: KvRecord[]): number | undefined {
    const left = bytes.length - offset;
    if (left < 2) return this.#wait(2);
    const keyBytes = bytes.readUInt16BE(offset);
    if (keyBytes === 0) {
      if (left < endBytes) return this.#wait(endBytes);
      this.#readEnd(bytes.readBigUInt64BE(offset + 2));
      return offset + endBytes;
    }
    if (keyBytes > keyBytesMax) throw malformed(`a key has ${keyBytes} bytes`);
    if (left < headBytes) return this.#wait(headBytes);
    const valueBytes = bytes.readUInt32BE(offset + 2);
    if (valueBytes > valueBytesMax) throw malformed(`a value has ${valueBytes} bytes`);
    const modifiedIndex = Number(bytes.readBigUInt64BE(offset + 6));
    if (modifiedIndex < 1 || !Number.isSafeInteger(modifiedIndex)) {
      throw malformed(`a value was put at index ${modifiedIndex}`);
    }
    const valueOffset = offset + headBytes + keyBytes;
    const next = valueOffset + valueBytes;
    if (next > bytes.length) return this.#wait(next - offset);
    const name = bytes.toString("latin1", offset + headBytes, valueOffset);
    // Copied: a view would keep the whole chunk in memory.
    const value = new Uint8Array(bytes.subarray(valueOffset, next));
    records.push({ name, value, modifiedIndex });
    this.#count += 1;
    return next;
  }

  #readEnd(count: bigint): void {
    if (count !== BigInt(this.#count)) {
      throw malformed(`it has ${this.#count} records, but claims ${count}`);
    }
    this.#part = "over";
  }

  #wait(bytes: number): undefined {
    this.#needed = bytes;
    return undefined;
  }
}

function malformed(detail: string): RaftError {
  return new RaftError("malformed", `this is not a snapshot of a key-value store: ${detail}`);
}
