import type { LogIndex, NodeId } from "@quorate/core";

/** How an instance takes part in a group that forms itself. Every option has a default. */
export interface FormingOptions {
  /**
   * How many instances must meet to found a group, from 1 to 50. The option has no effect once a
   * group exists.
   *
   * @default 3
   */
  readonly expect?: number | undefined;

  /**
   * Whether this instance may found a group.
   *
   * If this is a function, one of the founders calls it once before each founding, with the origin of the
   * new group. The function should store that origin outside the group unless another is already stored,
   * and return whether the stored origin is now this one. If it throws, or has not answered after 10
   * seconds, it is called again with the same origin.
   *
   * @default true
   */
  readonly mayFound?: boolean | ((origin: string) => boolean | Promise<boolean>) | undefined;

  /**
   * The zone in which this instance runs, such as an availability zone. Voters are spread over
   * zones first, and then over machines.
   *
   * @default all instances are in one zone
   */
  readonly zone?: string | undefined;

  /**
   * The name of the machine that this instance runs on.
   *
   * @default the host name of the operating system
   */
  readonly host?: string | undefined;

  /**
   * Whether the instance will come back with its data directory after it has stopped. If so, a
   * voter stays a voter when it leaves, unless a learner can take its place.
   *
   * @default false
   */
  readonly dataDirLasts?: boolean | undefined;

  /**
   * What to do when a majority of the voters is gone, or all instances were killed and their directories are
   * lost:
   *
   * - `stop` waits until the voters are back with their directories, or until a person runs
   *   `quorate continue`. But without a `backup` target, new instances that find no old one start empty.
   * - `auto` goes on as a new group, from the newest log or backup that is left, once the `backup` target shows
   *   that the majority has stopped. Without a target, or with `dataDirLasts`, it acts as `stop`.
   * - `continue` goes on after `lossWaitMs` even without a target, so that two groups may run at once.
   *
   * `auto` and `continue` can lose acknowledged writes. Choose `auto` before a loss, since the target records
   * the choice.
   *
   * @default "stop". Processes with `discover: "local"` always continue from their shared directory
   */
  readonly onLoss?: "stop" | "auto" | "continue" | undefined;

  /**
   * How long an instance must be without a leader before it continues as a new group, in
   * milliseconds. New instances wait as long before they restore the backup of a group that was killed.
   * The minimum is 5000, and the time must be longer than any lease.
   *
   * @default 60000
   */
  readonly lossWaitMs?: number | undefined;

  /**
   * How long a voter that shuts down waits for another instance to replace it, in milliseconds. Its last
   * backup follows, so keep this a few seconds below the platform's grace period. The minimum is 1000.
   *
   * @default 25000
   */
  readonly leaveWaitMs?: number | undefined;

  /**
   * How often the leader saves the state to the `backup` target if it has changed, in milliseconds.
   * If all instances are killed at once, the writes of about this long are lost. The minimum is 1000.
   *
   * @default 60000
   */
  readonly backupIntervalMs?: number | undefined;

  /** Called when this instance founds, joins or changes its group. Must not throw. */
  readonly onForming?: ((event: FormingEvent) => void) | undefined;
}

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

/** What an order to continue a waiting group would do, as one instance sees it. */
export interface ContinuationPlan {
  /**
   * - `none`: there is nothing to order, since the group serves or is about to.
   * - `impossible`: an order would not help.
   * - `resume`: the group has its majority, and would serve again without its backup target.
   * - `continue`: a new group would begin from the newest log or backup.
   */
  readonly action: "none" | "impossible" | "resume" | "continue";
  /** Whole sentences that say what would happen, or why nothing would. */
  readonly summary: string;
  /** The voters that do not answer. An address is empty if it is not known. */
  readonly missing: readonly { readonly id: NodeId; readonly address: string }[];
  /** What may be lost or go wrong, in a whole sentence each. */
  readonly risks: readonly string[];
}
