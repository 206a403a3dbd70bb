import { joinChunks, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import { type Call, decodeRecord, encodeRecord, forwardTimeoutMsMax } from "@quorate/wire";
import { type CallsDeps, methods } from "./calls.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/** How far the state machine of a node has come, and where its other work waits. */
export interface ApplyReport {
  readonly appliedIndex: LogIndex;
  readonly commitIndex: LogIndex;
  /** Whether the node has a snapshot that its state machine has yet to restore. */
  readonly isRestoring: boolean;
  /** Whether the node knows that it is a voter, and its state machine is not stalled. */
  readonly canLead: boolean;
  /** The time that all calls of `apply` have taken since the node started, in whole milliseconds. */
  readonly applyMs: number;
  /** This field and the following ones are 0 if the node runs 0.6.0. */
  readonly lastIndex: LogIndex;
  /** How many entries wait for the node's disk. */
  readonly unpersistedCount: number;
  /** How many commands are pending at the node, in its log or not. */
  readonly proposalCount: number;
  /** By how much its recent ticks were late on average, in whole milliseconds. */
  readonly lateMs: number;
  /** The encoded `HealthReport`, if the question asked for one. */
  readonly health?: Uint8Array | undefined;
}

/** What a peer has answered, and when it was asked. */
export interface ApplyAnswer {
  readonly askedAt: number;
  /** Undefined if the peer runs 0.5.0 or older, and does not know the question. */
  readonly report: ApplyReport | undefined;
}

/** The part that asks and answers questions about the health of nodes. */
export interface SurveyListener {
  /** Returns the `health` for the answer to a question that is not empty. Throws `malformed`. */
  onQuestion(from: NodeId, question: Uint8Array): Uint8Array | undefined;
  /** `from` has answered any question, after this node has waited for `ms`. */
  onRoundTrip(from: NodeId, ms: number): void;
  /** `from` has answered a question that was not empty. Throws `malformed`. */
  onAnswer(from: NodeId, answer: ApplyAnswer): void;
}

/** How many questions to one peer are remembered. Answers to older ones are ignored. */
const repeatCountMax = 256;

/** What the questions and answers work with. */
export interface ApplySurveyDeps extends Pick<CallsDeps, "clock" | "requests"> {
  /** A peer is polled at most once in this time. */
  readonly pauseMs: number;
  ownReport(): ApplyReport;
  listener(): SurveyListener;
  /** `poll` has a new answer. */
  wake(): void;
}

interface Peer {
  /** Whether `poll` was called for this peer, so that `answer` must be kept. */
  isPolled: boolean;
  askedAt: number;
  answer: ApplyAnswer | undefined;
}

/**
 * Asks other nodes how far their state machines have come, and answers that question. Raft's messages tell
 * only of the log. A leader asks while it promotes a learner, or while its own state machine is behind.
 * Any node asks while it is overloaded. The same calls carry the reports on health, and measure round trips.
 */
export class ApplySurvey {
  readonly #deps: ApplySurveyDeps;
  readonly #peers = new LazyMap<NodeId, Peer>();

  constructor(deps: ApplySurveyDeps) {
    this.#deps = deps;
  }

  /**
   * Returns the latest answer of `id` to a question that was asked at `since` or later, and asks again if
   * that is due. Call this at least once per tick, for as long as the answer matters.
   */
  poll(id: NodeId, since: number): ApplyAnswer | undefined {
    const peer = this.#peerOf(id);
    const { clock, pauseMs } = this.#deps;
    peer.isPolled = true;
    if (peer.askedAt < since || clock.now() - peer.askedAt >= pauseMs) this.ask(id);
    return peer.answer !== undefined && peer.answer.askedAt >= since ? peer.answer : undefined;
  }

  /** Asks `id` once. The answer goes to the listener. */
  ask(id: NodeId, payload: Uint8Array = new Uint8Array(0)): void {
    const deps = this.#deps;
    const { clock, requests } = deps;
    const peer = this.#peerOf(id);
    const askedAt = (peer.askedAt = clock.now());
    const method = methods.askApplied;
    const timeoutMs = Math.min(forwardTimeoutMsMax, Math.ceil(repeatCountMax * deps.pauseMs));
    const onAnswer = (answer: Uint8Array | RaftError, since: number): void => {
      deps.listener().onRoundTrip(id, clock.now() - since);
      if (!peer.isPolled && requests.countOf(id, method) === 0) this.forget(id);
      const report = answer instanceof RaftError ? undefined : decodeApplyReport(answer);
      peer.answer = { askedAt, report };
      if (payload.length > 0) deps.listener().onAnswer(id, peer.answer);
      if (peer.isPolled) deps.wake();
    };
    requests.ask(id, { method, payload, timeoutMs }, { onAnswer, repeatCountMax });
  }

  /** Answers the question of a peer. Throws `malformed`. */
  onCall(from: NodeId, { requestId, payload }: Call): void {
    const deps = this.#deps;
    const health = payload.length === 0 ? undefined : deps.listener().onQuestion(from, payload);
    deps.requests.answer(from, requestId, encodeApplyReport({ ...deps.ownReport(), health }));
  }

  /** Forgets the answer of `peer`, whose process may have ended. */
  forget(peer: NodeId): void {
    this.#peers.delete(peer);
    this.#deps.requests.removeAll(peer, methods.askApplied);
  }

  #peerOf(id: NodeId): Peer {
    const peer = this.#peers.get(id) ?? { isPolled: false, askedAt: -Infinity, answer: undefined };
    this.#peers.set(id, peer);
    return peer;
  }
}

/** Encodes a report as the result of a call. */
export function encodeApplyReport(report: ApplyReport): Uint8Array {
  const { appliedIndex, commitIndex, isRestoring, canLead, applyMs } = report;
  const queues = [report.lastIndex, report.unpersistedCount, report.proposalCount, report.lateMs];
  return joinChunks(
    encodeRecord([
      appliedIndex,
      commitIndex,
      Number(isRestoring),
      Number(canLead),
      applyMs,
      ...queues,
      report.health,
    ]),
  );
}

const threeNumbers = ["number", "number", "number"] as const;
const reportFields = [...threeNumbers, ...threeNumbers, ...threeNumbers, "bytes"] as const;

/** Decodes the result of a call. Throws `malformed`. */
export function decodeApplyReport(bytes: Uint8Array): ApplyReport {
  const [
    appliedIndex = none,
    commitIndex = none,
    isRestoring = 0,
    canLead = 0,
    applyMs = 0,
    lastIndex = none,
    unpersistedCount = 0,
    proposalCount = 0,
    lateMs = 0,
    health,
  ] = decodeRecord(bytes, reportFields);
  return {
    appliedIndex,
    commitIndex,
    isRestoring: isRestoring > 0,
    canLead: canLead > 0,
    applyMs,
    lastIndex,
    unpersistedCount,
    proposalCount,
    lateMs,
    ...(health && { health }),
  };
}
