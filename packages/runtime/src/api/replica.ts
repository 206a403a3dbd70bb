import type { LogIndex, NodeId, Term } from "@quorate/core";
import type { MemberPlan } from "./member-plan.ts";
import type { MemberOrNew, MemberWish, NewMember } from "./member-wish.ts";
import type { MembersView } from "./members-view.ts";
import type { ReplicaEvent } from "./replica-event.ts";
import type { ReplicaStatus } from "./status.ts";

/** Options of every call. */
export interface CallOptions {
  /**
   * Aborts the call, which then rejects with `aborted`. A command that was already handed over may
   * still take effect; the `outcome` of the error says whether that is possible.
   */
  readonly signal?: AbortSignalLike | undefined;
  /**
   * How long the call may take, in milliseconds. More than 0, at most 2^31 - 1. The time of a proposal
   * may begin as late as the end of this iteration of the event loop.
   *
   * @default `ReplicaOptions.callTimeoutMs`
   */
  readonly timeoutMs?: number | undefined;
}

/** The option with which a leader makes sure that its command does not outlive its leadership. */
export interface TermOption {
  /**
   * Lets the command enter the log only at this replica, while it leads in this term. So the command never
   * takes effect after one of a later leader. Otherwise the call fails at once with `not_leader`, or with
   * `leadership_lost` if an earlier attempt may have entered the log. `whileLeader` gives its work the term.
   *
   * A command that is in the log already may still be committed by the next leader. If its entry is
   * replaced, the call fails with the outcome "not-applied". Not even a host forwards such a command.
   * Undefined is refused with `invalid_argument`.
   *
   * @default any term, and a follower forwards the command
   */
  readonly ifTerm?: Term;
}

/** Options of a read. */
export interface ReadOptions extends CallOptions {
  /**
   * How fresh the answer must be:
   *
   * - `linearizable`: sees every write acknowledged before the read began, at the price of one round trip
   *   from the leader to a majority.
   * - `lease`: the same guarantee, but without the round trip as long as the leader knows by its clock that
   *   no other leader can have been elected. On any other replica, and whenever the leader cannot be sure,
   *   it is a linearizable read. It trusts clocks as far as `clockDriftMax` says, and needs the option
   *   `leaseReads` of `raft` on every node.
   * - `local`: whatever this replica has applied, which may be arbitrarily old.
   *
   * A linearizable read takes two round trips on a learner, and on a follower among more than three
   * voters.
   *
   * @default "linearizable"
   */
  readonly consistency?: "linearizable" | "lease" | "local" | undefined;
  /**
   * How old a `local` read may be, in milliseconds, at least 0: it sees every write that was acknowledged
   * longer than this before the read began. What this replica recently learned from the leader is often
   * enough to guarantee that; if not, it asks the leader. There is always an uncertainty of up to half a
   * tick, so a smaller value asks every time.
   *
   * @default no bound
   */
  readonly stalenessMsMax?: number | undefined;
  /**
   * Waits until this replica has applied the log up to this index, whatever the consistency. Pass the
   * `index` of a write to see that write, or the `index` of another read to see at least what that read saw.
   *
   * @default 0
   */
  readonly atLeast?: LogIndex | undefined;
}

/** Options of a membership change. */
export interface ChangeOptions extends CallOptions {
  /**
   * Makes the change only if the configuration is still the one at this log index, as given by a
   * `MembersView`; otherwise it is refused as `configuration_changed`. A new address or priority counts as a
   * change, too. Undefined is refused with `invalid_argument`.
   *
   * @default whatever the configuration is
   */
  readonly ifIndex?: LogIndex;
  /**
   * How long the change may take, including the time to catch up, in milliseconds. It must be more
   * than 0, and less than 2^31. The time in which the state machine of a new voter
   * restores a snapshot or applies its log does not count, for up to an hour. `signal` ends that wait too.
   *
   * @default `ReplicaOptions.memberTimeoutMs`
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether the time of a restore counts too, for a caller that must soon decide again.
   *
   * @default false
   * @internal
   */
  readonly isTimeoutFixed?: boolean | undefined;
}

/** A command that was applied. */
export interface Applied {
  /** The command's position in the log: any read with this as `atLeast` sees it. */
  readonly index: LogIndex;
  /** What the state machine returned for the command. The bytes belong to the caller. */
  readonly result: Uint8Array;
}

/** An answered read. */
export interface Answered<Answer> {
  /**
   * How far the answering replica had applied the log: a read with this as `atLeast` sees at least
   * the same state.
   */
  readonly index: LogIndex;
  readonly answer: Answer;
}

