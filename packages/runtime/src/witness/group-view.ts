import {
  type ConfState,
  decodeConfChange,
  isJoint,
  type LogIndex,
  membersOf,
  type NodeId,
  none,
} from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { entryOverheadBytes } from "./offers.ts";
import type { PausingTerms } from "./pausing-terms.ts";
import {
  awaitedInJoint,
  awaitedUnderAnyChange,
  droppableIndex,
  type MatchIndexes,
  needsWitness,
} from "./rules.ts";

type UsedComponents = ComponentsWith<"network" | "state" | "snapshots" | "calls" | "members">;

/**
 * Applies the rules of `rules.ts` to the leader's present state: its configurations, its followers' progress and its
 * log. A *witness* is a member that stores the log but has no state machine, and the other members are those *with
 * state*. A witness loses entries in two ways: it *drops* them when it compacts its log, and it *skips* them when it
 * is sent a snapshot without state. Either is safe only if every majority of the voters includes a voter with state
 * that has those entries. `droppableIndex` and `maySkip` decide that.
 *
 * A leader *pauses* for a change of the voters if it stops appending commands, and proposes the change only once the
 * new voters meet that condition for its whole log. This release always does, but 0.8.0 and 0.9.0 do not.
 */
export class GroupView {
  readonly isWitness = (id: NodeId): boolean => this.#components.members.isWitness(id);
  /** The index of an entry of this term, usually the first. This leader pauses for every change after it. */
  readonly startIndex: LogIndex;
  readonly #components: UsedComponents;
  readonly #pausingTerms: PausingTerms;

  constructor(components: UsedComponents, pausingTerms: PausingTerms) {
    this.#components = components;
    this.#pausingTerms = pausingTerms;
    this.startIndex = components.node.lastIndex;
  }

  /** Whether a change that this leader's log lacks may still be committed, as it may until `startIndex` is. */
  mayMissChange(): boolean {
    return this.#components.node.commitIndex < this.startIndex;
  }

  /** The witnesses among the members, learners included. */
  witnesses(): NodeId[] {
    return membersOf(this.#components.node.confState).filter(this.isWitness);
  }

  /** Whether anything has arrived from `id` within an election timeout. */
  isRecentlyHeard(id: NodeId): boolean {
    const { options, network } = this.#components;
    return network.contacts.silentMs(id) < options.electionTimeoutMs;
  }

  /**
   * Whether commits need a witness, because the voters with state that keep up are no majority. A follower keeps up
   * if it was recently heard from, is in the progress state `replicate`, and has `keepUpIndex`.
   */
  needsWitness(keepUpIndex: LogIndex): boolean {
    const { id: own, confState, progress } = this.#components.node.status();
    const keepsUp = (id: NodeId): boolean =>
      id === own ||
      (this.isRecentlyHeard(id) &&
        progress.some(
          (peer) => peer.id === id && peer.kind === "replicate" && peer.matchIndex >= keepUpIndex,
        ));
    return needsWitness(confState, keepsUp, this);
  }

  /** The index up to which a witness may drop its log, in the applied configuration and in all proposed ones. */
  droppableIndex(): LogIndex {
    return droppableIndex(
      this.#configurations(),
      this.#components.node.commitIndex,
      this.matches(),
    );
  }

  /**
   * The members with state that must get the applied entry at `index` before the witness `id` may skip up to it. A
   * witness that has that entry keeps its log. Otherwise a majority has committed the entry without the witness, so
   * only a change of the voters can leave a majority in which no voter with state has it.
   *
   * - If all later changes are known to have waited for the entry, only an applied joint configuration is checked,
   *   since its old voters alone may have committed the entry.
   * - Otherwise every joint configuration in the log is checked too. Until this leader has committed in its term, so
   *   is any joint change that its log may lack.
   */
  awaitedForSkip(id: NodeId, index: LogIndex): NodeId[] {
    const matches = this.matches();
    const { confState } = this.#components.node;
    const inJoint = (joint: ConfState): NodeId[] => awaitedInJoint(joint, id, index, matches);
    if (this.#haveLaterChangesWaited()) return isJoint(confState) ? inJoint(confState) : [];
    const awaited = this.#configurations().flatMap((each) => {
      if (isJoint(each)) return inJoint(each);
      return this.mayMissChange() ? awaitedUnderAnyChange(each, id, index, matches) : [];
    });
    return [...new Set(awaited)];
  }

  /** Whether it is safe to send the witness `id` a snapshot without state that ends at the applied `index`. */
  maySkip(id: NodeId, index: LogIndex): boolean {
    return this.awaitedForSkip(id, index).length === 0;
  }

  /**
   * Whether every change after the last applied entry, also one that this log lacks, was proposed only once its
   * voters held that entry. A change of a later term has waited for the start of that term, in any release.
   */
  #haveLaterChangesWaited(): boolean {
    const { node } = this.#components;
    const isRestoring = node.appliedIndex < node.firstIndex - 1;
    return !isRestoring && this.#pausingTerms.covers(node.snapshotPoint());
  }

  /** Whether the log has a joint change after which a witness votes, but not yet the entry that ends it. */
  awaitsEndOfJoint(): boolean {
    const last = this.#configurations().at(-1);
    return last?.autoLeave === true && last.voters.some(this.isWitness);
  }

  /** The match indexes of all members at this moment. The leader's own is the end of its durable log. */
  matches(): MatchIndexes {
    const { id: own, persistedIndex, progress } = this.#components.node.status();
    return {
      isWitness: this.isWitness,
      matchIndexOf: (id) =>
        id === own ? persistedIndex : (progress.find((peer) => peer.id === id)?.matchIndex ?? none),
    };
  }

  /**
   * The match index of `id`, or an optimistic guess while the leader probes its log: a new leader assumes that a
   * follower has every entry, until the follower rejects an append. No rule of safety uses this.
   */
  assumedMatchIndexOf(id: NodeId): LogIndex {
    const peer = this.#components.node.status().progress.find((each) => each.id === id);
    return peer?.kind === "probe" ? peer.nextIndex - 1 : (peer?.matchIndex ?? none);
  }

  /**
   * The *byte position* of the end of the log: a counter that grows by the disk space of each new entry, as a TCP
   * sequence number grows by each byte. Only differences between positions mean anything.
   */
  bytePosition(): number {
    const { calls, node } = this.#components;
    return calls.proposals.appendedBytes + entryOverheadBytes * node.lastIndex;
  }

  /** An upper bound on the disk space of the applied entries after `index`. Compacted entries do not count. */
  appliedBytesAfter(index: LogIndex): number {
    const { node, snapshots } = this.#components;
    const from = Math.max(index, node.firstIndex - 1);
    const count = Math.max(0, node.appliedIndex - from);
    return snapshots.compactor.bytesAfter(from) + entryOverheadBytes * count;
  }

  /** Like `appliedBytesAfter`, but includes the entries that are not applied yet. */
  bytesAfter(index: LogIndex): number {
    const { node, state } = this.#components;
    const count = node.lastIndex - Math.max(index, node.appliedIndex);
    const laterBytes = state.backlog.bytes + node.status().uncommittedBytes;
    return this.appliedBytesAfter(index) + laterBytes + entryOverheadBytes * count;
  }

  /** The applied configuration, and those that the changes later in the log lead to. */
  #configurations(): ConfState[] {
    const { node } = this.#components;
    const from = Math.max(node.appliedIndex + 1, node.firstIndex);
    const changes = node.entries(from, node.lastIndex).filter(({ kind }) => kind === "conf-change");
    return [node.confState, ...changes.flatMap(({ data }) => decodeConfChange(data).result ?? [])];
  }
}
