import type { NodeId, Ticks } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { ApplyReport } from "../calls/peer-reports.ts";
import type { ApplyProgress } from "./situation.ts";

// These limits are in election timeouts. They are empirical, unless a reason is given.
/** For how long a leader's state machine causes backpressure before the leader makes way for a faster voter. */
const overloadedTimeouts = 4;
/** For how long a leader waits for `pin` or `digest`. The next leader would have to call them too. */
const exclusiveTimeouts = 30;
/** The same during a change of members, which a handover would end. It is the default timeout of a change. */
const changingTimeouts = 60;
/** For how long a leader waits for a query. */
const queryTimeouts = 2;

type UsedComponents = ComponentsWith<"state" | "peers" | "members" | "observer">;

/** The reports of this node and its peers at one moment. */
interface Sample {
  readonly at: number;
  readonly own: ApplyReport;
  readonly peers: ReadonlyMap<NodeId, ApplyReport>;
}

/**
 * Compares the state machine of a leader that is behind with those of its peers, in two samples that are an
 * election timeout apart. All results come from the leader's state machine, so the group is only as fast as
 * that is, and Raft's messages do not show it. This class only measures: `chooseLeader` decides on its
 * `ApplyProgress`.
 *
 * Besides `apply`, three calls of a state machine can hold up an entry: a query, `pin`, which begins a
 * snapshot, and `digest`, which computes a checksum of the state. Any leader would get those, so they have a
 * grace period.
 *
 * Voters of 0.5.0 cannot say how far they have applied, and are never chosen.
 *
 * With the default options, the leader hands over in these cases:
 *
 * - It has let an entry wait for 2 s. The successor was already further a second ago, and its own calls and
 *   waits take at most a quarter of that wait.
 * - It has let an entry wait for 30 s behind `pin` or `digest`, or for 60 s during a change of members. The
 *   successor was already further a second ago.
 * - Its state machine has caused backpressure for 4 s. The successor applies an entry four times as fast.
 *
 * Once handovers have not helped, a leader hands over for a query or a `pin` only after two minutes. A node at
 * which an entry has waited for 2 s declines a transfer of leadership. It still campaigns if the leader is
 * lost, since nobody else may have the log, and then hands over.
 */
export class ApplyMonitor {
  readonly #components: UsedComponents;
  readonly #timeoutTicks: Ticks;
  /** The earlier sample; undefined while this node has no reason to compare itself. */
  #sample: Sample | undefined;
  #sampleTicks: Ticks = 0;
  /** The longest grace period of the calls that have held up the entry which is waiting, in election timeouts. */
  #graceTimeouts = 0;

  constructor(components: UsedComponents) {
    this.#timeoutTicks = components.options.electionTimeoutTicks;
    this.#components = components;
  }

  /** `count` ticks have passed. Returns a comparison, if a new one is complete. */
  onTicks(count: Ticks): ApplyProgress | undefined {
    const { node } = this.#components;
    const { lag } = this.#components.state;
    const isBehind = lag.waitingTicks >= this.#timeoutTicks || this.#overloadedTicks() > 0;
    this.#graceTimeouts =
      lag.waitingTicks === 0 ? 0 : Math.max(this.#graceTimeouts, this.#graceNow());
    if (node.role !== "leader" || !isBehind) {
      this.#sample = undefined;
      return undefined;
    }
    const earlier = this.#sample;
    const latest = this.#takeSample(earlier?.at);
    this.#sampleTicks += count;
    if (earlier !== undefined) {
      const hasFirstAnswers = earlier.peers.size === 0 && latest.peers.size > 0;
      if (this.#sampleTicks < this.#timeoutTicks && !hasFirstAnswers) return undefined;
    }
    this.#sample = latest;
    this.#sampleTicks = 0;
    return earlier && this.#compare(earlier, latest);
  }

  /** For how long this leader's state machine has been the cause of backpressure on commands. */
  #overloadedTicks(): Ticks {
    const { observer, options } = this.#components;
    return observer.bottlenecks.applyOverloadedMs / options.tickMs;
  }

  /** The grace period of the state machine's running call, in election timeouts. */
  #graceNow(): number {
    const call = this.#components.state.queue.running;
    if (call !== "pin or digest") return call === "query" ? queryTimeouts : 0;
    return this.#components.members.change === undefined ? exclusiveTimeouts : changingTimeouts;
  }

  /** Collects the answers to questions since `since`, of the peers that could take over. */
  #takeSample(since: number | undefined): Sample {
    const { node, clock } = this.#components;
    const { reports } = this.#components.peers;
    const at = clock.now();
    const peers = new Map<NodeId, ApplyReport>();
    // Learners are asked too, since one may have applied its promotion, which this node has not reached.
    for (const { id } of node.status().progress) {
      const report = reports.poll(id, since ?? at)?.report;
      if (report?.canLead === true) peers.set(id, report);
    }
    return { at, own: this.#components.peers.reports.own(), peers };
  }

  #compare(earlier: Sample, latest: Sample): ApplyProgress | undefined {
    const { lag } = this.#components.state;
    if (lag.waitingTicks < this.#graceTimeouts * this.#timeoutTicks) return undefined;
    const { appliedIndex } = latest.own;
    const furthestFirst = [...latest.peers].sort(([, a], [, b]) => b.appliedIndex - a.appliedIndex);
    return {
      isStalled: lag.isStalled,
      mayRecurAtSuccessor: this.#graceTimeouts > 0,
      isOverloaded: this.#overloadedTicks() >= overloadedTimeouts * this.#timeoutTicks,
      entryMs: entryMs(earlier.own, latest.own),
      ahead: furthestFirst.flatMap(([id, report]) => {
        const before = earlier.peers.get(id);
        if (before === undefined || report.appliedIndex <= appliedIndex) return [];
        return {
          id,
          wasAhead: before.appliedIndex > appliedIndex,
          entryMs: entryMs(before, report, appliedIndex - earlier.own.appliedIndex),
        };
      }),
    };
  }
}

/**
 * How long `apply` took for an entry between two reports. NaN, which compares as false, if there was none.
 * At most `countMax` entries count: a larger call spreads its fixed cost over more, without being faster.
 */
function entryMs(earlier: ApplyReport, later: ApplyReport, countMax = Infinity): number {
  const count = Math.min(countMax, later.appliedIndex - earlier.appliedIndex);
  const ms = later.applyMs - earlier.applyMs;
  return count > 0 && ms >= 0 ? ms / count : Number.NaN;
}
