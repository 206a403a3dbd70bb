import type { Guards } from "./guard.ts";

/** The guards of founding.pml. */
export const foundingGuards: Guards = {
  proposerChecksTarget: [
    "founders",
    "dataKept",
    "An instance proposes an empty group only if its own target allows one",
    "founding.ts propose",
  ],
  allAccept: [
    "founders",
    "dataKept",
    "An empty group begins only when all founders have accepted",
    "founding.ts refusalOf",
  ],
  founderReads: [
    "founders",
    "dataKept",
    "A founder reads its own target before it accepts",
    "founding.ts accept",
  ],
  objectToBackup: [
    "founders",
    "dataKept",
    "A founder objects if its target has a backup",
    "rules/seeker.ts objectionTo",
  ],
  objectIfUnreadable: [
    "founders",
    "dataKept",
    "A founder objects if it cannot read its target",
    "founding.ts accept",
    "founding.ts obstacleInTarget",
  ],
  objectToClaim: [
    "founders",
    "oneGroup",
    "A founder objects if its target has a claim that may not be taken",
    "founding.ts accept",
    "founding.ts obstacleInTarget",
  ],
  oneProposer: [
    "proposers",
    "oneGroup",
    "A founder accepts the proposals of one instance at a time",
    "rules/seeker.ts objectionTo",
  ],
  founderIsBound: [
    "proposers",
    "oneGroup",
    "A founder does not withdraw while its proposer goes on",
    "rules/seeker.ts stepOfFounder",
  ],
  claimBeforeFounding: [
    "founders",
    "oneGroup",
    "An empty group begins only when its claim is won",
    "founding.ts claimAndBegin",
  ],
  claimBeforeRestoring: [
    "proposers",
    "oneGroup",
    "A restored group begins only when its claim is won",
    "takeover.ts restore",
  ],
  restoreIfFree: [
    "proposers",
    "oneGroup",
    "No backup is restored while a group holds the claim",
    "rules/loss.ts stepWithoutLogs",
  ],
  passOverNone: [
    "founders",
    "waitsEnd",
    "A restorer does not defer to an instance that announces that it sees no backup",
    "rules/loss.ts stepWithoutLogs",
  ],
  announceNone: [
    "founders",
    "waitsEnd",
    "An instance also announces that if it has no target, or cannot read it",
    "backup/watcher.ts Watcher.backupName",
    "announcer.ts Announcer.announcement",
  ],
  waitIfBackupsDiffer: [
    "founders",
    "dataKept",
    "No backup is restored while a different one is announced",
    "rules/loss.ts stepWithoutLogs",
    "rules/view.ts otherBackupIn",
  ],
};
