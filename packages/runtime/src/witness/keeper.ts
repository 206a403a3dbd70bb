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
import type { WitnessTrouble } from "../api/status.ts";
import type { BaseOptions } from "../base/resources.ts";
import type { ComponentsWith } from "../base/components.ts";
import { methods } from "../calls/calls.ts";
import { WitnessFeed } from "./feed.ts";
import { GroupView } from "./group-view.ts";
import { decodeOfferedBytes, encodeQuestion } from "./messages.ts";
import {
  headroomBytesOf,
  entryOverheadBytes,
  LogTail,
  type Offer,
  smallBacklogBytes,
} from "./offers.ts";
import type { PausingTerms } from "./pausing-terms.ts";
import { VoterChanges } from "./voter-changes.ts";
import type { InnerCompanion } from "../inner/companion.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "snapshots" | "peers" | "calls" | "members"
>;

/**
 * The leader's side of the protocol for witnesses, for one term. A *witness* is a member that stores the log and
 * usually votes, but has no state machine, so it has no snapshot to give. The other members are those *with state*.
 * The invariant is that every majority of the voters can supply each committed entry: from the witness's log, or else
 * from a voter with state. The keeper has four tasks:
 *
 * - Log compaction. Once per *period*, which is an election timeout, it tells each witness up to which index it may
 *   drop its log. That is at most the *droppable index*, up to which every majority includes a voter with state that
 *   has the entries.
 * - Flow control. The witness answers with an *offer*: how many more bytes it can store, like a TCP receive window. A
 *   `WitnessFeed` withholds entries beyond the offer, and lets the witness *skip* them by a snapshot without state.
 * - Backpressure. `checkCommand` delays or refuses commands that could fill the witness's disk.
 * - Changes of the voters. `checkVoters` delays a change until the new voters satisfy the invariant.
 *
 * The question, `askWitness`, also negotiates versions. A member whose release has no witnesses answers with an
 * error. An empty witness takes no entries until it is first asked, which *admits* it, and the keeper does not ask it
 * while a member is known to run such a release.
 *
 * A witness is *needed* while the voters with state that keep up are no majority. `docs/internals/witness.md` has the
 * argument for safety.
 */
export class WitnessKeeper {
  readonly term: Term;
  readonly #components: UsedComponents;
  readonly #view: GroupView;
  readonly #changes: VoterChanges;
  /** For each member that has answered on its present connection, whether its release supports witnesses. */
  readonly #answers = new Map<NodeId, boolean>();
  /** The members that have rejected an append. A witness among them was admitted, or it would have ignored it. */
  readonly #rejecting = new Set<NodeId>();
  /** One for each witness among the members, as of the last tick. */
  #feeds: readonly WitnessFeed[] = [];
  readonly #tail = new LogTail();
  /** The droppable index when it was last calculated. */
  #droppableIndex: LogIndex = none;
  /** The ticks since this period began. */
  #ticks: Ticks = 0;
  /** The index up to which the witnesses are told that they may drop their logs. */
  #toldIndex: LogIndex = none;
  /** The droppable index when this period began. The witnesses are told no more than this in the next period. */
  #periodDroppableIndex: LogIndex = none;
  /** The commit index when this period began; `none` in the keeper's first period. */
  #periodCommitIndex: LogIndex = none;
  /** The commit index when the previous period began. A voter *keeps up* only if it has this entry. */
  #keepUpIndex: LogIndex = none;
  /** The last index of the log when this period began. */
  #periodLastIndex: LogIndex = none;
  /** The last index when the previous period began. If it is still uncommitted, commits may need the witness. */
  #commitDueIndex: LogIndex = none;
  /**
   * Present while a lagging voter with state keeps the droppable index from advancing, so that the witness's log
   * grows. It has the time, the commit index and the log's byte position at which that began.
   */
  #stall:
    | { readonly since: number; readonly index: LogIndex; readonly bytePosition: number }
    | undefined;
  /** When a command was last refused because the witness lacks disk space. */
  #refusedAt = -Infinity;

