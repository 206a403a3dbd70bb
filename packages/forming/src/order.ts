// A person's order to continue a group that waits. The instance only announces the order, or reports it to
// its leader. The usual rules then carry it out.
import { type NodeId, none, RaftError } from "@quorate/core";
import { type FormingStatus, Scope } from "@quorate/runtime";
import { lossOf } from "./founding.ts";
import type { InstanceParts } from "./parts.ts";
import { times } from "./rules/limits.ts";
import { inaction, planOfLoss, planOfPause } from "./rules/order.ts";
import type { ContinuationPlan } from "./rules/continuation-plan.ts";

/**
 * Says what an order would do. `parts` is undefined while the instance opens its folder, and after its end.
 */
export function planOf<Query, Reply>(
  parts: InstanceParts<Query, Reply> | undefined,
): ContinuationPlan {
  if (parts === undefined || parts.isLeaving() || !parts.prober.hasDiscovered) {
    return inaction(
      "impossible",
      "This instance is starting or shutting down. Try again, or use another.",
    );
  }
  const { member } = parts.replicas;
  const addressOf = (id: NodeId): string | undefined => member?.addressOf(id);
  if (
    member?.isInTouch === true &&
    member.reachesMajority &&
    member.replica.status().leader !== none
  ) {
    if (!member.gate.isOpen) return planOfPause(member.gate.permit, addressOf);
    return inaction("none", "The group has a leader, and serves.");
  }
  if (member !== undefined && member.contact !== "leaderless") {
    return inaction(
      "impossible",
      "This instance is still looking for a leader. Try again in a few seconds.",
    );
  }
  return planOfLoss(parts.own.announcement, lossOf(parts), parts.prober.view(), addressOf);
}

/** Does what `Instance.continue` describes. */
export async function carryOutOrder<Query, Reply>(
  parts: InstanceParts<Query, Reply> | undefined,
  status: () => FormingStatus,
): Promise<void> {
  const { action, summary } = planOf(parts);
  if (action === "none") return;
  if (action === "impossible" || parts === undefined) throw new RaftError("unavailable", summary);
  const { own, prober, replicas, options } = parts;
  if (own.order !== undefined) {
    throw new RaftError("busy", "this instance is already carrying out an order");
  }
  const scope = new Scope(options.clock, undefined, times.order);
  own.order = action;
  prober.hurry();
  parts.wake();
  try {
    while (status().phase !== "joined" || replicas.member?.gate.isOpen !== true) {
      if (!parts.isRunning()) throw new RaftError("stopped", "the instance has ended meanwhile");
      if (scope.isOverdue()) {
        const reason = `the order has not succeeded in ${times.order / 1000} s, and is withdrawn`;
        throw new RaftError(
          "deadline_exceeded",
          `${reason}: ${status().waitsFor ?? "it has no leader"}`,
        );
      }
      await scope.sleep(50);
    }
  } finally {
    own.order = undefined;
  }
}
