import { scatter } from "../ports/scatter.ts";
import type { CallFault, DiskCall } from "../ports/timed-disk.ts";
import type { Microseconds } from "../ports/timeline.ts";

// A quarter of the runs that trouble disks also have these errors.

/** A time in which the system fails calls of a disk. */
export interface DiskErrors {
  readonly until: Microseconds;
  /** How many in a thousand calls fail. */
  readonly perMille: number;
  /** Whether only the calls fail that need a file descriptor, as in a process that has none left. */
  readonly isOfDescriptors: boolean;
}

const needsDescriptor: ReadonlySet<DiskCall> = new Set([
  "list",
  "open",
  "create",
  "sync-directory",
]);
/** The calls that may report an error although they have had their effect. */
const mayTakeEffect: ReadonlySet<DiskCall> = new Set(["create", "rename", "remove"]);
/** The errors that stop a replica are this much rarer, or few replicas would live to meet the others. */
const fatalRarity = 20;

/** Whether a replica may stop after `fault`, since its log is in doubt. `isOfLog` is true for a segment. */
export function leavesLogInDoubt(call: DiskCall, isOfLog: boolean, fault: CallFault): boolean {
  if (fault !== "fail") return false;
  return call === "sync-directory" || (isOfLog && (call === "write" || call === "sync"));
}

/** What goes wrong with one call during `errors`, if anything. The numbers `keys` identify the call. */
export function faultAmid(
  errors: DiskErrors,
  call: DiskCall,
  isOfLog: boolean,
  keys: readonly number[],
): CallFault | undefined {
  const draw = (what: number, below: number): number => scatter(below, ...keys, what);
  if (draw(0, 1000) >= errors.perMille) return undefined;
  if (errors.isOfDescriptors) {
    if (!needsDescriptor.has(call)) return undefined;
    // A file has two descriptors on Linux, so it may be created with the last one.
    return call === "create" && draw(1, 2) === 0 ? "fail-after" : "refuse";
  }
  if (leavesLogInDoubt(call, isOfLog, "fail")) {
    if (draw(1, fatalRarity) === 0) return "fail";
    return call === "sync-directory" ? "refuse" : undefined;
  }
  if (call === "write" || call === "sync") return "fail";
  // The system releases a descriptor even if closing it fails.
  const hasEffect = call === "close" || (mayTakeEffect.has(call) && draw(1, 3) === 0);
  return hasEffect ? "fail-after" : "refuse";
}
