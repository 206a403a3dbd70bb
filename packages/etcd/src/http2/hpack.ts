// The compression of headers, by RFC 7541.
import { decodeHuffman } from "./huffman.ts";
import { ConnectionError, Reason } from "./protocol.ts";

/** The first value of each header. */
export type HeaderValues = Record<string, string | undefined>;

/** The most bytes in the headers of a request, compressed or not. */
export const headerBytesMax: number = 64 * 1024;

interface Field {
  readonly name: string;
  readonly value: string;
  /** Whether a request may have it. */
  readonly isSound: boolean;
  readonly isPseudo: boolean;
  /** What it counts towards the table, and towards `headerBytesMax`. */
  readonly bytes: number;
}

const tableBytesMax = 4096;
/** What a field counts besides its name and its value. */
const fieldOverheadBytes = 32;

const soundName = /^(?::(?:authority|method|path|scheme)|[!#-'*+.^-z|~\d-]+)$/;
const namesOfHttp1 = /^(?:connection|keep-alive|proxy-connection|transfer-encoding|upgrade)$/;

/** The fields that both sides know from the start (appendix A). */
const staticTable = `:authority|:method=GET|:method=POST|:path=/|:path=/index.html|:scheme=http
:scheme=https|:status=200|:status=204|:status=206|:status=304|:status=400|:status=404|:status=500
accept-charset|accept-encoding=gzip, deflate|accept-language|accept-ranges|accept
access-control-allow-origin|age|allow|authorization|cache-control|content-disposition
content-encoding|content-language|content-length|content-location|content-range|content-type|cookie
date|etag|expect|expires|from|host|if-match|if-modified-since|if-none-match|if-range
if-unmodified-since|last-modified|link|location|max-forwards|proxy-authenticate|proxy-authorization
range|referer|refresh|retry-after|server|set-cookie|strict-transport-security|transfer-encoding
user-agent|vary|via|www-authenticate`
  .split(/[|\n]/)
  .map((entry) => {
    const [name = "", value = ""] = entry.split("=");
    return fieldOf(name, value);
  });

/** Decodes the headers of one connection. All of them must pass through it, in order. */
export class HeaderDecoder {
  /** The newest comes last. */
  readonly #table: Field[] = [];
  #tableBytes = 0;
  #capacity = tableBytesMax;
  #block: Buffer = Buffer.alloc(0);
  #at = 0;

  /** The headers in `block`; undefined if no request may have them. Throws a `ConnectionError`. */
  decode(block: Buffer): HeaderValues | undefined {
    this.#block = block;
    this.#at = 0;
    while (((block[this.#at] ?? 0) & 0xe0) === 0x20) this.#resize(this.#integer(5));
    const headers: HeaderValues = {};
    let bytes = 0;
    let isSound = true;
    let hasPlain = false;
    while (this.#at < block.length) {
      const field = this.#field();
      const { name } = field;
      bytes += field.bytes;
      if (bytes > headerBytesMax) {
        throw new ConnectionError(Reason.calm, "the headers are too large");
      }
      const isNew = headers[name] === undefined;
      if (!field.isPseudo) hasPlain = true;
      else if (hasPlain || !isNew) isSound = false;
      if (!isNew && name === "content-length") isSound = false;
      isSound &&= field.isSound;
      // What every object has, such as `__proto__`, is never new.
      if (isNew) headers[name] = field.value;
    }
    return isSound ? headers : undefined;
  }

  #field(): Field {
    const first = this.#block[this.#at] ?? 0;
    if (first >= 0x80) return this.#lookUp(this.#integer(7));
    const isKept = first >= 0x40;
    if (!isKept && first >= 0x20) throw malformed("the size of the table changes amid headers");
    const index = this.#integer(isKept ? 6 : 4);
    const named = index === 0 ? undefined : this.#lookUp(index);
    const field = fieldOf(named?.name ?? this.#text(), this.#text(), named?.isSound);
    if (isKept) {
      this.#table.push(field);
      this.#tableBytes += field.bytes;
      this.#resize(this.#capacity);
    }
    return field;
  }

  #lookUp(index: number): Field {
    const field =
      index <= staticTable.length
        ? staticTable[index - 1]
        : this.#table[this.#table.length + staticTable.length - index];
    if (field === undefined) throw malformed(`there is no header ${index}`);
    return field;
  }

  #resize(capacity: number): void {
    if (capacity > tableBytesMax) throw malformed("the table of headers is too large");
    this.#capacity = capacity;
    for (let oldest; this.#tableBytes > capacity && (oldest = this.#table.shift());) {
      this.#tableBytes -= oldest.bytes;
    }
  }

  /** A number that begins in the lowest `bitCount` bits of the next byte. */
  #integer(bitCount: number): number {
    const mask = (1 << bitCount) - 1;
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      const byte = this.#byte();
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed("a number in the headers is too large");
  }

  #text(): string {
    const isCoded = (this.#block[this.#at] ?? 0) >= 0x80;
    const length = this.#integer(7);
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#block.length) throw malformed("the headers are cut short");
    return isCoded
      ? decodeHuffman(this.#block, start, this.#at)
      : this.#block.toString("latin1", start, this.#at);
  }

  #byte(): number {
    const byte = this.#block[this.#at++];
    if (byte === undefined) throw malformed("the headers are cut short");
    return byte;
  }
}

/** Encodes headers without a table that changes, so the result serves any connection at any time. */
export function encodeHeaders(headers: Readonly<Record<string, string>>): Buffer {
  const fields = Object.entries(headers).map(([name, value]) => {
    const index = staticTable.findIndex((field) => field.name === name && field.value === value);
    return index < 0 ? `\0${counted(name)}${counted(value)}` : String.fromCharCode(0x81 + index);
  });
  return Buffer.from(fields.join(""), "latin1");
}

function counted(text: string): string {
  if (text.length < 0x7f) return String.fromCharCode(text.length) + text;
  const codes = [0x7f];
  let rest = text.length - 0x7f;
  for (; rest >= 0x80; rest >>>= 7) codes.push(0x80 | (rest & 0x7f));
  return String.fromCharCode(...codes, rest) + text;
}

function fieldOf(name: string, value: string, hasSoundName = false): Field {
  const isSound =
    (hasSoundName || (soundName.test(name) && !namesOfHttp1.test(name))) &&
    !value.includes("\0") &&
    !/[\r\n]/.test(value) &&
    (name !== "te" || value === "trailers") &&
    (name !== "content-length" || /^\d{1,15}$/.test(value));
  const bytes = name.length + value.length + fieldOverheadBytes;
  return { name, value, isSound, isPseudo: name.startsWith(":"), bytes };
}

function malformed(message: string): ConnectionError {
  return new ConnectionError(Reason.compression, message);
}
