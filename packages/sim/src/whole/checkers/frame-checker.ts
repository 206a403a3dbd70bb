import type { Entry, LogIndex, Message, Status, Term } from "@quorate/core";
import { PieceReader } from "@quorate/runtime";
import { decodeBatch, decodePiece, type Frame } from "@quorate/wire";
import { type Observer, Violation } from "../../checking/checker.ts";
import { CommitMonotone } from "../../checkers/commit-monotone.ts";
import { ElectionSafety } from "../../checkers/election-safety.ts";
import { IndexOrder } from "../../checkers/index-order.ts";
import { sameContent } from "../../checkers/log-matching.ts";
import { TermMonotone } from "../../checkers/term-monotone.ts";
import { VoteOnce } from "../../checkers/vote-once.ts";
import { Promises } from "./promises.ts";
import { LeaderTerms } from "./leader-terms.ts";

interface Known {
  readonly entry: Entry;
  readonly prevTerm: Term;
}

/** I3, as the network shows it: all entries with the same index and term are equal, and follow equal ones. */
class SentEntries implements Observer {
  /** By index, then by term. */
  readonly #known = new Map<LogIndex, Map<Term, Known>>();

  sent(message: Message): void {
    if (message.kind !== "append-entries") return;
    let prevTerm = message.prev.term;
    for (const entry of message.entries) {
      this.#check(entry, prevTerm);
      prevTerm = entry.term;
    }
  }

  #check(entry: Entry, prevTerm: Term): void {
    const { index, term } = entry;
    let terms = this.#known.get(index);
    if (terms === undefined) {
      terms = new Map();
      this.#known.set(index, terms);
    }
    const known = terms.get(term);
    if (known === undefined) terms.set(term, { entry, prevTerm });
    else if (known.prevTerm !== prevTerm || !sameContent(known.entry, entry)) {
      throw new Violation("I3", `two different entries ${term}/${index} were sent`);
    }
  }
}

const noLog: readonly Entry[] = [];

/**
 * Checks whole replicas by the frames that they send and by their statuses. These are the same invariants
 * that the core level checks by complete logs, as far as they are visible from outside.
 */
export class FrameChecker {
  readonly promises: Promises = new Promises();
  readonly leaderTerms: LeaderTerms = new LeaderTerms();
  readonly #entries = new SentEntries();
  /** By the id of their stream. */
  readonly #readers = new Map<number, PieceReader>();
  readonly #observers: readonly Observer[] = [
    new ElectionSafety(),
    this.#entries,
    new TermMonotone(),
    new VoteOnce(),
    new CommitMonotone(),
    new IndexOrder(),
    this.promises,
    this.leaderTerms,
  ];

  /** A process sent a frame. Returns the messages in it. */
  sent(frame: Frame): readonly Message[] {
    if (frame.type === "piece") this.#sentPiece(frame);
    if (frame.type !== "raft") return [];
    const messages = decodeBatch(frame.payload);
    for (const message of messages) {
      for (const observer of this.#observers) observer.sent?.(message);
    }
    return messages;
  }

  /** A process sent the last fragment of `frame`. Only its entries are checked, since others have overtaken it. */
  sentInPieces({ type, payload }: Frame): void {
    if (type === "raft") for (const message of decodeBatch(payload)) this.#entries.sent(message);
  }

  /** A replica has started with the contents of its disk. */
  started(status: Status): void {
    for (const observer of this.#observers) observer.started?.(status, noLog);
  }

  /** Something happened to a replica. */
  stepped(before: Status, after: Status): void {
    for (const observer of this.#observers) observer.stepped?.(before, after, noLog);
    const isNew = before.role !== "leader" || before.term !== after.term;
    if (after.role !== "leader" || !isNew) return;
    for (const observer of this.#observers) observer.elected?.(after, noLog);
  }

  #sentPiece({ payload }: Frame): void {
    const piece = decodePiece(payload);
    const reader = this.#readers.get(piece.streamId) ?? new PieceReader(piece.streamId);
    this.#readers.set(piece.streamId, reader);
    for (const frame of reader.add(piece)) this.sentInPieces(frame);
  }
}
