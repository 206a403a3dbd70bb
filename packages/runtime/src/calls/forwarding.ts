import { type NodeId, none, RaftError, type Term } from "@quorate/core";
import { encodeForward, encodeForwardResult, encodeFrame } from "@quorate/wire";
import type { Network } from "../api/ports.ts";
import type { Applied } from "../api/replica.ts";
import { LazyMap } from "../time/lazy-collections.ts";
import { failedResultOf } from "./peer-requests.ts";
import type { RequestId, RequestTable } from "./request-table.ts";
import { SeenRequests } from "./seen-requests.ts";

/**
 * Forwards commands to the leader, and returns answers to nodes that forwarded theirs here.
 *
 * A command is forwarded at most once: after the frame was given to the network, the sender tries again only
 * if an answer says that the command was refused, and then under another id. So if a frame arrives twice,
 * the second one must be ignored, even if the first was refused.
 */
export class Forwarding {
  readonly #network: Network;
  readonly #requests: RequestTable<NodeId>;
  /** Calls overtake commands on a link. With one record for both, a delayed command could count as seen. */
  readonly #seen = {
    forward: new LazyMap<NodeId, SeenRequests>(),
    call: new LazyMap<NodeId, SeenRequests>(),
  };

  /** Commands take their ids from `requests`, but wait for their answers in `Proposals`. */
  constructor(network: Network, requests: RequestTable<NodeId>) {
    this.#network = network;
    this.#requests = requests;
  }

  /** Forwards `command` to the `leader` of `term`. Returns its id, or `none` if it was certainly not sent. */
  send(leader: NodeId, command: Uint8Array, timeoutMs: number, term?: Term): RequestId {
    const requestId = this.#requests.newId();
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
        ? encodeForwardResult(failedResultOf(requestId, result))
        : encodeForwardResult({ requestId, ok: true, ...result });
    this.#network.send(peer, encodeFrame("forward-result", payload));
  }
}
