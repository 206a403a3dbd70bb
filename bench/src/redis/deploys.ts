import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { callAtRate, type Pacing } from "../calling.ts";
import { type Fleet, rolesIn } from "../forming/fleet.ts";
import { log } from "../progress.ts";
import type { Audience } from "./audience.ts";
import { summarize, summaryOf } from "./loads.ts";
import { lightRate, visitorsOf } from "./request-turns.ts";
import type { Instance } from "./systems.ts";

/** Ends a load, waits for the requests that are under way, and resolves with the times of all answers. */
type Drain = () => Promise<number[]>;

/**
 * Replaces each instance three times, one every `pauseMs` or so, while the tolerant limiter of each gets a
 * third of the `lightRate`. Resolves with the number of requests that have failed.
 */
export async function deployThrice(
  fleet: Fleet,
  audience: Audience,
  pauseMs: number,
  isAdaptive: boolean,
): Promise<number> {
  const answer = await summarize(async (onFailure) => {
    const drains = new Map<Instance, Drain>();
    const loadNewInstances = async (): Promise<void> => {
      const perSecond = (await lightRate(isAdaptive)) / 3;
      for (const instance of fleet.running.filter((each) => !drains.has(each))) {
        drains.set(instance, await startLoad(instance, audience, { perSecond, onFailure }));
      }
      await delay(pauseMs);
    };
    const drainAll = () => Promise.all([...drains.values()].map((drain) => drain()));
    try {
      await loadNewInstances();
      for (let deploy = 0; deploy < 3; deploy++) {
        for (const old of fleet.running) {
          await fleet.start(1);
          await loadNewInstances();
          await drains.get(old)?.();
          await fleet.stop(old, "SIGTERM");
          assert(
            (await old.child.exited).status === 0,
            "the server's own handler ends the process",
          );
        }
      }
    } finally {
      await drainAll();
    }
    return (await drainAll()).flat();
  });
  await rolesIn(fleet);
  const { count, failedCount } = summaryOf(answer);
  log(`${count} requests were answered during the deploys`);
  return failedCount;
}

async function startLoad(
  instance: Instance,
  audience: Audience,
  pacing: Omit<Pacing, "isOver">,
): Promise<Drain> {
  const visitors = await visitorsOf([instance], "tolerant");
  let isOver = false;
  const visit = () => visitors.visit(audience.nextPath());
  const load = callAtRate(visit, { isOver: () => isOver, ...pacing });
  return async () => {
    isOver = true;
    const times = await load;
    visitors.close();
    return times;
  };
}
