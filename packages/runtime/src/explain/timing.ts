import type { Finding } from "../api/finding.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { span } from "./words.ts";

/** Options may differ for this long, as during a rolling deploy, before that is a warning. */
const deployMsMax = 10 * 60_000;

/** Members whose options for leases are not those of this leader: one finding for each. */
export function explainTiming({ id, peers }: ReplicaStatus): readonly Finding[] {
  return peers.flatMap(({ id: other, connected, timing }) => {
    if (timing === undefined || !connected) return [];
    const { promiseMs, ownPromiseMs, forMs } = timing;
    return {
      code: "timing_differs",
      severity: forMs > deployMsMax ? "warning" : "info",
      message:
        `Node ${other} ${leasesOf(promiseMs)}, while its leader, node ${id}, ${leasesOf(ownPromiseMs)}. ` +
        `That has been so for ${span(forMs)}. Lease reads may therefore need a round trip.`,
      remedy:
        "Give all members the same tickMs, clockDriftMax, raft.electionTimeoutTicks and raft.leaseReads. " +
        "If that shortens a member's election timeout or turns its leases off, leave the member stopped " +
        "for its old election timeout before you start it again.",
      peers: [other],
    };
  });
}

function leasesOf(promiseMs: number): string {
  return promiseMs === 0 ? "runs without leaseReads" : `allows leases of ${promiseMs} ms`;
}
