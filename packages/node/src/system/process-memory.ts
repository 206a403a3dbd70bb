import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { entryMemoryBytes, RaftError, shortened } from "@quorate/core";
import type { CompleteMemoryOptions } from "@quorate/runtime";
import { cgroupV1MemoryBytes, cgroupV2MemoryLimits } from "./cgroups.ts";
import { isBun } from "./host.ts";
import { containerMemoryBytes, contentOf, machineMemoryBytes } from "./machine.ts";
import { heapSettings, oldGenerationBytes } from "./old-generation.ts";
import { environmentVariable } from "./variables.ts";

const mebi = 1024 * 1024;

/**
 * What a process needs beside its state and its log, in bytes: itself, buffers, and garbage that V8 has not
 * collected yet. It tolerates 64 MiB of garbage in buffers before it begins.
 */
const baseBytes = 128 * mebi;
/** What the thread of a store adds to that: a second heap, with the code of a member. */
const threadBytes = 32 * mebi;
/** The rest of the memory that the state and the log may take; allocators waste some of it. */
const share = 0.8;
/** How much they may take at least, however little there is. */
const shareMin = 1 / 8;

/**
 * How much of the old generation may be in use. While less than 0.8 of it is needed, V8 collects garbage
 * before this much is in use; if more is, it soon gives up.
 */
const heapShare = 0.9;
/** The part of the old generation that the keys of a store may take. V8 needs some of it to work. */
const keysShare = 0.8;
/** The part that the entries of the log may take. */
const logShare = 1 / 8;
/** What must remain of it in any case, in bytes: for code, and for calls in progress. */
const workingBytes = 32 * mebi;
/** Where all objects are measured, those among them, no more than this part has to remain. */
const workingShareMax = 0.4;

/** How much of its memory a process may occupy in Bun, whose heap grows until the system ends the process. */
const residentShare = 0.85;

let isStoreThread = false;

/** Call this on the thread of a store, so that the limits there leave memory for the thread itself. */
export function countOwnThread(): void {
  isStoreThread = true;
}

/** Limits on memory for a replica that has this process for itself. Throws `invalid_options`. */
export function limitsOfProcess(): CompleteMemoryOptions {
  const bytes = processBytesMax();
  const memoryBytesMax = bytesOfVariable() ?? stateBytesWithin(bytes);
  // Bun answers `node:v8` by visiting every object, and gives a multiple of what is in use as the limit.
  if (isBun()) {
    return {
      memoryBytesMax,
      isMemoryFull: () => process.memoryUsage.rss() > bytes * residentShare,
    };
  }
  const oldBytes = heapBytesMax();
  // One collection may move a whole semi-space, a third of the young generation, into the old one.
  const semiSpaceBytes = (getHeapStatistics().heap_size_limit - oldBytes) / 3;
  const headroomBytes = Math.min(
    Math.max(workingBytes, semiSpaceBytes),
    oldBytes * workingShareMax,
  );
  const usedBytesMax = Math.min(oldBytes * heapShare, oldBytes - headroomBytes);
  return {
    memoryBytesMax,
    logCountMax: Math.floor((oldBytes * logShare) / entryMemoryBytes),
    isMemoryFull: () => oldObjectsExceed(usedBytesMax),
  };
}

function bytesOfVariable(): number | undefined {
  const text = environmentVariable("QUORATE_MEMORY_BYTES")?.trim() ?? "";
  if (text === "") return undefined;
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new RaftError(
    "invalid_options",
    `QUORATE_MEMORY_BYTES must be a number of bytes, such as 268435456: got ${shortened(text)}`,
  );
}

function stateBytesWithin(processBytes: number): number {
  const ownBytes = isStoreThread ? baseBytes + threadBytes : baseBytes;
  const bytes = Math.max((processBytes - ownBytes) * share, processBytes * shareMin);
  // The options take only integers, also where the system tells no limit.
  return Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER);
}

/** Whether old objects take more than `usedBytesMax`. */
function oldObjectsExceed(usedBytesMax: number): boolean {
  // This is asked at every tick, and to list the spaces allocates more than all else in one.
  if (getHeapStatistics().used_heap_size <= usedBytesMax) return false;
  let usedBytes = 0;
  for (const { space_name: name, space_used_size: used } of getHeapSpaceStatistics()) {
    if (!name.startsWith("new_")) usedBytes += used;
  }
  return usedBytes > usedBytesMax;
}

/** How many bytes of objects the state of a store may have in this process. */
export function storeObjectBytesMax(): number {
  const oldBytes = heapBytesMax();
  return Math.max(oldBytes * keysShare - workingBytes, oldBytes * shareMin);
}

/**
 * Returns how many bytes of objects this process can keep on its heap. The contents of buffers are
 * outside the heap, and do not count.
 */
export function heapBytesMax(): number {
  if (isBun()) return stateBytesWithin(processBytesMax());
  // Node.js sizes its heap by its own idea of the limit, even where that is only a reservation.
  const machineBytes = Math.min(
    machineMemoryBytes() ?? Infinity,
    containerMemoryBytes() ?? Infinity,
  );
  return oldGenerationBytes(heapSettings(getHeapStatistics().heap_size_limit, machineBytes));
}

/** The limit of the whole heap, or that of the process if it is lower. Bun's heap has none of its own. */
export function heapLimitBytes(): number {
  return Math.min(isBun() ? Infinity : getHeapStatistics().heap_size_limit, processBytesMax());
}

/**
 * How many bytes of memory this process may use: what the machine has, or less if the process or its
 * container is limited. `read` returns a file of the system; empty if there is none, as on other systems
 * than Linux. The result is `Infinity` if the system tells nothing.
 */
export function processBytesMax(read: (path: string) => string = contentOf): number {
  const limits = [
    machineMemoryBytes() ?? Infinity,
    cgroupV1MemoryBytes(read) ?? containerMemoryBytes() ?? Infinity,
    ...cgroupV2MemoryLimits(read),
    ...resourceLimits(read),
  ];
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

/**
 * The limits of `ulimit`, which count memory that is reserved, used or not: what remains is for memory that
 * is used.
 */
export function resourceLimits(read: (path: string) => string): readonly number[] {
  const [limits, status] = [read("/proc/self/limits"), read("/proc/self/status")];
  const kibibytes = (name: string): number =>
    Number(new RegExp(`^${name}:\\s*(\\d+) kB$`, "m").exec(status)?.[1]);
  const freeBytesOf = (limit: string, reserved: string): number => {
    const [, bytes] = new RegExp(`^${limit}\\s+(\\d+)`, "m").exec(limits) ?? [];
    return Number(bytes) - (kibibytes(reserved) - kibibytes("RssAnon")) * 1024;
  };
  return [freeBytesOf("Max data size", "VmData"), freeBytesOf("Max address space", "VmSize")];
}
