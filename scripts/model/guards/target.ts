import type { Guards } from "./guard.ts";

/** The guards of targets.pml. */
export const targetGuards: Guards = {
  homeSetting: [
    "joiners",
    "oneGroup",
    "While voters are needed, a leader with another setting writes no claim",
    "lease/holder.ts LeaseHolder.#recognize",
    "lease/holder.ts LeaseHolder.claimRequest",
  ],
  homeClaim: [
    "emptied",
    "oneGroup",
    "Nor does a leader whose target has lost claims",
    "lease/holder.ts LeaseHolder.#recognize",
    "lease/holder.ts LeaseHolder.claimRequest",
  ],
  roundOfHome: [
    "mounts",
    "oneGroup",
    "Nor does one whose target has only claims from before the naming",
    "lease/holder.ts LeaseHolder.#recognize",
    "rules/lease.ts homeAfter",
  ],
  settingsOfFinders: [
    "joiners",
    "oneGroup",
    "The record has only settings with which a claim was written or found",
    "lease/sharing.ts SharingCheck.settings",
  ],
  nameFinders: [
    "mounts",
    "majorityServes",
    "A voter is named only after it has found the leader's claim",
    "rules/lease.ts namedAfter",
  ],
  freshClaim: [
    "moves",
    "oneGroup",
    "That claim was written after the voter connected",
    "lease/sharing.ts SharingCheck.poll",
    "lease/member.ts MemberLease.answer",
  ],
  askAfterRestart: [
    "moves",
    "oneGroup",
    "A voter with a new connection must find a claim again",
    "lease/sharing.ts SharingCheck.onConnected",
  ],
  noPromiseAfterMove: [
    "moves",
    "oneGroup",
    "A voter with a new setting does not promise until it has found one",
    "lease/member.ts MemberLease.mayPromise",
  ],
  watchOfRound: [
    "watches",
    "oneGroup",
    "An instance adopts another's watch only for a claim of the same round",
    "backup/watcher.ts Watcher.learn",
  ],
  roundOfLeader: [
    "mounts",
    "oneGroup",
    "A leader commits a round of its own before it writes a claim",
    "lease/holder.ts LeaseHolder.mayClaim",
  ],
  roundAfterLoss: [
    "emptied",
    "oneRemains",
    "A leader begins a new round in a target that has lost claims",
    "lease/holder.ts LeaseHolder.#needsRound",
  ],
  leaveStranger: [
    "emptied",
    "dataKept",
    "A leader never writes on top of a stranger's claim",
    "lease/succession.ts Succession.accessTo",
    "backup/rights.ts refusalOf",
  ],
  onlyByClaim: [
    "trials",
    "dataKept",
    "A group that has begun from a backup alone replaces nobody",
    "lease/succession.ts Succession.onTaken",
  ],
  noLaterClaim: [
    "trials",
    "dataKept",
    "A group with a later confirmed claim is not replaced",
    "rules/claim-history.ts lastClaimIn",
  ],
  durableClaim: [
    "trials",
    "dataKept",
    "The confirmed claim survives a restart",
    "lease/succession.ts Succession.learn",
  ],
  tellJoiners: [
    "joiners",
    "dataKept",
    "A joiner learns the confirmed claim before it judges another group",
    "joining.ts join",
  ],
};
