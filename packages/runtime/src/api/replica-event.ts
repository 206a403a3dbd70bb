import type { ConfState, LogIndex, NodeId, RaftError, RoleKind, Term } from "@quorate/core";
import type { LeadershipEnd } from "./status.ts";

/** Something that happened to a replica. */
export type ReplicaEvent =
  /** This replica learned of another leader, or that there is none (`leader` is `none`). */
  | { readonly kind: "leader-changed"; readonly term: Term; readonly leader: NodeId }
  /**
   * This replica changed its role. `reason` says why it stopped being leader, if it was one. A leader that
   * fails or closes becomes a follower.
   */
  | {
      readonly kind: "role-changed";
      readonly term: Term;
      readonly role: RoleKind;
      readonly reason?: LeadershipEnd | undefined;
    }
  | { readonly kind: "peer-connected"; readonly peer: NodeId }
  | { readonly kind: "peer-disconnected"; readonly peer: NodeId; readonly reason: string }
  /**
   * A peer sent something unacceptable, and it was dropped. Reported at most once per second for each
   * member, and once per second for all non-members together.
   */
  | { readonly kind: "message-refused"; readonly peer: NodeId; readonly error: Error }
  /** The disk is full, or has free space again. */
  | { readonly kind: "disk-full" }
  | { readonly kind: "disk-recovered" }
  /** The entry at `index`, now applied here, changed the configuration or what is known about members. */
  | { readonly kind: "members-changed"; readonly index: LogIndex; readonly confState: ConfState }
  /** A snapshot of this replica's state is durable, up to `index`; it took `ms` milliseconds. */
  | {
      readonly kind: "snapshot-taken";
      readonly index: LogIndex;
      readonly bytes: number;
      readonly ms: number;
    }
  /** A snapshot could not be taken. Another attempt follows. */
  | { readonly kind: "snapshot-failed"; readonly error: RaftError }
  /**
   * `peer`, which was behind the start of the log, has a snapshot, `ms` milliseconds after it was started.
   */
  | {
      readonly kind: "snapshot-sent";
      readonly peer: NodeId;
      readonly index: LogIndex;
      readonly ms: number;
    }
  /** A snapshot could not be sent to `peer`. Another attempt follows. */
  | { readonly kind: "snapshot-given-up"; readonly peer: NodeId; readonly error: RaftError }
  /** `peer` sent a snapshot that replaces the log up to `index`, `ms` milliseconds after offering it. */
  | {
      readonly kind: "snapshot-received";
      readonly peer: NodeId;
      readonly index: LogIndex;
      readonly bytes: number;
      readonly ms: number;
    }
  /** The state machine was restored from the snapshot, `ms` milliseconds after it was received. */
  | { readonly kind: "snapshot-restored"; readonly index: LogIndex; readonly ms: number }
  /**
   * Members arrived at different states from the log up to `index`. `digests` lists the known digest of each
   * member. `wrong` lists the members that a majority of the voters disagrees with; it is empty as long as
   * no majority agrees. If this replica is among them, it stops: `failed` follows, with the code `diverged`.
   * Reported for every compared index at which they differ, and again when another digest becomes known.
   */
  | {
      readonly kind: "diverged";
      readonly index: LogIndex;
      readonly term: Term;
      readonly digests: readonly { readonly id: NodeId; readonly digest: string }[];
      readonly wrong: readonly NodeId[];
    }
  /**
   * The group has removed this replica, according to the member `by`. It stopped. Final: its id can never be
   * used again.
   */
  | { readonly kind: "removed"; readonly by: NodeId }
  /** The replica stopped because of an error. Final. Await `close`: there may still be something to write. */
  | { readonly kind: "failed"; readonly error: Error };
