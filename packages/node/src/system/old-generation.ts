import { type ResourceLimits, resourceLimits } from "node:worker_threads";
import { isDeno } from "./host.ts";
import { contentOf } from "./machine.ts";
import { configFileOptions, nodeOptions } from "./node-options.ts";
import { environmentVariable } from "./variables.ts";

const mebi = 1024 * 1024;

/** Everything that has a say in how V8 divides a heap. */
export interface HeapSettings {
  /** The size of the old and the young generation together, as V8 reports it. */
  readonly heapBytes: number;
  /** The memory of the machine or the container. */
  readonly machineBytes: number;
  /** The options of Node.js; later ones override earlier ones. */
  readonly flags: readonly string[];
  /** Whether there may be more options, which are not known. */
  readonly lacksFlags?: boolean;
  /** The `resourceLimits` of a worker thread, which flags override. Empty in the main thread. */
  readonly worker: Readonly<ResourceLimits>;
}

/** The settings of this thread, given the two sizes. */
export function heapSettings(heapBytes: number, machineBytes: number): HeapSettings {
  return {
    heapBytes,
    machineBytes,
    flags: isDeno() ? denoFlags() : nodeOptions(),
    lacksFlags: configFileOptions() === undefined,
    worker: resourceLimits,
  };
}

/** What Deno has passed on to V8. Only Linux shows the part that was on the command line. */
function denoFlags(): readonly string[] {
  const given = contentOf("/proc/self/cmdline")
    .split("\0")
    .flatMap((word) => /^--v8-flags=(.*)/.exec(word)?.[1] ?? []);
  return [environmentVariable("DENO_V8_FLAGS") ?? "", ...given].flatMap((list) => list.split(","));
}

/**
 * How many bytes the old generation may take: a process dies when that is full, however empty the young one
 * is. V8 reports only their sum, of which the young one may be most, so this finds out how it was divided.
 * The result is exact if either was given a size, and otherwise up to a sixth too low.
 */
export function oldGenerationBytes(settings: HeapSettings): number {
  const { heapBytes, flags, worker } = settings;
  const semiSpaceMb = flagValue(flags, "max-semi-space-size");
  const isSumSet = flagValue(flags, "max-heap-size") !== undefined;
  const youngBytes = semiSpaceMb === undefined ? undefined : youngBytesOf(semiSpaceMb * mebi);
  const oldBytes = oldBytesOfFlags(settings);
  // A program may have changed NODE_OPTIONS for its children: then it does not fit this heap.
  if (oldBytes < heapBytes) {
    const youngBytesMax = isSumSet ? heapBytes : 2 * (youngBytes ?? chosenYoungBytesMax);
    if (heapBytes - oldBytes <= youngBytesMax) return oldBytes;
  }
  if (youngBytes !== undefined && youngBytes < heapBytes) return heapBytes - youngBytes;
  if (settings.lacksFlags === true) return Math.max(heapBytes - chosenYoungBytesMax, heapBytes / 4);
  const { maxOldGenerationSizeMb: oldMb, maxYoungGenerationSizeMb: youngMb } = worker;
  if (oldMb === undefined || youngMb === undefined || isSumSet) {
    return heapBytes - chosenYoungBytes(heapBytes);
  }
  // A worker with an `execArgv` of its own does not see the flags that override one of its limits.
  const restBytes = heapBytes - youngBytesOf((youngMb * mebi) / 3);
  return Math.min(oldMb * mebi, restBytes > 0 ? restBytes : heapBytes / 2);
}

/** The largest young generation that V8 chooses by itself. */
const chosenYoungBytesMax = 192 * mebi;

/** The most that V8 gives the young generation by itself: less than a sixth of the heap. */
function chosenYoungBytes(heapBytes: number): number {
  return Math.min(youngBytesOf(heapBytes / 6 / 3) / 2, chosenYoungBytesMax);
}

/** A young generation is two semi-spaces, and as much as one for large objects; each a power of two. */
function youngBytesOf(semiSpaceBytes: number): number {
  return 3 * 2 ** Math.ceil(Math.log2(semiSpaceBytes));
}

/** The size that flags give the old generation; `Infinity` if they give none. */
function oldBytesOfFlags({ flags, machineBytes }: HeapSettings): number {
  const percent = flagValue(flags, "max-old-space-size-percentage");
  if (percent !== undefined) return Math.floor((machineBytes / mebi / 100) * percent) * mebi;
  return (flagValue(flags, "max-old-space-size") ?? Infinity) * mebi;
}

/** The last value of the flag `name`; undefined if there is none, or it is 0, which asks for the default. */
function flagValue(flags: readonly string[], name: string): number | undefined {
  const pattern = new RegExp(`(?:^| )--?${name}[= ]([\\d.]+)`, "g");
  const value = Number([...flags.join(" ").replaceAll("_", "-").matchAll(pattern)].at(-1)?.[1]);
  return value > 0 ? value : undefined;
}
