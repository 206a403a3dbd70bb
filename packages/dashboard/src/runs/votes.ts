import type { Message, NodeId, Status } from "@quorate/core";
import type { SceneNode } from "../scene/scene.ts";

const noVotes: readonly NodeId[] = [];

/** The votes of a node that was as `before`, and has `status` after a step in which it `received` that. */
export function votesAfter(
  before: SceneNode,
  status: Status,
  received: Message | undefined,
): readonly NodeId[] {
  const { role, term, id } = status;
  if (role === "follower") return noVotes;
  const old = before.status;
  const isSameCampaign =
    old?.term === term &&
    (role === "leader" ||
      (old.role === role && old.electionElapsedTicks <= status.electionElapsedTicks));
  if (!isSameCampaign) return [id];
  const [kind, asked] =
    role === "pre-candidate" ? ["pre-vote-response", term + 1] : ["request-vote-response", term];
  const isVote = received?.kind === kind && "granted" in received && received.granted;
  if (!isVote || received.term !== asked || old.role === "leader") return before.votes;
  return before.votes.includes(received.from) ? before.votes : [...before.votes, received.from];
}
