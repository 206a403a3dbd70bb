// How a service comes back after it has lost its majority: by itself, or by one command of its operator.
import { assert, RaftError } from "@quorate/core";
import { waitWithin } from "../../../../src/engine/patience.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { hasArbiter } from "../plan.ts";
import { outcomeOf } from "../../../../src/whole/store/clients/client.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";

/** How long the instances take to notice that their leader is gone, in milliseconds. */
const noticeMs = 15_000;

/**
 * L12: waits until all instances serve again. `mayTakeOver` says whether the rules for taking over apply to
 * the instances that are left. Only where nothing promises a recovery, the operator gives the command.
 */
export async function recover(platform: Platform, mayTakeOver = true): Promise<void> {
  const { plan, draw } = platform;
  const serves = (): boolean => platform.running.some(isServing);
  await platform.pass(noticeMs);
  if (!mayTakeOver || !(hasArbiter(plan) || plan.options.onLoss === "continue")) {
    await passUntil(platform, draw.pick([30_000, 90_000]), serves);
    if (!serves()) await giveOrder(platform, draw.pick(platform.running));
  }
  await untilServing(platform, 120_000);
}

/** Demands that all instances serve within `ms`. */
export async function untilServing(platform: Platform, ms: number): Promise<void> {
  await waitWithin(
    () => passUntil(platform, ms, () => platform.running.every(isServing)),
    () => {
      const waits = platform.running.map(
        ({ name, forming }) => `${name}: ${forming?.waitsFor ?? ""}`,
      );
      return new WholeLivenessFailure("not-recovered", waits.join("\n"));
    },
  );
}

/** Runs `quorate continue` in `process`, which must have asked for that, and must then serve. */
export async function giveOrder(platform: Platform, process: AppProcess): Promise<void> {
  const { name, instance, life, warnings } = process;
  assert(instance !== undefined, "the group forms itself");
  const { action, summary } = instance.planContinuation();
  platform.tell(() => `${name} is ordered to continue: ${action}: ${summary}`);
  if (action === "none") return;
  if (!warnings.some(({ reason }) => reason.includes("quorate continue"))) {
    throw new WholeLivenessFailure("not-reported", `${name} waits, and does not name the command`);
  }
  platform.count("ordered");
  platform.rivals.ordered();
  platform.origins.mayBeContinued ||= action === "continue";
  const reached = new Promise<void>((resolve) => platform.timeline.reach(life, "call", resolve));
  const outcome = await platform.done(outcomeOf(reached.then(() => instance.continue())));
  if (outcome instanceof RaftError) {
    throw new WholeLivenessFailure(
      "not-recovered",
      `${name} refuses the order: ${outcome.message}`,
    );
  }
}

/** Whether an instance is ready, and in touch with a group that serves. */
export function isServing({ isReady, forming }: AppProcess): boolean {
  return isReady && forming?.phase === "joined";
}

/** Like `pass`, for a condition that is too costly to be tested after every event. */
export async function passUntil(
  platform: Platform,
  ms: number,
  isDone: () => boolean,
): Promise<boolean> {
  for (const endMs = platform.now() + ms; !isDone() && platform.now() < endMs;) {
    await platform.pass(250);
  }
  return isDone();
}
