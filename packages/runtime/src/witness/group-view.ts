import {
  type ConfState,
  decodeConfChange,
  isJoint,
  type LogIndex,
  membersOf,
  type NodeId,
  none,
} from "@quorate/core";
import type { RoomsWith } from "../base/rooms.ts";
import { entryOverheadBytes } from "./offers.ts";
import {
  droppableIndex,
  type Holdings,
  mayLackInJoint,
  mayLackUnderAnyChange,
  needsWitness,
} from "./rules.ts";

type UsedRooms = RoomsWith<"network" | "state" | "snapshots" | "calls" | "members">;

/** What a leader can tell of its group at this moment, in the terms of the rules for witnesses. */
export class GroupView {
  readonly isWitness = (id: NodeId): boolean => this.#rooms.members.isWitness(id);
  /** An entry of this term. Whatever an earlier leader has let a witness drop or skip comes before it. */
  readonly startIndex: LogIndex;
  readonly #rooms: UsedRooms;

  constructor(rooms: UsedRooms) {
    this.#rooms = rooms;
    this.startIndex = rooms.node.lastIndex;
  }

  /** Whether a change of members that this leader's log lacks may still be committed. */
  mayMissChange(): boolean {
    return this.#rooms.node.commitIndex < this.startIndex;
  }

  /** The witnesses among the members, learners included. */
  witnesses(): NodeId[] {
    return membersOf(this.#rooms.node.confState).filter(this.isWitness);
  }

  /** Whether anything has arrived from `id` within an election timeout. */
  isHeard(id: NodeId): boolean {
    const { options, network } = this.#rooms;
    return network.contacts.silentMs(id) < options.electionTimeoutMs;
  }

  /** Whether nothing is committed without a witness, if a voter must have `dueIndex` to keep up. */
  needsWitness(dueIndex: LogIndex): boolean {
    const { id: own, confState, progress } = this.#rooms.node.status();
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
    return droppableIndex(this.#configurations(), this.#rooms.node.commitIndex, this.holdings());
  }

  /**
   * Whether the witness `id` may be sent a snapshot that ends at the committed `index`. It keeps its log if it
   * has that entry. Otherwise a majority has committed the entry without it. But that was a majority of the
   * old voters, if the configuration is joint.
   */
  maySkip(id: NodeId, index: LogIndex): boolean {
    const holdings = this.holdings();
    return this.#configurations().every((each) =>
      isJoint(each)
        ? !each.voters.includes(id) || mayLackInJoint(each, id, index, holdings)
        : !this.mayMissChange() || mayLackUnderAnyChange(each, id, index, holdings),
    );
  }

  /** Whether a joint change, applied or proposed, gives the witness `id` its vote. */
  isJoining(id: NodeId): boolean {
    const { confState } = this.#rooms.node;
    if (!isJoint(confState) && confState.voters.includes(id)) return false;
    return this.#configurations().some(
      (each) => isJoint(each) && each.voters.includes(id) && !each.votersOutgoing.includes(id),
    );
  }

  holdings(): Holdings {
    const { id: own, persistedIndex, progress } = this.#rooms.node.status();
    return {
      isWitness: this.isWitness,
      matchIndexOf: (id) =>
        id === own ? persistedIndex : (progress.find((peer) => peer.id === id)?.matchIndex ?? none),
    };
  }

  /** How far `id` seems to have the log. A new leader assumes that it has all, until it rejects an append. */
  reachOf(id: NodeId): LogIndex {
    const peer = this.#rooms.node.status().progress.find((each) => each.id === id);
    return peer?.kind === "probe" ? peer.nextIndex - 1 : (peer?.matchIndex ?? none);
  }

  /** A count of bytes that grows by what each new entry takes on a disk. */
  volume(): number {
    const { calls, node } = this.#rooms;
    return calls.proposals.appendedBytes + entryOverheadBytes * node.lastIndex;
  }

  /** What the applied entries after `index` take on a disk, at most. Compacted ones do not count. */
  appliedBytesAfter(index: LogIndex): number {
    const { node, snapshots } = this.#rooms;
    const from = Math.max(index, node.firstIndex - 1);
    const count = Math.max(0, node.appliedIndex - from);
    return snapshots.compactor.bytesAfter(from) + entryOverheadBytes * count;
  }

  /** The same for all entries after `index`. */
  bytesAfter(index: LogIndex): number {
    const { node, state } = this.#rooms;
    const count = node.lastIndex - Math.max(index, node.appliedIndex);
    const laterBytes = state.backlog.bytes + node.status().uncommittedBytes;
    return this.appliedBytesAfter(index) + laterBytes + entryOverheadBytes * count;
  }

  /** The applied configuration, and those that the changes later in the log lead to. */
  #configurations(): ConfState[] {
    const { node } = this.#rooms;
    const from = Math.max(node.appliedIndex + 1, node.firstIndex);
    const changes = node.entries(from, node.lastIndex).filter(({ kind }) => kind === "conf-change");
    return [node.confState, ...changes.flatMap(({ data }) => decodeConfChange(data).result ?? [])];
  }
}
