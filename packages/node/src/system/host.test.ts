import { constants } from "node:os";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { needs } from "../../../../scripts/suite/needs.ts";
import { warnOfWeakSync } from "./host.ts";
import { heapSettings, oldGenerationBytes } from "./old-generation.ts";
import { heapBytesMax, limitsOfProcess, processBytesMax } from "./process-memory.ts";
import { storageError } from "./storage-error.ts";

// `npm run platforms` runs the real ones.
afterEach(() => {
  vi.unstubAllGlobals().unstubAllEnvs().restoreAllMocks();
});

test.for([
  ["Bun", "darwin", 1],
  ["Bun", "linux", 0],
  ["Deno", "darwin", 0],
] as const)("%s on %s gets %i warnings of its syncs", ([host, value, count]) => {
  const { platform } = process;
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: platform }));
  Object.defineProperty(process, "platform", { value });
  vi.stubGlobal(host, {});
  const warnings: Error[] = [];
  warnOfWeakSync((warning) => warnings.push(warning));
  expect(warnings.filter(({ message }) => message.includes("power failure"))).toHaveLength(count);
});

test("in Bun, memory is full when the process has nearly all that it may have", () => {
  vi.stubGlobal("Bun", {});
  vi.spyOn(process, "constrainedMemory").mockReturnValue(2 ** 29);
  const rss = vi.spyOn(process.memoryUsage, "rss");
  const { isMemoryFull, memoryBytesMax } = limitsOfProcess();
  expect(heapBytesMax()).toBe(memoryBytesMax);
  rss.mockReturnValue(0.8 * processBytesMax());
  expect(isMemoryFull()).toBe(false);
  rss.mockReturnValue(0.9 * processBytesMax());
  expect(isMemoryFull()).toBe(true);
});

test("in Deno, the size of the heap follows from its own variable", () => {
  vi.stubGlobal("Deno", {}).stubEnv("DENO_V8_FLAGS", "--expose-gc,--max-old-space-size=100");
  expect(oldGenerationBytes(heapSettings(196 * 2 ** 20, 2 ** 33))).toBe(100 * 2 ** 20);
});

test("an exceeded quota is a full disk, also as Deno words it", () => {
  needs("POSIX files");
  const error = new Error(`Disk quota exceeded (os error ${constants.errno.EDQUOT})`);
  expect(storageError("write", error).code).toBe("disk_full");
});
