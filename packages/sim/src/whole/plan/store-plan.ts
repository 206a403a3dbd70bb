/** The part of a plan that concerns the store. */
export interface StorePlan {
  /**
   * 1 if the group runs the store, and 2 if the store also has users. With 0, the other fields of
   * `StorePlan` are ignored.
   */
  readonly store: number;
  /** The nodes that stay at `heldFormat` if they start before `heldMs`: bit `id - 1` for each. */
  readonly heldBits: number;
  readonly heldFormat: number;
  readonly heldMs: number;
  // Options of the members: see `StoreMemberOptions`.
  readonly historyCountMax: number;
  readonly historyBytesMax: number;
  readonly sliceEffort: number;
  readonly watchQueueCountMax: number;
  readonly pageCountMax: number;
  readonly batchBytesMax: number;
  /** With 0, the windows of rate limits have their usual budget, which no run exceeds. */
  readonly windowBytesMax: number;
}

/** No store, and nothing unusual if a scenario asks for one. */
export const calmStorePlan: StorePlan = {
  store: 0,
  heldBits: 0,
  heldFormat: 1,
  heldMs: 0,
  historyCountMax: 40,
  historyBytesMax: 1_000_000,
  sliceEffort: 1000,
  watchQueueCountMax: 1000,
  pageCountMax: 1000,
  batchBytesMax: 1000,
  windowBytesMax: 0,
};

/** Workloads from this number on contend for locks. They are long, so only some runs have them. */
export const contestNumberMin = 1000;

/** The workload that schedules a job, which is long, too. */
export const jobWorkloadNumber = 2000;

/** The workload that keeps a mirror until the world is healed. */
export const mirrorWorkloadNumber = 2500;

/** Workloads from this number on change users and roles. */
export const administratorNumberMin = 3000;

/** Workloads from this number on use counters, `update` and rate limits. */
export const counterNumberMin = 4000;

/** Workloads from this number on let keys expire, and open windows of rate limits. */
export const expiryNumberMin = 5000;

/** Workloads from this number on call rate limits with a tolerance until the world is healed. */
export const limiterNumberMin = 6000;

/** Workloads from this number on make writes that they do not await. */
export const pipelinerNumberMin = 7000;

/**
 * Whether a run is for rate limits with a tolerance. It has no other workloads, since those delete any key
 * and revoke any lease, also the records on which the bound relies. Runs with shorter ticks would end
 * before the shares of the tolerance have been renewed a few times.
 */
export function hasVisitors(
  plan: StorePlan & { readonly seed: number; readonly tickMs: number },
): boolean {
  return plan.seed % 9 === 0 && plan.tickMs >= 50 && !hasUsers(plan);
}

/** Whether clients change users and roles, and make their calls as users. */
export function hasUsers({ store }: StorePlan): boolean {
  return store === 2;
}

/** Whether a node keeps its group at an older format at first. */
export function isHeld({ heldBits }: StorePlan, id: number): boolean {
  return (heldBits >> (id - 1)) % 2 === 1;
}
