import { joinChunks, type LogIndex, type NodeId, none } from "@quorate/core";
import {
  type Call,
  type CallResult,
  decodeRecord,
  encodeCall,
  encodeFrame,
  encodeRecord,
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
}

/** What a peer has answered, and when it was asked. */
export interface ApplyAnswer {
  readonly askedAt: number;
  /** Undefined if the peer runs 0.5.0 or older, and does not know the question. */
  readonly report: ApplyReport | undefined;
}

/** How many questions to one peer are remembered. Answers to older ones are ignored. */
const openCountMax = 256;

interface Peer {
  /** When each open question was asked, the oldest first. */
  readonly open: Map<RequestId, number>;
  askedAt: number;
  answer: ApplyAnswer | undefined;
}

/**
 * Asks other nodes how far their state machines have come, and answers that question. Raft's messages tell
 * only of the log. A leader asks while it promotes a learner, or while its own state machine is behind.
 * Any node asks while it is overloaded.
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
    const peer: Peer = this.#peers.get(id) ?? {
      open: new Map(),
      askedAt: -Infinity,
      answer: undefined,
    };
    const now = this.#deps.clock.now();
    if (peer.askedAt < since || now - peer.askedAt >= this.#pauseMs) this.#ask(id, peer, now);
    return peer.answer !== undefined && peer.answer.askedAt >= since ? peer.answer : undefined;
  }

  /** Answers the question of a peer. */
  onCall(from: NodeId, { requestId }: Call): void {
    this.#deps.send(from, encodeReply(requestId, encodeApplyReport(this.#ownReport())));
  }

  /** Returns whether `result`, which may be for another part, is a new answer. Throws `malformed`. */
  onResult(from: NodeId, result: CallResult): boolean {
    const peer = this.#peers.get(from);
    const askedAt = peer?.open.get(result.requestId);
    if (peer === undefined || askedAt === undefined) return false;
    for (const id of peer.open.keys()) if (id <= result.requestId) peer.open.delete(id);
    peer.answer = { askedAt, report: result.ok ? decodeApplyReport(result.result) : undefined };
    return true;
  }

  /** Forgets the answer of `peer`, whose process may have ended. */
  forget(peer: NodeId): void {
    this.#peers.delete(peer);
  }

  #ask(id: NodeId, peer: Peer, now: number): void {
    const requestId = this.#deps.forwarding.newRequestId();
    const [oldest = none] = peer.open.keys();
    if (peer.open.size >= openCountMax) peer.open.delete(oldest);
    peer.open.set(requestId, now);
    peer.askedAt = now;
    this.#peers.set(id, peer);
    const call = {
      requestId,
      method: methods.askApplied,
      payload: new Uint8Array(0),
      timeoutMs: openCountMax * this.#pauseMs,
    };
    this.#deps.send(id, encodeFrame("call", encodeCall(call)));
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
    ]),
  );
}

/** Decodes the result of a call. Throws `malformed`. */
export function decodeApplyReport(bytes: Uint8Array): ApplyReport {
  const fields = decodeRecord(bytes, Array<"number">(9).fill("number"));
  const [appliedIndex = none, commitIndex = none, isRestoring = 0, canLead = 0, applyMs = 0] =
    fields;
  const [lastIndex = none, unpersistedCount = 0, proposalCount = 0, lateMs = 0] = fields.slice(5);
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
  };
}
