/** The inputs of a core, with their numbers in a recording. Stable; add new ones at the end. */
export const codes = {
  tick: 1,
  step: 2,
  propose: 3,
  proposeChange: 4,
  readIndex: 5,
  transferLeadership: 6,
  stepDown: 7,
  forgetLeader: 8,
  campaign: 9,
  reportUnreachable: 10,
  reportSnapshot: 11,
  compact: 12,
  ready: 13,
  accept: 14,
  persisted: 15,
  applied: 16,
  /** Not an input of the core: the lengths of older entries, which the node has just sent. */
  lengths: 17,
  announceCommit: 18,
  abandonTransfer: 19,
  readIndexInTerm: 20,
} as const;
