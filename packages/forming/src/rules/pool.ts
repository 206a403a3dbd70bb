import { times } from "./limits.ts";
import {
  failureAt,
  awaitsFounder,
  hasMajority,
  type Join,
  joinsIn,
  membersIn,
  silentIn,
  type InstanceMembership,
  type View,
  type Wait,
  waitFor,
} from "./view.ts";

/** What an instance with a folder from a pool does where the usual rules would wait for ever. */
export type PoolStep = Wait | Join | { readonly kind: "exchange" };

/**
 * Decides the next step of a member with a folder from a pool. Returns undefined if the usual rules apply.
 */
export function poolStepOfMember(membership: InstanceMembership, view: View): PoolStep | undefined {
  const { origin, leaderlessMs } = membership;
  if (leaderlessMs < times.regroup) return undefined;
  // Only one group of a pool can have a leader, so a log of any other group is a leftover.
  const [join] = joinsIn(view);
  if (join !== undefined) return join;
  const mayElect = hasMajority(membership, view) || awaitsFounder(origin, view);
  if (mayElect && leaderlessMs < times.silentCandidate) return undefined;
  return silenceIn(view) ?? { kind: "exchange" };
}

/** Whether an instance without a log may take over a log of the pool that no process is using. */
export function mayTakeFreeLog(view: View): boolean {
  return membersIn(view).length === 0 && silenceIn(view) === undefined;
}

/**
 * Waits for a silent candidate, but only for a limited time: another program may have taken the port of a
 * process that has ended, and may never answer.
 */
function silenceIn(view: View): Wait | undefined {
  const silent = silentIn(view);
  return (
    silent &&
    waitFor(
      "suspended",
      5000,
      `the group has no leader, and the process at ${silent.address} does not answer: resume it, or end it` +
        failureAt(view, silent.address),
    )
  );
}
