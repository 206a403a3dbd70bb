import { createHash } from "node:crypto";
import type { NodeId } from "@quorate/core";

/** The id that etcd gives a member with these URLs. `salt` is the token of a new cluster, or the time. */
export function memberIdOf(peerUrls: readonly string[], salt: string): bigint {
  return hashOf(peerUrls.toSorted().join("") + salt);
}

/** The id of a member in its group, where ids have 53 bits. */
export function nodeIdOf(memberId: bigint): NodeId {
  return Number(BigInt.asUintN(53, memberId)) || 1;
}

/** The name of the group that these members found. It contains the id that etcd gives their cluster. */
export function groupNameOf(memberIds: readonly bigint[]): string {
  const ids = memberIds.map(hexOf).toSorted().join("");
  return `etcd-${hexOf(hashOf(Buffer.from(ids, "hex")))}`;
}

/** The id of the cluster that the group with this name is. */
export function clusterIdOf(groupName: string): bigint {
  const digits = /^etcd-([0-9a-f]{16})$/.exec(groupName)?.[1];
  return digits === undefined ? hashOf(groupName) : BigInt(`0x${digits}`);
}

/** An id as 16 hexadecimal digits. */
export function hexOf(id: bigint): string {
  return id.toString(16).padStart(16, "0");
}

/** The id that `hexOf` has written; undefined for any other text. */
export function idOfHex(text: unknown): bigint | undefined {
  return typeof text === "string" && /^[0-9a-f]{16}$/.test(text) ? BigInt(`0x${text}`) : undefined;
}

function hashOf(content: string | Uint8Array): bigint {
  return createHash("sha1").update(content).digest().readBigUInt64BE();
}
