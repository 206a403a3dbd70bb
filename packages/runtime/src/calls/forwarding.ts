import { type NodeId, none, RaftError, type Term } from "@quorate/core";
import { encodeForward, encodeForwardResult, encodeFrame } from "@quorate/wire";
import type { Network, Random } from "../api/ports.ts";
import type { Applied } from "../api/replica.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import { SeenRequests } from "./seen-requests.ts";

/** Identifies a request to another replica, uniquely within one run of a replica. At least 1. */
export type RequestId = number;

/**
 * Forwards commands to the leader, and returns answers to nodes that forwarded theirs here.
 *
 * A command is forwarded at most once: after the frame was given to the network, the sender tries again only
 * if an answer says that the command was refused, and then under another id. So if a frame arrives twice,
 * the second one must be ignored, even if the first was refused.
 */
export class Forwarding {
  readonly #network: Network;
  #lastRequestId: RequestId;
  /** Calls overtake commands on a link. With one record for both, a delayed command could count as seen. */
  readonly #seen = {
    forward: new LazyMap<NodeId, SeenRequests>(),
    call: new LazyMap<NodeId, SeenRequests>(),
  };

  constructor(network: Network, random: Random) {
    this.#network = network;
    // Ids start anywhere in [0, 2^52), so that an answer to an earlier run matches nothing.
    this.#lastRequestId = random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
  }

  /** A request id of any kind, unique within this run. */
  newRequestId(): RequestId {
    return ++this.#lastRequestId;
  }

  /** Forwards `command` to the `leader` of `term`. Returns its id, or `none` if it was certainly not sent. */
  send(leader: NodeId, command: Uint8Array, timeoutMs: number, term?: Term): RequestId {
    const requestId = this.newRequestId();
    const payload = encodeForward({ requestId, command, timeoutMs, term });
    return this.#network.send(leader, encodeFrame("forward", payload)) ? requestId : none;
  }

  /**
   * Whether this request of `peer` is certainly seen for the first time. Any other must get no answer: a
   * refusal would make the peer send a request again of which an earlier copy may have taken effect.
   */
  isNew(peer: NodeId, type: "forward" | "call", requestId: RequestId): boolean {
    let seen = this.#seen[type].get(peer);
    if (seen === undefined) this.#seen[type].set(peer, (seen = new SeenRequests()));
    return seen.add(requestId);
  }

  /**
   * Returns the refusal of a request for the leader of `term`, if this replica is in a later one. Accepting
   * the request could break the order of commands, since the sender may have given later ones to a leader in
   * between. It could also repeat a request that this replica took before a restart. A refusal is safe even
   * then, because the sender gave up all those requests when it lost the connection.
   */
  refusalOfTerm(term: Term | undefined, ownTerm: Term): RaftError | undefined {
    if (term === undefined || term >= ownTerm) return undefined;
    return new RaftError("not_leader", `the request was meant for the leader of term ${term}`);
  }

  /** Forgets the requests of `peer`, which is no longer a member and will be ignored from now on. */
  forget(peer: NodeId): void {
    this.#seen.forward.delete(peer);
    this.#seen.call.delete(peer);
  }

  /**
   * Tells `peer` the outcome of its request. If the answer is lost, the peer's deadline settles the request.
   */
  answer(peer: NodeId, requestId: RequestId, result: Applied | RaftError): void {
    const payload =
      result instanceof RaftError
        ? encodeForwardResult({
            requestId,
            ok: false,
            code: result.code,
            message: result.reason,
            leader: result.leader,
          })
        : encodeForwardResult({ requestId, ok: true, ...result });
    this.#network.send(peer, encodeFrame("forward-result", payload));
  }
}
