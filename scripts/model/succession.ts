// The bounds of the two models of "Successors and strangers" in docs/internals/forming.md.

/** What may happen in one search of targets.pml. The voters are 0, which leads at first, 1 and 2. */
export interface TargetBounds {
  /** How often the record may change, besides the round with which each new leader begins. */
  readonly changes: number;
  /** How many elections there are, besides those of a leader that has moved. */
  readonly elections: number;
  /** How many claims the group writes after its first. */
  readonly claims: number;
  /** How often a voter may get the other target. */
  readonly moves: number;
  /** How often a target may be copied or emptied. */
  readonly mistakes: number;
  /** The sets of voters that a leader may name. */
  readonly namings: readonly (readonly number[])[];
  readonly candidates: readonly number[];
  /** The voters that may learn of confirmed claims late. */
  readonly lagging: readonly number[];
  readonly promising: readonly number[];
  /** The voters whose setting may change. */
  readonly moving: readonly number[];
  /** The voters whose setting may come to mean the other target. */
  readonly remounting: readonly number[];
  /** The voters for which it means the other target from the start. */
  readonly unmounted: readonly number[];
  /** The voters whose place a new instance with the other setting may take. */
  readonly exchanging: readonly number[];
  /** Whether a setting may change back. */
  readonly returns: boolean;
  readonly copies: boolean;
  readonly empties: boolean;
  /** Whether a group may begin by the last row of the table for taking over, or from a seeded target. */
  readonly trials: boolean;
  /** Whether a claim may land without its writer learning of it. */
  readonly lostAnswers: boolean;
}

/** What may happen in one search of meetings.pml. */
export interface MeetingBounds {
  /** How many groups there may be. */
  readonly groups: 2 | 3;
  /** How often a group may lose its leader. */
  readonly elections: number;
}

const all = [0, 1, 2];

const least: TargetBounds = {
  changes: 0,
  elections: 0,
  claims: 2,
  moves: 0,
  mistakes: 1,
  namings: [[], all],
  candidates: [1],
  lagging: [2],
  promising: [2],
  moving: [],
  remounting: [],
  unmounted: [],
  exchanging: [],
  returns: false,
  copies: false,
  empties: false,
  trials: false,
  lostAnswers: false,
};

/** The name of a configuration of targets.pml. */
export type TargetConfiguration =
  | "moves"
  | "returns"
  | "watches"
  | "joiners"
  | "trials"
  | "mounts"
  | "remounts"
  | "lostMounts"
  | "emptied";

/** The configurations of targets.pml. */
export const targetConfigurations: Readonly<Record<TargetConfiguration, TargetBounds>> = {
  moves: { ...least, elections: 1, changes: 3, moves: 3, moving: all, copies: true },
  returns: {
    ...least,
    changes: 3,
    elections: 1,
    moves: 3,
    moving: [1, 2],
    namings: [[], [1, 2]],
    lagging: [1],
    copies: true,
    returns: true,
  },
  watches: { ...least, changes: 3, claims: 3, moves: 2, moving: [0, 2], namings: [[], [0, 2]] },
  joiners: {
    ...least,
    changes: 3,
    elections: 1,
    moves: 1,
    namings: [[0, 2], all],
    exchanging: [1],
    copies: true,
    trials: true,
  },
  trials: { ...least, elections: 1, moves: 3, moving: all, copies: true, trials: true },
  mounts: {
    ...least,
    changes: 3,
    elections: 3,
    claims: 4,
    namings: [[], [0, 2], all],
    candidates: all,
    unmounted: [1],
    lagging: [1],
  },
  remounts: { ...least, changes: 2, moves: 2, remounting: [0, 2], copies: true },
  lostMounts: {
    ...least,
    changes: 3,
    elections: 1,
    claims: 3,
    moves: 2,
    namings: [[], [1], all],
    remounting: [1, 2],
    promising: [1, 2],
    lagging: [1],
  },
  emptied: {
    ...least,
    changes: 3,
    elections: 1,
    claims: 3,
    empties: true,
    trials: true,
    lostAnswers: true,
  },
};

/** The name of a configuration of meetings.pml. */
export type MeetingConfiguration = "twoGroups" | "threeGroups";

/** The configurations of meetings.pml. */
export const meetingConfigurations: Readonly<Record<MeetingConfiguration, MeetingBounds>> = {
  twoGroups: { groups: 2, elections: 4 },
  threeGroups: { groups: 3, elections: 3 },
};
