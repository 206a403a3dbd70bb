import { type ConfState, membersOf, type NodeId } from "@quorate/core";
import type { FormingStatus, InstanceView } from "../api/forming.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { spareVoters } from "../base/majority.ts";
import { continueCommand } from "./arbiter.ts";
import { capitalized, counted, named, type Names, votersIn } from "./words.ts";

/** The part of a status that says whose disk it is, and whether that disk can be written to. */
interface DiskStatus extends Partial<Pick<ReplicaStatus, "id" | "state">> {
  readonly origin?: { readonly id: string } | undefined;
  readonly strain?: { readonly diskIsStuck: boolean } | undefined;
}

/** The part of a status that says who is in a group that forms itself. */
export interface StatusWithInstances extends DiskStatus {
  readonly confState: ConfState;
  readonly forming?:
    | Pick<
        FormingStatus,
        "phase" | "onLoss" | "continuesAfterMs" | "arbiter" | "recovery" | "instances"
      >
    | undefined;
}

/** A member of a group that forms itself, and whether it is a voter or a learner. */
export interface InstanceWithRole extends InstanceView {
  readonly isVoter: boolean;
}

/** What it would cost to lose instances without notice, at this moment. */
export interface NextLoss {
  /** How many voters may fail at once without stopping the group; negative if too many have. */
  readonly spareCount: number;
  /** The voters, zones and hosts of which each would stop the group by itself. Unnamed ones are left out. */
  readonly fatalVoters: readonly NodeId[];
  readonly fatalZones: readonly string[];
  readonly fatalHosts: readonly string[];
  /** The voters that answer, but do not count, since their disks are full or stuck. */
  readonly withBadDisk: readonly NodeId[];
  /** The learners that could be promoted now, and those that are still catching up. */
  readonly ready: readonly NodeId[];
  readonly catchingUp: readonly NodeId[];
  /**
   * The cost of a loss in whole sentences: about voters, about learners, and then about zones and
   * hosts, if any.
   */
  readonly sentences: readonly string[];
}

/** The members, by id. One that has joined since the leader's last report counts as catching up. */
export function instancesOf({
  confState,
  forming,
}: StatusWithInstances): readonly InstanceWithRole[] {
  if (forming === undefined) return [];
  const voters = votersIn(confState);
  const told = new Map(forming.instances.map((instance) => [instance.id, instance]));
  return membersOf(confState).map((id) => ({
    ...(told.get(id) ?? { id, zone: "", host: "", health: "behind", isLeaving: false }),
    isVoter: voters.includes(id),
  }));
}

/** Whether a member cannot be relied on to acknowledge writes, although it answers. */
export function hasBadDisk({ state, strain }: DiskStatus): boolean {
  return state === "full" || strain?.diskIsStuck === true;
}

/** Whether the leader with this status cannot count on node `id`, a witness that does not keep up. */
export function isWitnessBehind(
  { witnessTrouble }: Pick<ReplicaStatus, "witnessTrouble">,
  id: NodeId,
): boolean {
  return witnessTrouble?.id === id && witnessTrouble.behind !== undefined;
}

/**
 * Undefined unless the group forms itself, and a leader has lately told this member how the others are.
 * The leader says nothing of disks, so only those of this member and of `others` are known.
 */
export function nextLoss(
  status: StatusWithInstances,
  others: readonly DiskStatus[] = [],
): NextLoss | undefined {
  const { confState, forming } = status;
  if (forming === undefined || forming.instances.length === 0) return undefined;
  if (forming.phase === "stranded" || forming.phase === "seeking") return undefined;
  if (confState.voters.length === 0) return undefined;
  const instances = instancesOf(status);
  const badDisks = new Set(
    [status, ...others]
      .filter((one) => one.origin?.id === status.origin?.id && hasBadDisk(one))
      .map(({ id }) => id),
  );
  const answering = instances.filter(({ isVoter, health }) => isVoter && health !== "silent");
  const working = answering.filter(({ id }) => !badDisks.has(id));
  const spareWithout = (isLost: (voter: InstanceView) => boolean): number =>
    spareVoters(confState, (id) => working.some((voter) => voter.id === id && !isLost(voter)));
  const fatal = <Key extends "id" | "zone" | "host">(key: Key): InstanceView[Key][] =>
    [...new Set(working.map((voter) => voter[key]))].filter(
      (value) => value !== "" && spareWithout((voter) => voter[key] === value) < 0,
    );
  const learners = (wanted: InstanceView["health"]): NodeId[] =>
    instances
      .filter(({ isVoter, isLeaving, health }) => !isVoter && !isLeaving && health === wanted)
      .map(({ id }) => id);
  const loss = {
    spareCount: spareWithout(() => false),
    fatalVoters: fatal("id"),
    fatalZones: fatal("zone"),
    fatalHosts: fatal("host"),
    withBadDisk: answering.map(({ id }) => id).filter((id) => badDisks.has(id)),
    ready: learners("healthy").filter((id) => !badDisks.has(id)),
    catchingUp: learners("behind"),
  };
  const areAllLeaving = answering.every(({ isLeaving }) => isLeaving);
  const hasOthers = instances.filter(({ health }) => health !== "silent").length > 1;
  const sentences = [
    [ofVoters(loss, outageOf(forming, hasOthers), instances), ...ofDisks(loss, instances)].join(
      " ",
    ),
    ofLearners(loss, areAllLeaving, instances),
    ...ofPlaces(loss),
  ];
  return { ...loss, sentences };
}

