// Whether a member may acknowledge calls, as pure functions. Raft alone cannot say so, because a new group may
// be started in the place of one that seems to have lost its majority, and the two must never both serve.
//
// A group holds a lease through its *claim*, a file in the backup *target*. A *permit* is a sub-lease that the
// leader gives to each member. It is valid only in the leader's term, and only while the group's lease holds,
// or the leader has a recent *confirmation* from every `needed` member. Those are the members that a claim may
// entitle to take over, and by a confirmation each vouches that it will not do so for `times.confirmation`. In
// either case no voter can take over, so a member with a permit is not serving beside a successor.
// docs/internals/forming.md has the whole argument, and its exceptions.
import { type NodeId, none, type Term } from "@quorate/core";
import { nodes } from "@quorate/runtime";
import type { LeaseRecord } from "./lease.ts";
import { times } from "./limits.ts";
import { withCommand } from "./loss.ts";
import type { Policy } from "./policy.ts";
import { type Wait, waitFor } from "./view.ts";

/** Why a group acknowledges nothing, whatever its lease and its voters say. */
export const denials = [
  /** The group has started from its data directories, and has yet to read the target. */
  "unread",
  /** The group has begun to shut down as a whole, and may have released its claim to the next group. */
  "released",
  /** The target has a claim of this group that its log does not know, as after a rollback of the directories. */
  "outdated",
  /** Another group has taken over this group's claim. */
  "replaced",
] as const;

/** What lets a member acknowledge. All times are of the member's `LeaseClock`. */
export type Permit =
  /** No target has a say, so the group is plain Raft. */
  | { readonly kind: "free" }
  | {
      readonly kind: "timed";
      /** The term of the leader that gave the permit. A later one may name others, or release the claim. */
      readonly term: Term;
      /** Until when nobody can take the group's place. */
      readonly until: number;
      /** When the group's lease expires. The member inherits that lease if it becomes the leader. */
      readonly leaseUntil: number;
      /** The needed members whose confirmations are overdue. The warning about a pause lists them. */
      readonly unconfirmed: readonly NodeId[];
    }
  | { readonly kind: "denied"; readonly cause: (typeof denials)[number] }
  /** The member is about to save or give up its state, which must have all that it acknowledged. This is final. */
  | { readonly kind: "ended" };

/** Whether a member that has `permit`, and is in `term`, may acknowledge at `time`. */
export function mayAcknowledge(permit: Permit, term: Term, time: number): boolean {
  if (permit.kind !== "timed") return permit.kind === "free";
  return term === permit.term && time < permit.until;
}

/** What a leader knows when it gives out a permit. */
export interface PermitFacts {
  readonly policy: Policy;
  readonly now: number;
  readonly term: Term;
  readonly record: LeaseRecord;
  /** Whether the leader has applied all entries of earlier terms, so that `record` is the latest. */
  readonly isCurrent: boolean;
  readonly leaseUntil: number;
  /** For each member, when the leader sent the last request that it has confirmed. */
  readonly confirmedAt: ReadonlyMap<NodeId, number>;
  /** What the leader has found in the target, if that forbids it to acknowledge. */
  readonly denial: (typeof denials)[number] | undefined;
  /**
   * Whether the receiver may finish its calls while the whole group shuts down (`closing`): it is leaving, and
   * the claim cannot be released before this leader has ended.
   */
  readonly mayDrain: boolean;
}

/** Returns the permit that a leader gives to a member, or to itself. */
export function permitOf(facts: PermitFacts): Permit {
  const { policy, now, term, leaseUntil, confirmedAt, denial } = facts;
  const { round, needed, closing } = facts.record;
  if (denial === "replaced") return { kind: "denied", cause: denial };
  const needsNobody = needed.length === 0 && (facts.isCurrent || round === none);
  if (policy.kind === "folders" || (!policy.hasTarget && needsNobody)) return { kind: "free" };
  if (denial !== undefined) return { kind: "denied", cause: denial };
  if (closing !== undefined && !facts.mayDrain) return { kind: "denied", cause: "released" };
  const endOf = (id: NodeId): number => (confirmedAt.get(id) ?? -Infinity) + times.confirmation;
  // If this leader may name more voters, the permit must end before a claim that names them can be taken over.
  const latest = policy.kind === "target" ? now + policy.holdMs : Infinity;
  const confirmedUntil = Math.min(latest, ...needed.map(endOf));
  if (!facts.isCurrent) {
    return { kind: "timed", term, until: -Infinity, leaseUntil, unconfirmed: [] };
  }
  const unconfirmed = leaseUntil > now ? [] : needed.filter((id) => endOf(id) <= now);
  return {
    kind: "timed",
    term,
    until: Math.max(leaseUntil, confirmedUntil),
    leaseUntil,
    unconfirmed,
  };
}

/** Whether an operator's `quorate continue` can end the pause of a member that has `permit`. */
export function canResume(permit: Permit): boolean {
  if (permit.kind === "timed") return permit.unconfirmed.length > 0;
  return permit.kind === "denied" && permit.cause === "released";
}

/** Explains, for the status and for warnings, why a member that has a leader may not acknowledge. */
export function pauseOf(permit: Permit): Wait {
  const usualMs = permit.kind === "timed" ? 2000 : 2 * times.target;
  const wait = waitFor(
    "paused",
    usualMs,
    `the group acknowledges nothing, because ${whyOf(permit)}`,
  );
  return canResume(permit) ? withCommand(wait) : wait;
}

function whyOf(permit: Permit): string {
  if (permit.kind === "ended") return "this instance is shutting down, or joining another group";
  if (permit.kind === "timed" && permit.unconfirmed.length > 0) {
    return (
      `it cannot renew its claim in the backup target, and ${nodes(permit.unconfirmed)} may be about to ` +
      "continue as another group. It resumes when it reaches the target, or when all its voters confirm it"
    );
  }
  if (permit.kind !== "denied") return "this instance waits for an answer from its leader";
  return {
    unread: "it has yet to read its backup target",
    released:
      "all its instances have shut down, and others may have restored its last backup since. It resumes " +
      "once it can write to its backup target",
    outdated:
      "its data directories are older than its backup target. It goes on with their data once the target " +
      "has not been used for up to half a minute. If this lasts, the group from which the directories " +
      "were copied still runs: give each its own target",
    replaced: "another group has taken its place",
  }[permit.cause];
}
