import type { Bytes, ByteString } from "@quorate/store";
import { bucketFlag, checksumOf, headBytes, magic, metaAt, pageKinds, version } from "./layout.ts";

/** A key with its value. */
export interface Item {
  readonly key: ByteString;
  /** In parts, which are copied only into the file. */
  readonly value: readonly Bytes[];
}

/** What is to be a bucket. */
export interface BucketSource {
  readonly name: ByteString;
  /**
   * Returns the bucket's items in the order of their keys, some at a time. Each call must give the
   * same items.
   */
  items(): AsyncIterable<readonly Item[]> | Iterable<readonly Item[]>;
}

/** A file of known length whose chunks are produced as they are read. */
export interface PlannedFile {
  readonly bytes: number;
  chunks(): AsyncIterable<Uint8Array>;
}

/** An element of a branch. */
interface Child {
  readonly key: ByteString;
  readonly id: number;
}

/** A page with its overflow, before it is written. */
type Node = { readonly id: number; readonly pageCount: number } & (
  | { readonly kind: "leaf"; readonly elements: readonly Item[]; readonly flags: number }
  | { readonly kind: "branch"; readonly elements: readonly Child[] }
);

const pageBytes = 4096;
const freeListId = 2;
/** The size at which a chunk is handed out, in bytes. */
const chunkBytes = 256 * 1024;

/**
 * Lays out a file with `buckets`, which are in the order of their names. They are walked twice, since the
 * first page says where the last one is. Besides a chunk, only the first key of each leaf is in memory.
 */
export async function planFile(buckets: readonly BucketSource[]): Promise<PlannedFile> {
  let root = { id: 0, pageCount: 0 };
  for await (const node of new Layout().file(buckets)) root = node;
  const pageCount = root.id + root.pageCount;
  return {
    bytes: pageCount * pageBytes,
    async *chunks() {
      let pages = [metaPage(0, root.id, pageCount), metaPage(1, root.id, pageCount)];
      pages.push(newPage(freeListId, pageKinds.freeList));
      let bytes = 0;
      for await (const node of new Layout().file(buckets)) {
        if (bytes >= chunkBytes) {
          yield Buffer.concat(pages);
          [pages, bytes] = [[], 0];
        }
        pages.push(pageOf(node));
        bytes += node.pageCount * pageBytes;
      }
      yield Buffer.concat(pages);
    },
  };
}

/** How long a value is. */
export function lengthOf(value: readonly Bytes[]): number {
  let length = 0;
  for (const part of value) length += part.length;
  return length;
}

/** Copies the key and the value of `item` to `offset` in `target`. Returns where they end. */
export function copyItem({ key, value }: Item, target: Buffer, offset: number): number {
  let end = offset + target.write(key, offset, "latin1");
  for (const part of value) {
    if (typeof part === "string") target.write(part, end, "latin1");
    else target.set(part, end);
    end += part.length;
  }
  return end;
}

/** Builds trees from their leaves upwards, and numbers the pages as they come: so a root comes last. */
class Layout {
  #nextId = freeListId + 1;

