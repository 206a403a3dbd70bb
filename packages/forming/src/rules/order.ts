// What `quorate continue` shows before it asks.
import { type NodeId, punctuated } from "@quorate/core";
import { shortOrigin, span } from "@quorate/runtime";
import { electorIn, type Loss, logsIn, type Newest, newestIn } from "./loss.ts";
import { canResume, pauseOf, type Permit } from "./permit.ts";
import { stepOfSeeker } from "./seeker.ts";
import { type Announcement, isOneGroup, joinsIn, membersIn, refusalIn, type View } from "./view.ts";
import type { ContinuationPlan } from "./continuation-plan.ts";

type AddressOf = (id: NodeId) => string | undefined;

const twoGroups =
  "If the missing instances are only cut off, two groups may serve, hold the same locks and run the same " +
  "jobs. When they meet, the writes of one are given up.";

/** Returns a plan in which an order does nothing. */
export function inaction(action: "none" | "impossible", summary: string): ContinuationPlan {
  return { action, summary, missing: [], risks: [] };
}

/** Returns the plan of a member that has a leader, but may not acknowledge. */
export function planOfPause(permit: Permit, addressOf: AddressOf): ContinuationPlan {
  if (!canResume(permit)) {
    return inaction("none", `No order is needed. For the moment, ${pauseOf(permit).reason}.`);
  }
  const ids = permit.kind === "timed" ? permit.unconfirmed : [];
  return {
    action: "resume",
    summary:
      "The group has a majority, but cannot use its backup target. It would serve again, with all its data.",
    missing: ids.map((id) => ({ id, address: addressOf(id) ?? "" })),
    risks: [
      "If other instances reach the target, they may continue as a second group. The writes of this group " +
        "are then given up.",
    ],
  };
}

/** Returns the plan of an instance that has no leader. */
export function planOfLoss(
  own: Announcement,
  loss: Loss,
  view: View,
  addressOf: AddressOf,
): ContinuationPlan {
  const { policy, target } = loss;
  const [join] = joinsIn(view);
  if (join !== undefined && !isOneGroup(join.origin, own.member?.origin ?? "")) {
    const remedy = "If this instance does not join it, start it with an empty data directory.";
    return inaction("impossible", `Another group runs at ${join.address}. ${remedy}`);
  }
  if (join !== undefined) {
    return inaction(
      "none",
      `The group ${shortOrigin(join.origin)} has a leader at ${join.address}.`,
    );
  }
  if (electorIn(own, view, policy.lossWaitMs) !== undefined) {
    return inaction("none", "A majority of the voters answers, and is about to elect a leader.");
  }
  if (target.kind === "unread") {
    return inaction(
      "impossible",
      "This instance is reading the backup target. Try again in a moment.",
    );
  }
  const newest = newestIn(own, target, view);
  const isUnopened = [own, ...membersIn(view)].some(({ member }) => member && !member.confState);
  const fault = target.kind === "failing" ? target.error : target.kind === "read" && target.damage;
  if (newest.log === undefined && !isUnopened && (fault || !(newest.backup ?? newest.claim))) {
    const why = fault ? fault.reason : "there is no backup";
    return inaction("impossible", `No instance in sight has any data, and ${punctuated(why)}`);
  }
  // An order lets an empty group take the claim, but the rules for founding one remain.
  const isEmpty = !isUnopened && (newest.log ?? newest.backup) === undefined;
  const founding = isEmpty ? stepOfSeeker({ own, accepted: undefined, ...loss }, view) : undefined;
  if (founding?.kind === "wait" && founding.cause !== "proposer") {
    return inaction(
      "impossible",
      `There is no data to continue from, and ${punctuated(founding.reason)}`,
    );
  }
  const { source, risk } = isUnopened && newest.log === undefined ? unopened : sourceOf(newest);
  const { holdMs = 0, forMs = 0 } = newest.claim ?? {};
  const delay =
    forMs < holdMs
      ? ` It would first wait ${span(holdMs - forMs)} for the claim of the former group to run out, and ` +
        "would not begin while it sees that group renew it."
      : "";
  const refusal = refusalIn(view);
  return {
    action: "continue",
    summary: `A new group would begin ${source}.${delay}`,
    missing: missingIn(own, newest, view, addressOf),
    risks: [
      risk,
      ...(target.kind === "failing" ? ["The backup target fails, and may have newer data."] : []),
      ...(refusal === undefined
        ? []
        : ["An address refuses this instance, so the group may run there."]),
      twoGroups,
    ],
  };
}

const unopened = {
  source: "from the newest data in sight, once a data directory that has moved is opened",
  risk: "Writes after that directory was last used may be lost.",
};

function sourceOf({ log, backup }: Newest): typeof unopened {
  if (backup !== undefined) {
    const age = backup.ageMs === undefined ? "" : `, which is ${span(backup.ageMs)} old,`;
    return { source: `from ${backup.name}`, risk: `All writes after that backup${age} are lost.` };
  }
  if (log === undefined) {
    return {
      source: "without data",
      risk: "The former group has saved no backup, so its writes are lost.",
    };
  }
  const { id, last, leaderlessMs } = log.member;
  return {
    source: `from the log of node ${id} at ${log.address}, which ends at index ${last.index}`,
    risk:
      `Writes that only the missing voters have are lost. Node ${id} has had no leader for at least ` +
      `${span(leaderlessMs)}. If its process was suspended, it has also missed the writes of that time.`,
  };
}

function missingIn(
  own: Announcement,
  { log, claim }: Newest,
  view: View,
  addressOf: AddressOf,
): ContinuationPlan["missing"] {
  const named = claim?.lease?.voters ?? [];
  if (log === undefined || (claim !== undefined && claim.origin !== log.member.origin)) {
    return named;
  }
  const { origin, confState } = log.member;
  const present = logsIn(own, view).filter(({ member }) => member.origin === origin);
  return (confState?.voters ?? [])
    .filter((id) => !present.some(({ member }) => member.id === id))
    .map((id) => named.find((voter) => voter.id === id) ?? { id, address: addressOf(id) ?? "" });
}