/** The part of the standard `AbortSignal` that a replica uses. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  readonly reason?: unknown;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
  /**
   * @internal Whether listeners are cheap for this signal, and it takes any number of them without
   * a warning.
   */
  readonly isLight?: boolean;
}

/**
 * The members of a group, and how to change them while it is running (§6, thesis §4). Every method works on
 * every replica. The leader makes the changes, one at a time; without a leader, they wait for one.
 *
 * A change resolves with the members after its last step, once the leader has applied it; other replicas may
 * learn of it a little later. You describe the result that you want, and it is no error if that is already
 * the case: if you do not know what became of a change, ask for it again.
 *
 * A change rejects with `outcome` "not-applied" if no further part of it will happen: `invalid_change` (the
 * message says what to do), `invalid_argument`, `change_pending` (another change is in progress),
 * `configuration_changed`, `disk_full`, `busy`, `unavailable`, `closed`. With "unknown", steps may have been
 * taken, or may still be: `leadership_lost`, `deadline_exceeded`, `stopped`, and `catch_up_failed` (a new
 * member could not keep up, or another change was asked for while this one waited for a silent node: the new
 * member stays a learner, and asking again continues from there). `aborted` can have either.
 */
export interface ReplicaMembers {
  /**
   * Returns the members, according to what this replica has applied. The list may be out of date,
   * even on a leader, which may not know that it was deposed.
   */
  list(): MembersView;

  /**
   * Returns what `change` would do for `wish`, according to what this replica has applied: the
   * steps, how many failed voters each one tolerates, and warnings. Changes nothing. Throws
   * `invalid_change`, `invalid_argument` or `configuration_changed`, as the change would.
   */
  plan(wish: MemberWish, options?: Pick<ChangeOptions, "ifIndex">): MemberPlan;

  /**
   * Adds a node, by default as a voter. It starts as a learner, and gets a vote once it has all but the
   * latest entries, so that it never holds up the others. Start it as a joining node, before or after this
   * call.
   *
   * An id is used only once. The id of a removed node is refused as `invalid_change`, and so is the id of a
   * member at another address, or the address of another member.
   */
  add(
    member: NewMember & { readonly as?: "voter" | "learner" | undefined },
    options?: ChangeOptions,
  ): Promise<MembersView>;

  /** Removes a member for good: its id can never be used again. A leader transfers its leadership first. */
  remove(id: NodeId, options?: ChangeOptions): Promise<MembersView>;

  /** Makes a learner a voter, once it has caught up. */
  promote(id: NodeId, options?: ChangeOptions): Promise<MembersView>;

  /** Makes a voter a learner. A leader transfers its leadership first. */
  demote(id: NodeId, options?: ChangeOptions): Promise<MembersView>;

  /**
   * Replaces member `id` with a new node, for example because its disk is lost or it moves to another
   * machine. The new node starts as a learner; once it has caught up, a single change adds it and removes
   * the old one, so there is never a voter too many or too few. It may have the address of the old one, and
   * inherits its priority unless it has its own.
   *
   * If the old member was removed before this call, and the new one has no vote, the call rejects with
   * `invalid_change`. That is also so when you repeat the finished replacement of a learner.
   */
  replace(id: NodeId, by: NewMember, options?: ChangeOptions): Promise<MembersView>;

  /**
   * Makes these the voters and learners, and removes all other members, in one change after the new ones
   * have caught up. Existing members are given by id, new ones with an address.
   */
  set(
    members: {
      readonly voters: readonly MemberOrNew[];
      /** The learners that the group should have. @default none */
      readonly learners?: readonly MemberOrNew[] | undefined;
    },
    options?: ChangeOptions,
  ): Promise<MembersView>;

  /**
   * Changes a member's address or priority; what is left out stays as it is. Addresses seldom need this:
   * when a member connects and says that it has moved, the leader records it.
   */
  update(
    member: {
      readonly id: NodeId;
      readonly address?: string | undefined;
      readonly priority?: number | undefined;
    },
    options?: ChangeOptions,
  ): Promise<MembersView>;

  /**
   * Makes the change that `wish` describes. This is for programs that have the change as a value;
   * the other methods each make one kind of change.
   */
  change(wish: MemberWish, options?: ChangeOptions): Promise<MembersView>;
}

/** Leadership of a group, as every member offers it. */
export interface ReplicaLeadership {
  /**
   * Transfers leadership (thesis §3.10) to the voter `to`, or to the best-suited one, and resolves with
   * the id of the new leader once it is known. Works on every replica, which asks the leader. Commands wait
   * until the new leader takes over, which takes a round trip; if none does within an election timeout, the
   * old leader continues. Resolves at once if `to` is already the leader.
   *
   * Rejects with `transfer_failed` if nobody took over, with `invalid_argument` if `to` cannot lead, and
   * like other calls if there is no leader, no time left or no connection.
   */
  transferLeadership(to?: NodeId, options?: CallOptions): Promise<NodeId>;

