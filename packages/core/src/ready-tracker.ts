import { assert, at, dropFirst, lastOf, sliceOf } from "./assert.ts";
import { noteSynced } from "./backoff.ts";
import { countOwnVote } from "./election.ts";
import type { Entry } from "./entry.ts";
import { looseCount } from "./entry-list.ts";
import { RaftError } from "./errors.ts";
import type { DriverState } from "./fingerprint.ts";
import { shownWithType } from "./given.ts";
import { type HardState, mustSync, sameHardState } from "./hard-state.ts";
import { announceChange } from "./heartbeat.ts";
import { type HeldImage, HeldMessages } from "./held-messages.ts";
import { isSafe, type LogIndex, type NodeId, none } from "./ids.ts";
import type { Message } from "./message.ts";
import { applyChange, leaveJointIfDue } from "./membership.ts";
import type { Offer, Pending } from "./outbox.ts";
import { releaseReads } from "./reads.ts";
import type { Ready } from "./ready.ts";
import {
  advanceCommit,
  dueAppends,
  hasDueAppends,
  onAppendHandedOver,
  type Replication,
} from "./replication.ts";
import { onSnapshotReported } from "./snapshot-transfer.ts";
import { hardStateOf, type RaftState } from "./state.ts";

/** The state of a `ReadyTracker` as a plain value. */
export interface HandoverImage {
  /** The number of the newest Ready created so far. */
  readonly madeNumber: number;
  /** The accepted Readys that have not been reported durable, oldest first. */
  readonly pending: readonly Pending[];
  /** The messages that wait for those Readys. Only a node with `holdMessages` has them. */
  readonly held?: HeldImage;
}

const nothing: readonly never[] = [];

/**
 * What passes between a node and its driver: Readys go out, and reports of what became of them come back. A
 * Ready is derived from the state when it is asked for; the state moves on when it is accepted.
 *
 *     offered ──accept──► pending ──persisted──► done
 *                            └──applied
 */
export class ReadyTracker {
  readonly #state: RaftState;
  /** The last Ready handed out, if it has not been accepted yet. */
  #offer: Offer | undefined;
  /** Whether nothing has changed since `#offer` was created. */
  #offerIsCurrent = false;
  /** Whether nothing has changed since `hasReady` was false. A driver asks several times for each event. */
  #isKnownIdle = false;
  /** The number of the newest Ready created so far. */
  #madeNumber = 0;
  /** The accepted Readys that have not been reported durable, oldest first. */
  #pending: Pending[] = [];
  /** Undefined without the option `holdMessages`. */
  readonly #held: HeldMessages | undefined;

  constructor(state: RaftState, held?: HeldImage) {
    this.#state = state;
    this.#held = state.options.holdMessages === true ? new HeldMessages(held) : undefined;
  }

