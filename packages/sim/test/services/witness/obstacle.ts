// A change of the voters meets an obstacle, while clients write steadily at the leader. The demands are these:
//
// - No pause lasts longer than an election timeout, and commands then pass for as long.
// - Commands never wait for a change that cannot pass: beside a dead member, or to a witness whose disk is full.
//   They stop waiting for a new member whose disk is stuck once that is far behind.
// - A witness that votes already delays the change by one pause if it is far away, and by none if it is dead.
// - Once the obstacle is gone, the change passes.
import { at, type NodeId } from "@quorate/core";
import { missBound } from "../../../src/engine/patience.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Obstacle } from "./change-plan.ts";
import { replaceTimeouts } from "./flood-clients.ts";
import { describePause, PauseChecker } from "./pause-checker.ts";
import type { Stage } from "./stage.ts";
import { VoterChange } from "./voter-change.ts";
import { speedAt } from "./world.ts";

/** For this many election timeouts, the obstacle stays. */
const obstacleTimeouts = 8;

/** Within this many election timeouts, a leader must know that a node is dead, full or far behind. */
const learnTimeouts = 4;

/** The round trip to a node that is far away, in election timeouts. No pause is long enough for that. */
const farTimeouts = 1.5;

/** The distance of the other nodes, within which a write gets ahead of the change. */
const nearMs = 4;

/** Replaces a voter of a group of three, with `obstacle` in the way. */
export async function playObstacle(stage: Stage, obstacle: Obstacle): Promise<void> {
  const { world, operator } = stage;
  const leader = await operator.awaitLeader();
  const witness = at(operator.voters(true), 0);
  const follower = at(
    operator.voters(false).filter((id) => id !== leader),
    0,
  );
  const old = obstacle.endsWith("new-witness") || obstacle === "dead-member" ? witness : follower;
  const newcomer = operator.recruitLike(old);
  await operator.addLearner(newcomer);
  await operator.demandRest();
  for (const id of [follower, witness, newcomer]) world.setSpeedOf(id, speedAt(nearMs));
  const isOfWitness = obstacle === "far-witness" || obstacle === "dead-witness";
  const victim = isOfWitness ? witness : obstacle === "dead-member" ? follower : newcomer;
  const isKnown = /^(dead|full)/.test(obstacle);
  let undo = isKnown ? obstruct(stage, obstacle, victim) : undefined;
  if (isKnown) await world.pass(learnTimeouts);
  const pauses = new PauseChecker(stage, leader);
  await world.passMs(stage.draw.between(1000, 2000));
  const change = new VoterChange(stage, leader, [old], [newcomer]);
  change.ask();
  // The leader would not even try to give a vote to a learner that lags.
  await world.pass(1, () => change.hasReached("waiting"));
  undo ??= obstruct(stage, obstacle, victim);
  stage.traffic.write(leader);
  const beganAt = world.timeline.now;
  const hasPassed = await world.pass(obstacleTimeouts, () => change.hasReached("appended"));
  const needless = pauses
    .end()
    .find(({ fromUs }, place) => !mayPause(obstacle, (fromUs - beganAt) / world.timeoutUs, place));
  pauses.checkIntervals();
  if (needless !== undefined) {
    const what = `commands have waited ${describePause(needless)}, beside a ${obstacle}`;
    missBound(() => operator.failure("paused-too-long", what));
  }
  if (isOfWitness && !hasPassed) {
    throw operator.failure("change-not-finished", `the change waits for a ${obstacle}`);
  }
  world.count(`obstacle-${obstacle}`);
  undo();
  const wish = `replace:${old}:${newcomer}`;
  await operator.insist(wish, () => world.group.removed.has(old), replaceTimeouts);
}

/** Whether the pause at `place` may begin so many election timeouts after the change has met `obstacle`. */
function mayPause(obstacle: Obstacle, afterTimeouts: number, place: number): boolean {
  if (obstacle === "far-witness") return place === 0;
  if (obstacle === "stuck-member") return afterTimeouts < learnTimeouts;
  return obstacle.startsWith("far");
}

/** Does the harm of `obstacle` to node `id`. Returns what ends it. */
function obstruct({ world }: Stage, obstacle: Obstacle, id: NodeId): () => void {
  const host = world.host(id);
  world.tell(id, () => `n${id} becomes a ${obstacle}`);
  if (obstacle.startsWith("far")) {
    world.setSpeedOf(id, speedAt((farTimeouts * world.timeoutUs) / usPerMs / 2));
    return () => world.setSpeedOf(id);
  }
  if (obstacle.startsWith("full")) {
    host.setFull(true);
    return () => host.setFull(false);
  }
  if (obstacle.startsWith("stuck")) {
    host.diskStuckUntil = world.timeline.now + obstacleTimeouts * world.timeoutUs + usPerMs;
    return () => {};
  }
  world.keepDown(id);
  return () => world.bringBack(id);
}
