import type * as files from "node:fs/promises";
import { expect, test, vi } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { DirectoryTarget } from "./directory.ts";

// A mounted bucket has no hard links, changes no mode, as `copyFile` does, and ends a file at its first sync.
vi.mock("node:fs/promises", async (original) => {
  const real = await original<typeof files>();
  const refuse = (): Promise<never> =>
    Promise.reject(Object.assign(new Error("not permitted"), { code: "EPERM" }));
  const open: typeof real.open = async (path, flags) => {
    const file = await (flags === "r+" ? refuse() : real.open(path, flags));
    file.sync = file.datasync = async () => void (file.writeFile = refuse);
    return file;
  };
  return { ...real, open, link: refuse, copyFile: refuse };
});

test.each([10, 5_000_000])("a mounted bucket takes a file of %i bytes, once", async (bytes) => {
  const target = new DirectoryTarget(testProcesses().directory());
  const content = Buffer.alloc(bytes, "content");
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield* [content.subarray(0, -1), content.subarray(-1)];
  }
  expect(await target.create("a.snap", chunks(), bytes)).toBe(true);
  expect(await target.create("a.snap", chunks(), bytes)).toBe(false);
  expect(content.equals(await target.read("a.snap", 0, bytes))).toBe(true);
});
