import type { NodeId } from "@quorate/core";
import type { Finding, Severity } from "./finding.ts";
import type { MemberView } from "./members-view.ts";
import type { ReplicaEvent } from "./replica-event.ts";
import type { ReplicaStatus } from "./status.ts";

/**
 * What one member, the *reporter*, has gathered about its whole group, as JSON. A server sends a
 * stream of these updates. All times are on the reporter's wall clock, in milliseconds since 1970,
 * whichever member they are about.
 */
export interface GroupUpdate {
  readonly clusterId: string;
  readonly reporter: NodeId;
  readonly atMs: number;
  /** Whether the receiver of this stream may change anything. */
  readonly mayWrite: boolean;
  /**
   * The user as whom the receiver is logged in, if any. Present only while the store has access
   * control enabled.
   */
  readonly login?:
    | {
        readonly user: string | undefined;
        readonly isRoot: boolean;
        /**
         * The keys that a user without the role `root` may write: each range is from `from` to before
         * `to`. A character stands for one byte, and a higher one for the end of all keys.
         */
        readonly writable?: readonly { readonly from: string; readonly to: string }[] | undefined;
      }
    | undefined;
  /** False if the group runs a state machine of the application's own, and so has no keys, locks or jobs. */
  readonly hasStore?: boolean | undefined;
  /** The members, ordered by id. The reporter is listed even if it is not a member. */
  readonly members: readonly MemberUpdate[];
  /** The findings that `quorate status` would print, most important first. */
  readonly findings: readonly Finding[];
}

/** One member in an update. */
export interface MemberUpdate extends Pick<MemberView, "id" | "address" | "priority"> {
  readonly role: MemberView["role"] | "none";
  /**
   * The member's latest status, which arrived at `heardAtMs`. Absent if the member has never
   * answered.
   */
  readonly status?: ReplicaStatus | undefined;
  readonly version?: string | undefined;
  readonly heardAtMs?: number | undefined;
  /** Why `status` is out of date. Absent if `status` is current. */
  readonly silence?: MemberSilence | undefined;
  /**
   * The samples that this stream has not delivered yet, oldest first. The first update of a stream
   * has those of the last few minutes.
   */
  readonly samples: readonly LoadSample[];
  readonly events: readonly ReportedEvent[];
}

/** Why a member does not answer. */
export interface MemberSilence {
  /**
   * The kind of silence:
   *
   * - `down`: none of the members that answer hears from this member. That shows within about
   *   two seconds.
   * - `unseen`: the member is alive, but the reporter cannot ask it, or its version cannot answer.
   */
  readonly kind: "down" | "unseen";
  /** An explanation for people, as a whole sentence. */
  readonly reason: string;
}

/** What one member did in one second. A duration is absent if nothing was measured. */
export interface LoadSample {
  /** When the second began, in milliseconds since 1970. Always a multiple of 1000. */
  readonly atMs: number;
  /**
   * How many entries the member applied, without those that date from before its start: the ones
   * that it replays from its log, and the ones that it missed while it was down.
   */
  readonly appliedCount: number;
  /**
   * The median time until a write was answered, while the member led. `writeMsMax` is the longest
   * such time.
   */
  readonly writeMs?: number | undefined;
  readonly writeMsMax?: number | undefined;
  /**
   * The median time of a write to the member's log, including its data sync. `syncMsMax` is the
   * longest such time.
   */
  readonly syncMs?: number | undefined;
  readonly syncMsMax?: number | undefined;
}

/** Something that happened to a member. */
export interface ReportedEvent {
  readonly atMs: number;
  readonly kind: ReplicaEvent["kind"];
  readonly severity: Severity;
  /** A description of the event, as a whole sentence that names the member. */
  readonly text: string;
}