type Figures = Omit<NextLoss, "sentences">;

function ofVoters(
  { spareCount, fatalVoters, withBadDisk }: Figures,
  outage: string,
  names: Names,
): string {
  if (spareCount + withBadDisk.length < 0) {
    return "Too few voters answer, so the group cannot work.";
  }
  if (spareCount < 0) return "Too few voters have a working disk, so writes may already fail.";
  if (spareCount > 0) {
    const lost = spareCount === 1 ? "any one voter" : `any ${spareCount} voters at once`;
    return `The group keeps working if it loses ${lost}.`;
  }
  const who = `${fatalVoters.length > 1 ? "any one of " : ""}${named(fatalVoters, names)}`;
  // A majority would still answer, so what the group does without one does not apply.
  return withBadDisk.length > 0
    ? `The loss of ${who} would stop writes until that node is back, or a disk has recovered.`
    : `The loss of ${who} would stop the group ${outage}.`;
}

function ofDisks({ withBadDisk }: Figures, names: Names): readonly string[] {
  if (withBadDisk.length === 0) return [];
  const why =
    withBadDisk.length === 1
      ? "does not count, since its disk is"
      : "do not count, since their disks are";
  return [`${capitalized(named(withBadDisk, names))} ${why} full or stuck.`];
}

/** For how long a group stops without its majority. Only one with a survivor can continue. */
function outageOf(
  { recovery, arbiter, onLoss, continuesAfterMs }: NonNullable<StatusWithInstances["forming"]>,
  hasOthers: boolean,
): string {
  if (recovery?.isLocal === true) {
    const time = hasOthers ? "for several seconds" : "until a process starts again";
    return `${time}, but no data would be lost`;
  }
  const untilBack = "until that node is back with its data";
  if (!hasOthers) return untilBack;
  // Version 0.4.0 reports `stop` and a time for a group that continues by itself, and has no command.
  if (onLoss === "continue" || continuesAfterMs !== undefined) {
    return "until that node is back, or until the others continue without it, which may lose the last writes";
  }
  return arbiter === undefined ? untilBack : `${untilBack}, or until you run ${continueCommand}`;
}

function ofLearners({ ready, catchingUp }: Figures, areAllLeaving: boolean, names: Names): string {
  const late = `${named(catchingUp, names)} ${catchingUp.length === 1 ? "is" : "are"} still catching up`;
  if (ready.length > 0) {
    const are = counted(ready.length, "learner is", "learners are");
    return `${are} ready to replace a voter${catchingUp.length === 0 ? "" : `, and ${late}`}.`;
  }
  if (catchingUp.length === 0) return "No learner is ready to replace a voter.";
  return areAllLeaving
    ? `All voters are leaving, and ${late}: if they end before that, no instance has the data.`
    : `No learner is ready to replace a voter: ${late}.`;
}

/** Where any one voter is too many, so are its zone and its host. */
function ofPlaces({ spareCount, fatalZones, fatalHosts }: Figures): readonly string[] {
  if (spareCount <= 0) return [];
  return [
    ...fatalZones.map((zone) => stoppedBy("zone", zone)),
    ...fatalHosts.map((host) => stoppedBy("host", host)),
  ];
}

/** Says that the group depends on one place. Its name is quoted, since it may be any text. */
export function stoppedBy(place: "zone" | "host", name: string): string {
  return `The loss of the ${place} ${JSON.stringify(name)} would stop the group.`;
}
