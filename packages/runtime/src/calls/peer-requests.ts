import { type NodeId, none, RaftError } from "@quorate/core";
import {
  type Call,
  type CallResult,
  encodeCall,
  encodeCallResult,
  encodeFrame,
  type RequestFailed,
} from "@quorate/wire";
import type { Clock, Network, Random } from "../api/ports.ts";
import type { Deadlines } from "../time/deadlines.ts";
import { type Asker, type RequestId, RequestTable } from "./request-table.ts";

/** The table of a replica, whose requests and answers travel as frames of its network. */
export class PeerRequests extends RequestTable<NodeId> {
  readonly #send: Network["send"];

  constructor(clock: Clock, deadlines: Deadlines, random: Random, send: Network["send"]) {
    // Ids start anywhere in [0, 2^52), so that an answer to an earlier run matches nothing.
    super(clock, deadlines, random.uint32() * 2 ** 20 + (random.uint32() >>> 12));
    this.#send = send;
  }

  /** Sends `call`, and lets `asker` wait. Returns the id, or `none` if the call was certainly not sent. */
  ask(to: NodeId, call: Omit<Call, "requestId">, asker: Asker): RequestId {
    const request = { requestId: this.newId(), ...call };
    const frame = encodeFrame("call", encodeCall(request));
    this.add(to, request, asker);
    if (this.#send(to, frame)) return request.requestId;
    this.remove(to, request.requestId);
    return none;
  }

  /** Sends a call that gets no answer. Returns false if it was certainly not sent. */
  tell(to: NodeId, call: Omit<Call, "requestId">, requestId: RequestId = this.newId()): boolean {
    return this.#send(to, encodeFrame("call", encodeCall({ requestId, ...call })));
  }

  /** Answers a call of `peer`. If the answer is lost, the peer gives up or asks again. */
  answer(peer: NodeId, requestId: RequestId, answer: Uint8Array | RaftError): void {
    this.#send(peer, encodeFrame("call-result", encodeAnswer(requestId, answer)));
  }

  /** Takes a result that has arrived from `peer`. Throws `malformed` if its asker cannot read it. */
  onResult(peer: NodeId, result: CallResult): void {
    if (this.countOf(peer) === 0) return;
    const answer = result.ok
      ? result.result
      : new RaftError(result.code, result.message, { leader: result.leader });
    this.settle(peer, result.requestId, answer);
  }

  /** The connection to `peer` was lost, and possibly the calls to it, or its answers. */
  onDisconnected(peer: NodeId): void {
    if (this.countOf(peer) === 0) return;
    this.fail(peer, new RaftError("deadline_exceeded", `the connection to node ${peer} was lost`));
  }
}

/** Returns `error` in the form in which it travels. */
export function failedResultOf(requestId: RequestId, error: RaftError): RequestFailed {
  return { requestId, ok: false, code: error.code, message: error.reason, leader: error.leader };
}

/** Encodes the payload of the frame that answers a call. */
export function encodeAnswer(requestId: RequestId, result: Uint8Array | RaftError): Uint8Array[] {
  if (result instanceof RaftError) return encodeCallResult(failedResultOf(requestId, result));
  return encodeCallResult({ requestId, ok: true, result });
}
