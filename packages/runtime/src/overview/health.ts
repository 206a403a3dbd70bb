import { type ConfState, type NodeId, quorum } from "@quorate/core";
import type { Finding } from "../api/finding.ts";
import type { GroupUpdate } from "../api/group-update.ts";
import { spareVoters } from "../base/majority.ts";
import { hasBadDisk } from "../explain/loss.ts";
import { capitalized, named } from "../explain/words.ts";
import type { GroupCondition } from "./condition.ts";
import { isUp, presentStatuses } from "./members.ts";

/** How the group itself is doing, whatever its jobs do. */
export interface Health {
  readonly isWell: boolean;
  /** One sentence, without terms and indexes. */
  readonly text: string;
}

/** The voters of a group at this moment. */
export interface VoterCounts {
  readonly all: number;
  /** How many are up, as far as the reporter can tell. */
  readonly working: number;
  /** The ids of the others. */
  readonly down: readonly NodeId[];
  /** Whether those that are up are a majority. If not, the others may be down, or only cut off. */
  readonly hasMajority: boolean;
  /** Those that are up, and whose disk is full or stuck. */
  readonly withBadDisk: readonly NodeId[];
  /** How many with a working disk may fail without stopping the group; negative if too many have. */
  readonly spare: number;
}

/** Who shows the overview: the page of a member, the page of a client, or `quorate status`. */
export type Viewpoint = "member" | "client" | "command";

/** What an overview calls the members. Those of a client's group are not the application's instances. */
export function nounOf({ forming }: GroupCondition, viewpoint: Viewpoint): "instance" | "member" {
  return forming !== undefined && viewpoint !== "client" ? "instance" : "member";
}

/** What an overview calls the member `id`, within a sentence. */
export function nameOf(id: NodeId, { forming }: GroupCondition): string {
  return named([id], forming?.speaker.forming?.instances);
}

/** What an overview calls the member whose view it shows, within a sentence. */
export function reporterOf(
  update: GroupUpdate,
  condition: GroupCondition,
  viewpoint: Viewpoint,
): string {
  return viewpoint === "member"
    ? `this ${nounOf(condition, viewpoint)}`
    : nameOf(update.reporter, condition);
}

/** Undefined if no member that answers knows the voters. */
export function voterCountsOf(
  update: GroupUpdate,
  { forming }: GroupCondition,
): VoterCounts | undefined {
  const confState: ConfState | undefined = presentStatuses(update)
    .filter((status) => status.confState.voters.length > 0)
    .toSorted((a, b) => b.confIndex - a.confIndex)[0]?.confState;
  if (confState === undefined) return undefined;
  const works = (id: NodeId): boolean =>
    update.members.some((member) => member.id === id && isUp(member)) &&
    forming?.instances.get(id)?.state !== "silent";
  const { voters } = confState;
  const cannotWrite = (id: NodeId): boolean =>
    presentStatuses(update).some((status) => status.id === id && hasBadDisk(status));
  const isUnreliable = (id: NodeId): boolean =>
    update.findings.some(
      ({ code, peers }) =>
        (code === "witness_refused" || code === "witness_behind") && peers?.[0] === id,
    );
  return {
    all: voters.length,
    working: voters.filter(works).length,
    down: voters.filter((id) => !works(id)),
    hasMajority: spareVoters(confState, works) >= 0,
    withBadDisk: voters.filter(works).filter(cannotWrite),
    spare: spareVoters(confState, (id) => works(id) && !cannotWrite(id) && !isUnreliable(id)),
  };
}

/** Says in one sentence whether the group works. */
export function healthOf(
  update: GroupUpdate,
  condition: GroupCondition,
  viewpoint: Viewpoint,
): Health {
  const trouble = troubleOf(update, condition, viewpoint);
  if (trouble !== undefined) return { isWell: false, text: trouble };
  return { isWell: true, text: "The group is healthy." };
}

function troubleOf(
  update: GroupUpdate,
  condition: GroupCondition,
  viewpoint: Viewpoint,
): string | undefined {
  const noun = nounOf(condition, viewpoint);
  const { leader, troubles, blindness } = condition;
  const who = capitalized(reporterOf(update, condition, viewpoint));
  if (blindness !== undefined) {
    return `${who} ${blindness}, so it cannot tell how the group is doing.`;
  }
  const voters = voterCountsOf(update, condition);
  if (voters !== undefined && voters.working < quorum(voters.all)) {
    const { working, all } = voters;
    if (all === 1) return `${who} does not reach the only voter.`;
    const some = working === 0 ? "none of the" : `only ${working} of`;
    return `${who} reaches ${some} ${all} voters, and the group needs ${quorum(all)}.`;
  }
  if (leader === undefined) return "The group is unavailable until it has a leader.";
  const has = (severity: Finding["severity"]): boolean =>
    update.findings.some((one) => one.severity === severity && !one.code.startsWith("job_"));
  if (has("error")) return "The group has a serious problem.";
  const downCount = update.members.filter(
    (member) => !isUp(member) && troubles.some(({ id }) => id === member.id),
  ).length;
  const are = (count: number): string => (count === 1 ? `one ${noun} is` : `${count} ${noun}s are`);
  if (downCount > 0) return `The group is working, but ${are(downCount)} down.`;
  if (troubles.length > 0) return `The group is working, but ${are(troubles.length)} lagging.`;
  return has("warning") ? "The group needs attention." : undefined;
}
