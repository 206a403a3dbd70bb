import { type NodeId, none } from "@quorate/core";
import type { FormingStatus } from "../api/forming.ts";
import type { GroupUpdate, MemberUpdate } from "../api/group-update.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { arbiterInWords } from "../explain/arbiter.ts";
import { backupInWords } from "../explain/backup.ts";
import { instancesOf, type InstanceWithRole, type NextLoss, nextLoss } from "../explain/loss.ts";
import { presentStatuses } from "./members.ts";

/** A group that forms itself, as an overview shows it. */
export interface FormingGroup {
  /** By id. */
  readonly instances: ReadonlyMap<NodeId, ShownInstance>;
  /** Undefined while no leader says how the members are. */
  readonly loss: NextLoss | undefined;
  /** How old the last backup is, in words. Undefined if the group has no backup target. */
  readonly backup?: string | undefined;
  /** What the arbiter is, in words. Undefined if no member's version reports it. */
  readonly arbiter?: string | undefined;
  /** The status of the member that knows best. */
  readonly speaker: ReplicaStatus;
}

/** A member of a group that forms itself, as an overview shows it. */
export interface ShownInstance extends Omit<InstanceWithRole, "health"> {
  /** Undefined if all is well with it. */
  readonly state: "leaving" | "silent" | "stranded" | "catching up" | undefined;
  /** Without the remedy, which is among the findings. */
  readonly waitsFor: string | undefined;
}

/** Undefined for a group of fixed members. */
export function formingOf(update: GroupUpdate): FormingGroup | undefined {
  const statuses = presentStatuses(update).filter(({ forming }) => forming !== undefined);
  // The leader knows best, and the others repeat what it has told them.
  const [speaker] = statuses.toSorted(
    (a, b) =>
      Number(b.forming?.instances.length !== 0) - Number(a.forming?.instances.length !== 0) ||
      b.term - a.term ||
      Number(b.role === "leader") - Number(a.role === "leader"),
  );
  if (speaker === undefined) return undefined;
  const loss = speaker.leader === none ? undefined : nextLoss(speaker, statuses);
  const told = new Map(instancesOf(speaker).map((instance) => [instance.id, instance]));
  const instances = update.members.map((member) =>
    shown(member, told.get(member.id), loss !== undefined),
  );
  const backup =
    speaker.forming?.backup && backupInWords(speaker.forming.backup, speaker.appliedIndex);
  const [arbiter] = [speaker, ...statuses].flatMap(
    ({ forming }) => (forming && arbiterInWords(forming)) ?? [],
  );
  return {
    instances: new Map(instances.map((instance) => [instance.id, instance])),
    loss,
    backup,
    arbiter,
    speaker,
  };
}

/** What a member says of itself is newer than what is `told` of it, which is old unless the group `isLed`. */
function shown(
  { id, role, status, silence }: MemberUpdate,
  told: InstanceWithRole | undefined,
  isLed: boolean,
): ShownInstance {
  const { zone = "", host = "", name, isVoter = role === "voter" } = told ?? {};
  const own = silence ? undefined : status?.forming;
  const isLeaving = own?.isLeaving ?? told?.isLeaving ?? false;
  const state = isLeaving
    ? "leaving"
    : stateOf(own?.phase, silence, isLed ? told?.health : undefined);
  return {
    id,
    zone,
    host,
    name,
    isVoter,
    isLeaving,
    state,
    waitsFor: own?.waitsFor?.split(". ")[0],
  };
}

function stateOf(
  phase: FormingStatus["phase"] | undefined,
  silence: MemberUpdate["silence"],
  health: InstanceWithRole["health"] = "healthy",
): ShownInstance["state"] {
  if (phase === "stranded") return phase;
  if (silence?.kind === "down" || (phase === undefined && health === "silent")) return "silent";
  return (phase ?? "joined") === "joined" && health === "healthy" ? undefined : "catching up";
}
