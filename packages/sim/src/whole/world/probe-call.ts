import { type App, callOf } from "../apps/app.ts";
import type { AppCall } from "../apps/call.ts";

/** The client that makes the calls which prove that a group is alive. */
export const probeClient = 0;

/** The first number of these calls. */
const probeNumber = 1_000_000;

/** What determines the call that a number stands for. */
interface Probed<Query, Answer> {
  readonly app: App<Query, Answer>;
  readonly seed: number;
}

/** The number of a call that writes, or that reads the latest state; undefined if clients never do that. */
export function probeNumberOf<Query, Answer>(
  probed: Probed<Query, Answer>,
  isWrite: boolean,
): number | undefined {
  return probeNumberWhere(probed, (call) =>
    isWrite ? call.kind === "write" : call.kind === "read" && call.consistency !== "local",
  );
}

/** The number of a call that `fits`; undefined if clients make no such call. */
export function probeNumberWhere<Query, Answer>(
  { app, seed }: Probed<Query, Answer>,
  fits: (call: AppCall<Query>) => boolean,
): number | undefined {
  for (let number = probeNumber; number < probeNumber + 200; number++) {
    if (fits(callOf(app, seed, number))) return number;
  }
  return undefined;
}
