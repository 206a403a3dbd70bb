// The calls of a replica, as any copy can take them. Each throws if its arguments are invalid.

import { isSafe, type NodeId, RaftError, shownForNumber } from "@quorate/core";
import {
  type Answered,
  type Applied,
  readDemandOf,
  type ReadOptions,
  type SnapshotTaken,
} from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { ValueBytes } from "../api/ports.ts";
import { encodeRouted } from "./codec.ts";
import { transferOn } from "./route.ts";
import type { GroupCall } from "./search.ts";
import { decodeList, decodeThrown, encodeValue } from "./values.ts";

/** Proposes a copy of `command`. */
export function proposing(group: GroupId, command: Uint8Array): GroupCall<Applied> {
  const payload = new Uint8Array(command);
  return {
    hasEffect: true,
    here: (copy, options) => copy.propose(payload, options),
    request: () => encodeRouted({ group, method: "propose", payload }),
    resultOf: (reply) => ({ index: reply.index, result: new Uint8Array(reply.payload) }),
  };
}

/** Asks `query`. */
export function reading(
  group: GroupId,
  query: unknown,
  options: ReadOptions,
  values: ValueBytes,
): GroupCall<Answered<unknown>> {
  // Whether there are leases is for the copy to say.
  const demand = readDemandOf(options, true);
  if (demand instanceof RaftError) throw demand;
  const { consistency, stalenessMsMax, atLeast } = options;
  const freshness = { consistency, stalenessMsMax, atLeast };
  return {
    hasEffect: false,
    mayOverlap: true,
    here: (copy, left) => copy.read(query, { ...freshness, ...left }),
    request() {
      const payload = encodeValue(values, "a query", query);
      return encodeRouted({ group, method: "read", payload, ...freshness });
    },
    resultOf({ index, payload, isThrown }) {
      if (isThrown === true) throw decodeThrown(values, payload);
      return { index, answer: values.decode(payload) };
    },
  };
}

/** Transfers leadership. */
export function transferring(group: GroupId, to: NodeId | undefined): GroupCall<NodeId> {
  if (to !== undefined && !isSafe(to)) {
    throw new RaftError(
      "invalid_argument",
      `to must be the id of a host: got ${shownForNumber(to)}`,
    );
  }
  return {
    hasEffect: true,
    here: (copy, options) => transferOn(copy, to, options),
    request: () => encodeRouted({ group, method: "transfer", to }),
    resultOf: (reply) => reply.index,
  };
}

/** Takes a snapshot. */
export function snapshotting(group: GroupId, values: ValueBytes): GroupCall<SnapshotTaken> {
  return {
    hasEffect: false,
    here: (copy, options) => copy.snapshot(options),
    request: () => encodeRouted({ group, method: "snapshot" }),
    resultOf({ index, payload }) {
      const [term, bytes] = decodeList(values, payload);
      return { index, term: Number(term), bytes: Number(bytes) };
    },
  };
}
