import type { Guards } from "./guard.ts";

/** The guards of meetings.pml. */
export const meetingGuards: Guards = {
  strangersStay: [
    "twoGroups",
    "dataKept",
    "Strangers never merge",
    "rules/claim-history.ts areStrangers",
  ],
  lastClaimOfParent: [
    "threeGroups",
    "dataKept",
    "A group that has taken an outdated claim of a parent is a stranger",
    "rules/claim-history.ts isKinOf",
  ],
  joinServing: [
    "threeGroups",
    "dataKept",
    "A member joins no leader that knows itself to be replaced",
    "rules/claim-history.ts mayGiveUpFor",
    "member.ts Member.admit",
  ],
  claimPrevails: [
    "threeGroups",
    "oneRemains",
    "Of two relatives, the one with a claim prevails",
    "rules/claim-history.ts givesWay",
  ],
  neverToReplaced: [
    "threeGroups",
    "oneRemains",
    "A member never follows a child that its group has replaced",
    "rules/claim-history.ts hasContinued",
    "rules/claim-history.ts givesWay",
  ],
  followIfLeaderless: [
    "twoGroups",
    "oneRemains",
    "A member follows a child of its group only while it has no leader",
    "rules/member.ts stepOfMember",
  ],
  inheritTaken: [
    "threeGroups",
    "oneRemains",
    "A claim also lists the claims that earlier groups have taken",
    "backup/claims.ts takenBy",
  ],
  inheritParents: [
    "threeGroups",
    "oneRemains",
    "An ordered group also has the parents of its parent",
    "rules/claim-history.ts claimHistoryAfterOrder",
  ],
  bidderStays: [
    "twoGroups",
    "oneRemains",
    "A bidder gives way only to a group with a lease",
    "rules/claim-history.ts mayGiveUpFor",
  ],
  bidAfterLapse: [
    "twoGroups",
    "oneRemains",
    "A bid waits for the claim to lapse",
    "lease/succession.ts Succession.accessTo",
  ],
  majorityKnowsBid: [
    "twoGroups",
    "oneRemains",
    "A bid waits until a majority knows of it",
    "lease/succession.ts Succession.accessTo",
  ],
  noBidIfReplaced: [
    "threeGroups",
    "oneRemains",
    "A group whose own claim was taken does not bid again",
    "lease/member.ts MemberLease.onScan",
  ],
  claimEndsBid: [
    "threeGroups",
    "oneRemains",
    "A group with a claim has no parents, and does not bid",
    "backup/claims.ts claimHistoryOf",
  ],
  adoptTaken: [
    "twoGroups",
    "oneRemains",
    "A leader learns from its group's claim what that has taken",
    "lease/holder.ts LeaseHolder.#onWritten",
  ],
  decideOnAnswer: [
    "twoGroups",
    "oneRemains",
    "A member decides again when the other leader has answered",
    "joining.ts join",
  ],
  stopWhenAdmitted: [
    "twoGroups",
    "oneRemains",
    "From then on, it does not help its group to serve",
    "joining.ts giveUp",
  ],
  freshBackers: [
    "twoGroups",
    "oneRemains",
    "Nor does it count for a bid, although it has backed that before",
    "lease/succession.ts Succession.report",
    "lease/succession.ts Succession.accessTo",
  ],
  replacedChooses: [
    "threeGroups",
    "dataKept",
    "Even a member that was replaced joins no stranger",
    "rules/member.ts stepOfMember",
  ],
};
