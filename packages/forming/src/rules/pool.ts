// With `local`, each process locks a numbered folder of one directory, and writes its address there.
// The processes choose one at a time, and each takes the free folder with the latest log. No group is
// founded while any folder has a log, or is bound to another founding.
//
// A member that has been leaderless for 2 s, and sees no majority, gives its folder back. A process
// that then finds no log in use continues the best one, and sets the others aside, so that they can
// never elect a leader again. If some log stays in use for 5 s, the processes take folders as they are,
// and try later.
//
// Folders may have been deleted, so the instance warns with `log_lost` unless all of this holds:
//
// - The logs are those of a majority of the voters in the best log's last committed configuration, and
//   of both halves if that is joint. As in an election, a doubted log counts only if the best reaches
//   the doubted entry, or if the logs of all voters are there. So a power failure causes no warning.
// - No log of another origin has entries.
// - The instance has compared the logs itself, and does not just complete an interrupted continuation.
//
// The continuation then amounts to an election, and the first 8 digits of the new origin are those of
// the old one plus one. A member that has served in the old group sees that, and notes in the log that
// the store's bump is skipped, so revisions, watches and jobs go on. Any other member proposes the bump
// unless it finds the note, since a process that has just started cannot tell the folders from old
// clones.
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
