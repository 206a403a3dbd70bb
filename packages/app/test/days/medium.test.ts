import { expect, test } from "vitest";
import { Medium } from "./medium.ts";
import { SparseFile } from "./sparse-file.ts";

const byte = Uint8Array.of(1);

function mediumWithFile(): [Medium, SparseFile] {
  const [medium, file] = [new Medium({ syncMs: 0, diskMBPerSecond: 1 }), new SparseFile()];
  medium.directories.set("main", new Map([["log", file]]));
  medium.write(file, 0, 8000, byte);
  medium.write(file, 40_960, 1, byte);
  return [medium, file];
}

test("a full disk takes writes only to blocks that are in use, or that have been freed", () => {
  const [medium, file] = mediumWithFile();
  medium.setFull(true);
  medium.write(file, 4000, 4192, byte);
  expect(() => medium.write(file, 8192, 1, byte)).toThrow("disk_full");
  file.truncate(8192);
  expect(medium.freeBytes()).toBe(4096);
  medium.write(file, 8192, 4096, byte);
  expect(() => medium.write(file, 12_288, 1, byte)).toThrow("disk_full");
  medium.setFull(false);
  medium.write(file, 12_288, 1, byte);
  expect(file.size).toBe(12_289);
});

test("a bad sector fails the reads that touch it, until it is written", () => {
  const [medium, file] = mediumWithFile();
  medium.badSector = { file, offset: 100 };
  expect(medium.read(file, 0, 100)).toHaveLength(100);
  expect(medium.hasFailedRead).toBe(false);
  expect(() => medium.read(file, 0, 101)).toThrow("storage_failed");
  expect(medium.hasFailedRead).toBe(true);
  medium.write(file, 100, 1, byte);
  expect(medium.read(file, 0, 101)).toHaveLength(101);
});
