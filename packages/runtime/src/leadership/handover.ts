import { assert, type NodeId, none, RaftError, type Term, type Ticks } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Timer } from "../api/ports.ts";
import type { HandoverReason } from "../api/slowness.ts";
import type { Evaluation } from "./evaluation.ts";
import { chooseLeader } from "./rule.ts";
import type { HandoverRequest } from "./situation.ts";
import type { CoreOf } from "../api/core.ts";

/** Receives the new leader, or the reason why nobody took over. Called once. */
export type TransferReply = (result: NodeId | RaftError) => void;

type UsedComponents = ComponentsWith<"network" | "leadership", CoreOf<"leadership">>;

/** The wait for the voters' health reports, from which `chooseLeader` picks a successor. */
interface Asking {
  readonly request: HandoverRequest;
  readonly since: number;
  readonly timer: Timer;
  isOverdue: boolean;
}

/** The request to one voter to take over. */
interface Attempt {
  readonly to: NodeId;
  readonly since: number;
  ticks: Ticks;
}

/**
 * Carries out one handover, whatever its reason. The core does Raft's leadership transfer (thesis §3.10): it
 * refuses commands, brings one voter up to date, and tells it to campaign. This class adds the choice of that
 * voter from fresh health reports, and tries another if the first does not take over.
 *
 *     asks the voters ──► transfers to a successor ──another leads a newer term──► done
 *                           ▲     │          │
 *                           └─────┘          ▼ the core gives up after an election timeout
 *                 it declines or is silent   failed: the leader leads on, or steps down
 *
 * Commands go on while it asks, and wait while it transfers. A handover belongs to one term: once the term is
 * over, it has no further effect, whoever leads.
 *
 * It asks the voters until one has answered against which `chooseLeader` has no objection, or for a quarter of
 * an election timeout. For a placement (a host of many groups wants a certain voter to lead), it asks for up to
 * a whole timeout. A successor has a third of an election timeout to get ready, before the next one is asked.
 *
 * A closing leader waits until another node leads, since the successor may need its vote. It then answers its
 * own proposals as they commit, and hands over the rest. What is still open after `handOverTimeoutMs` fails
 * with `closed` if it had no effect, and otherwise with `stopped`.
 */
export class Handover {
  readonly term: Term;
  readonly replies: Set<TransferReply> = new Set();
  reason: HandoverReason;
  readonly #components: UsedComponents;
  readonly #evaluation: Evaluation;
  #asking: Asking | undefined;
  #attempt: Attempt | undefined;
  #successors: readonly NodeId[] = [];
  readonly #tried: NodeId[] = [];
  #isOver = false;