  async *file(buckets: readonly BucketSource[]): AsyncGenerator<Node, undefined> {
    const heads: Item[] = [];
    for (const bucket of buckets) {
      const head = Buffer.alloc(headBytes);
      head.writeBigUInt64LE(BigInt(yield* this.#tree(bucket.items(), 0)));
      heads.push({ key: bucket.name, value: [head] });
    }
    yield* this.#tree([heads], bucketFlag);
  }

  /** Returns the id of the root. */
  async *#tree(
    items: ReturnType<BucketSource["items"]>,
    flags: number,
  ): AsyncGenerator<Node, number> {
    let level: Child[] = [];
    for await (const { elements, bytes } of packed(items, itemBytes)) {
      yield { kind: "leaf", elements, flags, ...this.#place(level, elements, bytes) };
    }
    while (level.length > 1) {
      const children = level;
      level = [];
      for await (const { elements, bytes } of packed([children], ({ key }) => key.length)) {
        yield { kind: "branch", elements, ...this.#place(level, elements, bytes) };
      }
    }
    return level[0]?.id ?? 0;
  }

  /** Finds pages for a node, and adds it to its `level`. */
  #place(
    level: Child[],
    elements: readonly { readonly key: ByteString }[],
    bytes: number,
  ): Pick<Node, "id" | "pageCount"> {
    const place = { id: this.#nextId, pageCount: Math.ceil(bytes / pageBytes) };
    this.#nextId += place.pageCount;
    level.push({ key: elements[0]?.key ?? "", id: place.id });
    return place;
  }
}

function itemBytes({ key, value }: Item): number {
  return key.length + lengthOf(value);
}

/**
 * Divides elements among nodes, of which there is at least one. A node is closed when the pages that it has
 * begun are full. None is left with a single element: bbolt fails when it rebalances below such a branch.
 */
async function* packed<Element>(
  source: AsyncIterable<readonly Element[]> | Iterable<readonly Element[]>,
  bytesOf: (element: Element) => number,
): AsyncGenerator<{ elements: Element[]; bytes: number }, undefined> {
  const empty = (): { elements: Element[]; bytes: number } => ({ elements: [], bytes: headBytes });
  let [full, open] = [empty(), empty()];
  for await (const some of source) {
    for (const element of some) {
      const bytes = headBytes + bytesOf(element);
      const capacity = Math.ceil(open.bytes / pageBytes) * pageBytes;
      if (open.elements.length > 1 && open.bytes + bytes > capacity) {
        if (full.elements.length > 0) yield full;
        [full, open] = [open, empty()];
      }
      open.elements.push(element);
      open.bytes += bytes;
    }
  }
  if (full.elements.length > 0 && open.elements.length > 1) {
    yield full;
    full = empty();
  }
  yield {
    elements: [...full.elements, ...open.elements],
    bytes: full.bytes + open.bytes - headBytes,
  };
}

function pageOf(node: Node): Buffer {
  const count = node.elements.length;
  const page = newPage(node.id, pageKinds[node.kind], count, node.pageCount);
  let at = headBytes;
  let offset = headBytes * (count + 1);
  if (node.kind === "leaf") {
    for (const item of node.elements) {
      page.writeUInt32LE(node.flags, at);
      page.writeUInt32LE(offset - at, at + 4);
      page.writeUInt32LE(item.key.length, at + 8);
      at = page.writeUInt32LE(lengthOf(item.value), at + 12);
      offset = copyItem(item, page, offset);
    }
  } else {
    for (const { key, id } of node.elements) {
      page.writeUInt32LE(offset - at, at);
      page.writeUInt32LE(key.length, at + 4);
      at = page.writeBigUInt64LE(BigInt(id), at + 8);
      offset += page.write(key, offset, "latin1");
    }
  }
  return page;
}

function metaPage(id: number, root: number, pageCount: number): Buffer {
  const page = newPage(id, pageKinds.meta);
  page.writeUInt32LE(magic, metaAt.magic);
  page.writeUInt32LE(version, metaAt.version);
  page.writeUInt32LE(pageBytes, metaAt.pageBytes);
  page.writeBigUInt64LE(BigInt(root), metaAt.root);
  page.writeBigUInt64LE(BigInt(freeListId), metaAt.freeList);
  page.writeBigUInt64LE(BigInt(pageCount), metaAt.pageCount);
  page.writeBigUInt64LE(BigInt(id), metaAt.transaction);
  page.writeBigUInt64LE(checksumOf(page), metaAt.checksum);
  return page;
}

function newPage(id: number, kind: number, count = 0, pageCount = 1): Buffer {
  const page = Buffer.alloc(pageCount * pageBytes);
  page.writeBigUInt64LE(BigInt(id), 0);
  page.writeUInt16LE(kind, 8);
  page.writeUInt16LE(count, 10);
  page.writeUInt32LE(pageCount - 1, 12);
  return page;
}
