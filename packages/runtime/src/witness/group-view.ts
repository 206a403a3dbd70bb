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
  type Holdings,
  needsWitness,
} from "./rules.ts";

type UsedComponents = ComponentsWith<"network" | "state" | "snapshots" | "calls" | "members">;

/** What a leader can tell of its group at this moment, in the terms of the rules for witnesses. */
export class GroupView {
  readonly isWitness = (id: NodeId): boolean => this.#components.members.isWitness(id);
  /** An entry of this term, usually the first. This leader pauses for every change that comes after it. */
  readonly startIndex: LogIndex;
  readonly #components: UsedComponents;
  readonly #pausingTerms: PausingTerms;

  constructor(components: UsedComponents, pausingTerms: PausingTerms) {
    this.#components = components;
    this.#pausingTerms = pausingTerms;
    this.startIndex = components.node.lastIndex;
  }

  /** Whether a change of members that this leader's log lacks may still be committed. */
  mayMissChange(): boolean {
    return this.#components.node.commitIndex < this.startIndex;
  }

  /** The witnesses among the members, learners included. */
  witnesses(): NodeId[] {
    return membersOf(this.#components.node.confState).filter(this.isWitness);
  }

  /** Whether anything has arrived from `id` within an election timeout. */
  isHeard(id: NodeId): boolean {
    const { options, network } = this.#components;
    return network.contacts.silentMs(id) < options.electionTimeoutMs;
  }

  /** Whether nothing is committed without a witness, if a voter must have `dueIndex` to keep up. */
  needsWitness(dueIndex: LogIndex): boolean {
    const { id: own, confState, progress } = this.#components.node.status();
    const keepsUp = (id: NodeId): boolean =>
      id === own ||
      (this.isHeard(id) &&
        progress.some(
          (peer) => peer.id === id && peer.kind === "replicate" && peer.matchIndex >= dueIndex,
        ));
    return needsWitness(confState, keepsUp, this);
  }

  /** The index up to which the group can do without the witness's log. */
  droppableIndex(): LogIndex {
    return droppableIndex(
      this.#configurations(),
      this.#components.node.commitIndex,
      this.holdings(),
    );
  }

  /**
   * The members that must get the applied entry at `index` before the witness `id` may be sent a snapshot that ends
   * there. The witness keeps its log if it has that entry. Otherwise a majority has committed the entry without it,
   * so only a change of the voters can leave too few that hold it.
   */
  awaitedForSkip(id: NodeId, index: LogIndex): NodeId[] {
    const holdings = this.holdings();
    const { confState } = this.#components.node;
    const inJoint = (joint: ConfState): NodeId[] => awaitedInJoint(joint, id, index, holdings);
    if (this.#haveLaterChangesWaited()) return isJoint(confState) ? inJoint(confState) : [];
    const awaited = this.#configurations().flatMap((each) => {
      if (isJoint(each)) return inJoint(each);
      return this.mayMissChange() ? awaitedUnderAnyChange(each, id, index, holdings) : [];
    });
    return [...new Set(awaited)];
  }

  /** Whether the witness `id` may be sent a snapshot that ends at the applied entry at `index`. */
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

  holdings(): Holdings {
    const { id: own, persistedIndex, progress } = this.#components.node.status();
    return {
      isWitness: this.isWitness,
      matchIndexOf: (id) =>
        id === own ? persistedIndex : (progress.find((peer) => peer.id === id)?.matchIndex ?? none),
    };
  }

  /** How far `id` seems to have the log. A new leader assumes that it has all, until it rejects an append. */
  reachOf(id: NodeId): LogIndex {
    const peer = this.#components.node.status().progress.find((each) => each.id === id);
    return peer?.kind === "probe" ? peer.nextIndex - 1 : (peer?.matchIndex ?? none);
  }

  /** A count of bytes that grows by what each new entry takes on a disk. */
  volume(): number {
    const { calls, node } = this.#components;
    return calls.proposals.appendedBytes + entryOverheadBytes * node.lastIndex;
  }

  /** What the applied entries after `index` take on a disk, at most. Compacted ones do not count. */
  appliedBytesAfter(index: LogIndex): number {
    const { node, snapshots } = this.#components;
    const from = Math.max(index, node.firstIndex - 1);
    const count = Math.max(0, node.appliedIndex - from);
    return snapshots.compactor.bytesAfter(from) + entryOverheadBytes * count;
  }

  /** The same for all entries after `index`. */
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
