// The limits on memory of the control groups (cgroups) that a process is in on Linux.
//
// `process.constrainedMemory()` does not suffice. Under version 1 it gives the smaller of the limit and the
// soft limit, which is only a reservation: a container may use more. Under version 2 it reads only the
// innermost group, although the limits of all groups around that one apply too.
import { posix } from "node:path";

/** Returns the text of a file of the system; empty if there is none. */
type Read = (path: string) => string;

/**
 * Returns the hard limit of version 1, in bytes, which is huge if none is set. Returns undefined if the
 * memory is not controlled by version 1, or if its files cannot be read.
 */
export function cgroupV1MemoryBytes(read: Read): number | undefined {
  const [, own] =
    /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(\/.*)$/m.exec(read("/proc/self/cgroup")) ?? [];
  if (own === undefined) return undefined;
  // A container may be told the path that its group has on the host, and have that group mounted as the root.
  for (const group of [own, "/"]) {
    const fileOf = (name: string): string => read(posix.join("/sys/fs/cgroup/memory", group, name));
    const bytes = Number.parseInt(fileOf("memory.limit_in_bytes"), 10);
    if (Number.isNaN(bytes)) continue;
    // The kernel states here the smallest limit of the groups around, even of those that are not mounted.
    const [, outerBytes = Infinity] =
      /^hierarchical_memory_limit (\d+)$/m.exec(fileOf("memory.stat")) ?? [];
    return Math.min(bytes, Number(outerBytes));
  }
  return undefined;
}

/**
 * Returns the limits of version 2, in bytes, from the group of the process up to the root, which in a
 * container is the container's own group. Above `memory.high`, the kernel slows a process down severely.
 */
export function cgroupV2MemoryLimits(read: Read): readonly number[] {
  const [, own] = /^0::(\/.*)$/m.exec(read("/proc/self/cgroup")) ?? [];
  if (own === undefined) return [];
  const groups = [own];
  for (let group = own; group !== "/"; groups.push(group)) group = posix.dirname(group);
  return groups
    .flatMap((group) =>
      ["memory.max", "memory.high"].map((name) => posix.join("/sys/fs/cgroup", group, name)),
    )
    .map((path) => Number.parseInt(read(path), 10))
    .filter((bytes) => !Number.isNaN(bytes));
}
