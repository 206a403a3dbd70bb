import type { NodeId } from "@quorate/core";
import type { Draw } from "../../engine/draw.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import { trueRatePerMille } from "../ports/skewed-clock.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { WholePlan } from "../plan/plan.ts";

/** Something that happens some time after a fault started. */
interface Delayed {
  readonly afterMs: number;
  readonly what: WorldEvent;
}

/** The events that isolate a leader, and how long all of that takes, in milliseconds. */
export interface LeaderIsolation {
  readonly delayed: readonly Delayed[];
  readonly forMs: number;
}

/** The ways in which a leader can fail to learn that it has a successor. */
const ways = ["cut-off", "paused", "suspended", "handed-over", "handed-over"] as const;

/**
 * Prevents `leader` from hearing anything for longer than it takes to elect a successor. Meanwhile its own
 * time may pass more slowly than that of the others, or stand still; its leases must end in time all the
 * same. This starts after a short delay, so that the leader can first confirm that it still leads.
 */
export function outdate(
  plan: WholePlan,
  draw: Draw,
  leader: NodeId,
  others: readonly NodeId[],
): LeaderIsolation {
  const electionMs = plan.tickMs * plan.electionTimeoutTicks;
  const tripMs = Math.ceil((plan.frameUsMax + 10 * plan.deferUs) / usPerMs);
  const beginMs = draw.between(1, 3) * tripMs;
  const standMs = Math.ceil(electionMs * draw.pick([1.2, 2, 3]));
  const forMs = standMs + electionMs;
  const toLeader = others.map((from) => ({ from, to: leader }));
  const fromLeader = others.map((to) => ({ from: leader, to }));
  const deafen = (afterMs: number): Delayed => {
    return { afterMs, what: { kind: "cut", links: toLeader, forMs } };
  };
  const silence: Delayed = { afterMs: beginMs, what: { kind: "cut", links: fromLeader, forMs } };
  const later = (what: WorldEvent): Delayed => ({ afterMs: beginMs, what });
  const withEnd = (...delayed: readonly Delayed[]): LeaderIsolation => {
    const rates = draw.chance(500) ? slowest(plan, leader, others, forMs) : [];
    return { delayed: [...rates, ...delayed], forMs: beginMs + forMs };
  };
  switch (draw.pick(ways)) {
    case "cut-off":
      return withEnd(silence, deafen(beginMs));
    case "paused":
      return withEnd(
        silence,
        deafen(beginMs),
        later({ kind: "pause", node: leader, forMs: standMs }),
      );
    case "suspended":
      return withEnd(
        silence,
        deafen(beginMs),
        later({ kind: "suspend", node: leader, forMs: standMs }),
      );
    case "handed-over": {
      // It transfers leadership, and does not hear the outcome.
      const to = draw.pick(others);
      return withEnd(
        later({ kind: "transfer", node: leader, to, timeoutMs: 0 }),
        deafen(beginMs + draw.below(tripMs + 1)),
      );
    }
  }
}

/** Makes the clock of the leader as slow as allowed, and the others as fast as allowed. */
function slowest(
  { clockDriftPerMille: drift }: WholePlan,
  leader: NodeId,
  others: readonly NodeId[],
  forMs: number,
): readonly Delayed[] {
  const rate = (node: NodeId, perMille: number): Delayed => {
    return { afterMs: 0, what: { kind: "clock-rate", node, perMille, forMs } };
  };
  return [
    rate(leader, trueRatePerMille - drift),
    ...others.map((node) => rate(node, trueRatePerMille + drift)),
  ];
}
