import type { RateLimit, Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import type { Draw } from "../../../engine/draw.ts";
import type { ToleranceChecker } from "../checkers/tolerance.ts";
import type { Visitors } from "../checkers/visitors.ts";
import { outcomeOf } from "./client.ts";

// The bound of a tolerance is not checked while clocks are wrong, or just after an instance has joined
// another group.

/** A process that limits the requests of visitors. */
interface Server {
  readonly store: Store;
  readonly draw: Draw;
  /** Once this is false, the process makes no more calls, and its answers are not checked. */
  isServing(): boolean;
  /** Whether a clock has been too wrong in the last `ms` for any promise about time. */
  hadWrongTime?(ms: number): boolean;
  sleep(ms: number): Promise<void>;
  count(kind: "store-limit-exceeded"): void;
}

/**
 * Sends requests to `server` for as long as it serves. A new visitor makes one request of every process,
 * and floods them in later rounds. So most processes still know a low count when the window is full,
 * which is the worst case for the bound.
 */
export async function visit(visitors: Visitors, server: Server): Promise<void> {
  const { draw } = server;
  const { roundMs } = visitors.plan;
  while (server.isServing()) {
    const round = Math.floor(visitors.nowMs / roundMs);
    const flooded = [1, ...(draw.chance(500) ? [draw.between(2, 8)] : [])];
    await Promise.all([
      request(server, visitors.checkerOf(round), 1),
      ...flooded.map((age) => flood(server, visitors.checkerOf(round - age))),
    ]);
    // Some processes begin a round together, and a few rest for long enough to give up their share.
    const lateMs = draw.chance(40) ? 5 * roundMs : draw.pick([0, draw.below(roundMs)]);
    await server.sleep(roundMs - (visitors.nowMs % roundMs) + lateMs);
  }
}

/** Makes a burst of requests, up to the first refusal. A few are refunded, and a few windows reset. */
async function flood(server: Server, checker: ToleranceChecker): Promise<void> {
  const { store, draw } = server;
  const { key, limit, tolerance } = checker.options;
  // A few calls of this cost use up a share.
  const unit = Math.ceil((limit * tolerance) / 18);
  // A call for all that remains is exact, and tells its process the count. So only some floods make one.
  const fills = draw.chance(350);
  for (let cost = unit, left = 16; left > 0; left--) {
    const told = await request(server, checker, cost);
    if (told === undefined) return;
    if (!told.allowed) {
      if (draw.chance(50)) await outcomeOf(store.delete(key));
      return;
    }
    if (draw.chance(15)) await outcomeOf(store.increment(key, -cost));
    cost = fills ? Math.max(1, told.remaining) : draw.pick([unit, unit, 2 * unit]);
    await server.sleep(1);
  }
}

/** Resolves with undefined if the call fails, or the process no longer serves. */
async function request(
  server: Server,
  checker: ToleranceChecker,
  cost: number,
): Promise<RateLimit | undefined> {
  if (!server.isServing()) return undefined;
  const { key, ...options } = checker.options;
  const timeoutMs = server.draw.pick([undefined, 500]);
  const answered = checker.called(cost);
  const told = await outcomeOf(server.store.rateLimit(key, { cost, timeoutMs, ...options }));
  if (!server.isServing()) return undefined;
  const { peak } = checker;
  answered(told, server.hadWrongTime?.(options.windowMs));
  if (checker.peak > Math.max(peak, options.limit)) server.count("store-limit-exceeded");
  return told instanceof RaftError ? undefined : told;
}
