import { backupGuards } from "./guards/backup.ts";
import { foundingGuards } from "./guards/founding.ts";
import type { Guards, Where } from "./guards/guard.ts";
import { leaseGuards } from "./guards/lease.ts";
import { meetingGuards } from "./guards/meeting.ts";
import { rolloutGuards } from "./guards/rollout.ts";
import { targetGuards } from "./guards/target.ts";

type History = readonly [where: Where, events: string];

/** The guards of all models. */
export const guards: Guards = {
  ...leaseGuards,
  ...backupGuards,
  ...targetGuards,
  ...meetingGuards,
  ...foundingGuards,
  ...rolloutGuards,
};

/** What must be possible with all guards: histories that break simpler rules, and the exceptions. */
export const histories: Readonly<Record<string, History>> = {
  lateClaim: ["leaders", "A claim times out, and lands after the leader has changed"],
  hangingTakeover: [
    "rivals",
    "A voter's takeover hangs, it follows its old leader again, and the takeover succeeds",
  ],
  restartAfterRelease: [
    "closing",
    "A group releases, restarts and commits, while a newcomer has restored",
  ],
  readOnlyTarget: ["rivals", "The target can be read and not written, and the group serves on"],
  minorityTarget: ["rivals", "Only the minority reaches the target, and takes over"],
  pausedLeader: ["rounds", "A leader is replaced between the target's answer and its own"],
  deadSuccessor: ["rivals", "A successor dies just after its claim, and another takes over"],
  outgrownBackups: [
    "past",
    "Old directories serve without the target, and outgrow the index of the backups",
  ],
  twoGroupsByLastRow: ["rivals", "Two groups acknowledge after a takeover by the last row"],
  twoGroupsFromPast: ["pastTakeover", "Directories from the past acknowledge beside a successor"],
  pauseForVoter: ["rounds", "A majority pauses without a needed voter and the target"],
  pauseForPromise: ["rounds", "A majority pauses without the target, since a voter has promised"],
  pauseForClosing: ["closing", "A majority pauses without the target, since it may have released"],
  trialInCopy: [
    "trials",
    "A trial takes over in a copy, and the live group moves there and serves",
  ],
  replacedWhileServing: [
    "trials",
    "A group that serves by confirmations is replaced, and gives way",
  ],
  ownTargets: ["mounts", "The voters have different targets, and each leads and writes a claim"],
  orderThenClaim: [
    "twoGroups",
    "An ordered group wins the claim later, and the old voters join it",
  ],
  movedGroup: ["moves", "All voters move to another target, which becomes their arbiter"],
  refilledTarget: ["emptied", "A target is emptied, and becomes the arbiter again"],
  copyOfLastClaim: ["trials", "A takeover in a copy of the very last claim replaces the group"],
  copyOfLastKnown: [
    "trials",
    "A member that has missed later claims takes a trial for a successor",
  ],
  twoGroupsByHiddenCopy: [
    "remounts",
    "Two groups acknowledge after a setting has come to mean a copy",
  ],
  twoGroupsByEmptying: [
    "emptied",
    "Two groups acknowledge after a target was emptied during a takeover",
  ],
  pauseForMove: [
    "moves",
    "A group pauses in its new target, since a voter has promised in the old one",
  ],
  twoGroupsByOrder: ["twoGroups", "An ordered group acknowledges beside its parent"],
  undecidedBid: ["twoGroups", "A bidder meets a parent without a lease, and neither gives way"],
  emptyFounding: ["founders", "Three instances found an empty group"],
  missingMount: [
    "founders",
    "The instance with the lowest token lacks its mount, and another restores the backup",
  ],
  restoreBeforeReading: [
    "founders",
    "A backup is restored before an instance in sight has announced a different one",
  ],
  backupOutOfSight: [
    "proposers",
    "An empty group is founded while the only instance with the backup is out of sight",
  ],
  twoGroupsOutOfSight: [
    "proposers",
    "Instances that share no target, and do not see one another, begin two groups",
  ],
  waiversInTurn: [
    "rollout",
    "All old voters leave together and waive one by one, and the new voters are named",
  ],
  unreadableMove: [
    "rollout",
    "A group moves to an unreadable target, loses an instance, and serves as plain Raft",
  ],
  pauseForEarlyKill: [
    "roughRollout",
    "A group pauses, since a voter was killed before a new instance was ready",
  ],
  pauseAfterSilence: [
    "roughRollout",
    "A group pauses, since a voter was named while the new instance was silent, and was killed",
  ],
  pauseForLostMount: [
    "unmountedRollout",
    "A group pauses after a kill, since its new leader has another target under the same setting",
  ],
};
