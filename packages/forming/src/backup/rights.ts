// Whether a running group may write to a backup *target* (a directory or bucket), and which backups are
// retained, as pure functions. The first keeps a group from displacing the backups of another, since each
// writer prunes old backups. Retention is a grandfather-father-son scheme: the newest backups, and the first of
// recent hours and days.
//
// The target belongs to the group that has written the newest *claim*, a numbered file that gives it a lease. A
// group is known by its *origin*, a unique id, and *takes over* a claim of another group by writing the next
// one. rules/claim.ts says when a new group may do that. packages/forming/FORMAT.md specifies the rules of this
// file.
import { RaftError, shown } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import { isContinuationOf } from "../rules/origin.ts";
import { isOneService } from "../rules/service.ts";
import { type ClaimId, type ClaimPlace, type Group, isLater } from "../rules/claim-history.ts";
import { type BackupFile, type Claim, lastNumberIn, type TargetFiles } from "./layout.ts";

/** The result of one scan of a target: the listing of its files, and the content of its newest claim. */
export interface TargetScan extends TargetFiles {
  /** The newest claim that can be read. */
  readonly claim: Claim | undefined;
  /** Whether the newest claim cannot be read, so that `claim` is an earlier one. */
  readonly isDamaged: boolean;
  /**
   * How long ago this instance first saw the newest claim, by its monotonic clock, in milliseconds. The claim
   * is at least that old, whatever the writer's clock said.
   */
  readonly seenMs: number;
  /**
   * For how many more milliseconds the newest claim keeps another running group from writing. This also trusts
   * the claim's timestamp, so it never decides whether a new group may begin.
   */
  readonly heldMs: number;
}

/** The service to which an instance belongs. */
export type Service = Pick<Claim, "clusterId" | "names">;

/**
 * How many of the newest backups are kept, and how many of the newest distinct ones, besides the first of the
 * last two hours and days. With several, little is lost if the newest is damaged. The value is empirical.
 * `rights.test.ts` fails with four times this value.
 */
const newestCount = 3;
/**
 * How far apart *distinct* backups are at least, in milliseconds. Instances that shut down save repeatedly for
 * up to 25 s, and such a series must not displace all earlier backups.
 */
const distinctMs = 30_000;
/** An hour and a day. */
const periodsMs = [3_600_000, 86_400_000];

/** Returns the error for a target that belongs to another cluster or service, or undefined if it does not. */
export function foreignIn(own: Service, other: Service | undefined): RaftError | undefined {
  if (other === undefined) return undefined;
  const [kind, theirs, ours] =
    other.clusterId === own.clusterId
      ? ["service", other.names.join(), own.names.join()]
      : ["cluster", other.clusterId, own.clusterId];
  if (kind === "service" && isOneService(own.names, other.names)) return undefined;
  return new RaftError(
    "wrong_identity",
    `the backup target belongs to the ${kind} ${shown(theirs)}, not to ${shown(ours)}. Give each its own ` +
      `directory or prefix. If it is this one, set QUORATE_CLUSTER_ID to ${shown(other.clusterId)}`,
  );
}

/** Identifies the newest claim, if there is one. */
function claimIdOf(scan: TargetScan): ClaimId | undefined {
  const { claim, isDamaged } = scan;
  const round = isDamaged ? undefined : claim?.lease?.round;
  return claim && { origin: claim.origin, round, number: lastNumberIn(scan) };
}

/** Returns the claims that were taken over before `claim`, the latest last. */
export function takenBefore(claim: Claim | undefined): ClaimId[] {
  return (claim?.replaced ?? []).map(
    (origin) => claim?.taken?.find((one) => one.origin === origin) ?? { origin },
  );
}

/** Returns the claims that were taken over before the newest one, followed by the newest one. */
export function chainOf(scan: TargetScan): ClaimId[] {
  const newest = claimIdOf(scan);
  return newest === undefined ? [] : [...takenBefore(scan.claim), newest];
}

/**
 * Returns the group that has the target. A claim of 0.4.0 does not count, since that version could take the
 * target from a group that was running well.
 */
export function holderOf({ claim }: TargetScan): Group | undefined {
  return (
    claim?.lease && { origin: claim.origin, standing: { taken: takenBefore(claim), parents: [] } }
  );
}

/** Whether the newest claim is the one at `place` of the group `origin`, or a later one of that group. */
export function hasClaim(scan: TargetScan, origin: string, place: ClaimPlace | undefined): boolean {
  const id = claimIdOf(scan);
  return id?.origin === origin && !isLater(place, id);
}

