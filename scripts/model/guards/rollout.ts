import type { Guards } from "./guard.ts";

/** The guards of rollout.pml. */
export const rolloutGuards: Guards = {
  neededStays: [
    "rollout",
    "majorityServes",
    "A leaver may be demoted while it is needed, but is not let go",
    "rules/voters.ts mayGo",
    "rules/leaver.ts stepOfLeaver",
  ],
  learnersWaive: [
    "rollout",
    "waitsEnd",
    "A needed member that was demoted is still asked for its waiver",
    "lease/holder.ts LeaseHolder.#askNeeded",
    "rules/voters.ts planVoters",
  ],
  unnameIfFailing: [
    "rollout",
    "waitsEnd",
    "A leader that can write no claim names nobody",
    "lease/holder.ts LeaseHolder.#facts",
    "rules/lease.ts noArbiterIn",
  ],
  unnameIfDifferent: [
    "rollout",
    "majorityServes",
    "A leader names nobody while a member has another target",
    "rules/lease.ts noArbiterIn",
  ],
  unnameIfUnreadable: [
    "rollout",
    "majorityServes",
    "A leader names nobody while a member that answers cannot read its target",
    "rules/lease.ts noArbiterIn",
  ],
  nameIfShared: [
    "rollout",
    "majorityServes",
    "A new leader adds no name until all that it asks have found its claim",
    "rules/lease.ts namedAfter",
  ],
  askLearners: [
    "rollout",
    "majorityServes",
    "A learner with another setting is asked to find a claim, as a voter is",
    "lease/sharing.ts SharingCheck.#beginsMove",
  ],
  readyAfterAnswers: [
    "rollout",
    "majorityServes",
    "A joiner is not ready until those members have answered",
    "lease/holder.ts LeaseHolder.isNaming",
  ],
  readyAfterWaivers: [
    "rollout",
    "majorityServes",
    "If nobody may be named, a joiner is not ready until nobody is needed",
    "lease/holder.ts LeaseHolder.isNaming",
  ],
};
