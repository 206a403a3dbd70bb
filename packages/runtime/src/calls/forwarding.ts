import { type NodeId, none, RaftError } from "@quorate/core";
import { encodeForward, encodeForwardResult, encodeFrame } from "@quorate/wire";
import type { Network, Random } from "../api/ports.ts";
import type { Applied } from "../api/replica.ts";

/** Identifies a request to another replica, uniquely within one run of a replica. At least 1. */
export type RequestId = number;

/**
 * How many request ids to remember for each peer, to drop frames that the network delivers twice. TCP never
 * does that; a network that does must deliver the duplicate within this many other requests.
 */
export const recentRequestCountMax = 8192;

/** The latest request ids of one peer. */
interface RecentRequests {
  readonly ids: Set<RequestId>;
  /** The same ids by age. To find its oldest member, a `Set` walks past all that were deleted. */
  readonly ring: RequestId[];
  count: number;
}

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
  readonly #recent = new Map<NodeId, RecentRequests>();

  constructor(network: Network, random: Random) {
    this.#network = network;
    // Ids start anywhere in [0, 2^52), so that an answer to an earlier run matches nothing.
    this.#lastRequestId = random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
  }

  /** A request id of any kind, unique within this run. */
  newRequestId(): RequestId {
    return ++this.#lastRequestId;
  }

  /** Forwards `command` to `leader`. Returns its id, or `none` if it was certainly not sent. */
  send(leader: NodeId, command: Uint8Array, timeoutMs: number): RequestId {
    const requestId = this.newRequestId();
    const payload = encodeForward({ requestId, command, timeoutMs });
    return this.#network.send(leader, encodeFrame("forward", payload)) ? requestId : none;
  }

  /** Whether this request of `peer` is seen for the first time. */
  isNew(peer: NodeId, requestId: RequestId): boolean {
    const recent: RecentRequests = this.#recent.get(peer) ?? { ids: new Set(), ring: [], count: 0 };
    if (recent.count === 0) this.#recent.set(peer, recent);
    if (recent.ids.has(requestId)) return false;
    const place = recent.count++ % recentRequestCountMax;
    const oldest = recent.ring[place];
    if (oldest !== undefined) recent.ids.delete(oldest);
    recent.ring[place] = requestId;
    recent.ids.add(requestId);
    return true;
  }

  /** Forgets the requests of `peer`, which is no longer a member and will be ignored from now on. */
  forget(peer: NodeId): void {
    this.#recent.delete(peer);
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
