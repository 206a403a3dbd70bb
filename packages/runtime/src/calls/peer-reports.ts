import { joinChunks, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import { type Call, decodeRecord, encodeRecord, forwardTimeoutMsMax } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import { methods } from "./calls.ts";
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
  /** Undefined if the peer runs 0.5.0 or older, and does not know the question, or if it misses files of its log. */
  readonly report: ApplyReport | undefined;
}

/** How many questions to one peer are remembered. Answers to older ones are ignored. */
const repeatCountMax = 256;

type UsedComponents = ComponentsWith<
  "peers" | "state" | "calls" | "leadership" | "observer" | "fileWatch"
>;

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
export class PeerReports {
  readonly #components: UsedComponents;
  readonly #peers = new LazyMap<NodeId, Peer>();

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /**
   * Returns the latest answer of `id` to a question that was asked at `since` or later, and asks again if
   * that is due. Call this at least once per tick, for as long as the answer matters.
   */
  poll(id: NodeId, since: number): ApplyAnswer | undefined {
    const peer = this.#peerOf(id);
    peer.isPolled = true;
    const isDue = this.#components.clock.now() - peer.askedAt >= this.#pauseMs();
    if (peer.askedAt < since || isDue) this.ask(id);
    return peer.answer !== undefined && peer.answer.askedAt >= since ? peer.answer : undefined;
  }

  /** Asks `id` once. The round trip goes to `Leadership`, and so does the answer to a `payload`. */
  ask(id: NodeId, payload: Uint8Array = new Uint8Array(0)): void {
    const { clock, loop, leadership } = this.#components;
    const { requests } = this.#components.peers;
    const peer = this.#peerOf(id);
    const askedAt = (peer.askedAt = clock.now());
    const method = methods.askApplied;
    const timeoutMs = Math.min(forwardTimeoutMsMax, Math.ceil(repeatCountMax * this.#pauseMs()));
    const onAnswer = (answer: Uint8Array | RaftError, since: number): void => {
      leadership.own.health.process.onRoundTrip(id, clock.now() - since);
      if (!peer.isPolled && requests.countOf(id, method) === 0) this.forget(id);
      const report = answer instanceof RaftError ? undefined : decodeApplyReport(answer);
      peer.answer = { askedAt, report };
      if (payload.length > 0) leadership.own.onAnswer(id, peer.answer);
      if (peer.isPolled) loop.wake();
    };
    requests.ask(id, { method, payload, timeoutMs }, { onAnswer, repeatCountMax });
  }

  own(): ApplyReport {
    const { options, node, state, calls, observer } = this.#components;
    const { lag, pace } = state;
    const isWitness = options.isWitness === true;
    const { id, appliedIndex, commitIndex, firstIndex, lastIndex, confState } = node;
    const isRestoring = appliedIndex < firstIndex - 1;
    const canLead = confState.voters.includes(id) && !isWitness && !isRestoring && !lag.isStalled;
    return {
      appliedIndex,
      commitIndex,
      isRestoring,
      canLead,
      applyMs: Math.round(pace.totalMs),
      lastIndex,
      unpersistedCount: Math.max(0, lastIndex - node.status().persistedIndex),
      proposalCount: calls.proposals.count,
      lateMs: Math.max(0, Math.round(observer.bottlenecks.lateMs)),
    };
  }

  /** Answers the question of a peer. Throws `malformed`. */
  onCall(from: NodeId, { requestId, payload }: Call): void {
    const { peers, leadership, fileWatch } = this.#components;
    // The peer may have lost its log, and discard its state on the strength of this answer.
    if (payload.length === 0 && fileWatch !== undefined) {
      fileWatch.schedule();
      if (fileWatch.isInDoubt) {
        const refusal = new RaftError("unavailable", "files of the log are missing");
        return peers.requests.answer(from, requestId, refusal);
      }
    }
    const health = payload.length === 0 ? undefined : leadership.own.onQuestion(from, payload);
    peers.requests.answer(from, requestId, encodeApplyReport({ ...this.own(), health }));
  }

  /** Forgets the answer of `peer`, whose process may have ended. */
  forget(peer: NodeId): void {
    this.#peers.delete(peer);
    this.#components.peers.requests.removeAll(peer, methods.askApplied);
  }

  /** A peer is polled at most once in this time. */
  #pauseMs(): number {
    return this.#components.options.tickMs / 2;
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
