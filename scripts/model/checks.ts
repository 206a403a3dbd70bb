import type { Configuration } from "./bounds.ts";
import type { MeetingConfiguration, TargetConfiguration } from "./succession.ts";

/** The first three promises of docs/internals/arbiter.md, and that of two relatives only one gives way. */
export const promises = ["oneGroup", "majorityServes", "dataKept", "oneRemains"] as const;

type Where = Configuration | TargetConfiguration | MeetingConfiguration;
type Guard = readonly [where: Where, broken: (typeof promises)[number], rule: string];
type History = readonly [where: Where, events: string];

/** The guards, each with a configuration in which its removal must break a promise. */
export const guards: Readonly<Record<string, Guard>> = {
  conditionalWrite: ["rivals", "oneGroup", "Of two writes of one claim, only one succeeds"],
  leaseFromSending: ["rounds", "oneGroup", "The lease is counted from the sending of the claim"],
  roundOrder: ["leaders", "oneGroup", "A leader never writes on top of a later round"],
  yieldToSuccessor: ["rounds", "oneGroup", "A leader never writes on top of a successor's claim"],
  commitBeforeClaim: ["rounds", "oneGroup", "A name is committed before it is written"],
  dropAfterClaim: [
    "rounds",
    "oneGroup",
    "A voter stays needed until a claim without it is written",
  ],
  currentWaiver: ["rounds", "oneGroup", "Only a waiver of the current round counts"],
  dropByClaim: ["rounds", "majorityServes", "A lost voter is not needed after the next claim"],
  dropByWaiver: ["rounds", "majorityServes", "A voter that has waived is not needed"],
  roundAfterPromise: ["rounds", "majorityServes", "A leader answers a promise with a new round"],
  allConfirm: ["rounds", "oneGroup", "All needed voters confirm, and not just a majority"],
  settledLeader: [
    "leaders",
    "oneGroup",
    "A new leader gives no permit before it has applied earlier terms",
  ],
  permitOfTerm: ["leaders", "oneGroup", "A permit is valid only in its term"],
  permitExpires: ["rounds", "oneGroup", "A permit runs out even if nobody is needed"],
  checkBeforeAnswer: ["rounds", "oneGroup", "A member checks again before it answers"],
  callOfTerm: [
    "closing",
    "oneGroup",
    "A permit does not cover a call that is committed in a later term",
  ],
  lapse: ["rounds", "oneGroup", "A claim is taken over only when it has lapsed"],
  namedVoter: ["rounds", "oneGroup", "Only a named voter promises"],
  promiseFirst: ["rounds", "oneGroup", "A promise is needed, whatever discovery says"],
  promiseOfClaim: [
    "rounds",
    "oneGroup",
    "A promise counts only for the claim for which it was made",
  ],
  promiseBinds: ["rounds", "oneGroup", "A voter with a promise confirms nobody"],
  quietTime: [
    "rounds",
    "oneGroup",
    "A promise counts only when earlier confirmations have run out",
  ],
  durablePromise: ["rounds", "oneGroup", "A promise survives a restart"],
  promiseUntilClaim: ["rounds", "oneGroup", "A promise ends only when a later round is written"],
  waiverBinds: ["rounds", "oneGroup", "A voter does not promise for a round that it has waived"],
  noWaiverAfterPromise: ["rounds", "oneGroup", "A voter with a promise does not waive"],
  durableWaiver: ["rounds", "oneGroup", "A waiver survives a restart"],
  claimBeforeLog: ["rivals", "oneGroup", "A new group begins only when its claim is won"],
  newestData: [
    "backups",
    "dataKept",
    "A new group begins from a backup that is newer than the logs",
  ],
  closingHoldsBack: ["closing", "oneGroup", "During a closing, the lease alone allows nothing"],
  leaderInList: ["closers", "oneGroup", "A leader lists itself when it begins a closing"],
  listedLeader: ["closing", "oneGroup", "Only a voter in the list takes part in a closing"],
  sameProcess: ["closing", "oneGroup", "A restarted voter takes no part in a closing"],
  cutBeforeId: ["closing", "oneGroup", "A voter cuts its connections before it adds its id"],
  backupBeforeId: [
    "release",
    "dataKept",
    "A voter adds its id only when its state is in the target",
  ],
  allIds: ["closing", "oneGroup", "Only the complete list releases the claim"],
  idsOfOneClosing: ["closing", "oneGroup", "Ids count only for their own closing"],
  noIdOnLaterRound: ["closing", "oneGroup", "No id is added to a later round outside the closing"],
  noIdAfterTakingBack: [
    "closing",
    "oneGroup",
    "A leader that takes a closing back never adds its id",
  ],
  claimBeforeReopening: [
    "closing",
    "oneGroup",
    "Any other leader writes a claim before it removes a closing",
  ],
  memberCopiesRound: [
    "members",
    "oneGroup",
    "A member's claim has the round and the names of the one before",
  ],
  indexOrder: ["backups", "dataKept", "No backup is begun at a lower index than an earlier one"],
  keepReplaced: ["backups", "dataKept", "The last backup of a replaced group is kept"],
  keepByNumber: [
    "backups",
    "dataKept",
    "That holds also for a backup that arrives after the takeover",
  ],
  keepUnlessRestored: [
    "pastRelease",
    "dataKept",
    "A released backup is kept if the new group begins from a log",
  ],
  keepUnknown: ["past", "dataKept", "Backups under a claim that the log does not know are kept"],
  ownTerm: ["past", "dataKept", "Each leader adds its term to the record"],
  termEnd: ["past", "dataKept", "A log knows a claim only if the next term began after its index"],
  memberKnowsClaim: [
    "past",
    "dataKept",
    "A member writes only on top of a claim that its log knows",
  ],
  restoreOverRound: [
    "pastTakeover",
    "majorityServes",
    "A group from the past writes on top of a later round",
  ],
  noFuturePromise: [
    "pastTakeover",
    "majorityServes",
    "A voter does not promise for a round beyond its log",
  ],
  homeSetting: [
    "joiners",
    "oneGroup",
    "While voters are needed, a leader with another setting writes no claim",
  ],
  homeClaim: ["emptied", "oneGroup", "Nor does a leader whose target has lost claims"],
  roundOfHome: [
    "mounts",
    "oneGroup",
    "Nor does one whose target has only claims from before the naming",
  ],
  nameFinders: [
    "mounts",
    "majorityServes",
    "A voter is named only after it has found the leader's claim",
  ],
  freshClaim: ["moves", "oneGroup", "That claim was written after the voter connected"],
  noPromiseAfterMove: [
    "moves",
    "oneGroup",
    "A voter with a new setting does not promise until it has found one",
  ],
  roundAfterLoss: [
    "emptied",
    "oneRemains",
    "A leader begins a new round in a target that has lost claims",
  ],
  leaveStranger: ["emptied", "dataKept", "A leader never writes on top of a stranger's claim"],
  onlyByClaim: ["trials", "dataKept", "A group that has begun from a backup alone replaces nobody"],
  noLaterClaim: ["trials", "dataKept", "A group with a later confirmed claim is not replaced"],
  durableStanding: ["trials", "dataKept", "The confirmed claim survives a restart"],
  tellJoiners: [
    "joiners",
    "dataKept",
    "A joiner learns the confirmed claim before it judges another group",
  ],
  strangersStay: ["twoGroups", "dataKept", "Strangers never merge"],
  lastClaimOfParent: [
    "threeGroups",
    "dataKept",
    "A group that has taken an outdated claim of a parent is a stranger",
  ],
  joinServing: [
    "threeGroups",
    "dataKept",
    "A member joins no leader that knows itself to be replaced",
  ],
  claimPrevails: ["threeGroups", "oneRemains", "Of two relatives, the one with a claim prevails"],
  neverToReplaced: [
    "threeGroups",
    "oneRemains",
    "A member never follows a child that its group has replaced",
  ],
  bidderStays: ["twoGroups", "oneRemains", "A bidder gives way only to a group with a lease"],
  bidAfterLapse: ["twoGroups", "oneRemains", "A bid waits for the claim to lapse"],
  majorityKnowsBid: ["twoGroups", "oneRemains", "A bid waits until a majority knows of it"],
  noBidIfReplaced: [
    "threeGroups",
    "oneRemains",
    "A group whose own claim was taken does not bid again",
  ],
  adoptTaken: [
    "twoGroups",
    "oneRemains",
    "A leader learns from its group's claim what that has taken",
  ],
  decideOnAnswer: [
    "twoGroups",
    "oneRemains",
    "A member decides again when the other leader has answered",
  ],
  stopWhenAdmitted: [
    "twoGroups",
    "oneRemains",
    "From then on, it does not help its group to serve",
  ],
  freshBackers: [
    "twoGroups",
    "oneRemains",
    "Nor does it count for a bid, although it has backed that before",
  ],
  replacedChooses: ["threeGroups", "dataKept", "Even a member that was replaced joins no stranger"],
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
};
