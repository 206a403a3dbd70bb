import { setTimeout as delay } from "node:timers/promises";
import { assert } from "@quorate/core";
import { callAtRate } from "../calling.ts";
import { type Fleet, rolesIn } from "../forming/fleet.ts";
import type { Audience } from "./audience.ts";
import { summarize, summaryOf } from "./loads.ts";
import { visitorsOf } from "./request-turns.ts";
import type { Instance } from "./systems.ts";

/**
 * Replaces each instance three times, one every `pauseMs` or so, while the tolerant limiter of each gets 300
 * requests a second. Resolves with the number of requests that have failed.
 */
export async function deployThrice(
  fleet: Fleet,
  audience: Audience,
  pauseMs: number,
): Promise<number> {
  const answer = await summarize(async (onFailure) => {
    const drains = new Map<Instance, () => Promise<void>>();
    const loadNewInstances = async (): Promise<void> => {
      for (const instance of fleet.running.filter((each) => !drains.has(each))) {
        drains.set(instance, await startLoad(instance, audience, onFailure));
      }
      await delay(pauseMs);
    };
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
      await Promise.all([...drains.values()].map((drain) => drain()));
    }
    return [];
  });
  await rolesIn(fleet);
  return summaryOf(answer).failedCount;
}

/** Resolves with a function that ends the load, and waits for the requests that are under way. */
async function startLoad(
  instance: Instance,
  audience: Audience,
  onFailure: (error: unknown) => void,
): Promise<() => Promise<void>> {
  const visitors = await visitorsOf([instance], "tolerant");
  let isOver = false;
  const pacing = { perSecond: 300, isOver: () => isOver, onFailure };
  const load = callAtRate(() => visitors.visit(audience.nextPath()), pacing);
  return async () => {
    isOver = true;
    await load;
    visitors.close();
  };
}
