// The bounds of the models of founding and of rollouts.

/** What may happen in one search of founding.pml. */
export interface FoundingBounds {
  /** How many instances an empty group needs. */
  readonly expect: 2 | 3;
  /** Whether the instances see one another from the start. */
  readonly allInSight: boolean;
  /** Whether a target may also be unreadable, be held by another group, or have a second backup. */
  readonly allTargets: boolean;
}

/** What may happen in one search of rollout.pml. The old instances are 0, 1 and 2, and new ones follow. */
export interface RolloutBounds {
  /** How many new instances there are. */
  readonly joiners: 1 | 2 | 3;
  /** The old instances that may leave gracefully, counted from 0. */
  readonly leaving: readonly number[];
  /** The instances of which one may be killed. */
  readonly killed: readonly number[];
  /** Whether that may happen before a new instance is ready. */
  readonly earlyKills: boolean;
  /** The instances that may fail to answer for a while. */
  readonly silent: readonly number[];
  /** Whether the new instances have the old setting, which leads them to another target. */
  readonly sameSetting: boolean;
}

/** The name of a configuration of founding.pml. */
export type FoundingConfiguration = "founders" | "proposers";

/** The configurations of founding.pml. */
export const foundingConfigurations: Readonly<Record<FoundingConfiguration, FoundingBounds>> = {
  founders: { expect: 3, allInSight: true, allTargets: true },
  proposers: { expect: 2, allInSight: false, allTargets: false },
};

const usual: RolloutBounds = {
  joiners: 1,
  leaving: [0, 1, 2],
  killed: [0, 1, 2, 3],
  earlyKills: false,
  silent: [],
  sameSetting: false,
};

/** The name of a configuration of rollout.pml. */
export type RolloutConfiguration = "rollout" | "roughRollout" | "unmountedRollout";

/** The configurations of rollout.pml. */
export const rolloutConfigurations: Readonly<Record<RolloutConfiguration, RolloutBounds>> = {
  rollout: { ...usual, joiners: 3, killed: [0, 1, 2, 3, 4, 5] },
  roughRollout: { ...usual, leaving: [0], earlyKills: true, silent: [3] },
  unmountedRollout: { ...usual, sameSetting: true },
};
