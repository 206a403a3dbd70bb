// `transferLeadership` as a call between replicas: any member may make it, and it is forwarded to the leader.
import { isSafe, type NodeId, none, RaftError, shownForNumber } from "@quorate/core";
import { decodeRecord, encodeRecord } from "@quorate/wire";
import type { Method } from "../calls/call.ts";
import { type Calls, methods } from "../calls/calls.ts";
import type { Leadership } from "./leadership.ts";
import type { CallOptions } from "../api/replica.ts";

/**
 * What a leader does when asked to transfer its leadership. Both the call and its answer are a protobuf
 * message `{ uint64 node = 1; }`: the requested successor, or `none` for any, and the new leader.
 */
export function transferMethod(leadership: Leadership): Method {
  return (payload, _, reply) => {
    const forget = leadership.transfer(decodeNode(payload), (result) => {
      reply(result instanceof RaftError ? result : encodeNode(result));
    });
    return {
      end: () => {
        forget();
        // The caller has stopped waiting, but the core goes on with the transfer for a while. So the caller
        // gets the default error, which says that the transfer may still succeed.
        return undefined;
      },
    };
  };
}

/** Asks the leader to transfer its leadership to `to`, or to any voter, and returns the new leader. */
export async function transferLeadership(
  calls: Calls,
  to: NodeId | undefined,
  options: CallOptions,
  timeoutMs: number,
): Promise<NodeId> {
  if (to !== undefined && (!isSafe(to) || to < 1)) {
    throw new RaftError("invalid_argument", `a node's id is at least 1: got ${shownForNumber(to)}`);
  }
  const payload = encodeNode(to ?? none);
  return decodeNode(await calls.submit(methods.transferLeadership, payload, options, timeoutMs));
}

/** Encodes a node id as the payload of a call to transfer leadership, or of its answer. */
export function encodeNode(id: NodeId): Uint8Array {
  // A single number always takes one chunk.
  const [bytes = new Uint8Array(0)] = encodeRecord([id]);
  return bytes;
}

/** Decodes the node id in a call to transfer leadership, or in its answer. Throws `malformed`. */
export function decodeNode(bytes: Uint8Array): NodeId {
  const [id = none] = decodeRecord(bytes, ["number"]);
  return id;
}