  /**
   * Makes this replica forget its leader until it hears from one again, and returns who that was, or `none`
   * if it knew of no leader. Use this when you know that the leader is gone. Until then, the replica grants
   * its vote without first waiting for an election timeout, and calls wait for the next leader instead of
   * being forwarded to one that is gone, which would leave their outcome unknown. It does not campaign.
   *
   * Throws `is_leader` if this replica is the leader, `lease_promised` with `leaseReads`, since the leader
   * may rely on its lease, and `closed` or `removed`. In all these cases nothing happened.
   */
  forgetLeader(): NodeId;
}

/** A snapshot that is durable. */
export interface SnapshotTaken {
  /** The index of the last entry that the snapshot covers. */
  readonly index: LogIndex;
  readonly term: Term;
  /**
   * The size of the state as it is stored on this replica, in bytes. 0 if the state machine is
   * durable by itself.
   */
  readonly bytes: number;
}

/**
 * One member of a group that replicates a state machine. Every call settles: with a result, or with a
 * `RaftError` whose `outcome` says whether anything happened.
 */
export interface Replica<Query, Answer> extends ReplicaLeadership, AsyncDisposable {
  readonly id: NodeId;

  /** The members of the group, and how to change them. */
  readonly members: ReplicaMembers;

  /**
   * Replicates `command` and resolves with the state machine's result, once it is committed and the leader
   * has applied it. Works on every replica: a follower forwards it to the leader, and calls that fail
   * because there is no leader are retried until the deadline. The bytes are copied; a string stands for its
   * UTF-8. On a network that keeps order, the commands that succeed are applied in the order of their calls.
   *
   * Rejects with `outcome` "not-applied" (nothing happened: `too_large`, `busy`, `disk_full`, `unavailable`,
   * `superseded`, `closed`, `removed`, `invalid_argument`) or "unknown" (`leadership_lost`,
   * `deadline_exceeded`, `stopped`, `storage_failed`, `state_machine_failed`, `diverged`). `aborted` has
   * "not-applied" if no leader had been given the command yet.
   */
  propose(command: Uint8Array | string, options?: CallOptions & TermOption): Promise<Applied>;

  /**
   * Queries this replica's state machine. Linearizable by default, on every replica (thesis §6.4). A read
   * has no effect, so it can be repeated after any error.
   *
   * A local read or a lease read can resolve without letting the event loop run. So a loop that polls with
   * such reads never sees a change: use `atLeast` to wait for a write.
   */
  read(query: Query, options?: ReadOptions): Promise<Answered<Answer>>;

  /**
   * Takes a snapshot of everything applied here so far, whether or not the options say that one is
   * due. Resolves once it is durable; then the log is compacted. If the state machine is durable by
   * itself, the snapshot covers the commands so far, once they are durable there. If the latest snapshot
   * already covers everything, it is verified, and replaced only if its file is gone or damaged.
   *
   * Rejects with `snapshot_failed` (the state machine does not support snapshots, or failed to take
   * one), `disk_full`, `unavailable` or `closed`. A snapshot affects only this replica's own disk.
   */
  snapshot(options?: CallOptions): Promise<SnapshotTaken>;

  /** The current status of the replica. */
  status(): ReplicaStatus;

  /**
   * The recent inputs of this replica's core, as a file that `quorate replay` can replay;
   * undefined if `flightRecorderBytes` is 0. It contains the lengths of commands, but not their contents.
   * Also works on a replica that has failed. Blocks the event loop for some milliseconds per MiB.
   */
  flightRecord(): Uint8Array | undefined;

  /**
   * Calls `listener` for every event until the returned function is called. What the listener throws goes to
   * `onError`. With `openReplica`, which has no such option, it is an uncaught exception.
   */
  subscribe(listener: (event: ReplicaEvent) => void): () => void;

  /**
   * Stops the replica. A leader that can transfer its leadership does so first, and meanwhile answers what it
   * has accepted (see `handOverTimeoutMs`). Then no new work is accepted, pending calls settle (`closed`,
   * `stopped`), writes in progress finish, and the log is closed. Safe to call again. Resolves when nothing
   * of the replica is left running, so an `apply` or a query that never ends holds it up for ever.
   * In a group of one, a pending write may be rejected with an unknown outcome, so await writes first.
   */
  close(): Promise<void>;
}
