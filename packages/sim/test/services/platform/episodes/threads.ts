// Episodes for members that have threads of their own. They do nothing to other members.
//
// In three plans of four, each member runs on a simulated thread, and the application calls it through the
// real link. Some processes answer SIGTERM with `process.exit()`. A blocked application must cause no
// election. An exit must not cost the group its majority, and must pass on the locks of its process at once.
import { missBound } from "../../../../src/engine/patience.ts";
import { Violation } from "../../../../src/checking/checker.ts";
import { WholeLivenessFailure } from "../../../../src/whole/checks/liveness.ts";
import { periodOf } from "../plan.ts";
import { recoveryMs } from "../checkers/conditions.ts";
import type { Platform } from "../platform.ts";
import type { AppProcess } from "../process.ts";
import { replace, victimOf } from "./steps.ts";

/** A stall of a member's thread that is longer counts as an outage, in milliseconds. */
const ordinaryStallMsMax = 300;

/** Runs `episode`, which blocks only applications. Members with threads must go on without an election. */
export async function demandNoElection(
  platform: Platform,
  episode: () => Promise<void>,
): Promise<void> {
  const { conditions, plan } = platform;
  const fromMs = platform.now();
  await episode();
  if (!plan.hasThread || conditions.electionMs <= fromMs) return;
  if (conditions.hadOutage(fromMs - recoveryMs)) return;
  const what = `a member calls for an election at ${conditions.electionMs} ms, while applications are blocked`;
  missBound(() => new WholeLivenessFailure("needless-election", what));
}

/** Blocks the application of `victim` for `ms`. Its leases are then like those of a dead process. */
export function hang({ conditions }: Platform, victim: AppProcess, ms: number): void {
  const fromMs = conditions.now();
  conditions.deaths.push({ process: victim.name, atMs: fromMs, provenMs: Infinity, isHang: true });
  victim.hang = { fromMs, untilMs: fromMs + ms };
  victim.block(ms);
}

/** Blocks the thread of one application, perhaps for longer than its leases last. */
export async function hangApplication(platform: Platform): Promise<void> {
  const { conditions, draw, plan, running } = platform;
  if (!plan.hasThread) return;
  const victim = memberOf(platform);
  const ms = draw.pick([3000, 15_000, 40_000]);
  const held = victim.application?.holdsAny === true;
  // Nobody else can run the jobs of the only application.
  const end = running.length === 1 ? conditions.beginOutage() : undefined;
  await demandNoElection(platform, async () => {
    hang(platform, victim, ms);
    await platform.pass(ms - 1);
  });
  const isTaken = running.some((other) => other !== victim && other.application?.holdsAny === true);
  if (held && isTaken && victim.application?.holdsAny === false) {
    platform.count("lock-taken-from-hung");
  }
  await platform.pass(1);
  end?.(true);
}

/** For how long an exiting application asks a member that is silent, in milliseconds. */
const silenceMs = 10_000;

/**
 * Stalls the thread of one member, perhaps for so long that its application gives up its calls. An
 * application that exits meanwhile must not wait for the end of a long stall.
 */
export async function stallMember(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  if (!plan.hasThread) return;
  const victim = memberOf(platform);
  const ms = draw.pick([ordinaryStallMsMax, 3000, 14_000, 30_000]);
  if (ms > ordinaryStallMsMax) victim.freeze(ms);
  else victim.stall(ms);
  const exits = ms > recoveryMs && draw.chance(400);
  await platform.pass(exits ? draw.below(3000) : ms);
  if (!exits) return;
  victim.throwUncaught();
  await platform.demand(
    "not-stopped",
    silenceMs + recoveryMs + platform.taskBlockMs,
    () => !victim.life.isAlive,
  );
  await platform.ready([platform.restart(victim)]);
}

/** The thread of one member dies. Its application must be told, and must give up all that it holds. */
export async function killThread(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  if (!plan.hasThread) return;
  const victim = memberOf(platform);
  const { application, loops, name, warnings } = victim;
  victim.killThread();
  await platform.pass(2);
  await platform.demand("not-reported", recoveryMs, () => !loops.application.life.isPaused);
  await platform.pass(1);
  if (!warnings.some(({ code }) => code === "stopped")) {
    throw new WholeLivenessFailure("not-reported", `${name} is not told that its thread has died`);
  }
  // The application has released its directory, whose next owner takes over its locks at once.
  if (application?.reliesOnLease === true) {
    throw new Violation("I22", `${name} relies on a lease, although its thread has died`);
  }
  await platform.pass(draw.pick([1, 2000, 15_000]));
  if (draw.chance(500)) victim.throwUncaught();
  else victim.end("kill");
  await platform.demand("not-stopped", recoveryMs, () => !victim.life.isAlive);
  await platform.ready([platform.restart(victim)]);
}

/** Applications throw uncaught exceptions, if possible between the claim of a slot and its start. */
export async function exitAtClaims(platform: Platform): Promise<void> {
  const { draw, plan } = platform;
  for (let count = plan.hasThread ? draw.between(1, 3) : 0; count > 0; count--) {
    const stage = draw.pick(["applied", "sent"] as const);
    const victim = (await nextClaimant(platform, stage)) ?? memberOf(platform);
    const isAlone = platform.members.length === 1;
    victim.throwUncaught();
    await platform.stop([victim]);
    await platform.pass(draw.between(1, 2000));
    await platform.ready([isAlone ? platform.restart(victim) : replace(platform, victim)]);
    await platform.heal();
  }
}

/** Waits for a member whose claim of a slot has just reached `stage`. Undefined if there is none. */
export async function nextClaimant(
  platform: Platform,
  stage: "sent" | "applied",
): Promise<AppProcess | undefined> {
  const { checkers, plan, members } = platform;
  if (plan.jobs.length === 0) return undefined;
  const periodMs = Math.min(...plan.jobs.map((job) => periodOf(job, platform.version)));
  const jobs = [...checkers.jobs.values()];
  const applied = (): AppProcess | undefined =>
    members.find(({ name }) => jobs.some((job) => job.unstartedClaimant === name));
  const sent = (): AppProcess | undefined =>
    members.find(({ claimedMs }) => claimedMs === platform.now());
  const claimant = stage === "applied" ? applied : sent;
  await platform.pass(2 * periodMs, () => claimant() !== undefined);
  return claimant();
}

/** Chooses a member, and prefers those that lead the group or the application. */
function memberOf(platform: Platform): AppProcess {
  const victim = victimOf(platform);
  return victim.isMember ? victim : platform.leader;
}
