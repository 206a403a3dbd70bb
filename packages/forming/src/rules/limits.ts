/** How many members a group may have: 50 instances, and as many again while a deploy replaces them. */
export const instanceCountMax = 100;

/** The times of the rules, in milliseconds. docs/internals/forming.md gives the reasons. */
export const times = {
  /** How long the instances in sight must stay the same before they found a group. */
  still: 1000,
  /** How long a question waits for its connection. A machine accepts that, however slow the process is. */
  connect: 4000,
  /** How long it then waits for the answer, and an instance for a question that has begun to arrive. */
  answer: 30_000,
  /** How long a candidate that neither answers nor refuses delays a founding. */
  silentCandidate: 30_000,
  /** How long a founder waits for a silent proposer, and a member with an empty log for a majority. */
  unfinished: 10_000,
  /** How long a learner must be healthy to get a seat, unless a voter is leaving. */
  proven: 3000,
  /** How long an instance must have been a member to count towards five seats, or to take one for spread. */
  lasting: 20_000,
  /** How long a voter may be silent before it loses its seat. */
  dead: 10_000,
  /** How long a learner may be silent before it is removed. */
  gone: 60_000,
  /** How often a member reports to its leader. */
  report: 2000,
  /** How long without an answer from a leader until a member looks for its group. */
  leaderless: 5000,
  /** How much of the time between two looks counts as waiting. During the rest, the process did not run. */
  step: 2000,
  /** How long a member that starts waits for the cards of the others, before it opens its log. */
  returning: 1000,
  /** How long a member with a folder from a pool is without a leader until it gives that back. */
  regroup: 2000,
  /** How long a leaver with a folder from a pool waits while it is connected to no majority. */
  deserted: 500,
  /** How long a leaver waits for somebody to take its seat. Most supervisors kill a process after 30 s. */
  leave: 25_000,
  /** How long an instance that ends waits for its jobs, and then for its sessions to be closed. */
  lastWork: 500,
  lastWrite: 200,
} as const;
