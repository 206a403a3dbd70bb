import { type ConfState, type NodeId, quorum } from "@quorate/core";

/** How many more voters may fail, if `works` says which ones work: negative if too few work already. */
export function spareVoters(
  { voters, votersOutgoing }: ConfState,
  works: (id: NodeId) => boolean,
): number {
  const spareOf = (ids: readonly NodeId[]): number => ids.filter(works).length - quorum(ids.length);
  return Math.min(
    spareOf(voters),
    votersOutgoing.length === 0 ? Infinity : spareOf(votersOutgoing),
  );
}
