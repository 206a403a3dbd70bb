import type { Comparison, KeyRange } from "@quorate/store";
import { leaseFromWire, noBytes, rangeFromWire } from "../api/bytes.ts";
import { etcdError } from "../api/errors.ts";
import type { Compare } from "../proto/rpc_pb.ts";
import { beyond, bounded, clipped } from "./bounds.ts";

// Both lists are in the order of the protocol's numbers.
const relations = ["=", ">", "<", "!="] as const;
const targets = ["version", "createRevision", "modRevision", "value", "lease"] as const;

/**
 * A condition as the store takes it. As in etcd, an operand of the wrong kind counts as 0 or empty, an
 * unknown target is equal to anything, and an unknown relation holds.
 */
export function comparisonOf(compare: Compare): Comparison {
  if (compare.key.length === 0) throw etcdError("keyNotProvided");
  const range = clipped(rangeFromWire(compare.key, compare.rangeEnd));
  const { key, end } = range;
  const is = relations[compare.result];
  const target = targets[compare.target];
  const given = compare.targetUnion;
  if (target === "value") {
    // No comparison of values holds for an absent key.
    if (is === undefined) return { key, end, target: "version", is: ">", operand: 0 };
    return { key, end, target, is, operand: given.case === "value" ? given.value : noBytes };
  }
  if (is === undefined) return constant(range, true);
  if (target === undefined) return constant(range, is === "=");
  const operand = given.case === target ? given.value : 0n;
  if (target === "lease") return { key, end, target, is, operand: leaseFromWire(operand) };
  if (operand < 0n) return constant(range, is === ">" || is === "!=");
  return { key, end, target, is, operand: bounded(operand) };
}

/**
 * Returns a comparison whose result is always `holds`. It still names the keys, because the caller
 * must be allowed to read them.
 */
function constant(range: KeyRange, holds: boolean): Comparison {
  return { ...range, target: "version", is: holds ? "!=" : "=", operand: beyond };
}
