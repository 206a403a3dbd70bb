import type { NodeId } from "@quorate/core";
import type { Finding, Severity } from "./finding.ts";
import type { MemberView } from "./members-view.ts";
import type { ReplicaEvent } from "./replica-event.ts";
import type { ReplicaStatus } from "./status.ts";

/**
 * What one member has gathered about its whole group, as JSON. A server streams these. Times are those of
 * the reporter's wall clock, in milliseconds since 1970, whichever member they are about.
 */
export interface GroupUpdate {
  readonly clusterId: string;
  readonly reporter: NodeId;
  readonly atMs: number;
  /** Whether the receiver of this stream may change anything. */
  readonly mayWrite: boolean;
  /** While the store controls access: as whom the receiver is logged in, if at all. */
  readonly login?: { readonly user: string | undefined; readonly isRoot: boolean } | undefined;
  /** Ordered by id. The reporter is among them, even if it is no member. */
  readonly members: readonly MemberUpdate[];
  /** What `quorate status` would say: most important first. */
  readonly findings: readonly Finding[];
}

/** One member in an update. */
export interface MemberUpdate extends Pick<MemberView, "id" | "address" | "priority"> {
  readonly role: MemberView["role"] | "none";
  /** Its latest answer, of `heardAtMs`; absent if it has given none. */
  readonly status?: ReplicaStatus | undefined;
  readonly version?: string | undefined;
  readonly heardAtMs?: number | undefined;
  /** Why `status` is not of the present; absent if it is. */
  readonly silence?: MemberSilence | undefined;
  /** What the stream has not told yet, oldest first. Its first update has the last minutes. */
  readonly samples: readonly LoadSample[];
  readonly events: readonly ReportedEvent[];
}

/** Why a member does not answer. */
export interface MemberSilence {
  /**
   * `down`: no member that answers hears from it. `unseen`: it is alive, but the reporter cannot ask it, or
   * its version cannot answer.
   */
  readonly kind: "down" | "unseen";
  /** A whole sentence. */
  readonly reason: string;
}

/** What one member did in one second. A duration is absent if nothing was measured. */
export interface LoadSample {
  /** When the second began: a multiple of 1000. */
  readonly atMs: number;
  /** How many entries it applied. */
  readonly appliedCount: number;
  /** How long writes took until they were answered, while it led: the median and the longest. */
  readonly writeMs?: number | undefined;
  readonly writeMsMax?: number | undefined;
  /** How long writes to its log took, with their data sync: the median and the longest. */
  readonly syncMs?: number | undefined;
  readonly syncMsMax?: number | undefined;
}

/** Something that happened to a member. */
export interface ReportedEvent {
  readonly atMs: number;
  readonly kind: ReplicaEvent["kind"];
  readonly severity: Severity;
  /** A whole sentence that names the member. */
  readonly text: string;
}
