import {
  type ConfState,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  type Status,
  type Term,
} from "@quorate/core";
import { type Checker, Violation } from "../checking/checker.ts";
import { isMajority } from "./majority.ts";

/** What is known about one leader in one term. */
interface LeaderTerm {
  readonly leader: NodeId;
  /** When each follower last answered a round of heartbeats, or named the term in a request. */
  readonly answers: Map<NodeId, number>;
  /** The configurations under which it led. */
  readonly confStates: ConfState[];
}

/**
 * I11: a read ends with an index only after a majority, including the leader, has confirmed that the leader
 * still leads. Each answer must have been given after the read began (thesis §6.4). This detects problems
 * that `LinearizableReads` sees only if another leader has committed something in the meantime.
 */
export class ReadsConfirmed implements Checker {
  readonly invariant = "I11";
  /** Counts answers, to distinguish those before a certain moment from those after it. */
  #moment = 0;
  /** By the leader's term and id, with the newest last. */
  readonly #leaderTerms = new Map<string, LeaderTerm>();
  /** When each read in progress began. */
  readonly #begun = new Map<number, number>();

  elected({ id, term, confState }: Status): void {
    this.#leaderTerms.set(`${term}/${id}`, {
      leader: id,
      answers: new Map(),
      confStates: [confState],
    });
    const [oldest] = this.#leaderTerms.keys();
    if (this.#leaderTerms.size > termCountMax && oldest !== undefined) {
      this.#leaderTerms.delete(oldest);
    }
  }

  stepped(before: Status, { id, role, term, confState }: Status): void {
    if (role !== "leader" || before.confState === confState) return;
    this.#leaderTerms.get(`${term}/${id}`)?.confStates.push(confState);
  }

  sent(message: Message): void {
    const term = confirmedTerm(message);
    if (term === undefined) return;
    this.#moment += 1;
    const leaderTerm = this.#leaderTerms.get(`${term}/${message.to}`);
    leaderTerm?.answers.set(message.from, this.#moment);
  }

  readStarted(read: number): void {
    this.#begun.set(read, this.#moment);
  }

  readEnded(read: number, index: LogIndex): void {
    const begin = this.#begun.get(read);
    this.#begun.delete(read);
    if (index === none || begin === undefined) return;
    for (const { leader, answers, confStates } of this.#leaderTerms.values()) {
      // A leader that is a majority by itself needs no answers.
      const confirms = (id: NodeId): boolean => id === leader || (answers.get(id) ?? 0) > begin;
      if (confStates.some((confState) => isMajority(confState, confirms))) return;
    }
    throw new Violation("I11", `a read at ${index} was confirmed by no majority since it began`);
  }
}

/** The term whose leader `message` confirms, if it confirms any. */
function confirmedTerm(message: Message): Term | undefined {
  if (message.kind === "read-index") return message.senderTerm;
  return message.kind === "heartbeat-response" && message.readRound !== none
    ? message.term
    : undefined;
}

/** How many terms are remembered. A read that outlasts them would be considered unconfirmed. */
const termCountMax = 64;
