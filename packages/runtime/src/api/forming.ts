import type { LogIndex, NodeId } from "@quorate/core";

/**
 * Something that happened to an instance. `origin` identifies the instance's group, and `id` is its
 * node id in that group.
 */
export type FormingEvent = { readonly origin: string; readonly id: NodeId } & (
  | /** The instance has founded a group: an empty one together with others, or one from a backup. */ {
      readonly kind: "founded";
      /**
       * The file in the backup target that the group begins from, and the age of its state in
       * milliseconds. The age is undefined for a snapshot that a person has put there.
       */
      readonly backup?: { readonly name: string; readonly ageMs: number | undefined };
    }
  /** The instance is a member, and has caught up. */
  | { readonly kind: "joined" }
  /** The group had removed the instance, which now joins again under another id. */
  | { readonly kind: "removed" }
  /**
   * The instance has met another group of the same name, which may have handed out the same locks.
   */
  | { readonly kind: "met"; readonly other: string }
  /**
   * The instance gives up its group, with whatever was written only there, and joins the `other`
   * group.
   */
  | { readonly kind: "yielded"; readonly other: string }
  /**
   * The instance continues from its own log as a new group, since the `other` group has lost its
   * majority.
   */
  | {
      readonly kind: "continued";
      readonly other: string;
      /** Whether the backup target has shown that the former group can acknowledge nothing any more. */
      readonly isProven?: boolean;
      /**
       * How long ago the instance last heard from a leader, in milliseconds. The writes of about that time
       * may be lost. Undefined if it has heard from none since it started.
       */
      readonly outOfTouchMs?: number | undefined;
    }
  /** The group no longer depends on the instance, so its process may exit. */
  | { readonly kind: "left" }
);

/** The status of an instance in a group that forms itself. */
export interface FormingStatus {
  /**
   * How far the instance has got:
   *
   * - `seeking`: the instance has no group yet.
   * - `joining`: it is a member, but has not caught up.
   * - `joined`: it has caught up, and hears from a leader.
   * - `stranded`: it is a member, but hears from no leader, or its group withholds its answers.
   */
  readonly phase: "seeking" | "joining" | "joined" | "stranded";
  /**
   * What the instance is waiting for, and what to do if the wait lasts. Undefined if it waits for
   * nothing.
   */
  readonly waitsFor: string | undefined;
  readonly isLeaving: boolean;
  /**
   * What would happen if a majority were lost now: the group would `continue` by itself, because of its
   * `arbiter` or of the option `onLoss`, or it would `stop` until the majority is back or a person acts.
   */
  readonly onLoss: "stop" | "continue";
  /**
   * For how many milliseconds the backup target must show that a majority is gone before the group continues
   * by itself. Undefined unless the `arbiter` is the target.
   */
  readonly continuesAfterMs?: number | undefined;
  /** What decides who may carry on if a majority is lost. Older versions do not report this. */
  readonly arbiter?:
    /** The backup target decides. Any one of these `voters` is enough for the group to continue. */
    | { readonly kind: "target"; readonly voters: readonly NodeId[] }
    /** The locks of the folders decide, in a group of `discover: "local"`. */
    | { readonly kind: "folders" }
    /** Nothing decides. `reason` completes the sentence "the group has no arbiter, because …". */
    | { readonly kind: "none"; readonly reason: string }
    | undefined;
  /**
   * The other settings of this instance that decide what a loss costs. Older versions do not report them.
   *
   * @internal
   */
  readonly recovery?:
    | {
        /** Whether the group is one of `discover: "local"`, whose processes share their logs. */
        readonly isLocal: boolean;
        readonly dataDirLasts: boolean;
        readonly lossWaitMs: number;
        /** Whether the instance may found a group without asking a function of the user's. */
        readonly mayFound: boolean;
        readonly hasBackupTarget: boolean;
        /** The option `onLoss`. Version 0.4.0 does not report it here. */
        readonly onLoss?: "auto" | "stop" | "continue" | undefined;
      }
    | undefined;
  /** The members, ordered by id, as the leader saw them a moment ago. */
  readonly instances: readonly InstanceView[];
  /**
   * The origin of another group of the same name that this instance can see. Undefined if there is
   * none.
   */
  readonly otherOrigin: string | undefined;
  /**
   * The backups of the group, as the leader saw them a moment ago. Undefined if the leader has no
   * backup target, or has yet to say.
   */
  readonly backup?:
    | {
        /**
         * The age of the state in the newest backup, in milliseconds. It grows for as long as nothing
         * is written. Undefined if the group has no backup yet.
         */
        readonly ageMs: number | undefined;
        /** The index of the last entry that this backup covers. */
        readonly index: LogIndex | undefined;
        /** Why backups keep failing, and what to do. Undefined if they do not. */
        readonly failure: string | undefined;
      }
    | undefined;
  /** How many events of each kind `onForming` has received since the instance started. */
  readonly eventCounts: Readonly<Record<FormingEvent["kind"], number>>;
}

/** What the leader knows of a member, apart from its role and address. */
export interface InstanceView {
  readonly id: NodeId;
  /** The member's zone. Both `zone` and `host` are empty if the member has not reported them. */
  readonly zone: string;
  readonly host: string;
  /**
   * The name of the member's process, as `host:pid`, which jobs and locks show too. Undefined until the
   * member has reported it, and if the member or its leader runs a version before 0.5.0.
   *
   * @internal
   */
  readonly name?: string | undefined;
  /**
   * A `healthy` member answers and has caught up. A member that is `behind` answers but has not
   * caught up, and a `silent` one does not answer.
   */
  readonly health: "healthy" | "behind" | "silent";
  readonly isLeaving: boolean;
}
