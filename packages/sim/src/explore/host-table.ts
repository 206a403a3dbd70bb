import { fingerprintMessage, type Message, type NodeId, none } from "@quorate/core";
import { Violation } from "../checking/checker.ts";
import type { Bound } from "./bound.ts";
import type { Cost } from "./budget.ts";
import { Catalogue } from "./catalogue.ts";
import type { Fact } from "./fact.ts";
import { type HostState, hostText } from "./host-state.ts";
import { type HostInput, type HostRules, stepHost } from "./host-step.ts";
import { changeCountOf } from "./members.ts";
import { situationsOf } from "./situations.ts";
import { type Start, startOf } from "./start.ts";
import { needsOthers } from "./timers.ts";

/** The result of a step of one host, in numbers. */
export interface Transition {
  readonly host: number;
  readonly sent: readonly number[];
  readonly facts: readonly Fact[];
  /** Whether the step had no effect. */
  readonly isIdle: boolean;
}

/** A step that a host can take by itself, and what it consumes from the budget. */
export interface Move {
  readonly input: HostInput;
  readonly cost: Cost | undefined;
  /** The result; computed when it is first needed. */
  to: Transition | undefined;
}

/** What is known about one host, independently of the others. */
interface HostInfo {
  readonly moves: readonly Move[];
  readonly deliveries: Map<number, Transition>;
  /** Answers from this term or earlier can no longer matter to the node, not even after a crash. */
  readonly deafTerm: number;
  /** Votes from this term or earlier can no longer matter to the node, not even after a crash. */
  readonly electedTerm: number;
  readonly durableTerm: number;
  /** The commit index that the node keeps for good. */
  readonly commitIndex: number;
}

/** What is known about one message. */
interface MessageInfo {
  readonly message: Message;
  readonly input: HostInput;
  /** The slot of the receiving host. */
  readonly to: number;
  readonly isAnswer: boolean;
}

/**
 * All hosts and messages of an exploration, under small numbers, with the effects that they have on each
 * other. A step depends only on its host, so it is computed once, by running the node, and then looked up.
 */
export class HostTable {
  readonly hosts: Catalogue<HostState>;
  readonly messages: Catalogue<Message>;
  readonly start: Start;
  /** How many different steps of hosts have shown each `Situation`. */
  readonly situations: Map<string, number> = new Map();
  readonly #rules: HostRules;
  readonly #bound: Bound;
  readonly #places: (HostInfo | undefined)[] = [];
  readonly #messageInfos: (MessageInfo | undefined)[] = [];

  constructor(rules: HostRules, names: readonly (readonly NodeId[])[], bound: Bound) {
    this.#rules = rules;
    this.#bound = bound;
    this.start = startOf(bound, rules);
    this.hosts = new Catalogue(names, hostText);
    this.messages = new Catalogue(names, fingerprintMessage);
  }

  /** The initial hosts of a group. */
  first(): readonly number[] {
    return this.start.hosts.map((host) => this.hosts.idOf(host));
  }

  /** What host `id` can do by itself. */
  movesOf(id: number): readonly Move[] {
    return this.#placeOf(id).moves;
  }

