import {
  type ConfState,
  decodeConfChange,
  isJoint,
  type LogIndex,
  membersOf,
  type NodeId,
  none,
  RaftError,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { LibraryCompanion } from "../api/companion.ts";
import type { WitnessTrouble } from "../api/status.ts";
import type { BaseOptions } from "../base/resources.ts";
import type { RoomsWith } from "../base/rooms.ts";
import { methods } from "../calls/calls.ts";
import { decodeRoom, encodeDroppable } from "./messages.ts";
import {
  droppableIndex,
  type Holdings,
  mayLackInJoint,
  needsWitness,
  votersLacking,
  votersWithState,
} from "./rules.ts";

/** What an entry takes on a disk besides its command, at most: it may have a batch to itself. */
const entryOverheadBytes = 128;

type UsedRooms = RoomsWith<"network" | "state" | "snapshots" | "peers" | "calls" | "members">;

/** What a member has last answered on its present connection. */
interface Member {
  readonly knowsWitnesses: boolean;
  /** How many bytes a witness has last offered to take, and the volume of the log at which they are used. */
  readonly room: { readonly bytes: number; readonly volumeMax: number } | undefined;
}

/**
 * Looks after the witnesses of a group, for the leader of one term. It tells them how far they may drop their
 * logs, keeps commands from filling their disks, and holds back what would leave an entry on too few
 * machines. `docs/internals/witness.md` gives the reasons.
 */
export class WitnessKeeper {
  readonly term: Term;
  readonly #rooms: UsedRooms;
  /** An entry of this term. Whatever an earlier leader has let a witness drop comes before it. */
  readonly #startIndex: LogIndex;
  readonly #members = new Map<NodeId, Member>();
  #ticks: Ticks = 0;
  /** What the witnesses are told, and what they may be told in the next *period*, an election timeout. */
  #toldIndex: LogIndex = none;
  #nextIndex: LogIndex = none;
  /** What was committed when this period began, and when the one before did. A sound voter has the latter. */
  #periodIndex: LogIndex = none;
  #dueIndex: LogIndex = none;
  /** Since when a voter with state has kept that index from growing, and what was committed then. */
  #stall: { readonly since: number; readonly index: LogIndex; readonly volume: number } | undefined;
  /** The witnesses without which nothing is committed, as of the last tick. */
  #needed: readonly NodeId[] = [];
  #refusedAt = -Infinity;
  readonly #isWitness = (id: NodeId): boolean => this.#rooms.members.isWitness(id);

  constructor(rooms: UsedRooms) {
    this.#rooms = rooms;
    this.term = rooms.node.term;
    this.#startIndex = rooms.node.lastIndex;
    this.onTicks(0);
  }

  /** Whether commands must wait, since they depend on a witness whose room is unknown. */
  get holdsCommands(): boolean {
    if (this.#needed.every((id) => this.#offerOf(id) !== undefined)) return false;
    this.#noteNeeded();
    return this.#needed.some((id) => this.#offerOf(id) === undefined);
  }

  /** What an operator should know; undefined if all is well. */
  get trouble(): WitnessTrouble | undefined {
    const { node, clock } = this.#rooms;
    const [id] = this.#witnesses();
    if (id === undefined) return undefined;
    const refusal = this.#refusalOf(id)?.reason;
    if (refusal !== undefined) return { id, refusal };
    if (this.#stall === undefined) return undefined;
    const now = clock.now();
    const { since, index, volume } = this.#stall;
    const holdings = this.#holdings();
    const lacking = votersWithState([node.confState], holdings).filter(
      (voter) => holdings.matchIndexOf(voter) <= index,
    );
    const growth = {
      lacking,
      forMs: now - since,
      entryCount: node.commitIndex - index,
      bytesPerMs: (this.#volume - volume) / Math.max(1, now - since),
      roomBytes: this.#members.get(id)?.room?.bytes,
      refusedAgoMs: this.#refusedAt === -Infinity ? undefined : now - this.#refusedAt,
    };
    return { id, growth };
  }

  onTicks(count: Ticks): void {
    this.#ticks += count;
    const isNewPeriod = this.#ticks >= this.#rooms.options.electionTimeoutTicks;
    if (isNewPeriod) this.#beginPeriod();
    this.#noteNeeded();
    this.#askOthers();
    this.#askWitnesses(isNewPeriod);
  }

  /** The next process of `id` may be of another version. */
  onDisconnected(id: NodeId): void {
    this.#members.delete(id);
  }

  /** Why a command of `bytes` must not be appended: a witness that the group needs would fill its disk. */
  checkCommand(bytes: number): RaftError | undefined {
    for (const id of this.#needed) {
      const { volumeMax = Infinity } = this.#offerOf(id) ?? {};
      if (this.#volume + entryOverheadBytes + bytes <= volumeMax) continue;
      this.#refusedAt = this.#rooms.clock.now();
      const reason =
        `the disk of node ${id}, the witness, is nearly full of entries that another voter lacks: bring ` +
        "that voter back, replace it, or give the witness more room";
      return new RaftError("disk_full", reason);
    }
    return undefined;
  }

  /**
   * Why the voters must not become `voters`. An error with the code `unavailable` may pass by itself, so the
   * change waits.
   */
  checkVoters(voters: readonly NodeId[]): RaftError | undefined {
    const { node } = this.#rooms;
    const { confState, snapshot } = node;
    const witness = voters.find(this.#isWitness);
    if (witness === undefined) return undefined;
    const isFirst = !confState.voters.some(this.#isWitness);
    const unknown = (isFirst ? voters : []).find((id) => id !== node.id && !this.#members.has(id));
    if (unknown !== undefined) {
      return new RaftError("unavailable", `node ${unknown} has not said that it knows witnesses`);
    }
    // The witness may lack whatever it was allowed to drop, and whatever a snapshot has replaced.
    const index = Math.max(this.#startIndex, this.#toldIndex, snapshot?.index ?? none);
    const [lacking] = votersLacking(voters, index, this.#holdings());
    if (lacking === undefined) return undefined;
    const reason =
      `node ${lacking} lacks entries that the witness, node ${witness}, may not have, so the change would ` +
      "leave them on too few machines: let that node catch up, or replace it first";
    return new RaftError("unavailable", reason);
  }

  /** Why the witness `id` is given no entries, and no vote; undefined if the group takes it. */
  checkWitness(id: NodeId): RaftError | undefined {
    return this.#isWitness(id) ? this.#refusalOf(id) : undefined;
  }

  /**
   * Whether the witness `id` may be sent a snapshot that ends at `index`. Usually a majority has committed
   * those entries without it. But that was a majority of the old voters, if the configuration is joint.
   */
  maySkip(id: NodeId, index: LogIndex): boolean {
    const holdings = this.#holdings();
    return this.#configurations()
      .filter((each) => isJoint(each) && each.voters.includes(id))
      .every((joint) => mayLackInJoint(joint, id, index, holdings));
  }

  /** A witness is told what held a period ago, so that a new voter that follows closely has as much. */
  #beginPeriod(): void {
    const { node, clock } = this.#rooms;
    const { commitIndex } = node;
    this.#ticks = 0;
    [this.#dueIndex, this.#periodIndex] = [this.#periodIndex, commitIndex];
    // Until then, a change of members that this log lacks may still be committed.
    if (commitIndex < this.#startIndex) return;
    const index = droppableIndex(this.#configurations(), commitIndex, this.#holdings());
    const isStalled = index < commitIndex && index <= this.#nextIndex;
    const stall = this.#stall ?? { since: clock.now(), index: commitIndex, volume: this.#volume };
    this.#stall = isStalled ? stall : undefined;
    this.#toldIndex = Math.max(this.#toldIndex, Math.min(this.#nextIndex, index));
    this.#nextIndex = index;
  }

  #noteNeeded(): void {
    const { id: own, confState, progress } = this.#rooms.node.status();
    const keepsUp = (id: NodeId): boolean =>
      id === own ||
      (this.#isHeard(id) &&
        progress.some(
          (peer) =>
            peer.id === id && peer.kind === "replicate" && peer.matchIndex >= this.#dueIndex,
        ));
    const isNeeded = needsWitness(confState, keepsUp, { isWitness: this.#isWitness });
    const witnesses = isNeeded ? this.#witnesses() : [];
    this.#needed = witnesses.filter((id) => !confState.learners.includes(id));
  }

  /** Whether anything has arrived from `id` within an election timeout. */
  #isHeard(id: NodeId): boolean {
    const { options, network } = this.#rooms;
    return network.contacts.silentMs(id) < options.electionTimeoutMs;
  }

  /** A silent witness has no offer. It would still have to take whatever is appended until it returns. */
  #offerOf(id: NodeId): Member["room"] {
    return this.#isHeard(id) ? this.#members.get(id)?.room : undefined;
  }

  /** The connected members that have yet to answer on this connection. */
  #unanswered(): NodeId[] {
    const { node, network } = this.#rooms;
    return membersOf(node.confState).filter(
      (id) => id !== node.id && network.contacts.isConnected(id) && !this.#members.has(id),
    );
  }

  #askOthers(): void {
    for (const id of this.#unanswered()) if (!this.#isWitness(id)) this.#ask(id);
  }

  /** The first call admits an empty witness, so for a period it waits for the answers of the others. */
  #askWitnesses(isNewPeriod: boolean): void {
    const { contacts } = this.#rooms.network;
    const unanswered = this.#unanswered();
    const mustWait = unanswered.some((id) => !this.#isWitness(id) && this.#isHeard(id));
    for (const id of this.#witnesses()) {
      const isDue = unanswered.includes(id) ? !mustWait || this.#periodIndex > none : isNewPeriod;
      if (isDue && contacts.isConnected(id) && this.#refusalOf(id) === undefined) this.#ask(id);
    }
  }

  #ask(id: NodeId): void {
    const { options, peers } = this.#rooms;
    const volume = this.#volume - this.#bytesOwedTo(id);
    const payload = encodeDroppable(this.#toldIndex);
    const call = { method: methods.askWitness, payload, timeoutMs: 1, term: this.term };
    peers.requests.ask(id, call, {
      onAnswer: (answer) => this.#onAnswer(id, answer, volume),
      // An answer may take several ticks, in which the question is repeated.
      repeatCountMax: 4 * options.electionTimeoutTicks,
    });
  }

  /** `volume` is what the member had when it was asked. Throws `malformed`. */
  #onAnswer(from: NodeId, answer: Uint8Array | RaftError, volume: number): void {
    const { node } = this.#rooms;
    if (node.role !== "leader" || node.term !== this.term) return;
    const knowsWitnesses = !(answer instanceof RaftError);
    const bytes = knowsWitnesses ? decodeRoom(answer) : undefined;
    const room = bytes === undefined ? undefined : { bytes, volumeMax: volume + bytes };
    this.#members.set(from, { knowsWitnesses, room });
    if (!this.#isWitness(from)) this.#askWitnesses(false);
    this.#rooms.calls.proposals.retry();
  }

  #refusalOf(id: NodeId): RaftError | undefined {
    const { options, node } = this.#rooms;
    const refusal = groupRefusalOf(options);
    const stays = `node ${id} is a witness`;
    if (refusal !== undefined) return new RaftError("invalid_change", `${stays}, but ${refusal}`);
    // A witness that has entries is needed, whatever version another member has gone back to.
    if (this.#holdings().matchIndexOf(id) > none && !node.confState.learners.includes(id)) {
      return undefined;
    }
    const older = membersOf(node.confState).find(
      (other) => !this.#isWitness(other) && this.#members.get(other)?.knowsWitnesses === false,
    );
    if (older === undefined) return undefined;
    const reason = `node ${older} runs a version of Quorate without witnesses: upgrade it first`;
    return new RaftError("invalid_change", `${stays}, but ${reason}`);
  }

  #witnesses(): NodeId[] {
    return membersOf(this.#rooms.node.confState).filter(this.#isWitness);
  }

  /** The applied configuration, and those that the changes later in the log lead to. */
  #configurations(): ConfState[] {
    const { node } = this.#rooms;
    const from = Math.max(node.appliedIndex + 1, node.firstIndex);
    const changes = node.entries(from, node.lastIndex).filter(({ kind }) => kind === "conf-change");
    return [node.confState, ...changes.flatMap(({ data }) => decodeConfChange(data).result ?? [])];
  }

  #holdings(): Holdings {
    const { id: own, persistedIndex, progress } = this.#rooms.node.status();
    return {
      isWitness: this.#isWitness,
      matchIndexOf: (id) =>
        id === own ? persistedIndex : (progress.find((peer) => peer.id === id)?.matchIndex ?? none),
    };
  }

  /** A count of bytes that grows by what each new entry takes on a disk. */
  get #volume(): number {
    const { calls, node } = this.#rooms;
    return calls.proposals.appendedBytes + entryOverheadBytes * node.lastIndex;
  }

  /** What the entries that `id` has yet to acknowledge will take on its disk, at most. */
  #bytesOwedTo(id: NodeId): number {
    const { node, snapshots, state } = this.#rooms;
    const { firstIndex, last, uncommittedBytes } = node.status();
    const index = Math.max(this.#holdings().matchIndexOf(id), firstIndex - 1);
    const overheadBytes = entryOverheadBytes * (last.index - index);
    const committedBytes = snapshots.compactor.bytesAfter(index) + state.backlog.bytes;
    return committedBytes + uncommittedBytes + overheadBytes;
  }
}

/** Why the group of a replica with `options` takes no witness. A host speaks to no plain replica at all. */
function groupRefusalOf(options: BaseOptions): string | undefined {
  const companion: LibraryCompanion<unknown, unknown> | undefined = options.companion;
  if (options.instance === undefined) return companion?.witnessRefusal;
  return "a group that forms itself has its backup target as an arbiter instead";
}
