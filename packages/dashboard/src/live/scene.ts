import type { NodeId } from "@quorate/core";
import { type GroupUpdate, presentStatuses, type ReplicaStatus } from "@quorate/runtime";
import type { Scene, SceneNode, TermRun } from "../scene/scene.ts";
import type { GroupHistory } from "./history.ts";

/** A live group as a scene. Its messages are too many and too fast to be told of. */
export function sceneOf({ update, termStarts }: GroupHistory): Scene {
  const nodes = update.members.map(({ id, status: latest, silence }): SceneNode => {
    const presence = silence?.kind ?? (latest === undefined ? "unseen" : "up");
    const status = presence === "unseen" ? undefined : latest;
    return {
      id,
      presence,
      status,
      terms: status ? termsOf(status, termStarts) : [],
      votes: status && presence === "up" ? votesOf(status) : [],
      isWitness: isWitnessIn(update, id),
    };
  });
  // That nothing reaches a node that is down goes without saying.
  const running = new Set(nodes.filter(({ presence }) => presence !== "down").map(({ id }) => id));
  const cuts = presentStatuses(update).flatMap(({ id: from, peers }) =>
    peers
      .filter(({ id, connected }) => !connected && running.has(id))
      .map(({ id }) => ({ from, to: id })),
  );
  return { nodes, cuts, messages: [] };
}

/** Whether any member has reported that node `id` is a witness. A node never changes its kind. */
export function isWitnessIn({ members }: GroupUpdate, id: NodeId): boolean {
  return members.some(({ status }) => status?.witnesses?.includes(id) === true);
}

/**
 * A status names only the term of its last entry. But one leader wrote all entries of that term, so the log
 * has the term from any earlier index at which any log was seen to have it (§5.3).
 */
function termsOf(
  { firstIndex, last }: ReplicaStatus,
  starts: GroupHistory["termStarts"],
): TermRun[] {
  const first = Math.max(firstIndex, starts.get(last.term) ?? last.index);
  return first > last.index ? [] : [{ term: last.term, first, last: last.index }];
}

function votesOf({ id, role, term, election }: ReplicaStatus): NodeId[] {
  if (role === "follower") return [];
  const [kind, ofTerm] = role === "pre-candidate" ? ["pre-vote", term + 1] : ["vote", term];
  const granted = election?.kind === kind && election.term === ofTerm ? election.granted : [];
  return [id, ...granted].toSorted((a, b) => a - b);
}
