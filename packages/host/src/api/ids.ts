import type { NodeId } from "@quorate/core";
import { hostIdMax } from "@quorate/runtime";

export { hostIdMax, hostOf } from "@quorate/runtime";

/** Numbers the groups of a cluster of hosts, from 1. A number is never used again, though a name may be. */
export type GroupId = number;

/**
 * The id of a copy within its group. A group never uses an id again, so a copy that returns to a host needs
 * another: `generation` counts from 0, and the first copies have the ids of their hosts.
 */
export function nodeIdOf(host: NodeId, generation: number): NodeId {
  return host + generation * (hostIdMax + 1);
}

/** The generation of the copy `node`. */
export function generationOf(node: NodeId): number {
  return Math.floor(node / (hostIdMax + 1));
}