  /** The result of `move` at host `id`. */
  follow(id: number, move: Move): Transition {
    return (move.to ??= this.#transition(id, move.input));
  }

  /** The result of delivering message `messageId` to host `id`. */
  deliver(id: number, messageId: number): Transition {
    const { deliveries } = this.#placeOf(id);
    let transition = deliveries.get(messageId);
    if (transition === undefined) {
      transition = this.#transition(id, this.messageInfoOf(messageId).input);
      deliveries.set(messageId, transition);
    }
    return transition;
  }

  /**
   * The result of `input` at host `id`; undefined if it is not possible there, because the message is not in
   * `sent`, or the host has no such move.
   */
  take(id: number, input: HostInput, sent: ReadonlySet<number>): Transition | undefined {
    if (input.kind === "deliver") {
      const messageId = this.messages.idOf(input.message);
      return sent.has(messageId) ? this.deliver(id, messageId) : undefined;
    }
    const move = this.movesOf(id).find(({ input: { kind, ...rest } }) => {
      if (kind !== input.kind) return false;
      return input.kind !== "crash" || ("keep" in rest && rest.keep === input.keep);
    });
    return move && this.follow(id, move);
  }

  /** What is known about message `id`. */
  messageInfoOf(id: number): MessageInfo {
    return (this.#messageInfos[id] ??= newMessageInfo(this.messages.at(id)));
  }

  /**
   * Whether a message to host `id` can be forgotten: it is an answer to a request from a term in which the
   * node will never ask again, not even after a crash, and it has no effect now.
   */
  isStale(id: number, messageId: number): boolean {
    const { message, isAnswer } = this.messageInfoOf(messageId);
    if (!isAnswer || !this.#isLate(this.#placeOf(id), message)) return false;
    try {
      return this.deliver(id, messageId).isIdle;
    } catch (error) {
      // The message is kept, and the violation will be found when it is delivered.
      if (error instanceof Violation) return false;
      throw error;
    }
  }

  #isLate({ deafTerm, electedTerm, durableTerm, commitIndex }: HostInfo, answer: Message): boolean {
    const { kind, term } = answer;
    if (kind !== "request-vote-response" && kind !== "pre-vote-response") return term <= deafTerm;
    // However late a vote is, it may say what is committed, or show that its sender has missed a change.
    const { committed, granted } = answer;
    if (committed !== undefined) {
      if (committed.index > commitIndex || (!granted && this.#bound.changes !== undefined)) {
        return false;
      }
    }
    if (kind === "request-vote-response") return term <= Math.max(deafTerm, electedTerm);
    // A refusal counts whenever the node asks in its term. A grant names the next term.
    return granted || term === this.#bound.terms ? term <= durableTerm : term < durableTerm;
  }

  #placeOf(id: number): HostInfo {
    return (this.#places[id] ??= this.#newPlace(this.hosts.at(id)));
  }

  #newPlace(host: HostState): HostInfo {
    const { raft, disk } = host;
    const durable = disk.hardState.term;
    const asks = raft.term === durable && (raft.role === "candidate" || raft.role === "leader");
    return {
      moves: this.#movesOf(host),
      deliveries: new Map(),
      deafTerm: asks ? durable - 1 : durable,
      electedTerm: asks && raft.role === "leader" ? durable : none,
      durableTerm: durable,
      commitIndex: (this.#bound.crashes === 0 ? raft.status() : disk.hardState).commitIndex,
    };
  }

  #movesOf(host: HostState): readonly Move[] {
    const { raft, writes, reportedCount, readCount } = host;
    const { terms, reads = 0, hasNotices = false, learners = [] } = this.#bound;
    const status = raft.status();
    const mayTimeOut = this.#rules.hasTimers && raft.term < terms;
    const moves: Move[] = [];
    const add = (input: HostInput, cost?: Move["cost"]): void => {
      moves.push({ input, cost, to: undefined });
    };
    if (raft.role === "leader") {
      if (status.voters.includes(raft.id)) add({ kind: "propose" }, "entries");
      const changes = this.#bound.changes?.[changeCountOf(host.log) - learners.length];
      if (changes !== undefined) add({ kind: "change", changes });
      if (mayTimeOut && needsOthers(status)) add({ kind: "lose-quorum" });
      add({ kind: "heartbeat" }, "heartbeats");
      if (hasNotices) add({ kind: "notify" }, "heartbeats");
    } else if (raft.term < terms) {
      add({ kind: "campaign" }, "timeouts");
      if (mayTimeOut) add({ kind: "timeout" }, "timeouts");
      if (mayTimeOut && status.leader !== none) add({ kind: "forget-leader" }, "timeouts");
    }
    if (readCount < reads) for (const input of readsAt(host)) add(input, "reads");
    if (raft.hasReady) add({ kind: "turn" });
    if (writes.length > reportedCount) add({ kind: "persist" });
    for (let keep = 0; keep <= writes.length; keep++) add({ kind: "crash", keep }, "crashes");
    return moves;
  }

  #transition(id: number, input: HostInput): Transition {
    const before = this.hosts.at(id);
    const outcome = stepHost(before, input, this.#rules);
    const { host, sent, facts } = outcome;
    // A removed leader asks its successor to campaign. In the last term, that request is lost.
    const isHandover = input.kind === "deliver" && input.message.kind === "timeout-now";
    if (isHandover && host.raft.term > this.#bound.terms) {
      return { host: id, sent: [], facts: [], isIdle: true };
    }
    for (const situation of situationsOf(before, input, outcome)) {
      this.situations.set(situation, (this.situations.get(situation) ?? 0) + 1);
    }
    const next = this.hosts.idOf(host);
    const ids = sent.map((message) => this.messages.idOf(message));
    const isIdle = next === id && ids.length === 0 && facts.length === 0;
    return { host: next, sent: this.#rules.isSet ? [...new Set(ids)] : ids, facts, isIdle };
  }
}

/** The reads that a node would not refuse. At a leader, the two kinds are the same. */
function readsAt({ raft, log }: HostState): readonly HostInput[] {
  const { role, leader, term, commitIndex } = raft.status();
  if (role === "leader") return log[commitIndex - 1]?.term === term ? [{ kind: "read" }] : [];
  return leader === none ? [] : [{ kind: "read" }, { kind: "read-in-term" }];
}

function newMessageInfo(message: Message): MessageInfo {
  const isVote = message.kind === "request-vote-response" || message.kind === "pre-vote-response";
  const input: HostInput = { kind: "deliver", message };
  return { message, input, to: message.to - 1, isAnswer: isVote || isProgress(message) };
}

/** Whether a message is an answer to a leader. */
function isProgress({ kind }: Message): boolean {
  return (
    kind === "append-entries-response" ||
    kind === "append-entries-rejection" ||
    kind === "heartbeat-response"
  );
}
