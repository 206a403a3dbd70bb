import { times } from "./limits.ts";
import {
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

/** What an instance does whose folder is from a pool, where the usual rules would wait for ever. */
export type PoolStep = Wait | Join | { readonly kind: "exchange" };

/** For a member; undefined if the usual rules apply. */
export function poolStepOfMember(membership: InstanceMembership, view: View): PoolStep | undefined {
  const { origin, leaderlessMs } = membership;
  if (leaderlessMs < times.regroup) return undefined;
  // Only one group of a pool can have a leader: this one's log was left over.
  const [join] = joinsIn(view);
  if (join !== undefined) return join;
  const mayElect = hasMajority(membership, view) || awaitsFounder(origin, view);
  if (mayElect && leaderlessMs < times.silentCandidate) return undefined;
  return silenceIn(view) ?? { kind: "exchange" };
}

/** Whether an instance without a log takes over one that has no process, if there is one. */
export function mayTakeFreeLog(view: View): boolean {
  return membersIn(view).length === 0 && silenceIn(view) === undefined;
}

/** Another program may have the port of a process that has ended, and stay silent for good. */
function silenceIn(view: View): Wait | undefined {
  const silent = silentIn(view);
  return (
    silent &&
    waitFor(
      "suspended",
      5000,
      `the group has no leader, and the process at ${silent.address} does not answer: resume it, or end it`,
    )
  );
}
