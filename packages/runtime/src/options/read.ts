import {
  isSafe,
  type LogIndex,
  none,
  type RaftError,
  shortened,
  shownForNumber,
} from "@quorate/core";
import type { ReadOptions } from "../api/replica.ts";
import { invalid } from "./call.ts";

/** What the answer to a read is based on. */
export type Consistency =
  | { readonly kind: "linearizable" }
  | { readonly kind: "lease" }
  /** At most `stalenessMsMax` old; `Infinity` for any age. */
  | { readonly kind: "local"; readonly stalenessMsMax: number };

/** What a read asks for, validated. */
export interface ReadDemand {
  readonly consistency: Consistency;
  readonly atLeast: LogIndex;
}

/** What `options` ask for, or why that is impossible: always `invalid_argument`. */
export function readDemandOf(options: ReadOptions, leaseReads: boolean): ReadDemand | RaftError {
  const { consistency = "linearizable", stalenessMsMax, atLeast = none } = options;
  if (!isSafe(atLeast) || atLeast < 0) {
    return invalid(`atLeast must be an index of the log: got ${shownForNumber(atLeast)}`);
  }
  if (stalenessMsMax !== undefined) {
    if (consistency !== "local") return invalid("stalenessMsMax works with local reads only");
    if (typeof stalenessMsMax !== "number" || !(stalenessMsMax >= 0)) {
      return invalid(
        `stalenessMsMax must be a number of at least 0: got ${shownForNumber(stalenessMsMax)}`,
      );
    }
  }
  switch (consistency) {
    case "linearizable":
      return { consistency: { kind: consistency }, atLeast };
    case "lease":
      if (!leaseReads) return invalid("lease reads need the raft option leaseReads");
      return { consistency: { kind: consistency }, atLeast };
    case "local": {
      const most = stalenessMsMax ?? Number.POSITIVE_INFINITY;
      return { consistency: { kind: consistency, stalenessMsMax: most }, atLeast };
    }
    default:
      return invalid(`unknown consistency: ${shortened(String(consistency satisfies never))}`);
  }
}
