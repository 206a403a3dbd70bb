import type { LogIndex, NodeId, RaftError, RaftNode } from "@quorate/core";
import type { Replica } from "./replica.ts";

/**
 * The part of a service that is not replicated: it runs beside the state machine on every member, may use
 * the clock, and can talk to its counterparts without the log. The store's keeps the time of its leases.
 */
export interface Companion<Query, Answer> {
  /** Whether followers should learn of each commit at once. A lone entry then costs twice the messages. */
  readonly awaitsCommits?: boolean;
  /** Called once, when the replica begins to work. Must not throw. */
  start(host: CompanionHost<Query, Answer>): void;
  /**
   * Answers the companion of a member, possibly this one. The asker gets a `RaftError` that this rejects
   * with; any other error stops the replica.
   */
  answer(request: Uint8Array): Promise<Uint8Array>;
  /** Called once, when a replica that had begun to work ends, for whatever reason. Must not throw. */
  stop(): void;
}

/** What a replica offers its companion. */
export interface CompanionHost<Query, Answer> {
  readonly replica: Replica<Query, Answer>;
  /** The node's place in the group at this very moment, at no cost. */
  readonly node: Pick<RaftNode, "id" | "role" | "term" | "leader" | "confState" | "confIndex">;
  /** The disk space that is set aside for a snapshot on a full disk: see `ReplicaOptions`. */
  readonly reserveBytes: number;
  /**
   * Asks the companion of the member `to`, once. Rejects at once with `unavailable` if that member is not
   * connected, and with `unknown_message` if it has no companion.
   */
  ask(to: NodeId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
}

/** A companion as the library sees it. Only its own have these methods, which are not published. */
export interface LibraryCompanion<Query, Answer> extends Companion<Query, Answer> {
  /**
   * Why the learner `id` must not become a voter, or `wait` to be asked again soon; undefined if it may. The
   * leader asks while it promotes a learner that has taken entries. Must not throw.
   */
  checkVoter?(id: NodeId): RaftError | "wait" | undefined;
  /**
   * In a group that forms itself, one companion outlasts several replicas. This one has been closed, and the
   * state machine is about to be restored to its beginning. Calls wait, and `onReplaced` follows. Until
   * then, this may be called again.
   */
  onReplacing?(): void;
  /** The next one has caught up, under another id: in the same group, or in one with another history. */
  onReplaced?(isSameGroup: boolean): void;
  /** The format that the state has, and the newest that it can have here. Those with an older cannot join. */
  format?(): { readonly used: number; readonly newest: number };
}

/** What those are offered, which is not published either. */
export interface LibraryHost<Query, Answer> extends CompanionHost<Query, Answer> {
  /** The last entry that the group took over from another one, if a restore or a recovery made it. */
  restoredIndex?(): LogIndex | undefined;
  /** In a group that forms itself: gives up this member's seat, and resolves once that is done. */
  leave?(): Promise<void>;
}

/** The same within this package, where a companion sees the whole node. */
export interface InnerHost<Query, Answer> extends LibraryHost<Query, Answer> {
  readonly node: RaftNode;
  /** The same as in a status, without the cost of one. */
  readonly connected: () => readonly NodeId[];
  /** On the leader: whether the learner `id` is known to be refused as a voter. */
  readonly isUnfit: (id: NodeId) => boolean;
  /** On the leader: takes a snapshot, if a node without a log would then catch up sooner. Never rejects. */
  readonly prepareSnapshot: () => Promise<void>;
}

/** One of those. */
export interface InnerCompanion<Query, Answer> extends Pick<
  LibraryCompanion<Query, Answer>,
  "answer" | "stop" | "checkVoter"
> {
  readonly start: (host: InnerHost<Query, Answer>) => void;
  /** Whether all members are well and none is leaving, as far as it knows. Must cost next to nothing. */
  readonly isCalm: () => boolean;
}
