/** How many members a group may have: 50 instances, and as many again while a deploy replaces them. */
export const instanceCountMax = 100;

/**
 * The durations that the rules use, in milliseconds. The rules and docs/internals/forming.md give the reasons.
 */
export const times = {
  /** How long the set of answering instances must stay the same before they found a group. */
  still: 1000,
  /** How long a question waits for its connection, which the kernel accepts however slow the process is. */
  connect: 4000,
  /** How long a question waits for its answer, and a listener for a question that has begun to arrive. */
  answer: 30_000,
  /** How long a silent candidate delays a founding, if discovery does not name it. */
  silentCandidate: 30_000,
  /** How long discovery may take to name an instance that has started. */
  unlisted: 30_000,
  /** How long discovery may go on naming an address that has passed to another service. */
  staleAnswer: 60_000,
  /**
   * How long a founder waits for a silent proposer, and how long a member with an empty log waits for a
   * majority.
   */
  unfinished: 10_000,
  /** How long a learner must be healthy before it is promoted, unless a voter is leaving. */
  proven: 3000,
  /**
   * How long an instance must have been a member before it counts towards five voters, or is promoted to
   * spread the voters over more zones or machines.
   */
  lasting: 20_000,
  /** How long an instance must have been a member before a single voter is made to depend on it. */
  seasoned: 60_000,
  /** How long a voter's confirmation lets its leader acknowledge. No lease is shorter. */
  confirmation: 6000,
  /** How long a voter may be silent before it is left out of the claims. */
  unnamed: 3000,
  /** How long a leader may owe a claim before the target counts as failing. */
  target: 5000,
  /** For how long the status of a new leader does not say so, since its first claim takes five calls. */
  firstClaim: 30_000,
  /** How often the leader renews its claim at most and at least. */
  renewalMin: 2000,
  renewalMax: 10_000,
  /** How often the leader saves a state that has changed, unless an option says otherwise. */
  backup: 60_000,
  /** How long an instance seeks the others before fewer than `expect` may take a claim that was released. */
  fewer: 3000,
  /** How long a person's order to continue is in force. */
  order: 90_000,
  /** How long a voter may be silent before it is demoted. */
  dead: 10_000,
  /** How long a learner may be silent before it is removed. */
  gone: 60_000,
  /** How often a member reports to its leader. */
  report: 2000,
  /** How long a member goes without an answer from a leader before it probes the candidates again. */
  leaderless: 5000,
  /** The most that the time between two polls counts as waiting. Any more was a pause of the process. */
  step: 2000,
  /** How long a restarted member waits for the others' announcements before it opens its log. */
  returning: 1000,
  /** How long a member with a folder from a pool stays leaderless before it gives the folder back. */
  regroup: 2000,
  /** How long a leaving member with a folder from a pool waits while it cannot reach a majority. */
  deserted: 500,
  /** How long a leaving voter waits to be replaced, by default. Most supervisors kill after 30 s. */
  leave: 25_000,
  /** How long an ending instance waits for its jobs to stop, and then for its sessions to close. */
  lastWork: 500,
  lastWrite: 200,
} as const;

/** For how many periods of renewal a claim holds. */
export const renewalCount = 3;

/** The margin for clock drift: an instance waits this many times as long for a time that another clock measures. */
export const driftFactor = 1.5;
