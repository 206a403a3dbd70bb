import { type ConfState, type NodeId, quorum } from "@quorate/core";
import {
  type Finding,
  type GroupUpdate,
  hasBadDisk,
  type MemberUpdate,
  spareVoters,
} from "@quorate/runtime";
import { presentStatuses } from "./history.ts";
import type { Verdict } from "./verdict.ts";

/** How the group itself is doing, whatever its jobs do. */
export interface Health {
  readonly isWell: boolean;
  /** One sentence, without terms and indexes. */
  readonly text: string;
}

/** The voters of a group at this moment. */
export interface VoterCounts {
  readonly all: number;
  /** How many are up, as far as the member that serves the page can tell. */
  readonly working: number;
  /** Whether those are a majority. If not, the others may be down, or only cut off. */
  readonly hasMajority: boolean;
  /** Those of them whose disk is full or stuck. */
  readonly withBadDisk: readonly NodeId[];
  /** How many with a working disk may fail without stopping the group; negative if too many have. */
  readonly spare: number;
}

/** What the page calls the members. Those of a client's group are not the application's instances. */
export function nounOf({ forming }: Verdict, isOfClient: boolean): "instance" | "member" {
  return forming !== undefined && !isOfClient ? "instance" : "member";
}

/** What the page calls the member whose view it shows, at the start of a sentence. */
export function reporterOf(update: GroupUpdate, verdict: Verdict, isOfClient: boolean): string {
  return isOfClient ? `Node ${update.reporter}` : `This ${nounOf(verdict, isOfClient)}`;
}

/** Whether `member` runs, as far as anybody can tell. */
export function isUp({ silence, status }: MemberUpdate): boolean {
  if (silence !== undefined) return silence.kind !== "down";
  return status?.state !== "failed" && status?.state !== "closed";
}

/** Undefined if no member that answers knows the voters. */
export function voterCountsOf(update: GroupUpdate, { forming }: Verdict): VoterCounts | undefined {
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
  return {
    all: voters.length,
    working: voters.filter(works).length,
    hasMajority: spareVoters(confState, works) >= 0,
    withBadDisk: voters.filter(works).filter(cannotWrite),
    spare: spareVoters(confState, (id) => works(id) && !cannotWrite(id)),
  };
}

/** Says in one sentence whether the group works. */
export function healthOf(update: GroupUpdate, verdict: Verdict, isOfClient: boolean): Health {
  const trouble = troubleOf(update, verdict, isOfClient);
  if (trouble !== undefined) return { isWell: false, text: trouble };
  return { isWell: true, text: "The group is healthy." };
}

function troubleOf(update: GroupUpdate, verdict: Verdict, isOfClient: boolean): string | undefined {
  const noun = nounOf(verdict, isOfClient);
  const { leader, troubles } = verdict;
  const voters = voterCountsOf(update, verdict);
  if (voters !== undefined && voters.working < quorum(voters.all)) {
    const { working, all } = voters;
    const who = reporterOf(update, verdict, isOfClient);
    if (all === 1) return `${who} does not reach the only voter.`;
    const some = working === 0 ? "none of the" : `only ${working} of`;
    return `${who} reaches ${some} ${all} voters, and the store needs ${quorum(all)}.`;
  }
  if (leader === undefined) return "The store is unavailable until the group has a leader.";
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

/** The findings to act on. Mere information counts only if it has a remedy for a group in trouble. */
export function findingsToActOn({ findings }: GroupUpdate, { isWell }: Health): readonly Finding[] {
  return findings.filter(
    ({ code, severity, remedy }) =>
      severity !== "info" || (!isWell && remedy !== "" && !code.startsWith("job_")),
  );
}