  /** A copy of this tracker for `state`, which must be a copy of its state. */
  copy(state: RaftState): ReadyTracker {
    const copy = new ReadyTracker(state, this.#held?.image);
    copy.#offer = this.#offer;
    copy.#offerIsCurrent = this.#offerIsCurrent;
    copy.#madeNumber = this.#madeNumber;
    copy.#pending = this.#pending.slice();
    return copy;
  }

  /**
   * The state of this tracker as a plain value, without any Ready that was offered but not
   * accepted.
   */
  get image(): HandoverImage {
    const image = { madeNumber: this.#madeNumber, pending: this.#pending.slice() };
    return this.#held === undefined ? image : { held: this.#held.image, ...image };
  }

  /** The tracker that `image` describes, for `state`. */
  static fromImage(state: RaftState, { madeNumber, pending, held }: HandoverImage): ReadyTracker {
    const tracker = new ReadyTracker(state, held);
    tracker.#madeNumber = madeNumber;
    tracker.#pending = pending.slice();
    return tracker;
  }

  /** What the node knows about its driver's work. */
  get handed(): DriverState {
    const offer = this.#offer && { isCurrent: this.#offerIsCurrent, ...this.#offer };
    return { pending: this.#pending, held: this.#held?.image, offer };
  }

  /** Notes that the state has changed: the Ready on offer may no longer be all there is to do. */
  changed(): void {
    this.#offerIsCurrent = false;
    this.#isKnownIdle = false;
    if (this.#held !== undefined) this.#holdIfHanded(this.#held);
  }

  /**
   * Takes votes and acknowledgements from the outbox, unless they may depend on a write that has yet to be
   * accepted. They need no Ready then, and one with nothing else would look empty to the driver.
   */
  #holdIfHanded(held: HeldMessages): void {
    const { messages, messagesAfterPersist } = this.#state.outbox;
    if (messagesAfterPersist.length === 0 || hasUnhandedWrite(this.#state)) return;
    held.hold(messagesAfterPersist.splice(0), messages);
  }

  /** Whether a Ready would have anything to do. */
  get hasReady(): boolean {
    if (this.#isKnownIdle) return false;
    this.#isKnownIdle = !hasWork(this.#state);
    return !this.#isKnownIdle;
  }

  /** Throws an `AssertionError` if work has arisen without a call of `changed`. */
  check(): void {
    assert(!this.#isKnownIdle || !hasWork(this.#state), "a node that seems idle has nothing to do");
  }

  /** What must be done now. */
  ready(): Ready {
    if (this.#offer !== undefined && this.#offerIsCurrent) return this.#offer.ready;
    const state = this.#state;
    const { outbox, role } = state;
    // Reads that arrive from now on must not rely on heartbeats that may already be on their way.
    if (role.kind === "leader") role.offeredRound = role.readRound;
    const current = hardStateOf(state);
    const hardState = sameHardState(current, state.handedHardState) ? undefined : current;
    const entries = state.log.unhanded();
    const snapshot = state.restoring;
    const committed = nextCommitted(state);
    const appends = dueAppends(state);
    const afterPersist = outbox.messagesAfterPersist;
    this.#madeNumber += 1;
    const ready: Ready = {
      number: this.#madeNumber,
      messages: withAppends(outbox.messages, appends),
      snapshot,
      hardState,
      entries,
      mustSync: entries.length > 0 || snapshot !== undefined || bindsSoon(state, current),
      messagesAfterPersist: this.#held === undefined ? sliceOf(afterPersist) : [],
      committed,
      reads: sliceOf(outbox.reads),
    };
    this.#offer = {
      ready,
      number: ready.number,
      outboxCount: outbox.messages.length,
      afterPersistCount: afterPersist.length,
      readCount: outbox.reads.length,
      appends: appends.length === 0 ? nothing : appends.map(keptAppend),
      snapshot,
      hardState,
      entries: kept(entries),
      committedIndex: committed.length === 0 ? none : at(committed, committed.length - 1).index,
      reports: undefined,
    };
    this.#offerIsCurrent = true;
    return ready;
  }

  /** What `given` had when it was handed out. Throws `stale_ready` unless it is on offer. */
  offerOf(given: Ready): Offer {
    const offer = this.#offer;
    if (offer === undefined || offer.ready !== given) throw stale(whyNotOffered(given, offer));
    return offer;
  }

  /** Marks the newest Ready as handed over. Throws `stale_ready`. */
  accept(given: Ready): void {
    const offer = this.offerOf(given);
    this.#offer = undefined;
    const state = this.#state;
    const { outbox } = state;
    this.#await(offer);
    this.#held?.hold(
      sliceOf(outbox.messagesAfterPersist, 0, offer.afterPersistCount),
      outbox.messages,
    );
    outbox.drop(offer);
    for (let offset = 0; offset < offer.appends.length; offset++) {
      onAppendHandedOver(state, at(offer.appends, offset));
    }
    if (offer.reports !== undefined) {
      for (const [peer, ok] of offer.reports) onSnapshotReported(state, peer, ok);
    }
    state.log.handedOver(offer.number, offer.entries);
    if (offer.hardState !== undefined) state.handedHardState = offer.hardState;
    if (offer.snapshot !== undefined) {
      state.applyingIndex = offer.snapshot.index;
      // A newer snapshot may have arrived in the meantime; it is handed out next.
      if (state.restoring === offer.snapshot) state.restoring = undefined;
    }
    this.#noteApplying(offer.committedIndex);
    this.changed();
  }

  /**
   * The snapshot for `peer` has arrived, or was given up. If its Ready is still on offer, the report takes
   * effect when that Ready is accepted: the leader would otherwise wait for a report that it has had.
   */
  snapshotReported(peer: NodeId, ok: boolean): void {
    this.changed();
    onSnapshotReported(this.#state, peer, ok);
    const offer = this.#offer;
    if (offer?.appends.some(({ kind, to }) => kind === "install-snapshot" && to === peer)) {
      this.#offer = { ...offer, reports: new Map(offer.reports).set(peer, ok) };
    }
  }

  #noteApplying(lastIndex: LogIndex): void {
    if (lastIndex === none) return;
    const state = this.#state;
    const { log } = state;
    // Entries that a snapshot has replaced since they were offered are still applied, but no longer count.
    const after = Math.max(state.applyingIndex, log.base.index);
    state.applyingIndex = lastIndex;
    if (lastIndex <= after) return;
    state.applyingBytes += log.bytesBetween(after, lastIndex);
    if (!log.hasChange(after, lastIndex)) return;
    for (const entry of log.slice(after + 1, lastIndex)) {
      if (entry.kind === "conf-change") state.applyingChanges = [...state.applyingChanges, entry];
    }
  }

  /** Remembers what must be reported durable. A Ready with nothing to write joins the one before it. */
  #await({ number, snapshot, entries, hardState }: Offer): void {
    const newest = lastOf(this.#pending);
    const writes = entries.length > 0 || hardState !== undefined || snapshot !== undefined;
    if (writes) this.#held?.writing(number);
    if (newest === undefined || writes) {
      this.#pending.push({ number, lastNumber: number, hardState });
    } else {
      const { number: first, hardState: waiting } = newest;
      this.#pending[this.#pending.length - 1] = {
        number: first,
        lastNumber: number,
        hardState: waiting,
      };
    }
  }

  /** All accepted Readys up to `number` are durable. Throws `stale_ready`. */
  persisted(number: number): void {
    if (!isSafe(number)) throw stale(`persisted takes ready.number: got ${shownWithType(number)}`);
    if (!this.#isPending(number)) {
      throw stale(`Ready ${number} was not accepted, or was reported durable before`);
    }
    this.changed();
    const state = this.#state;
    let done = 0;
    for (; done < this.#pending.length; done++) {
      const { number: first, hardState } = at(this.#pending, done);
      if (first > number) break;
      if (hardState === undefined) continue;
      if (mustSync(state.persistedHardState, hardState)) noteSynced(state);
      state.persistedHardState = hardState;
    }
    const rest = this.#pending[done - 1]?.lastNumber ?? number;
    dropFirst(this.#pending, done);
    // Readys that joined one that is now durable are still to be reported in their turn.
    if (rest > number) {
      this.#pending.unshift({ number: number + 1, lastNumber: rest, hardState: undefined });
    }
    this.#held?.release(number, state.outbox.messages);
    state.log.persisted(number);
    countOwnVote(state);
    if (state.role.kind !== "leader") return;
    advanceCommit(state, state.role);
    releaseReads(state, state.role);
  }

  #isPending(number: number): boolean {
    for (let offset = 0; offset < this.#pending.length; offset++) {
      const pending = at(this.#pending, offset);
      if (pending.number <= number && number <= pending.lastNumber) return true;
    }
    return false;
  }

  /**
   * The state machine has applied everything up to `index`. Configuration changes up to there take
   * effect. Throws `stale_ready`.
   */
  applied(index: LogIndex): void {
    const state = this.#state;
    if (!isSafe(index)) throw stale(`applied takes an entry's index: got ${shownWithType(index)}`);
    if (index < state.appliedIndex || index > state.applyingIndex) {
      const range = `${state.appliedIndex} to ${state.applyingIndex}`;
      throw stale(`entry ${index} was not handed out for applying: those are ${range}`);
    }
    this.changed();
    state.applyingBytes -= state.log.bytesBetween(state.appliedIndex, index);
    if (state.applyingChanges.length > 0) this.#applyChanges(index);
    state.appliedIndex = index;
    leaveJointIfDue(state);
    state.log.applied(index - looseCount);
  }

  /** Configuration changes up to `index` take effect, one after the other. */
  #applyChanges(index: LogIndex): void {
    const state = this.#state;
    const due = state.applyingChanges.filter((entry) => entry.index <= index);
    if (due.length === 0) return;
    state.applyingChanges = state.applyingChanges.slice(due.length);
    const watched = new Map(state.role.kind === "leader" ? state.role.peers : []);
    for (const entry of due) {
      // The configuration is always the one as of `appliedIndex`, so both advance together.
      state.appliedIndex = entry.index;
      applyChange(state, entry);
      if (state.role.kind !== "leader") continue;
      // The new majority may be smaller, and already hold what the old one lacked.
      advanceCommit(state, state.role);
      releaseReads(state, state.role);
    }
    if (state.role.kind === "leader") announceChange(state, state.role, watched);
  }
}

/** Whether the next Ready has anything to do. */
function hasWork(state: RaftState): boolean {
  return (
    !state.outbox.isEmpty || hasUnhandedWrite(state) || hasApplicable(state) || hasDueAppends(state)
  );
}

/** Whether the next Ready has something to write. */
function hasUnhandedWrite(state: RaftState): boolean {
  return (
    state.restoring !== undefined ||
    state.log.handedIndex < state.log.lastIndex ||
    !sameHardState(state.handedHardState, state)
  );
}

/** A copy of `entries` for the node to keep. Most lists of a Ready are empty, and need none. */
function kept(entries: readonly Entry[]): readonly Entry[] {
  return entries.length === 0 ? nothing : sliceOf(entries);
}

function keptAppend(append: Replication): Replication {
  if (append.kind !== "append-entries") return append;
  const { kind, from, to, term, prev, entries, commitIndex } = append;
  return { kind, from, to, term, prev, entries: kept(entries), commitIndex };
}

/** Why `given` is not the Ready of `offer`. It may be any value. */
function whyNotOffered(given: Ready | undefined, offer: Offer | undefined): string {
  const remedy = "pass the object that ready() returned";
  if (!isSafe(given?.number)) return `a Ready is missing: ${remedy}, not ${shownWithType(given)}`;
  if (given.number === offer?.number) {
    return `Ready ${given.number} is a copy, or belongs to another node: ${remedy}`;
  }
  return (
    `Ready ${given.number} is not the newest, or was accepted before: ` +
    "advance each Ready once, on its own node, before you call ready() again"
  );
}

function withAppends(messages: readonly Message[], due: readonly Message[]): readonly Message[] {
  return messages.length === 0 ? due : [...messages, ...due];
}

/** How far entries may be applied: committed, and durable on this node. */
function committable(state: RaftState): LogIndex {
  return Math.min(state.commitIndex, state.log.persistedIndex);
}

/**
 * Whether `entry` may be applied. A configuration change may be applied only once this node's disk
 * records that it is committed: a node that acted on a configuration and then forgot it could be
 * stuck, since the nodes needed to commit it again may be gone for good.
 */
function isApplicable(entry: Entry, { persistedHardState }: RaftState): boolean {
  return entry.kind !== "conf-change" || entry.index <= persistedHardState.commitIndex;
}

/** Whether `nextCommitted` would return anything, provided that no snapshot must be restored first. */
function hasApplicable(state: RaftState): boolean {
  const { log, applyingIndex, applyingBytes, options } = state;
  if (committable(state) <= applyingIndex || applyingBytes >= options.applyBytesMax) return false;
  return isApplicable(log.entryAt(applyingIndex + 1), state);
}

/** The next entries to apply, within the limit on what is handed out but not yet applied. */
function nextCommitted(state: RaftState): readonly Entry[] {
  if (state.restoring !== undefined || !hasApplicable(state)) return [];
  const { log, applyingIndex, applyingBytes, options } = state;
  const freeBytes = options.applyBytesMax - applyingBytes;
  const entries = log.slice(applyingIndex + 1, committable(state), freeBytes);
  if (!log.hasChange(applyingIndex, applyingIndex + entries.length)) return entries;
  let end = 0;
  while (end < entries.length && isApplicable(at(entries, end), state)) end += 1;
  return end === entries.length ? entries : entries.slice(0, end);
}

/**
 * Whether `current` binds this node to more than the last hard state handed out: a term, a vote or
 * a configuration.
 */
function bindsSoon({ log, handedHardState }: RaftState, current: HardState): boolean {
  return (
    mustSync(handedHardState, current) ||
    log.hasChange(handedHardState.commitIndex, current.commitIndex)
  );
}

function stale(message: string): RaftError {
  return new RaftError("stale_ready", message);
}
