import { WholeLivenessFailure } from "../checks/liveness.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { PlatformContext } from "./context.ts";

/** A process that has just been sent SIGTERM. */
interface StoppingProcess {
  readonly name: string;
  readonly life: { readonly isAlive: boolean };
  readonly application: { readonly lastStartMs: number } | undefined;
  end(how: "kill"): void;
}

/** Fails the run if `process` outlives its grace period, unless it `isExcused` then and is killed instead. */
export function beginGracePeriod(
  world: PlatformContext,
  process: StoppingProcess,
  isExcused: () => boolean,
): void {
  const { plan, conditions, timeline } = world;
  const runMs = Math.max(0, ...plan.jobs.map((job) => job.runMs));
  // An instance waits for up to 25 s for another to take over its vote.
  const graceMs =
    (plan.membership === "forming" ? 30_000 : 15_000) + runMs + 20 * conditions.callMs;
  const sentMs = conditions.now();
  const end = (lateMs: number): void => {
    if (!process.life.isAlive) return;
    if (isExcused()) process.end("kill");
    else if (lateMs > 0) timeline.add(Math.ceil(lateMs * usPerMs), "world", () => end(0));
    else {
      world.broken(new WholeLivenessFailure("not-stopped", `${process.name}, after ${graceMs} ms`));
    }
  };
  // A slot whose claim was in flight at the signal is still run, and the period then counts from its start.
  timeline.add(graceMs * usPerMs, "world", () =>
    end((process.application?.lastStartMs ?? sentMs) - sentMs),
  );
}
