import { type NodeId, quorum } from "@quorate/core";
import { keepsVotes } from "./plan.ts";
import type { PlatformContext } from "./context.ts";
import type { AppProcess } from "./process.ts";

// Plans in which instances lack processor time pause them so often that little more than recovery is
// demanded.

/** The platform, as far as it decides whether there is an outage. */
interface OutagesDeps extends Pick<PlatformContext, "plan" | "conditions" | "checkers"> {
  readonly running: readonly AppProcess[];
  readonly isSplit: boolean;
}

/**
 * Records in the conditions when a service cannot be asked for progress: while a process is frozen
 * or cut off, no majority of the voters runs, or processes are in different groups. Such an outage
 * lasts until the instances that it has thrown out have joined again, which L10 limits.
 */
export class Outages {
  readonly #deps: OutagesDeps;
  /** Ends the current outage. Undefined while there is none. */
  #end: ((hasSurvivors: boolean) => void) | undefined;

  constructor(deps: OutagesDeps) {
    this.#deps = deps;
  }

  /** Call this after each change to the platform, and often in between. */
  review(): void {
    const { running, conditions, checkers, isSplit } = this.#deps;
    const groups = new Set(running.flatMap(({ origin, group }) => (origin === "" ? [] : [group])));
    const other = [...groups].find((group) => group !== checkers.group);
    if (
      other !== undefined ||
      isSplit ||
      running.some(({ isFrozen }) => isFrozen) ||
      !this.#hasMajority(running)
    ) {
      this.#end ??= conditions.beginOutage();
      if (other === undefined) return;
      conditions.regrouped();
      if (groups.size === 1) checkers.group = other;
      return;
    }
    if (this.#end === undefined || running.some(isRejoining)) return;
    this.#end(running.some(({ readyMs }) => readyMs < conditions.now() - 1000));
    this.#end = undefined;
  }

  #hasMajority(running: readonly AppProcess[]): boolean {
    const { plan, checkers } = this.#deps;
    const { confState } = checkers.group;
    const members = running.filter(({ replica }) => replica !== undefined);
    const staying = members.filter(({ isStopping }) => !isStopping);
    if (confState === undefined || staying.length === 0) return false;
    // An instance that will hand over its vote must serve until it has.
    const ids = new Set((keepsVotes(plan) ? staying : members).map(({ id }) => id));
    const isServed = (voters: readonly NodeId[]): boolean =>
      voters.length === 0 || voters.filter((id) => ids.has(id)).length >= quorum(voters.length);
    return isServed(confState.voters) && isServed(confState.votersOutgoing);
  }
}

function isRejoining({ isReady, forming }: AppProcess): boolean {
  return isReady && forming !== undefined && forming.phase !== "joined";
}
