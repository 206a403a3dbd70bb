/** What may happen in one search. The voters are 0, which leads at first, 1 and 2. The newcomer is 3. */
export interface Bounds {
  /** How often the record may change, besides the round with which each new leader begins. */
  readonly changes: number;
  readonly elections: number;
  /** How many writes the application makes. */
  readonly writes: number;
  /** How many backups may be begun, at most three. */
  readonly backups: number;
  /** How many groups may take over, one from another. */
  readonly successors: number;
  /** The sets of voters that a leader may name. */
  readonly namings: readonly (readonly number[])[];
  /** The sets of voters that a closing may list. */
  readonly closings: readonly (readonly number[])[];
  /** The voters that may be elected. */
  readonly candidates: readonly number[];
  readonly restarting: readonly number[];
  /** The voters that may apply entries late. */
  readonly lagging: readonly number[];
  readonly promising: readonly number[];
  readonly waiving: readonly number[];
  readonly saving: readonly number[];
  /** The instances that may take over. */
  readonly taking: readonly number[];
  /** Whether a write may land after its writer has given up. Any write may be slow. */
  readonly lateWrites: boolean;
  /** Whether a leader may go on after another was elected. */
  readonly deposed: boolean;
  /** Whether the last row of the table for taking over is used. */
  readonly lastRow: boolean;
  /** Whether all directories may be put back from a snapshot, once. */
  readonly past: boolean;
  /** Whether a member takes calls with a permit. */
  readonly calls: boolean;
}

const all = [0, 1, 2];

const least: Bounds = {
  changes: 0,
  elections: 0,
  writes: 0,
  backups: 0,
  successors: 1,
  namings: [],
  closings: [],
  candidates: [1],
  restarting: [],
  lagging: [],
  promising: [],
  waiving: [],
  saving: [],
  taking: [3],
  lateWrites: false,
  deposed: false,
  lastRow: false,
  past: false,
  calls: true,
};

/** All faults together have too many states, so each configuration allows only some. */
export const configurations: Readonly<Record<Configuration, Bounds>> = {
  leaders: {
    ...least,
    changes: 2,
    elections: 1,
    namings: [[], all],
    promising: [2],
    waiving: [2],
    lagging: [1],
    lateWrites: true,
    deposed: true,
  },
  rounds: {
    ...least,
    changes: 4,
    namings: [[], [0, 1], all],
    promising: [2],
    waiving: [2],
    restarting: [2],
  },
  voters: {
    ...least,
    changes: 2,
    namings: [[], [0], [0, 1], [0, 2], all],
    promising: all,
    waiving: all,
  },
  rivals: {
    ...least,
    changes: 2,
    namings: [[], [0, 1], all],
    waiving: [2],
    restarting: [2],
    promising: [2],
    lagging: [2],
    taking: [2, 3],
    successors: 2,
    lastRow: true,
    lateWrites: true,
  },
  closing: {
    ...least,
    changes: 3,
    elections: 1,
    closings: [[0, 1], all],
    candidates: [0, 2],
    restarting: [0],
    lagging: [1],
  },
  closers: {
    ...least,
    changes: 1,
    elections: 1,
    closings: [[0, 1], [1, 2], all],
    candidates: all,
    restarting: all,
  },
  closingLate: {
    ...least,
    changes: 2,
    elections: 1,
    closings: [[0, 1]],
    restarting: [1],
    promising: [2],
    lateWrites: true,
    deposed: true,
  },
  members: {
    ...least,
    changes: 2,
    namings: [[0, 1]],
    backups: 1,
    saving: [1],
    lagging: [1],
    promising: [2],
  },
  release: {
    ...least,
    changes: 1,
    closings: [[0, 1]],
    writes: 1,
    backups: 3,
    saving: all,
    lagging: [1],
    calls: false,
  },
  backups: {
    ...least,
    writes: 2,
    backups: 3,
    saving: [0, 2],
    lagging: [2],
    promising: [2],
    successors: 2,
    lastRow: true,
    calls: false,
  },
  past: {
    ...least,
    lateWrites: true,
    changes: 1,
    elections: 1,
    writes: 2,
    backups: 2,
    saving: [0],
    past: true,
    calls: false,
  },
  pastRelease: {
    ...least,
    changes: 1,
    elections: 1,
    closings: [[0, 1]],
    writes: 1,
    backups: 2,
    saving: [0],
    past: true,
    calls: false,
  },
  pastTakeover: { ...least, changes: 3, elections: 1, namings: [all], promising: [2], past: true },
};

/** The name of a configuration. */
export type Configuration =
  | "leaders"
  | "rounds"
  | "voters"
  | "rivals"
  | "closing"
  | "closers"
  | "closingLate"
  | "members"
  | "release"
  | "backups"
  | "past"
  | "pastRelease"
  | "pastTakeover";
