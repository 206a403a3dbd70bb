import { type ConfState, isMember, type LogIndex, type NodeId, type Status } from "@quorate/core";
import type { Scene, SceneNode } from "./scene.ts";

/** The status of the running leader with the highest term, if there is one. */
export function leaderIn({ nodes }: Pick<Scene, "nodes">): Status | undefined {
  let leader: Status | undefined;
  for (const { presence, status } of nodes) {
    if (presence !== "up" || status?.role !== "leader") continue;
    if (leader === undefined || status.term > leader.term) leader = status;
  }
  return leader;
}

/** The newest configuration that a node of the scene has applied. */
export function confStateIn({ nodes }: Scene): ConfState | undefined {
  let newest: Status | undefined;
  for (const { status } of nodes) {
    if (status === undefined || status.voters.length === 0) continue;
    if (newest === undefined || status.confIndex > newest.confIndex) newest = status;
  }
  return newest?.confState;
}

/** What a node is, in a word or two. */
export function roleIn(scene: Scene, node: SceneNode): string {
  const role = raftRoleIn(scene, node);
  if (node.isWitness !== true) return role;
  // A witness gives no report, so it is usual that it is not seen.
  return role === "not seen" ? "witness" : `witness, ${role}`;
}

function raftRoleIn(scene: Scene, { id, presence, status }: SceneNode): string {
  if (presence === "down") return status === undefined && isSpare(scene, id) ? "no member" : "down";
  if (presence === "unseen" || status === undefined) {
    const isFollowed = scene.nodes.some(
      (node) => node.presence === "up" && node.status?.leader === id,
    );
    return isFollowed ? "leader, not seen" : "not seen";
  }
  if (status.role !== "follower") return status.role;
  const confState = confStateIn(scene) ?? status.confState;
  if (!isMember(confState, id)) return "no member";
  return confState.learners.includes(id) ? "learner" : "follower";
}

function isSpare(scene: Scene, id: NodeId): boolean {
  const confState = confStateIn(scene);
  return confState !== undefined && !isMember(confState, id);
}

/** Up to which index the leader knows that a node has its log; undefined if it says nothing of the node. */
export function matchIn(scene: Scene, node: SceneNode): LogIndex | undefined {
  return leaderIn(scene)?.progress.find(({ id }) => id === node.id)?.matchIndex;
}

/** How many of the leader's committed entries another member has not applied, or, if it is silent, lacks. */
export function lagIn(scene: Scene, node: SceneNode): number {
  const leader = leaderIn(scene);
  if (leader === undefined || leader.id === node.id || !isMember(leader.confState, node.id)) {
    return 0;
  }
  const applied = node.status?.appliedIndex ?? 0;
  const index = node.presence === "up" ? applied : Math.max(applied, matchIn(scene, node) ?? 0);
  return Math.max(0, leader.commitIndex - index);
}
