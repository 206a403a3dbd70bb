import {
  assert,
  type Entry,
  type LogIndex,
  type NodeId,
  type Status,
  type Term,
} from "@quorate/core";
import type { TlaSpoken } from "./numbering.ts";
import type { Place } from "./trace-buffer.ts";
import type { Durable, ReadyMark } from "./message-bag.ts";
import type { TlaMessage } from "./event.ts";

/** A moment at which a leader could have created a heartbeat, and its place in the trace. */
export interface Moment {
  readonly place: Place;
  readonly status: Status;
  /** The nodes that had acknowledged anything to the leader in its term. */
  readonly heard: ReadonlySet<NodeId>;
}

/** A message from a node to itself. */
export interface SelfMessage {
  readonly message: TlaSpoken;
  readonly told: TlaMessage;
}

/** What an answer responds to. `stale`: a message from a deposed leader. */
export type AnswerKind = "vote" | "append" | "heartbeat" | "stale";

/** What a trace stores about one node. */
export class TracedNode {
  readonly id: NodeId;
  /** The status after the last step that was written. */
  status: Status;
  /** The moments at which it could have created the heartbeats of its next Ready, oldest first. */
  moments: Moment[] = [];
  /** The node's messages to itself that are not in a Ready yet. */
  selfMessages: SelfMessage[] = [];
  /** Whether its vote for itself in its latest candidacy has been counted. */
  hasOwnVote = false;
  /** The nodes that have acknowledged anything to it in its term. */
  heard: Set<NodeId> = new Set();
  #isUp = true;
  /** The term of each entry in the log, starting with the first. */
  #terms: Term[];
  /** The Readys of this run, oldest first. */
  #readys: ReadyMark[] = [];
  /** What its disk held when it started. */
  #start: Durable;
  /** The places where it sent vote requests, by voter and term. */
  readonly #voteRequests = new Map<string, Place>();
  /** How many answers it owes, by kind, receiver and term. */
  readonly #owed = new Map<string, number>();

  constructor(status: Status, log: readonly Entry[]) {
    this.id = status.id;
    this.status = status;
    this.#terms = log.map(({ term }) => term);
    this.#start = durableOf(status);
  }

  /** The entries of `log` after index `after` were added. */
  append(log: readonly Entry[], after: LogIndex): void {
    for (const { term } of log.slice(after)) this.#terms.push(term);
  }

  /** The last `count` entries were removed. */
  truncate(count: number): void {
    this.#terms.length -= count;
  }

  /** Whether it could create heartbeats now that it could not create at any recorded moment. */
  get hasNewMoment(): boolean {
    const { status, heard } = this;
    if (status.role !== "leader") return false;
    const last = this.moments.at(-1);
    if (last === undefined || last.heard.size !== heard.size) return true;
    const { term, commitIndex } = last.status;
    if (term !== status.term || commitIndex !== status.commitIndex) return true;
    return status.progress.some(
      ({ matchIndex }, offset) => last.status.progress[offset]?.matchIndex !== matchIndex,
    );
  }

  keepMoment(place: Place): void {
    this.moments.push({ place, status: this.status, heard: new Set(this.heard) });
  }

  keepVoteRequest(to: NodeId, term: Term, place: Place): void {
    this.#voteRequests.set(`${to} ${term}`, place);
  }

  /** The place where it asked `to` for its vote in `term`. */
  voteRequest(to: NodeId, term: Term): Place | undefined {
    return this.#voteRequests.get(`${to} ${term}`);
  }

  /** Records that an answer must follow. */
  owe(kind: AnswerKind, to: NodeId, term: Term): void {
    const key = `${kind} ${to} ${term}`;
    this.#owed.set(key, (this.#owed.get(key) ?? 0) + 1);
  }

  /** Whether such an answer was owed. If so, it no longer is. */
  pay(kind: AnswerKind, { to, term }: { readonly to: NodeId; readonly term: Term }): boolean {
    const key = `${kind} ${to} ${term}`;
    const count = this.#owed.get(key) ?? 0;
    if (count > 0) this.#owed.set(key, count - 1);
    return count > 0;
  }

  /** What a Ready taken now would leave on the disk. */
  get durable(): Durable {
    return durableOf(this.status);
  }

  /** A host took a Ready, which contains everything that was waiting for one. */
  takeReady(mark: ReadyMark): void {
    this.#readys.push(mark);
    this.moments = [];
    this.selfMessages = [];
  }

  /** The memory is lost, with everything that was not in a Ready yet. */
  crash(): void {
    this.#isUp = false;
    this.moments = [];
    this.selfMessages = [];
    this.#voteRequests.clear();
    this.#owed.clear();
  }

  /**
   * Starts again, after writing the Readys that survived the crash. Returns false, and changes nothing, if
   * the specification cannot express what is left: the node lost something on which others already depend.
   */
  restart(status: Status, log: readonly Entry[]): boolean {
    assert(!this.#isUp, "a node is down before it starts again");
    // The specification truncates the log as it was in memory, to the length that is durable.
    const lastTerm = status.last.index === 0 ? 0 : this.#terms[status.last.index - 1];
    if (lastTerm !== status.last.term) return false;
    const needed = this.#readys.findLastIndex(({ isNeeded }) => isNeeded);
    const survived = this.#readys.findLastIndex(({ durable }) => isSame(durable, status));
    if (survived < needed || (survived < 0 && !isSame(this.#start, status))) return false;
    for (const { place } of this.#readys.slice(0, survived + 1)) place.count = 1;
    for (const mark of this.#readys.slice(survived + 1)) mark.isLost = true;
    this.#isUp = true;
    this.status = status;
    this.#terms = log.map(({ term }) => term);
    this.#readys = [];
    this.hasOwnVote = false;
    this.heard = new Set();
    this.#start = durableOf(status);
    return true;
  }

  /** The trace has ended: writes all Readys of this run. */
  finish(): void {
    for (const { place } of this.#readys) place.count = 1;
  }
}

function durableOf({ term, vote, last, commitIndex }: Status): Durable {
  return { term, vote, last, commitIndex };
}

function isSame(a: Durable, b: Durable): boolean {
  if (a.term !== b.term || a.vote !== b.vote || a.commitIndex !== b.commitIndex) return false;
  return a.last.index === b.last.index && a.last.term === b.last.term;
}
