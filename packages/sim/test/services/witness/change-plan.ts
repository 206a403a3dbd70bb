// The parts of a plan that aim at changes of the voters, and at the leader that comes next.
//
// The members are at two sites, and the witness is at a third. Of five voters, each site has two members. These
// runs have the world of a flood, and one episode: interruption.ts, obstacle.ts and forced-skip.ts describe the kinds.
import { flag, objectOf, oneOf, optional, type Shape, whole } from "@quorate/wire";
import type { Draw } from "../../../src/engine/draw.ts";

/** With `shrink`, five voters become three. With `set`, two voters are replaced at once. */
export const changeKinds = [
  "add",
  "remove",
  "remove-leader",
  "replace-member",
  "replace-witness",
  "first-witness",
  "shrink",
  "set",
] as const;

/** What an operator asks for. */
export type ChangeKind = (typeof changeKinds)[number];

/** The changes that go through a joint configuration. */
const jointKinds = ["replace-member", "replace-witness", "shrink", "set"] as const;

/** The steps of a change, in their order. Only a joint change has an *end*. */
export const changeSteps = [
  // New nodes become learners, and catch up.
  "asked",
  // The leader waits until it may propose the change, and may hold commands back.
  "waiting",
  "appended",
  "replicated",
  // Only the leader knows that the change is committed.
  "committed",
  // Another voter has applied the change, and lacks the next change of the log.
  "applied",
  "end-replicated",
  "end-committed",
  // Another voter has the empty change after which the call resolves, or has applied an end that removes the leader.
  "closing",
  "done",
] as const;

/** How far a change has come. */
export type ChangeStep = (typeof changeSteps)[number];

/** What is lost. Without a new voter, `newcomer` is a follower. */
export const casualties = ["leader", "leader-site", "other-site", "newcomer"] as const;

/** A learner that cannot follow. One that is `absent` has never run, and was left by an `add` that failed. */
export const learnerTroubles = ["dead", "slow", "absent"] as const;

/** What happens under the flood before the change. */
export const changePreludes = ["transfer", "restart-follower"] as const;

/** The loss of a node or a site during a flood, usually in the middle of a change. */
export interface InterruptionPlan {
  /** For how long the flood runs before anything else happens. */
  readonly afterMs: number;
  readonly learner?: (typeof learnerTroubles)[number] | undefined;
  /** Whether the witness is cut off until the loss. Otherwise it lags only because of its link or its disk. */
  readonly isWitnessAway?: boolean | undefined;
  readonly prelude?: (typeof changePreludes)[number] | undefined;
  readonly change?: ChangeKind | undefined;
  /** The loss comes `lateMs` after the change has reached this step. */
  readonly step?: ChangeStep | undefined;
  readonly lateMs?: number | undefined;
  readonly casualty: (typeof casualties)[number];
  /** Whether the others are soon told that the lost processes are gone. Otherwise those just fall silent. */
  readonly isNoticed?: boolean | undefined;
  /** Whether the other members restart in the moment of the loss, and forget what their leader has said. */
  readonly othersRestart?: boolean | undefined;
  readonly floodsOnMs?: number | undefined;
}

/** What keeps a change from passing, or from passing at once. */
export const obstacles = [
  "far-member",
  "stuck-member",
  "dead-member",
  "far-new-witness",
  "full-new-witness",
  "far-witness",
  "dead-witness",
] as const;

/** The trouble of one node that a change depends on. */
export type Obstacle = (typeof obstacles)[number];

/** When a leader is pressed to let the witness skip: beside a change that its log lacks, or in a joint one. */
export const skipMoments = ["hidden", "joint"] as const;

/** The state of the change in which a skip is forced. */
export type SkipMoment = (typeof skipMoments)[number];

/** How an interruption is written down. */
export function interruptionShape(): Shape<InterruptionPlan> {
  return objectOf<InterruptionPlan>({
    afterMs: whole,
    learner: optional(oneOf(...learnerTroubles)),
    isWitnessAway: optional(flag),
    prelude: optional(oneOf(...changePreludes)),
    change: optional(oneOf(...changeKinds)),
    step: optional(oneOf(...changeSteps)),
    lateMs: optional(whole),
    casualty: oneOf(...casualties),
    isNoticed: optional(flag),
    othersRestart: optional(flag),
    floodsOnMs: optional(whole),
  });
}

/** Draws an interruption in a group with this many `members` besides its witness. */
export function drawInterruption(draw: Draw, members: number): InterruptionPlan {
  const isFive = members === 4;
  const kinds = [...changeKinds, ...jointKinds].filter((kind) => isFive || kind !== "shrink");
  const change = draw.chance(isFive ? 750 : 850) ? draw.pick(kinds) : undefined;
  const isJoint = jointKinds.some((kind) => kind === change);
  const steps = changeSteps
    .filter((step) => isJoint || !step.startsWith("end"))
    .filter((step) => step !== "closing" || change !== "remove-leader");
  // A leader refuses a change after which the voters that answer would be no majority.
  const needsWitness =
    change === "first-witness" || (!isFive && change?.startsWith("remove") === true);
  return {
    afterMs: draw.between(1500, 3500),
    learner: draw.chance(change === undefined && !isFive ? 1000 : 350)
      ? draw.pick(learnerTroubles)
      : undefined,
    isWitnessAway: !needsWitness && draw.chance(300),
    prelude: draw.chance(250) ? draw.pick(changePreludes) : undefined,
    change,
    step: change && draw.pick(steps),
    lateMs: change && draw.chance(250) ? draw.between(1, draw.pick([20, 600])) : 0,
    casualty: draw.pick([
      "leader",
      "leader-site",
      isFive ? "leader-site" : "leader",
      draw.pick(casualties),
    ]),
    isNoticed: draw.chance(500),
    othersRestart: draw.chance(100),
    floodsOnMs: draw.pick([0, 0, 1000]),
  };
}