  constructor(reason: HandoverReason, components: UsedComponents, evaluation: Evaluation) {
    this.term = components.node.term;
    this.reason = reason;
    this.#components = components;
    this.#evaluation = evaluation;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Whether a successor has been asked to take over. */
  get hasBegun(): boolean {
    return this.#attempt !== undefined;
  }

  /** Asks the voters for health reports, waits at most `timeoutMs` for them, and then lets `chooseLeader` choose. */
  ask(request: HandoverRequest, timeoutMs: number): void {
    const { clock, loop } = this.#components;
    this.#asking?.timer.cancel();
    const timer = loop.after(timeoutMs, () => {
      asking.isOverdue = true;
      this.review();
    });
    const asking: Asking = { request, since: clock.now(), timer, isOverdue: false };
    this.#asking = asking;
    this.#evaluation.askAll(request.reason === "placement");
    loop.wake();
  }

  /**
   * Transfers to the first of `successors`, or to the core's choice if there is none. Throws as
   * `RaftNode.transferLeadership` does.
   */
  begin(successors: readonly NodeId[]): void {
    this.#successors = successors;
    this.#transferTo(successors[0] ?? none);
  }

  /** Adds voters to ask if those from `begin` do not take over. */
  fallBackOn(successors: readonly NodeId[]): void {
    this.#successors = [...this.#successors, ...successors];
  }

  onTicks(count: Ticks): void {
    if (!this.#leads) return;
    if (this.#attempt !== undefined) this.#attempt.ticks += count;
    this.#evaluation.askAll(this.#asking?.request.reason === "placement");
    this.review();
  }

  /** Goes on after an answer, a tick or a lost connection. */
  review(): void {
    this.observe();
    if (this.#isOver || !this.#leads) return;
    if (this.#attempt !== undefined) this.#reviewAttempt(this.#attempt);
    else if (this.#asking !== undefined) this.#choose(this.#asking);
  }

  /** The core may have changed. */
  observe(): void {
    const { node } = this.#components;
    if (this.#isOver) return;
    if (node.term > this.term) {
      if (node.leader === node.id) this.end(failed("this node was elected again"));
      else if (node.leader !== none) this.end(node.leader);
    } else if (
      this.#leads &&
      this.#attempt !== undefined &&
      node.status().transferTarget === none
    ) {
      this.#giveUp(this.#attempt.to);
    } else if (!this.#leads && this.reason === "placement") {
      this.end(failed("this node no longer leads"));
    }
  }

  /** Gives `result` to all who wait. */
  end(result: NodeId | RaftError): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#asking?.timer.cancel();
    for (const reply of this.replies) reply(result);
  }

  get #leads(): boolean {
    const { role, term } = this.#components.node;
    return role === "leader" && term === this.term;
  }

  #choose({ request, since, isOverdue }: Asking): void {
    const situation = this.#evaluation.situation({ request }, since);
    const { successors = [], isFinal = false } = chooseLeader(situation) ?? {};
    const isAnswerDue = situation.followers.some(
      ({ id, role, isResponsive, reportAgeMs }) =>
        successors.includes(id) && role === "voter" && isResponsive && reportAgeMs === undefined,
    );
    // A later report may show that the voter which a placement names is healthy after all.
    const mayChange = successors.length === 0 && request.reason === "placement";
    if (((isAnswerDue && !isFinal) || mayChange) && !isOverdue) return;
    if (successors.length === 0) this.end(failed("no voter can take over now"));
    else this.begin(successors);
  }

  #reviewAttempt({ to, since, ticks }: Attempt): void {
    const { options, node, network } = this.#components;
    const { electionTimeoutTicks } = options;
    const evaluation = this.#evaluation;
    const isOverdue = 3 * ticks >= electionTimeoutTicks;
    const { progress, last } = node.status();
    const isReady = (id: NodeId): boolean =>
      evaluation.hasAnswered(id, since) &&
      3 * evaluation.followers.silentTicks(id) < electionTimeoutTicks &&
      progress.some((peer) => peer.id === id && peer.matchIndex >= last.index);
    const isWilling = (id: NodeId): boolean =>
      network.contacts.isConnected(id) && !evaluation.declines(id) && (!isOverdue || isReady(id));
    if (isWilling(to)) return;
    const next = this.#successors.find(
      (id) => !this.#tried.includes(id) && node.confState.voters.includes(id) && isWilling(id),
    );
    if (next !== undefined) {
      node.abandonTransfer();
      this.#transferTo(next);
    } else if (this.reason === "shutting-down" && !network.contacts.isConnected(to)) {
      // A leader that is closing does not wait for a lost successor. Any other does, since it may reconnect.
      node.abandonTransfer();
      this.end(failed(`the connection to node ${to} was lost`));
    }
  }

  #transferTo(wanted: NodeId): void {
    const { node, clock, leadership } = this.#components;
    assert(!this.#isOver && node.term === this.term, "a handover acts only in its own term");
    const to = node.transferLeadership(wanted);
    this.#asking?.timer.cancel();
    this.#asking = undefined;
    this.#attempt = { to, since: clock.now(), ticks: 0 };
    this.#tried.push(to);
    leadership.own.onAttempt({ from: node.id, to, term: this.term, reason: this.reason });
    this.#evaluation.askAll();
    this.#components.loop.wake();
  }

  #giveUp(target: NodeId): void {
    const evaluation = this.#evaluation;
    if (this.reason === "disk-stuck" || this.reason === "event-loop-lag") {
      this.#components.node.stepDown();
      this.#components.loop.wake();
    } else {
      evaluation.onFailed(this.#tried, this.reason === "requested");
      this.#components.leadership.own.onGivenUp(this.term);
      evaluation.askAll();
    }
    const why = evaluation.declines(target)
      ? ": it has yet to apply its log, or to restore a snapshot"
      : "";
    this.end(failed(`node ${target} did not take over${why}`));
  }
}

/** The error of a handover after which nobody else leads. */
export function failed(message: string): RaftError {
  return new RaftError("transfer_failed", message);
}