  constructor(components: UsedComponents, pausingTerms: PausingTerms) {
    this.#components = components;
    this.#view = new GroupView(components, pausingTerms);
    this.#changes = new VoterChanges(components, this.#view);
    this.term = components.node.term;
    pausingTerms.add({ term: this.term, index: this.#view.startIndex });
    this.#tail.reset(components.node.lastIndex, this.#view.bytePosition());
    this.#noteNeeded();
    this.#askOthers();
    this.#askWitnesses(false);
  }

  /** What is wrong with a witness, for the replica's status and its findings; undefined if all is well. */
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
    const { since, index, bytePosition } = this.#stall;
    const matches = this.#view.matches();
    const lacking = membersOf(node.confState).filter(
      (voter) =>
        this.#votes(voter) && !matches.isWitness(voter) && matches.matchIndexOf(voter) <= index,
    );
    const growth = {
      lacking,
      forMs: now - since,
      entryCount: node.commitIndex - index,
      bytesPerMs: (this.#view.bytePosition() - bytePosition) / Math.max(1, now - since),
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
      if (feed.onTicks(count, this.#keepUpIndex, isNewPeriod) && !isNewPeriod) this.#ask(feed.id);
    }
  }

  /** Returns `messages` without the appends whose entries exceed a witness's offer, or which it is to skip. */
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

  /** Forgets the answer and the offer of `id`, whose next process may run another release. */
  onDisconnected(id: NodeId): void {
    this.#answers.delete(id);
    this.#feedOf(id)?.onOffer(undefined);
  }

  /**
   * Decides on a command of `bytes`. Returns undefined to append it, "wait" to leave it in the admission queue, or
   * the error with which to refuse it. A voter with state may fail at any moment, and the witness must then be able
   * to store all entries after the droppable index.
   */
  checkCommand(bytes: number): RaftError | "wait" | undefined {
    if (this.#changes.holdsCommands() || this.#awaitsOffer()) return "wait";
    const bytePosition = this.#view.bytePosition();
    this.#tail.extend(this.#components.node.lastIndex, bytePosition);
    const addedBytes = entryOverheadBytes + bytes;
    for (const feed of this.#feeds) {
      const offer = this.#offerOf(feed);
      const isOffered = offer !== undefined && bytePosition + addedBytes <= offer.bytePositionMax;
      const verdict = isOffered ? undefined : this.#checkBeyondOffer(feed, offer, addedBytes);
      if (verdict !== undefined) return verdict;
    }
    return undefined;
  }

  /** Says why `checkCommand` answers "wait", for the `busy` error of a command that cannot wait any longer. */
  describeWait(): string {
    if (this.#changes.holdsCommands()) return "commands wait while the voters change: try again";
    if (this.#awaitsOffer()) {
      return "the group needs its witness, which does not answer: check the members and the witness";
    }
    return (
      "the witness has no disk space for more entries that a member lacks: check the members, or " +
      "enlarge that disk"
    );
  }

  /** Whether a witness is needed, but is silent or has made no offer. */
  #awaitsOffer(): boolean {
    const isAwaited = (feed: WitnessFeed): boolean =>
      feed.isNeeded && this.#offerOf(feed) === undefined;
    if (!this.#feeds.some(isAwaited)) return false;
    this.#noteNeeded();
    return this.#feeds.some(isAwaited);
  }

  /** The result of `checkCommand` for a command of `bytes` that the witness's offer, if any, does not cover. */
  #checkBeyondOffer(
    feed: WitnessFeed,
    offer: Offer | undefined,
    bytes: number,
  ): RaftError | "wait" | undefined {
    if (!this.#votes(feed.id) || (feed.isBackpressureLifted && !feed.isNeeded)) return undefined;
    if (offer === undefined) {
      // An absent witness causes no backpressure. But in the first period, its first offer may just be on its way.
      const isAwaited = this.#periodCommitIndex === none && this.#view.isRecentlyHeard(feed.id);
      return isAwaited && !this.#tailFits(bytes, smallBacklogBytes) ? "wait" : undefined;
    }
    // This much may follow the droppable index. It comes out of the free space that the witness has not offered.
    const headroomBytes = headroomBytesOf(offer);
    const isLowOnSpace = headroomBytes < smallBacklogBytes;
    // An urgent witness helps to commit, and cannot skip such entries. So only its offer counts.
    if (!feed.isUrgent && !isLowOnSpace && this.#tailFits(bytes, headroomBytes)) return undefined;
    this.#noteNeeded();
    if (feed.isNeeded) return this.#diskFullRefusal(feed, offer) ?? "wait";
    // A command that does not fit passes only once the whole log is droppable. If the headroom is so small that this
    // would throttle the group, the backpressure is lifted.
    if (!this.#tailFits(0, 0)) return "wait";
    feed.isBackpressureLifted = isLowOnSpace;
    return undefined;
  }

  /** Whether the entries after the droppable index, plus `bytes`, take at most `bytesMax`. */
  #tailFits(bytes: number, bytesMax: number): boolean {
    const fits = (): boolean => this.#tail.bytesAfter(this.#droppableIndex) + bytes <= bytesMax;
    if (fits()) return true;
    this.#droppableIndex = this.#view.droppableIndex();
    return fits();
  }

  /**
   * The error for a command that exceeds `offer`. It is undefined if a later offer may be larger, because the witness
   * made this one before it could drop all that is droppable.
   */
  #diskFullRefusal({ id }: WitnessFeed, offer: Offer): RaftError | undefined {
    const index = this.#view.droppableIndex();
    if (offer.matchIndex === none || Math.min(offer.toldIndex, offer.matchIndex) < index) {
      return undefined;
    }
    this.#refusedAt = this.#components.clock.now();
    const reason =
      `the disk of node ${id}, the witness, is nearly full of entries that another voter lacks: bring ` +
      "that voter back, replace it, or enlarge that disk";
    return new RaftError("disk_full", reason);
  }

  /**
   * Returns why the voters must not become `voters` yet, or undefined if they may. This can pause commands, and the
   * pause lasts only while this is called in every tick.
   */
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
    return this.#changes.check(change, Math.max(this.#keepUpIndex, this.#view.startIndex));
  }

  /** A change of members was appended. */
  onChangeProposed(): void {
    this.#changes.onProposed();
  }

  /** Why the group gives the witness `id` neither entries nor a vote; undefined if it accepts that node. */
  checkWitness(id: NodeId): RaftError | undefined {
    return this.#view.isWitness(id) ? this.#refusalOf(id) : undefined;
  }

  /** Whether it is safe for the witness `id` to skip up to the applied entry at `index`. See `GroupView.maySkip`. */
  maySkip(id: NodeId, index: LogIndex): boolean {
    return this.#view.maySkip(id, index);
  }

  /** Begins a period. The witnesses are told only an index that was droppable a period ago, and still is. */
  #beginPeriod(): void {
    const { node, clock } = this.#components;
    const { commitIndex } = node;
    this.#ticks = 0;
    [this.#keepUpIndex, this.#periodCommitIndex] = [this.#periodCommitIndex, commitIndex];
    [this.#commitDueIndex, this.#periodLastIndex] = [this.#periodLastIndex, node.lastIndex];
    // Until this leader has committed in its term, a change that its log lacks could still be committed.
    if (this.#view.mayMissChange()) return;
    const index = (this.#droppableIndex = this.#view.droppableIndex());
    const bytePosition = this.#view.bytePosition();
    const isStalled = index < commitIndex && index <= this.#periodDroppableIndex;
    const stall = this.#stall ?? { since: clock.now(), index: commitIndex, bytePosition };
    this.#stall = isStalled ? stall : undefined;
    if (isStalled) this.#tail.reset(node.lastIndex, bytePosition);
    else this.#tail.forget(index);
    this.#toldIndex = Math.max(this.#toldIndex, Math.min(this.#periodDroppableIndex, index));
    this.#periodDroppableIndex = index;
  }

  /** Brings the feeds up to date: which witnesses there are, and whether the group needs them. */
  #noteNeeded(): void {
    const view = this.#view;
    const isNeeded = view.needsWitness(this.#keepUpIndex);
    this.#feeds = view
      .witnesses()
      .map((id) => this.#feedOf(id) ?? new WitnessFeed(this.#components, view, id));
    // A voter whose disk is stuck seems to keep up: nothing more is committed while the witness is sent nothing.
    const isStuck = this.#components.node.commitIndex < this.#commitDueIndex;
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

  /** Whether the group accepts the witness, and the witness has answered the question, so that it takes snapshots. */
  #isAdmitted({ id, offer }: WitnessFeed): boolean {
    return offer !== undefined && this.#refusalOf(id) === undefined;
  }

  /**
   * The offer of a witness that was heard from within an election timeout. The offer of a silent one does not count,
   * since it would still have to store whatever is appended until it returns.
   */
  #offerOf({ id, offer }: WitnessFeed): Offer | undefined {
    return this.#view.isRecentlyHeard(id) ? offer : undefined;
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

  /**
   * Asks each witness once per connection, and then once per period. The first question admits an empty witness, so
   * in the first period it waits until the reachable members with state have shown their releases.
   */
  #askWitnesses(isNewPeriod: boolean): void {
    const { contacts } = this.#components.network;
    const unanswered = this.#unanswered();
    const mustWait = unanswered.some(
      (id) => !this.#view.isWitness(id) && this.#view.isRecentlyHeard(id),
    );
    for (const id of this.#view.witnesses()) {
      const mayBeFirst = !mustWait || this.#periodCommitIndex > none || this.#takesEntries(id);
      const isDue = unanswered.includes(id) ? mayBeFirst : isNewPeriod;
      if (isDue && contacts.isConnected(id) && this.#refusalOf(id) === undefined) this.#ask(id);
    }
  }

  /** Whether the witness `id` has answered an append, which it does only once some leader has admitted it. */
  #takesEntries(id: NodeId): boolean {
    return this.#rejecting.has(id) || this.#view.matches().matchIndexOf(id) > none;
  }

  #ask(id: NodeId): void {
    const { options, peers } = this.#components;
    const matchIndex = this.#view.matches().matchIndexOf(id);
    // The offer counts from the byte position of the last entry that the witness is known to have.
    const bytePosition = this.#view.bytePosition() - this.#view.bytesAfter(matchIndex);
    const toldIndex = this.#toldIndex;
    const offerOf = (bytes: number): Offer => ({
      bytes,
      bytePositionMax: bytePosition + bytes,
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
      // An answer may take several ticks, in which the question is repeated. The factor is empirical.
      repeatCountMax: 4 * options.electionTimeoutTicks,
    });
  }

  /** Throws `malformed`. */
  #onAnswer(from: NodeId, answer: Uint8Array | RaftError, offerOf: (bytes: number) => Offer): void {
    const { node } = this.#components;
    if (node.role !== "leader" || node.term !== this.term) return;
    const knowsWitnesses = !(answer instanceof RaftError);
    const bytes = knowsWitnesses ? decodeOfferedBytes(answer) : undefined;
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
    // The group relies on a voting witness that has entries, even if another member has been downgraded since.
    if (this.#takesEntries(id) && this.#votes(id)) return undefined;
    const older = membersOf(node.confState).find(
      (other) => !this.#view.isWitness(other) && this.#answers.get(other) === false,
    );
    if (older === undefined) return undefined;
    const reason = `node ${older} runs a version of Quorate without witnesses: upgrade it first`;
    return new RaftError("invalid_change", `${stays}, but ${reason}`);
  }
}

/**
 * Why the group of a replica with `options` accepts no witness; undefined if it does. Groups on hosts need no case
 * here, since a host does not talk to a plain replica at all.
 */
function groupRefusalOf(options: BaseOptions): string | undefined {
  const companion: InnerCompanion<unknown, unknown> | undefined = options.companion;
  if (options.instance === undefined) return companion?.witnessRefusal;
  return "a group that forms itself has its backup target as an arbiter instead";
}
