import { expect, onTestFinished, test, vi } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { poolCalls } from "../disk/file-calls.ts";
import { DirectoryTarget } from "./directory.ts";

/** A mounted bucket has no hard links, opens no file for changes, and ends a file at its first sync. */
function mountBucket(): void {
  const real = poolCalls.call.bind(poolCalls);
  const ended = new Set<unknown>();
  const spy = vi.spyOn(poolCalls, "call").mockImplementation((name, args, done) => {
    const [file, flags] = args;
    if (name === "fsync" || name === "fdatasync") ended.add(file);
    if (name === "close") ended.delete(file);
    const isRefused = name === "link" || flags === "r+" || (name === "writev" && ended.has(file));
    if (isRefused) done(Object.assign(new Error("not permitted"), { code: "EPERM" }), undefined);
    else real(name, args, done);
  });
  onTestFinished(() => spy.mockRestore());
}

test.each([10, 5_000_000])("a mounted bucket takes a file of %i bytes, once", async (bytes) => {
  mountBucket();
  const target = new DirectoryTarget(testProcesses().directory());
  const content = Buffer.alloc(bytes, "content");
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield* [content.subarray(0, -1), content.subarray(-1)];
  }
  expect(await target.create("a.snap", chunks(), bytes)).toBe(true);
  expect(await target.create("a.snap", chunks(), bytes)).toBe(false);
  expect(content.equals(await target.read("a.snap", 0, bytes))).toBe(true);
});
