import { expect, onTestFinished, test } from "vitest";
import { SecretFiles } from "../../test/secret-files.ts";
import { type HeapSettings, heapSettings, oldGenerationBytes } from "./old-generation.ts";

const mebi = 1024 * 1024;

/** In MiB, on a machine of 10,000. */
function oldMb(heapMb: number, flags: string, rest: Partial<HeapSettings> = {}): number {
  const sizes = { heapBytes: heapMb * mebi, machineBytes: 10_000 * mebi };
  const settings = { ...sizes, flags: flags.split(" "), worker: {}, ...rest };
  return oldGenerationBytes(settings) / mebi;
}

// The sizes of heaps are those that versions of V8 report with these settings.
test.each([
  [112, "--max-old-space-size=64", 64],
  [256, "--max-old-space-size=64", 64],
  [160, "--max_old_space_size=64", 64],
  [256, "--max-old-space-size=100 --max-old-space-size=64", 64],
  [352, "--max-old-space-size=64 --minor-ms", 64],
  [88, "--max-old-space-size=64 --max-semi-space-size=5", 64],
  [832, "--max-old-space-size=64 --max-semi-space-size=256", 64],
  [4864, "--max-semi-space-size=256", 4096],
  [200, "--max-heap-size=200 --max-semi-space-size=5", 176],
  [256, "--max-heap-size=200 --max-old-space-size=64", 64],
  [292, "--max-old-space-size-percentage=1 --max-old-space-size=64", 100],
  [292, "--max-old-space-size-percentage 1", 100],
  [4288, "--max-old-space-size=0", 4096],
])("a heap of %d MiB with %s has %d for old objects", (heapMb, flags, expected) => {
  expect(oldMb(heapMb, flags)).toBe(expected);
});

test.each([
  [348, 300],
  [646, 550],
  [1292, 1100],
  [4288, 4096],
  [598, 550],
  [4192, 4096],
])("V8 divides %d MiB by itself: a little less than %d is safe", (heapMb, trueMb) => {
  expect(oldMb(heapMb, "")).toBeLessThanOrEqual(trueMb);
  expect(oldMb(heapMb, "")).toBeGreaterThan(0.9 * trueMb);
});

test("a worker has its own limits, unless flags override them, which it may not see", () => {
  const worker = (old: number, young: number): Partial<HeapSettings> => ({
    worker: { maxOldGenerationSizeMb: old, maxYoungGenerationSizeMb: young },
  });
  expect(oldMb(256, "", worker(64, 192))).toBe(64);
  expect(oldMb(88, "", worker(64, 20))).toBe(64);
  expect(oldMb(292, "--max-old-space-size=100", worker(64, 192))).toBe(100);
  expect(oldMb(292, "", worker(4096, 192))).toBe(100);
});

test("flags that were meant for other processes are ignored", () => {
  expect(oldMb(4288, "--max-old-space-size=256")).toBe(4096);
  expect(oldMb(4288, "--max-old-space-size=8192")).toBe(4096);
});

const config = { nodeOptions: { "max-old-space-size-percentage": "1" } };

test.for([
  [config, 100],
  [{ configs: [{ nodeVersion: Number.parseInt(process.versions.node, 10), config }] }, 100],
  // A file that can no longer be read may have given any size.
  ["gone", 49],
] as const)("a configuration file of Node.js with %j leaves %d", async ([content, expected]) => {
  const files = await SecretFiles.create();
  if (content !== "gone") await files.write("node.json", JSON.stringify(content));
  const { execArgv } = process;
  onTestFinished(() => void (process.execArgv = execArgv));
  process.execArgv = [`--config-file=${files.path("node.json")}`];
  expect(oldGenerationBytes(heapSettings(196 * mebi, 10_000 * mebi)) / mebi).toBe(expected);
});
