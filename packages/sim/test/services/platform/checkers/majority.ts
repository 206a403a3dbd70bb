import { isJoint, type NodeId, quorum } from "@quorate/core";
import { missBound } from "../../../../src/engine/patience.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { hasTarget, type PlatformPlan } from "../plan.ts";
import type { Life } from "../../../../src/whole/ports/timeline.ts";
import type { CheckedTarget } from "./backups.ts";
import type { Conditions } from "./conditions.ts";
import type { Group } from "./origins.ts";
import type { RivalChecker } from "./rivals.ts";

/** A process, as far as the checker of majorities knows it. */
interface Process {
  readonly name: string;
  readonly id: NodeId;
  readonly life: Life;
  readonly group: Group;
  readonly setup: { readonly target: CheckedTarget };
  readonly isReady: boolean;
  readonly isStopping: boolean;
  readonly isFrozen: boolean;
}

/** The platform, as far as it decides whether a majority must serve. */
interface MajorityWorld {
  readonly plan: PlatformPlan;
  readonly conditions: Conditions;
  readonly running: readonly Process[];
  readonly rivals: RivalChecker;
  readonly checkers: { readonly group: Group };
  isApart(life: Life): boolean;
}

/** How long a majority may acknowledge nothing: for an election, a call that is lost, and the next write. */
const silenceMsMax = 20_000;

/** A voter and the target are lost "at about the same time" if less than this lies in between. */
export const sameTimeMs = 30_000;

/**
 * L11: a majority of the voters that can talk to itself acknowledges writes, whatever discovery says, even
 * during a partition. It may pause if it has been replaced, or has lost a voter together with its target.
 */
export class MajorityChecker {
  readonly #world: MajorityWorld;
  /** The names of the voters in the majority, and since when those have been the same. */
  #names = "";
  #changedMs = 0;
  /** Since when the target has been failing for the group, and whether its voters changed about then. */
  #fault: { readonly sinceMs: number; isExemption: boolean } | undefined;
  #exemptMs = 0;

  constructor(world: MajorityWorld) {
    this.#world = world;
  }

  /** Call this about ten times a second. */
  check(): void {
    const { plan, conditions, rivals, checkers } = this.#world;
    if (!plan.writesKeys) return;
    const { group } = checkers;
    const nowMs = conditions.now();
    const majority = this.#majorityOf(group);
    const names = majority.map(({ name }) => name).join();
    if (names !== this.#names) [this.#names, this.#changedMs] = [names, nowMs];
    const isSlow = conditions.hasFaultyDisks || conditions.callMs > 0;
    if (
      this.#hasLostBoth(majority) ||
      majority.length === 0 ||
      isSlow ||
      rivals.isReplaced(group)
    ) {
      this.#exemptMs = nowMs;
    }
    const servedMs = group.acknowledgedMs.at(-1) ?? 0;
    const sinceMs = Math.max(servedMs, this.#changedMs, this.#exemptMs, conditions.blockEndMs);
    if (nowMs - sinceMs <= silenceMsMax) return;
    const what = `${names} are a majority, and have acknowledged nothing for ${silenceMsMax} ms`;
    missBound(() => new WholeLivenessFailure("not-serving", what), nowMs - sinceMs, silenceMsMax);
  }

  /** The working voters on the side that has a majority, or none. */
  #majorityOf(group: Group): readonly Process[] {
    const world = this.#world;
    if (group.confState === undefined || isJoint(group.confState)) return [];
    const { voters } = group.confState;
    const working = world.running
      .filter(({ isReady, isStopping, isFrozen }) => isReady && !isStopping && !isFrozen)
      .filter((process) => process.group === group && voters.includes(process.id));
    const sides = [true, false].map((side) =>
      working.filter(({ life }) => world.isApart(life) === side),
    );
    return sides.find(({ length }) => length >= quorum(voters.length)) ?? [];
  }

  #hasLostBoth(majority: readonly Process[]): boolean {
    const { plan, conditions } = this.#world;
    if (!hasTarget(plan) || majority.every(({ life, setup }) => setup.target.worksFor(life))) {
      this.#fault = undefined;
      return false;
    }
    const fault = (this.#fault ??= { sinceMs: conditions.now(), isExemption: false });
    return (fault.isExemption ||= Math.abs(fault.sinceMs - this.#changedMs) < sameTimeMs);
  }
}
