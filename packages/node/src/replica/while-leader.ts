import { RaftError, type Term } from "@quorate/core";
import { innerOf, LeaderWork, type Replica } from "@quorate/runtime";
import { NodeClock } from "../system/clock.ts";
import { printWarning } from "../system/warnings.ts";

/**
 * Runs `work` whenever `replica` leads its group, once it has applied the commands of all earlier leaders.
 * Returns a function that stops this, and resolves when the work has ended.
 *
 * The replica can be a fixed member, an instance, or a copy on a host.
 *
 * `signal` aborts when that leadership ends, also because the replica fails or closes. It aborts too while an
 * instance cannot prove that no other group has replaced its own, and the work starts again afterwards.
 *
 * Work that throws before the abort is reported to `onError`, and starts again with a new signal, after a
 * pause that grows from 1 to 30 seconds. Work that returns waits for the next leadership, and its signal still
 * aborts at the end of this one.
 *
 * Runs of one call never overlap. But whenever a leader is cut off or paused, it learns late of its successor,
 * so the work runs on two machines for a while. Give each command the option `ifTerm: term`, which protects
 * the replicated state. Send `term` to any other system too, and let that refuse a lower term than it has seen.
 * A process can be paused for any time, so no wait in the successor could rule out the overlap.
 *
 * Work that keeps throwing stays on this replica. To let another one try, call `replica.transferLeadership()`.
 * Work that goes on for 10 seconds after its signal has aborted causes a warning.
 */
export function whileLeader(
  replica: Pick<Replica<never, unknown>, "status" | "subscribe">,
  work: (leadership: { readonly signal: AbortSignal; readonly term: Term }) => unknown,
): () => Promise<void> {
  if (typeof replica?.subscribe !== "function" || typeof work !== "function") {
    const reason = "whileLeader takes a replica and a function: await startReplica(…) first";
    throw new RaftError("invalid_argument", reason);
  }
  const running = new LeaderWork(replica, work, {
    clock: innerOf(replica).simulated?.clock ?? new NodeClock(),
    newAbortController: () => new AbortController(),
    warn: printWarning,
  });
  return () => running.stop();
}
