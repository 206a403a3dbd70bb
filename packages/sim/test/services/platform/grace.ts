import { missBound } from "../../../src/engine/patience.ts";
import { WholeLivenessFailure } from "../../../src/whole/checks/liveness.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { PlatformContext } from "./context.ts";

/** A process that has just been sent SIGTERM. */
interface StoppingProcess {
  readonly name: string;
  readonly life: { readonly isAlive: boolean };
  readonly application: { readonly lastStartMs: number } | undefined;
  end(how: "kill"): void;
}

/** For how long a job that stops waits for the answer to a claim that is in flight. */
const claimWaitMs = 10_000;

/** What a grace period needs of its world. */
interface GraceWorld extends Pick<PlatformContext, "timeline" | "broken"> {
  readonly plan: Pick<PlatformContext["plan"], "membership"> & {
    readonly jobs: readonly { readonly runMs: number }[];
  };
  readonly conditions: Pick<PlatformContext["conditions"], "callMs" | "now">;
}

/** Fails the run if `process` outlives its grace period, unless it `isExempt` then and is killed instead. */
export function beginGracePeriod(
  world: GraceWorld,
  process: StoppingProcess,
  isExempt: () => boolean,
): void {
  const { plan, conditions, timeline } = world;
  const runMs = Math.max(0, ...plan.jobs.map((job) => job.runMs));
  // An instance waits for up to 25 s for another to take over its vote.
  const isForming = plan.membership === "forming";
  const graceMs = (isForming ? 30_000 : 15_000) + runMs + 20 * conditions.callMs;
  const sentMs = conditions.now();
  const end = (lateMs: number): void => {
    if (!process.life.isAlive) return;
    if (isExempt()) process.end("kill");
    else if (lateMs > 0) timeline.add(Math.ceil(lateMs * usPerMs), "world", () => end(0));
    else {
      const what = `${process.name}, after ${Math.round(conditions.now() - sentMs)} ms`;
      try {
        missBound(
          () => new WholeLivenessFailure("not-stopped", what),
          conditions.now() - sentMs,
          graceMs,
        );
        timeline.add(graceMs * usPerMs, "world", () => end(0));
      } catch (error) {
        world.broken(error);
      }
    }
  };
  // A slot whose claim was in flight at the signal is still run, and the period then counts from its start.
  // The longer period of an instance allows for that already.
  const lateMsMax = isForming ? 0 : claimWaitMs;
  timeline.add(graceMs * usPerMs, "world", () =>
    end(Math.min(lateMsMax, (process.application?.lastStartMs ?? sentMs) - sentMs)),
  );
}
