import { joinChunks, type LogIndex, type NodeId, none } from "@quorate/core";
import {
  type Call,
  type CallResult,
  decodeRecord,
  encodeCall,
  encodeFrame,
  encodeRecord,
  forwardTimeoutMsMax,
} from "@quorate/wire";
import { type CallsDeps, encodeReply, methods } from "./calls.ts";
import type { RequestId } from "./forwarding.ts";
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
const openCountMax = 256;

interface Peer {
  /** The open questions, the oldest first. */
  readonly open: Map<RequestId, { readonly askedAt: number; readonly isEmpty: boolean }>;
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
  readonly #deps: Pick<CallsDeps, "clock" | "forwarding" | "send">;
  readonly #pauseMs: number;
  readonly #ownReport: () => ApplyReport;
  readonly #peers = new LazyMap<NodeId, Peer>();

  /** A peer is asked at most once in `pauseMs`. */
  constructor(
    deps: Pick<CallsDeps, "clock" | "forwarding" | "send">,
    pauseMs: number,
    ownReport: () => ApplyReport,
  ) {
    this.#deps = deps;
    this.#pauseMs = pauseMs;
    this.#ownReport = ownReport;
  }

  /**
   * Returns the latest answer of `id` to a question that was asked at `since` or later, and asks again if
   * that is due. Call this at least once per tick, for as long as the answer matters.
   */
  poll(id: NodeId, since: number): ApplyAnswer | undefined {
    const peer = this.#peerOf(id);
    peer.isPolled = true;
    if (peer.askedAt < since || this.#deps.clock.now() - peer.askedAt >= this.#pauseMs) {
      this.ask(id);
    }
    return peer.answer !== undefined && peer.answer.askedAt >= since ? peer.answer : undefined;
  }

  /** Asks `id` once. The answer goes to the listener. */
  ask(id: NodeId, question: Uint8Array = new Uint8Array(0)): void {
    const peer = this.#peerOf(id);
    const requestId = this.#deps.forwarding.newRequestId();
    const [oldest = none] = peer.open.keys();
    if (peer.open.size >= openCountMax) peer.open.delete(oldest);
    peer.askedAt = this.#deps.clock.now();
    peer.open.set(requestId, { askedAt: peer.askedAt, isEmpty: question.length === 0 });
    const call = {
      requestId,
      method: methods.askApplied,
      payload: question,
      timeoutMs: Math.min(forwardTimeoutMsMax, Math.ceil(openCountMax * this.#pauseMs)),
    };
    if (!this.#deps.send(id, encodeFrame("call", encodeCall(call)))) peer.open.delete(requestId);
  }

  /** Answers the question of a peer. Throws `malformed`. */
  onCall(from: NodeId, { requestId, payload }: Call, listener: SurveyListener): void {
    const health = payload.length === 0 ? undefined : listener.onQuestion(from, payload);
    const report = encodeApplyReport({ ...this.#ownReport(), health });
    this.#deps.send(from, encodeReply(requestId, report));
  }

  /** Takes a result, which may be for another part. Returns whether `poll` has news. Throws `malformed`. */
  onResult(from: NodeId, result: CallResult, listener: SurveyListener): boolean {
    const peer = this.#peers.get(from);
    const question = peer?.open.get(result.requestId);
    if (peer === undefined || question === undefined) return false;
    // If earlier questions were lost, the wait began with the first of them.
    const [oldest = question] = peer.open.values();
    listener.onRoundTrip(from, this.#deps.clock.now() - oldest.askedAt);
    for (const id of peer.open.keys()) if (id <= result.requestId) peer.open.delete(id);
    if (!peer.isPolled && peer.open.size === 0) this.forget(from);
    const report = result.ok ? decodeApplyReport(result.result) : undefined;
    peer.answer = { askedAt: question.askedAt, report };
    if (!question.isEmpty) listener.onAnswer(from, peer.answer);
    return peer.isPolled;
  }

  /** Forgets the answer of `peer`, whose process may have ended. */
  forget(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  #peerOf(id: NodeId): Peer {
    const peer: Peer = this.#peers.get(id) ?? {
      open: new Map(),
      isPolled: false,
      askedAt: -Infinity,
      answer: undefined,
    };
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
