import { fingerprintMessage, type Message, type NodeId, none } from "@quorate/core";
import { Violation } from "../checking/checker.ts";
import type { Bound, Cost } from "./bound.ts";
import { Catalogue } from "./catalogue.ts";
import type { Fact } from "./fact.ts";
import { type HostState, hostText, newHost } from "./host-state.ts";
import { type HostInput, type HostRules, stepHost } from "./host-step.ts";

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
  readonly cost: Cost | "reads" | undefined;
  /** The result; computed when it is first needed. */
  to: Transition | undefined;
}

/** The part of a bound that decides which moves a host has. */
type MoveBound = Pick<Bound, "terms" | "reads" | "hasNotices">;

/** What is known about one host, independently of the others. */
interface HostInfo {
  readonly moves: readonly Move[];
  readonly deliveries: Map<number, Transition>;
  /** Answers from this term or earlier can no longer matter to the node, not even after a crash. */
  readonly deafTerm: number;
  /** Votes from this term or earlier can no longer matter to the node, not even after a crash. */
  readonly electedTerm: number;
}

/** What is known about one message. */
interface MessageInfo {
  readonly message: Message;
  readonly input: HostInput;
  /** The slot of the receiving host. */
  readonly to: number;
  readonly isAnswer: boolean;
  readonly isVote: boolean;
}

/**
 * All hosts and messages of an exploration, under small numbers, with the effects that they have on each
 * other. A step depends only on its host, so it is computed once, by running the node, and then looked up.
 */
export class HostTable {
  readonly hosts: Catalogue<HostState>;
  readonly messages: Catalogue<Message>;
  readonly #rules: HostRules;
  readonly #bound: MoveBound;
  readonly #places: (HostInfo | undefined)[] = [];
  readonly #messageInfos: (MessageInfo | undefined)[] = [];

  constructor(rules: HostRules, names: readonly (readonly NodeId[])[], bound: MoveBound) {
    this.#rules = rules;
    this.#bound = bound;
    this.hosts = new Catalogue(names, hostText);
    this.messages = new Catalogue(names, fingerprintMessage);
  }

  /** The initial hosts of a group. */
  first(): readonly number[] {
    const { voters, create } = this.#rules;
    return voters.map((id) => this.hosts.idOf(newHost(id, voters, create)));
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
    const { message, isAnswer, isVote } = this.messageInfoOf(messageId);
    if (!isAnswer) return false;
    const { deafTerm, electedTerm } = this.#placeOf(id);
    if (message.term > deafTerm && !(isVote && message.term <= electedTerm)) return false;
    try {
      return this.deliver(id, messageId).isIdle;
    } catch (error) {
      // The message is kept, and the violation will be found when it is delivered.
      if (error instanceof Violation) return false;
      throw error;
    }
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
    };
  }

  #movesOf(host: HostState): readonly Move[] {
    const { raft, writes, reportedCount, readCount } = host;
    const { terms, reads = 0, hasNotices = false } = this.#bound;
    const moves: Move[] = [];
    const add = (input: HostInput, cost?: Move["cost"]): void => {
      moves.push({ input, cost, to: undefined });
    };
    if (raft.role === "leader") {
      add({ kind: "propose" }, "entries");
      add({ kind: "heartbeat" }, "heartbeats");
      if (hasNotices) add({ kind: "notify" }, "heartbeats");
    } else if (raft.term < terms) {
      add({ kind: "campaign" });
    }
    if (readCount < reads) for (const input of readsAt(host)) add(input, "reads");
    if (raft.hasReady) add({ kind: "turn" });
    if (writes.length > reportedCount) add({ kind: "persist" });
    for (let keep = 0; keep <= writes.length; keep++) add({ kind: "crash", keep }, "crashes");
    return moves;
  }

  #transition(id: number, input: HostInput): Transition {
    const { host, sent, facts } = stepHost(this.hosts.at(id), input, this.#rules);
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
  const isVote = message.kind === "request-vote-response";
  const input: HostInput = { kind: "deliver", message };
  return { message, input, to: message.to - 1, isVote, isAnswer: isVote || isProgress(message) };
}

/** Whether a message is an answer to a leader. */
function isProgress({ kind }: Message): boolean {
  return (
    kind === "append-entries-response" ||
    kind === "append-entries-rejection" ||
    kind === "heartbeat-response"
  );
}
