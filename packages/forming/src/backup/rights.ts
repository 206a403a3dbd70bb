// Who may use a target, and which of its backups are kept, as pure functions.
import { RaftError, shown } from "@quorate/core";
import { shortOrigin } from "@quorate/runtime";
import { isContinuationOf, isOlder } from "../rules/origin.ts";
import { isOneService } from "../rules/service.ts";
import type { BackupFile, Claim, TargetFiles } from "./layout.ts";

/** What a target held at one moment. */
export interface Survey extends TargetFiles {
  /** The newest claim that can be read. */
  readonly claim: Claim | undefined;
  /** For how many more milliseconds the group that has the target is taken to be running. */
  readonly heldMs: number;
}

/** The service to which an instance belongs. */
export type Service = Pick<Claim, "clusterId" | "names">;

/** A group that wants to write to a target. */
export interface Claimant extends Service {
  readonly origin: string;
  /** The groups that the instance has left for this one, or has continued as this one. */
  readonly formerOrigins: readonly string[];
}

/**
 * How many of the newest backups are kept, and how many of the newest distinct ones, besides the first of the
 * last two hours and days.
 */
const newestCount = 3;
/** How far apart distinct backups are at least, in milliseconds. Leaving instances save for up to 25 s. */
const distinctMs = 30_000;
const periodsMs = [3_600_000, 86_400_000];

/** Returns the error for a target that another cluster or service has, or undefined if it is none. */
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

/** Returns why `claimant` may not write to the target, or undefined if it may. */
export function refusalOf(claimant: Claimant, survey: Survey): RaftError | undefined {
  const { origin, formerOrigins } = claimant;
  const { claim, heldMs } = survey;
  if (claim?.origin === origin) return undefined;
  const foreign = foreignIn(claimant, claim);
  if (foreign !== undefined) return foreign;
  const holder = claim?.origin ?? "";
  // A continuation that was ordered is the younger group, and its parent may only be cut off.
  if (formerOrigins.includes(holder) && isOlder(origin, holder)) return undefined;
  if (heldMs > 0) return stillHeld(survey);
  const owner = survey.backups[0]?.origin;
  const isReplaced = claim?.replaced.includes(origin) === true;
  const succeeds = (other: string): boolean =>
    formerOrigins.includes(other) || (!isReplaced && isContinuationOf(origin, other));
  // A group that has ended before its first backup has left nothing to protect.
  if (owner === undefined || owner === origin || succeeds(owner) || succeeds(holder)) {
    return undefined;
  }
  return new RaftError(
    "wrong_identity",
    `the backup target has the backups of the group ${shortOrigin(owner)}, which the group ` +
      `${shortOrigin(origin)} must not replace. If this one has the data that counts, move all files out ` +
      "of the target",
  );
}

/** Returns the error for a target whose group may still be running. */
export function stillHeld({ claim }: Survey): RaftError {
  const group = claim === undefined ? "another group" : `the group ${shortOrigin(claim.origin)}`;
  return new RaftError(
    "unavailable",
    `${group} has just used the backup target, and may still be running. If it has ended, this passes ` +
      "within half a minute. Otherwise let the instances reach one another's port",
  );
}

/** Returns the backups that can go. `backups` has the newest first. */
export function surplusOf(backups: readonly BackupFile[]): BackupFile[] {
  const kept = new Set([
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
