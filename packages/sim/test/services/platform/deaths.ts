import type { Processes } from "@quorate/coordinate";
import { assert } from "@quorate/core";
import type { Death } from "./checkers/conditions.ts";
import type { PlatformContext } from "./context.ts";
import type { AppProcess } from "./process.ts";

/** How long a process may take to act on the proof that another is gone, in milliseconds. */
const proofMs = 1500;

/** An exit that takes longer holds up the jobs for so long that they may leave out slots, in milliseconds. */
const orderlyMsMax = 1500;

/** The platform, as far as the ends of its processes are concerned. */
interface DeathsDeps extends Pick<PlatformContext, "plan" | "conditions" | "count"> {
  readonly processes: readonly AppProcess[];
  readonly running: readonly AppProcess[];
}

/** Records in the conditions which processes may have left leases behind, and who can prove them gone. */
export class Deaths {
  readonly #deps: DeathsDeps;
  readonly #exits = new Map<string, Death>();

  constructor(deps: DeathsDeps) {
    this.#deps = deps;
  }

  /** The port with which the process called `self` finds out about the others. */
  processesOf(self: string, isMember: boolean): Processes {
    const isGone = (name: string): boolean => {
      const other = this.#named(name);
      if (other.life.isAlive || !canSee(this.#named(self), other)) return false;
      this.#deps.count("process-proven-gone");
      return true;
    };
    const isVisible = (name: string): boolean => this.#named(name).boot === this.#named(self).boot;
    return { self, isGone, isVisible, knowsEarlierRuns: isMember };
  }

  /** From now on, the process of this name renews no lease, and starts no run. */
  exiting(name: string): void {
    const { conditions } = this.#deps;
    const death = { process: name, atMs: conditions.now(), provenMs: Infinity };
    this.#exits.set(name, death);
    conditions.deaths.push(death);
  }

  ended({ name, isStopping, hasExited }: AppProcess): void {
    const { conditions, plan } = this.#deps;
    const atMs = conditions.now();
    const exit = this.#exits.get(name);
    this.#deps.count(isStopping ? "process-stopped" : "process-killed");
    // An application that closes its store or exits gives its leases back, if the group gets that in time.
    const isInTime = !conditions.hadOutage((exit?.atMs ?? atMs) - 5000) && conditions.callMs === 0;
    if (exit === undefined) {
      if (isStopping && plan.drains && isInTime) return;
      conditions.deaths.push({ process: name, atMs, provenMs: Infinity });
    } else if (hasExited && isInTime) {
      exit.provenMs = atMs;
      exit.isOrderly = atMs - exit.atMs <= orderlyMsMax;
    }
  }

  /** Marks the deaths of which a process has had proof for long enough. Call this often. */
  review(): void {
    const { conditions, plan, running } = this.#deps;
    const nowMs = conditions.now();
    const sinceMs = nowMs - proofMs - 10 * conditions.callMs;
    if (!plan.hasProcesses || conditions.outageEndMs > sinceMs) return;
    for (const death of conditions.deaths) {
      if (death.atMs > sinceMs || death.provenMs <= nowMs) continue;
      const dead = this.#named(death.process);
      if (death.isHang === true || dead.life.isAlive) continue;
      const knows = (process: AppProcess): boolean =>
        canSee(process, dead) && process.readyMs <= sinceMs && !process.isStopping;
      if (running.some(knows)) death.provenMs = nowMs;
    }
  }

  #named(name: string): AppProcess {
    const process = this.#deps.processes.find((each) => each.name === name);
    assert(process !== undefined, `there has been a process ${name}`);
    return process;
  }
}

/** Whether `one` can tell that `other` has ended: on the same machine, or as the same member. */
function canSee(one: AppProcess, other: AppProcess): boolean {
  const isSameMember =
    one.isMember && one.setup.folder === other.setup.folder && one.id === other.id;
  return one.boot === other.boot || isSameMember;
}
