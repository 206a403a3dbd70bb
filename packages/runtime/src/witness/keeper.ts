import {
  type LogIndex,
  membersOf,
  type Message,
  type NodeId,
  none,
  RaftError,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { LibraryCompanion } from "../api/companion.ts";
import type { WitnessTrouble } from "../api/status.ts";
import type { BaseOptions } from "../base/resources.ts";
import type { ComponentsWith } from "../base/components.ts";
import { methods } from "../calls/calls.ts";
import { WitnessFeed } from "./feed.ts";
import { GroupView } from "./group-view.ts";
import { decodeRoom, encodeQuestion } from "./messages.ts";
import { aheadBytesOf, entryOverheadBytes, LogTail, type Offer, smallBytes } from "./offers.ts";
import type { PausingTerms } from "./pausing-terms.ts";
import { VoterChanges } from "./voter-changes.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "snapshots" | "peers" | "calls" | "members"
>;

/**
 * Looks after the witnesses of a group, for the leader of one term. It tells them how far they may drop their
 * logs, lets them skip, keeps commands from filling their disks, and holds back what would leave an entry on
 * too few machines. `docs/internals/witness.md` gives the reasons.
 */
export class WitnessKeeper {
  readonly term: Term;
  readonly #components: UsedComponents;
  readonly #view: GroupView;
  readonly #changes: VoterChanges;
  /** Whether each member that has answered on its present connection knows witnesses. */
  readonly #answers = new Map<NodeId, boolean>();
  /** The members that have rejected an append. A witness among them takes entries, so a leader has called it. */
  readonly #rejecting = new Set<NodeId>();
  /** One for each witness among the members, as of the last tick. */
  #feeds: readonly WitnessFeed[] = [];
  readonly #tail = new LogTail();
  /** How far the group could do without a witness's log, when that was last calculated. */
  #droppableIndex: LogIndex = none;
  #ticks: Ticks = 0;
  /** What the witnesses are told, and what they may be told in the next *period*, an election timeout. */
  #toldIndex: LogIndex = none;
  #nextIndex: LogIndex = none;
  /** What was committed when this period began, and when the one before did. A sound voter has the latter. */
  #periodIndex: LogIndex = none;
  #dueIndex: LogIndex = none;
  /** The same for what was appended. If the latter is not committed, the members may be unable to. */
  #appendedIndex: LogIndex = none;
  #overdueIndex: LogIndex = none;
  /** Since when a voter with state has kept the told index from growing, and what was committed then. */
  #stall: { readonly since: number; readonly index: LogIndex; readonly volume: number } | undefined;
  #refusedAt = -Infinity;

  constructor(components: UsedComponents, pausingTerms: PausingTerms) {
    this.#components = components;
    this.#view = new GroupView(components, pausingTerms);
    this.#changes = new VoterChanges(components, this.#view);
    this.term = components.node.term;
    pausingTerms.add({ term: this.term, index: this.#view.startIndex });
    this.#tail.reset(components.node.lastIndex, this.#view.volume());
    this.#noteNeeded();
    this.#askOthers();
    this.#askWitnesses(false);
  }

  /** What an operator should know; undefined if all is well. */
  get trouble(): WitnessTrouble | undefined {
    const { node, clock } = this.#components;
    for (const { id, blockedSkip } of this.#feeds) if (blockedSkip) return { id, blockedSkip };
    const feed = this.#feeds.find(({ id }) => this.#votes(id)) ?? this.#feeds[0];
    if (feed === undefined) return undefined;
    const { id } = feed;
    const refusal = this.#refusalOf(id)?.reason;
    if (refusal !== undefined) return { id, refusal };
    const behind = this.#votes(id) ? feed.behind : undefined;
    const now = clock.now();
    if (this.#stall === undefined) return behind && { id, behind };
    const { since, index, volume } = this.#stall;
    const holdings = this.#view.holdings();
    const lacking = membersOf(node.confState).filter(
      (voter) =>
        this.#votes(voter) && !holdings.isWitness(voter) && holdings.matchIndexOf(voter) <= index,
    );
    const growth = {
      lacking,
      forMs: now - since,
      entryCount: node.commitIndex - index,
      bytesPerMs: (this.#view.volume() - volume) / Math.max(1, now - since),
      roomBytes: feed.offer?.bytes,
      refusedAgoMs: this.#refusedAt === -Infinity ? undefined : now - this.#refusedAt,
    };
    return { id, growth, behind };
  }

  onTicks(count: Ticks): void {
    this.#ticks += count;
    const isNewPeriod = this.#ticks >= this.#components.options.electionTimeoutTicks;
    if (isNewPeriod) this.#beginPeriod();
    this.#changes.onTicks(count);
    this.#noteNeeded();
    this.#askOthers();
    this.#askWitnesses(isNewPeriod);
    for (const feed of this.#feeds) {
      if (!this.#isAdmitted(feed)) continue;
      if (feed.onTicks(count, this.#dueIndex, isNewPeriod) && !isNewPeriod) this.#ask(feed.id);
    }
  }

  /** Returns `messages` without the entries that a witness has no room for, or is to skip. */
  select(messages: readonly Message[]): readonly Message[] {
    let selected = messages;
    for (const feed of this.#feeds) {
      const hasEntries = (message: Message): boolean =>
        message.to === feed.id && message.kind === "append-entries" && message.entries.length > 0;
      if (!selected.some(hasEntries) || !feed.withholdsEntries()) continue;
      selected = selected.filter((message) => !hasEntries(message));
    }
    return selected;
  }

  /** Node `id` has rejected an append. */
  onRejection(id: NodeId): void {
    this.#rejecting.add(id);
  }

  /** The next process of `id` may be of another version. */
  onDisconnected(id: NodeId): void {
    this.#answers.delete(id);
    this.#feedOf(id)?.onOffer(undefined);
  }

  /**
   * Why a command of `bytes` must not be appended, or that it must wait. A member may fail at any moment, and
   * a witness must then have room for all that the members have not committed alone.
   */
  checkCommand(bytes: number): RaftError | "wait" | undefined {
    if (this.#changes.holdsCommands() || this.#awaitsOffer()) return "wait";
    const volume = this.#view.volume();
    this.#tail.extend(this.#components.node.lastIndex, volume);
    const addedBytes = entryOverheadBytes + bytes;
    for (const feed of this.#feeds) {
      const offer = this.#offerOf(feed);
      const isOffered = offer !== undefined && volume + addedBytes <= offer.volumeMax;
      const verdict = isOffered ? undefined : this.#checkBeyondOffer(feed, offer, addedBytes);
      if (verdict !== undefined) return verdict;
    }
    return undefined;
  }

  /** What the commands wait for, to which `checkCommand` has answered `wait`. */
  describeWait(): string {
    if (this.#changes.holdsCommands()) return "commands wait while the voters change: try again";
    if (this.#awaitsOffer()) {
      return "the group needs its witness, which does not answer: check the members and the witness";
    }
    return (
      "the witness has no room for more entries that a member lacks: check the members, or give the " +
      "witness more room"
    );
  }

  /** Whether commands depend on a witness whose room is unknown. */
  #awaitsOffer(): boolean {
    const isAwaited = (feed: WitnessFeed): boolean =>
      feed.isNeeded && this.#offerOf(feed) === undefined;
    if (!this.#feeds.some(isAwaited)) return false;
    this.#noteNeeded();
    return this.#feeds.some(isAwaited);
  }

  #checkBeyondOffer(
    feed: WitnessFeed,
    offer: Offer | undefined,
    bytes: number,
  ): RaftError | "wait" | undefined {
    if (!this.#votes(feed.id) || (feed.lacksRoom && !feed.isNeeded)) return undefined;
    if (offer === undefined) {
      // A witness that is away sets no limit. But a new leader's first question may just be on its way.
      const isAwaited = this.#periodIndex === none && this.#view.isHeard(feed.id);
      return isAwaited && !this.#hasRoomAhead(bytes, smallBytes) ? "wait" : undefined;
    }
    const aheadBytes = aheadBytesOf(offer);
    const isShort = aheadBytes < smallBytes;
    // A witness that helps to commit cannot skip, so it has no room but its offer.
    if (!feed.isUrgent && !isShort && this.#hasRoomAhead(bytes, aheadBytes)) return undefined;
    this.#noteNeeded();
    if (feed.isNeeded) return this.#refusalForRoom(feed, offer) ?? "wait";
    // What the witness has no room for passes only once the members have committed everything alone.
    if (!this.#hasRoomAhead(0, 0)) return "wait";
    feed.lacksRoom = isShort;
    return undefined;
  }

  /** Whether with `bytes` more, at most `bytesMax` lie beyond what the group can do without a witness. */
  #hasRoomAhead(bytes: number, bytesMax: number): boolean {
    const fits = (): boolean => this.#tail.bytesAfter(this.#droppableIndex) + bytes <= bytesMax;
    if (fits()) return true;
    this.#droppableIndex = this.#view.droppableIndex();
    return fits();
  }

  /** The error for a command that exceeds `offer`; undefined if a later offer may be larger. */
  #refusalForRoom({ id }: WitnessFeed, offer: Offer): RaftError | undefined {
    const index = this.#view.droppableIndex();
    if (offer.matchIndex === none || Math.min(offer.toldIndex, offer.matchIndex) < index) {
      return undefined;
    }
    this.#refusedAt = this.#components.clock.now();
    const reason =
      `the disk of node ${id}, the witness, is nearly full of entries that another voter lacks: bring ` +
      "that voter back, replace it, or give the witness more room";
    return new RaftError("disk_full", reason);
  }

  /** Why the voters must not become `voters` yet. Commands may wait for as long as this is asked in every tick. */
  checkVoters(voters: readonly NodeId[]): RaftError | undefined {
    const { node } = this.#components;
    const { isWitness } = this.#view;
    const witness = voters.find(isWitness);
    if (witness === undefined) return undefined;
    const isFirst = !node.confState.voters.some(isWitness);
    const unknown = (isFirst ? voters : []).find((id) => id !== node.id && !this.#answers.has(id));
    if (unknown !== undefined) {
      return new RaftError("unavailable", `node ${unknown} has not said that it knows witnesses`);
    }
    const feed = this.#feedOf(witness);
    const change = { voters, witness, offer: feed && this.#offerOf(feed) };
    return this.#changes.check(change, Math.max(this.#dueIndex, this.#view.startIndex));
  }

  /** A change of members was appended. */
  onChangeProposed(): void {
    this.#changes.onProposed();
  }

  /** Why the witness `id` is given no entries, and no vote; undefined if the group takes it. */
  checkWitness(id: NodeId): RaftError | undefined {
    return this.#view.isWitness(id) ? this.#refusalOf(id) : undefined;
  }

  /** Whether the witness `id` may be sent a snapshot that ends at the applied entry at `index`. */
  maySkip(id: NodeId, index: LogIndex): boolean {
    return this.#view.maySkip(id, index);
  }

  /** Moves the indexes on by one period. A witness is told what the group could do without a period ago. */
  #beginPeriod(): void {
    const { node, clock } = this.#components;
    const { commitIndex } = node;
    this.#ticks = 0;
    [this.#dueIndex, this.#periodIndex] = [this.#periodIndex, commitIndex];
    [this.#overdueIndex, this.#appendedIndex] = [this.#appendedIndex, node.lastIndex];
    if (this.#view.mayMissChange()) return;
    const index = (this.#droppableIndex = this.#view.droppableIndex());
    const volume = this.#view.volume();
    const isStalled = index < commitIndex && index <= this.#nextIndex;
    const stall = this.#stall ?? { since: clock.now(), index: commitIndex, volume };
    this.#stall = isStalled ? stall : undefined;
    if (isStalled) this.#tail.reset(node.lastIndex, volume);
    else this.#tail.forget(index);
    this.#toldIndex = Math.max(this.#toldIndex, Math.min(this.#nextIndex, index));
    this.#nextIndex = index;
  }

  /** Brings the feeds up to date: which witnesses there are, and whether the group needs them. */
  #noteNeeded(): void {
    const view = this.#view;
    const isNeeded = view.needsWitness(this.#dueIndex);
    this.#feeds = view
      .witnesses()
      .map((id) => this.#feedOf(id) ?? new WitnessFeed(this.#components, view, id));
    // A member whose disk is stuck still has all that is committed, as long as the witness is sent nothing.
    const isStuck = this.#components.node.commitIndex < this.#overdueIndex;
    for (const feed of this.#feeds) {
      feed.isAwaited = this.#changes.isPaused;
      feed.isNeeded = isNeeded && this.#votes(feed.id);
      feed.isUrgent = (isNeeded || isStuck) && this.#votes(feed.id);
    }
  }

  #feedOf(id: NodeId): WitnessFeed | undefined {
    return this.#feeds.find((feed) => feed.id === id);
  }

  #votes(id: NodeId): boolean {
    return !this.#components.node.confState.learners.includes(id);
  }

  /** Whether the witness has answered a call, and so takes snapshots. */
  #isAdmitted({ id, offer }: WitnessFeed): boolean {
    return offer !== undefined && this.#refusalOf(id) === undefined;
  }

  /** A silent witness has no offer. It would still have to take whatever is appended until it returns. */
  #offerOf({ id, offer }: WitnessFeed): Offer | undefined {
    return this.#view.isHeard(id) ? offer : undefined;
  }

  /** The connected members that have yet to answer on this connection. */
  #unanswered(): NodeId[] {
    const { node, network } = this.#components;
    return membersOf(node.confState).filter(
      (id) => id !== node.id && network.contacts.isConnected(id) && !this.#answers.has(id),
    );
  }

  #askOthers(): void {
    for (const id of this.#unanswered()) if (!this.#view.isWitness(id)) this.#ask(id);
  }

  /** The first call admits an empty witness, so for a period it waits for the answers of the others. */
  #askWitnesses(isNewPeriod: boolean): void {
    const { contacts } = this.#components.network;
    const unanswered = this.#unanswered();
    const mustWait = unanswered.some((id) => !this.#view.isWitness(id) && this.#view.isHeard(id));
    for (const id of this.#view.witnesses()) {
      const mayBeFirst = !mustWait || this.#periodIndex > none || this.#takesEntries(id);
      const isDue = unanswered.includes(id) ? mayBeFirst : isNewPeriod;
      if (isDue && contacts.isConnected(id) && this.#refusalOf(id) === undefined) this.#ask(id);
    }
  }

  /** Whether the witness `id` has answered an append, which it does only once some leader has admitted it. */
  #takesEntries(id: NodeId): boolean {
    return this.#rejecting.has(id) || this.#view.holdings().matchIndexOf(id) > none;
  }

  #ask(id: NodeId): void {
    const { options, peers } = this.#components;
    const matchIndex = this.#view.holdings().matchIndexOf(id);
    const volume = this.#view.volume() - this.#view.bytesAfter(matchIndex);
    const toldIndex = this.#toldIndex;
    const offerOf = (bytes: number): Offer => ({
      bytes,
      volumeMax: volume + bytes,
      matchIndex,
      toldIndex,
    });
    const payload = encodeQuestion({
      droppableIndex: toldIndex,
      pausesAfterIndex: this.#view.startIndex,
    });
    const call = { method: methods.askWitness, payload, timeoutMs: 1, term: this.term };
    peers.requests.ask(id, call, {
      onAnswer: (answer) => this.#onAnswer(id, answer, offerOf),
      // An answer may take several ticks, in which the question is repeated.
      repeatCountMax: 4 * options.electionTimeoutTicks,
    });
  }

  /** Throws `malformed`. */
  #onAnswer(from: NodeId, answer: Uint8Array | RaftError, offerOf: (bytes: number) => Offer): void {
    const { node } = this.#components;
    if (node.role !== "leader" || node.term !== this.term) return;
    const knowsWitnesses = !(answer instanceof RaftError);
    const bytes = knowsWitnesses ? decodeRoom(answer) : undefined;
    this.#answers.set(from, knowsWitnesses);
    const feed = this.#feedOf(from);
    if (feed === undefined) this.#askWitnesses(false);
    else feed.onOffer(bytes === undefined ? undefined : offerOf(bytes));
    this.#components.calls.proposals.retry();
  }

  #refusalOf(id: NodeId): RaftError | undefined {
    const { options, node } = this.#components;
    const refusal = groupRefusalOf(options);
    const stays = `node ${id} is a witness`;
    if (refusal !== undefined) return new RaftError("invalid_change", `${stays}, but ${refusal}`);
    // A witness that has entries is needed, whatever version another member has gone back to.
    if (this.#takesEntries(id) && this.#votes(id)) return undefined;
    const older = membersOf(node.confState).find(
      (other) => !this.#view.isWitness(other) && this.#answers.get(other) === false,
    );
    if (older === undefined) return undefined;
    const reason = `node ${older} runs a version of Quorate without witnesses: upgrade it first`;
    return new RaftError("invalid_change", `${stays}, but ${reason}`);
  }
}

/** Why the group of a replica with `options` takes no witness. A host speaks to no plain replica at all. */
function groupRefusalOf(options: BaseOptions): string | undefined {
  const companion: LibraryCompanion<unknown, unknown> | undefined = options.companion;
  if (options.instance === undefined) return companion?.witnessRefusal;
  return "a group that forms itself has its backup target as an arbiter instead";
}