/**
 * When a running group may write to a target that another group holds:
 *
 * - `now` or `later`: an operator has ordered the group to continue without a claim, and it may take over the
 *   claim of the former group. Its attempt, called a *bid*, has met its conditions, or has yet to.
 * - `never`: the holder is not related to the group in that way.
 * - `by-lineage`: the target does not decide which group may serve, as in a local group or under a claim of
 *   0.4.0, so only its backups need protection. The group may write once the claim has expired, if there is no
 *   backup, if the newest backup is its own, or if it has continued the group of that backup or claim and was not
 *   itself replaced.
 */
export type Access = "now" | "later" | "never" | "by-lineage";

/** The error for the access `later`, while the group's bid is under way. */
export class BidPending extends RaftError {}

/** Returns why the running group `origin` may not write to the target, or undefined if it may. */
export function refusalOf(
  service: Service,
  origin: string,
  scan: TargetScan,
  access: Access = "by-lineage",
): RaftError | undefined {
  const { claim, heldMs } = scan;
  // A claim that seems damaged may be a successor's that is still being copied.
  if (scan.isDamaged && heldMs > 0) return stillHeld(undefined);
  if (claim?.origin === origin) return undefined;
  const foreign = foreignIn(service, claim);
  if (foreign !== undefined) return foreign;
  const holder = claim?.origin ?? "";
  if (access === "now") return undefined;
  if (access === "never") return ofStranger(holder, origin);
  if (access === "later") return new BidPending("unavailable", stillHeld(claim).reason);
  if (heldMs > 0) return stillHeld(claim);
  const owner = scan.backups[0]?.origin;
  const isReplaced = claim?.replaced.includes(origin) === true;
  const succeeds = (other: string): boolean => !isReplaced && isContinuationOf(origin, other);
  // A group that has ended before its first backup has left nothing to protect.
  if (owner === undefined || owner === origin || succeeds(owner) || succeeds(holder)) {
    return undefined;
  }
  return new RaftError(
    "wrong_identity",
    `the backup target has the backups of the group ${shortOrigin(owner)}, which the group ` +
      `${shortOrigin(origin)} must not replace. If this one has the data that counts, move all files out ` +
      "of the target. To restore its backup instead, stop all instances and empty their data directories",
  );
}

function ofStranger(holder: string, origin: string): RaftError {
  return new RaftError(
    "wrong_identity",
    `the backup target belongs to the group ${shortOrigin(holder)}, which the group ${shortOrigin(origin)} ` +
      "must not replace. If both groups run, give each a target of its own. If the target has the right " +
      "data, stop all instances, empty their data directories, and start them with this target. Only if " +
      "nobody needs that data, as after a trial, move all files out of the target",
  );
}

/** Returns the error for a target whose group may still be running. */
function stillHeld(claim: Claim | undefined): RaftError {
  const group = claim === undefined ? "another group" : `the group ${shortOrigin(claim.origin)}`;
  return new RaftError(
    "unavailable",
    `${group} has just used the backup target, and may still be running. If it has ended, this passes ` +
      "within a minute. Otherwise let the instances reach one another's port",
  );
}

/**
 * Returns the backups that a claim's field `kept` exempts from pruning: the newest one up to each of `numbers`.
 * `backups` has the newest first.
 */
export function keptIn(backups: readonly BackupFile[], numbers: readonly number[]): BackupFile[] {
  return [
    ...new Set(numbers.flatMap((upTo) => backups.find(({ number }) => number <= upTo) ?? [])),
  ];
}

/** Returns the backups that can be pruned. `backups` has the newest first, and `numbers` is the claim's `kept`. */
export function surplusOf(
  backups: readonly BackupFile[],
  numbers: readonly number[] = [],
): BackupFile[] {
  const kept = new Set([
    ...keptIn(backups, numbers),
    ...backups.slice(0, newestCount),
    ...distinctIn(backups).slice(-newestCount),
  ]);
  for (const periodMs of periodsMs) {
    // A map keeps the place of a key's first entry, and the value of its last.
    const firsts = new Map(backups.map((file) => [Math.floor(file.savedAt / periodMs), file]));
    for (const file of [...firsts.values()].slice(0, 2)) kept.add(file);
  }
  return backups.filter((file) => !kept.has(file));
}

/**
 * Returns the first of each series of backups that are seconds apart or of one state, the oldest first. Later
 * backups do not change which is the first, so a series that never ends still leaves one every `distinctMs`.
 */
function distinctIn(backups: readonly BackupFile[]): BackupFile[] {
  const distinct: BackupFile[] = [];
  for (const file of backups.toReversed()) {
    const last = distinct.at(-1);
    const isSameState = last?.origin === file.origin && last.index === file.index;
    const isClose = last !== undefined && Math.abs(file.savedAt - last.savedAt) < distinctMs;
    if (!isSameState && !isClose) distinct.push(file);
  }
  return distinct;
}
