import { RaftError } from "@quorate/core";
import type { ByteString } from "@quorate/store";
import { bucketFlag, checksumOf, headBytes, magic, metaAt, pageKinds, version } from "./layout.ts";

/** A file that is open for reading. */
export interface Source {
  readonly bytes: number;
  /** Reads `length` bytes at `offset`. Returns fewer bytes only at the end of the file. */
  read(offset: number, length: number): Promise<Buffer>;
}

/** A key with its value, which shares the memory of its page. */
export interface FoundItem {
  readonly key: ByteString;
  readonly value: Buffer;
  readonly isBucket: boolean;
}

/** The buckets of a file by their names. Each gives its items in order, a leaf at a time. */
export type Buckets = ReadonlyMap<ByteString, () => AsyncIterable<readonly FoundItem[]>>;

interface Meta {
  readonly pageBytes: number;
  readonly pageCount: number;
  readonly root: number;
  readonly transaction: bigint;
}

/** A branch has two children or more, so no file is large enough for a deeper tree. */
const depthMax = 64;
/** The longest key that bbolt takes. */
const keyBytesMax = 32_768;

/** The error for a file that cannot be what was written. */
export function damaged(problem: string): RaftError {
  return new RaftError("corrupt", `it is damaged: ${problem}`);
}

/**
 * Finds the buckets of a file. This, and walking them, rejects with `malformed` for another kind of file,
 * `unsupported_version` or `corrupt`. The format has no checksums for keys and values.
 */
export async function readBuckets(source: Source): Promise<Buckets> {
  const first = readMeta(await source.read(0, metaAt.end), 0);
  // bbolt would make do with one of them, but that may be the older one.
  const second = readMeta(await source.read(first.pageBytes, metaAt.end), 1);
  if (second.pageBytes !== first.pageBytes) throw damaged("it has two sizes of pages");
  const meta = second.transaction > first.transaction ? second : first;
  const bytes = meta.pageCount * meta.pageBytes;
  if (source.bytes < bytes) throw damaged(`it is cut short, at ${source.bytes} of ${bytes} bytes`);
  const buckets = new Map<ByteString, () => AsyncIterable<readonly FoundItem[]>>();
  for await (const some of new Walk(source, meta).below(meta.root)) {
    for (const { key, value, isBucket } of some) {
      if (!isBucket || value.length < headBytes) throw damaged("a bucket has no head");
      buckets.set(key, () => new Walk(source, meta).bucket(value));
    }
  }
  return buckets;
}

function readMeta(page: Buffer, id: number): Meta {
  if (page.length < metaAt.end || page.readUInt32LE(metaAt.magic) !== magic) {
    if (id > 0) throw damaged("its second page is missing");
    throw new RaftError(
      "malformed",
      "it is no snapshot of etcd: make one with etcdctl snapshot save",
    );
  }
  if (page.readBigUInt64LE(metaAt.checksum) !== checksumOf(page)) {
    throw damaged(`page ${id} does not match its checksum`);
  }
  const found = page.readUInt32LE(metaAt.version);
  if (found !== version) {
    const reason = `it has version ${found} of bbolt's format, and this program reads version ${version}`;
    throw new RaftError("unsupported_version", reason);
  }
  const pageBytes = page.readUInt32LE(metaAt.pageBytes);
  if (pageBytes < metaAt.end) throw damaged(`its pages have ${pageBytes} bytes`);
  return {
    pageBytes,
    pageCount: Number(page.readBigUInt64LE(metaAt.pageCount)),
    root: Number(page.readBigUInt64LE(metaAt.root)),
    transaction: page.readBigUInt64LE(metaAt.transaction),
  };
}

/** One way through a tree. It takes no page and no byte twice, so its effort is bounded by the file. */
class Walk {
  readonly #source: Source;
  readonly #meta: Meta;
  /** For each page, whether it was visited. */
  readonly #seen: Uint8Array;
  #lastKey: ByteString = "";

  constructor(source: Source, meta: Meta) {
    this.#source = source;
    this.#meta = meta;
    this.#seen = new Uint8Array(meta.pageCount);
  }

  async *bucket(head: Buffer): AsyncGenerator<readonly FoundItem[], undefined> {
    const root = Number(head.readBigUInt64LE(0));
    if (root === 0) yield this.#leaf(head.subarray(headBytes), "a small bucket");
    else yield* this.below(root);
  }

  async *below(id: number, depth = 0): AsyncGenerator<readonly FoundItem[], undefined> {
    if (depth > depthMax) throw damaged(`page ${id} is too deep in its tree`);
    const page = await this.#page(id);
    if (page.readUInt16LE(8) !== pageKinds.branch) {
      yield this.#leaf(page, `page ${id}`);
      return;
    }
    const end = endOfElements(page, `page ${id}`);
    if (end === headBytes) throw damaged(`page ${id} is a branch without children`);
    for (let at = headBytes; at < end; at += headBytes) {
      yield* this.below(Number(page.readBigUInt64LE(at + 8)), depth + 1);
    }
  }

  async #page(id: number): Promise<Buffer> {
    const first = await this.#pages(id, 1);
    if (first.readBigUInt64LE(0) !== BigInt(id)) throw damaged(`page ${id} has another number`);
    const overflow = first.readUInt32LE(12);
    return overflow === 0 ? first : Buffer.concat([first, await this.#pages(id + 1, overflow)]);
  }

  async #pages(id: number, count: number): Promise<Buffer> {
    const { pageBytes, pageCount } = this.#meta;
    if (id < 2 || id + count > pageCount) {
      throw damaged(`it has no page ${id + count - 1} for keys`);
    }
    const seen = this.#seen.subarray(id, id + count);
    if (seen.includes(1)) throw damaged(`page ${id + seen.indexOf(1)} is used twice`);
    seen.fill(1);
    const bytes = await this.#source.read(id * pageBytes, count * pageBytes);
    if (bytes.length < count * pageBytes) throw damaged(`it is cut short, at page ${id}`);
    return bytes;
  }

  #leaf(page: Buffer, name: string): FoundItem[] {
    if (page.length < headBytes || page.readUInt16LE(8) !== pageKinds.leaf) {
      throw damaged(`${name} is neither a branch nor a leaf`);
    }
    const items: FoundItem[] = [];
    const elementsEnd = endOfElements(page, name);
    // Each key follows the value before it, and the first one the elements: so a wrong count shows.
    for (let at = headBytes, end = elementsEnd; at < elementsEnd; at += headBytes) {
      const start = at + page.readUInt32LE(at + 4);
      if (start !== end) throw damaged(`${name} has a key in the wrong place`);
      const middle = start + page.readUInt32LE(at + 8);
      end = middle + page.readUInt32LE(at + 12);
      if (end > page.length || middle - start > keyBytesMax) {
        throw damaged(`${name} has a key or a value that is too long`);
      }
      const key = page.toString("latin1", start, middle);
      if (key <= this.#lastKey) throw damaged(`${name} has keys out of order`);
      this.#lastKey = key;
      const isBucket = (page.readUInt32LE(at) & bucketFlag) !== 0;
      items.push({ key, value: page.subarray(middle, end), isBucket });
    }
    return items;
  }
}

function endOfElements(page: Buffer, name: string): number {
  const end = headBytes * (1 + page.readUInt16LE(10));
  if (end > page.length) throw damaged(`${name} has more elements than fit`);
  return end;
}
