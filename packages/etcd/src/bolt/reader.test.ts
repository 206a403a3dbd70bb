import { expect, test } from "vitest";
import { madeByEtcd, sourceOf } from "../../test/backups.ts";
import { readBuckets } from "./reader.ts";
import { type Item, planFile } from "./writer.ts";

type Contents = Record<string, [key: string, value: string][]>;

async function write(contents: Contents): Promise<Buffer> {
  const buckets = Object.entries(contents).map(([name, pairs]) => {
    const items = pairs.map(([key, value]): Item => ({ key, value: [value] }));
    return { name, items: () => [items] };
  });
  const planned = await planFile(buckets);
  const file = Buffer.concat(await Array.fromAsync(planned.chunks()));
  expect(file.length).toBe(planned.bytes);
  return file;
}

async function read(file: Buffer): Promise<Contents> {
  const contents: Contents = {};
  for (const [name, items] of await readBuckets(sourceOf(file))) {
    const found = (await Array.fromAsync(items())).flat();
    contents[name] = found.map(({ key, value }) => [key, value.toString("latin1")]);
  }
  return contents;
}

/** Four of these keys fill a page, in leaves and in branches. */
function wide(count: number): Contents[string] {
  return Array.from({ length: count }, (_, place) => [String(place).padStart(1000, "0"), "\xff"]);
}

/** The number of elements in each branch. */
function branchesOf(file: Buffer): number[] {
  const counts: number[] = [];
  for (let at = 0; at < file.length; at += 4096 * (1 + file.readUInt32LE(at + 12))) {
    if (file.readUInt16LE(at + 8) === 1) counts.push(file.readUInt16LE(at + 10));
  }
  return counts;
}

test("readBuckets reads what etcd has written, in pages, overflows and small buckets", async () => {
  const { key = [], authUsers = [], alarm } = await read(madeByEtcd("stopped.db"));
  expect(key).toHaveLength(13);
  expect(key.filter(([, value]) => value.endsWith("7".padStart(9000, "0")))).toHaveLength(1);
  expect(authUsers.map(([name]) => name)).toEqual(["ada", "machine", "root"]);
  expect(alarm).toEqual([]);
});

test("readBuckets reads what planFile has written: empty, deep and with long values", async () => {
  const long = [0, 4000, 4096, 300_000, 1].map((bytes, place): [string, string] => [
    `key ${place}`,
    "v".repeat(bytes),
  ]);
  const contents = { deep: wide(300), empty: [], long };
  expect(await read(await write(contents))).toEqual(contents);
});

test("planFile leaves no branch with a single child", async () => {
  for (let count = 6; count < 75; count++) {
    const counts = branchesOf(await write({ keys: wide(count) }));
    expect(counts.length).toBeGreaterThan(0);
    expect(Math.min(...counts)).toBeGreaterThan(1);
  }
});

// The file has leaves in pages 3 and 4, their branch in 5, and the list of buckets in 6.
const [leaf, branch] = [3 * 4096, 5 * 4096];

test.each<[string, (file: Buffer) => unknown]>([
  ["no snapshot of etcd", (file) => file.fill(0, 0, 20)],
  ["page 0 does not match its checksum", (file) => file.writeUInt8(9, 32)],
  ["page 1 does not match its checksum", (file) => file.writeUInt8(9, 4096 + 32)],
  ["page 5 is used twice", (file) => file.writeUInt8(5, branch + 24)],
  ["page 3 is used twice", (file) => file.writeUInt8(3, branch + 40)],
  ["it has no page 7", (file) => file.writeUInt8(7, branch + 24)],
  ["it has no page 258", (file) => file.writeUInt8(255, leaf + 12)],
  ["page 2 is neither a branch nor a leaf", (file) => file.writeUInt8(2, branch + 24)],
  ["page 5 is a branch without children", (file) => file.writeUInt8(0, branch + 10)],
  ["page 3 has another number", (file) => file.fill(0, leaf, leaf + 4096)],
  ["page 3 has more elements than fit", (file) => file.writeUInt16LE(999, leaf + 10)],
  ["page 3 has a key in the wrong place", (file) => file.writeUInt16LE(3, leaf + 10)],
  ["page 3 has a key or a value that is too long", (file) => file.writeUInt8(1, leaf + 30)],
  ["page 4 has keys out of order", (file) => file.write("!", leaf + 4096 + 80)],
])("readBuckets refuses a file: %s", async (problem, damage) => {
  const file = await write({ keys: wide(8) });
  damage(file);
  await expect(read(file)).rejects.toThrow(problem);
});

test("readBuckets refuses a file that is cut short, wherever that is", async () => {
  const file = await write({ keys: wide(8) });
  await expect(read(file.subarray(0, 0))).rejects.toMatchObject({ code: "malformed" });
  for (const length of [100, 4100, 8192, file.length - 1]) {
    await expect(read(file.subarray(0, length))).rejects.toMatchObject({ code: "corrupt" });
  }
});
