import { type NodeId, none, RaftError, type Term } from "@quorate/core";
import {
  type Call,
  type CallResult,
  encodeCall,
  encodeCallResult,
  encodeForward,
  encodeForwardResult,
  encodeFrame,
  type RequestFailed,
} from "@quorate/wire";
import type { Clock, Network, Random } from "../api/ports.ts";
import type { Applied } from "../api/replica.ts";
import { randomUint52 } from "../base/random.ts";
import type { LoopWith } from "../base/components.ts";
import type { Deadlines } from "../time/deadlines.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import { type Asker, type RequestId, RequestTable } from "./request-table.ts";
import { SeenRequests } from "./seen-requests.ts";

/**
 * The `RequestTable` of a replica. It also sends the replica's calls and forwarded commands, and answers those of
 * its peers.
 *
 * A request is sent at most once: after the frame was given to the network, the sender tries again only if an
 * answer says that the request was refused, and then under another id. So if a frame arrives twice, the second
 * one must be ignored, even if the first was refused.
 */
export class PeerRequests extends RequestTable<NodeId> {
  readonly #network: Pick<Network, "send">;
  readonly #loop: LoopWith<"maySend"> | undefined;
  /** Calls overtake commands on a link. With one record for both, a delayed command could count as seen. */
  readonly #seen = {
    forward: new LazyMap<NodeId, SeenRequests>(),
    call: new LazyMap<NodeId, SeenRequests>(),
  };

  /** There is no `loop` before the replica has started. */
  constructor(
    ports: {
      readonly clock: Clock;
      readonly random: Random;
      readonly network: Pick<Network, "send">;
    },
    deadlines: Deadlines,
    loop?: LoopWith<"maySend">,
  ) {
    // Ids start anywhere in [0, 2^52), so that an answer to an earlier run matches nothing.
    super(ports.clock, deadlines, randomUint52(ports.random));
    this.#network = ports.network;
    this.#loop = loop;
  }

  /**
   * Sends `call`, and lets `asker` wait. Returns the id, or `none` if the call was certainly not sent. If the
   * network reports an answer or a lost connection from within `send`, `asker` is told before this returns.
   */
  ask(to: NodeId, call: Omit<Call, "requestId">, asker: Asker): RequestId {
    const request = { requestId: this.newId(), ...call };
    const frame = encodeFrame("call", encodeCall(request));
    this.add(to, request, asker);
    if (this.#send(to, frame, call.method)) return request.requestId;
    this.remove(to, request.requestId);
    return none;
  }

  /** Sends a call without an entry in the table. Returns false if it was certainly not sent. */
  tell(to: NodeId, call: Omit<Call, "requestId">, requestId: RequestId = this.newId()): boolean {
    return this.#send(to, encodeFrame("call", encodeCall({ requestId, ...call })));
  }

  /** Forwards `command` to the `leader` of `term`, without an entry in the table. Returns as `ask` does. */
  forward(leader: NodeId, command: Uint8Array, timeoutMs: number, term?: Term): RequestId {
    const requestId = this.newId();
    const payload = encodeForward({ requestId, command, timeoutMs, term });
    return this.#send(leader, encodeFrame("forward", payload)) ? requestId : none;
  }

  /** Answers a call of `peer`. If the answer is lost, the peer gives up or asks again. */
  answer(peer: NodeId, requestId: RequestId, answer: Uint8Array | RaftError): void {
    this.#send(peer, encodeFrame("call-result", encodeAnswer(requestId, answer)));
  }

  /** Tells `peer` the outcome of a command that it has forwarded. */
  answerForward(peer: NodeId, requestId: RequestId, result: Applied | RaftError): void {
    const answer =
      result instanceof RaftError
        ? failedResultOf(requestId, result)
        : { requestId, ok: true as const, ...result };
    this.#send(peer, encodeFrame("forward-result", encodeForwardResult(answer)));
  }

  /**
   * Whether this request of `peer` is certainly seen for the first time. Any other must get no answer: a
   * refusal would make the peer send a request again of which an earlier duplicate may have taken effect.
   */
  isNew(peer: NodeId, type: "forward" | "call", requestId: RequestId): boolean {
    let seen = this.#seen[type].get(peer);
    if (seen === undefined) this.#seen[type].set(peer, (seen = new SeenRequests()));
    return seen.add(requestId);
  }

  /** Forgets the requests of `peer`, which is no longer a member and will be ignored from now on. */
  forget(peer: NodeId): void {
    this.#seen.forward.delete(peer);
    this.#seen.call.delete(peer);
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

  #send(to: NodeId, chunks: readonly Uint8Array[], method?: number): boolean {
    return this.#loop?.maySend(method) !== false && this.#network.send(to, chunks);
  }
}

/**
 * Returns the refusal of a request for the leader of `term`, if this replica is in a later one. Accepting
 * the request could break the order of commands, since the sender may have given later ones to a leader in
 * between. It could also repeat a request that this replica took before a restart. A refusal is safe even
 * then, because the sender gave up all those requests when it lost the connection.
 */
export function refusalOfTerm(term: Term | undefined, ownTerm: Term): RaftError | undefined {
  if (term === undefined || term >= ownTerm) return undefined;
  return new RaftError("not_leader", `the request was meant for the leader of term ${term}`);
}

function failedResultOf(requestId: RequestId, error: RaftError): RequestFailed {
  return { requestId, ok: false, code: error.code, message: error.reason, leader: error.leader };
}

/** Encodes the payload of the frame that answers a call. */
export function encodeAnswer(requestId: RequestId, result: Uint8Array | RaftError): Uint8Array[] {
  if (result instanceof RaftError) return encodeCallResult(failedResultOf(requestId, result));
  return encodeCallResult({ requestId, ok: true, result });
}
