// Carries out the step by which an instance begins a new group from its own log, or from a backup. The new
// log becomes valid only once the claim is won. See docs/internals/forming.md.
import { assert, expected, RaftError } from "@quorate/core";
import type { Beginning, Restorer } from "./backup/restorer.ts";
import { originAfter, refusalOfHook } from "./founding.ts";
import { giveUp } from "./joining.ts";
import { writeContinuedLog, writeRestoredLog } from "./logs.ts";
import type { NextGroup } from "./messages.ts";
import type { InstanceParts } from "./parts.ts";
import { waitForTarget } from "./rules/claim.ts";
import { isOrderedIn, type TakeOver } from "./rules/loss.ts";
import { claimHistoryAfterOrder } from "./rules/claim-history.ts";
import { membersIn, type Wait, waitFor } from "./rules/view.ts";

/** How the group `origin` uses the backup target in order to begin. */
interface TargetUse {
  readonly restorer: Restorer;
  readonly beginning: Beginning;
  readonly origin: string;
}

/** What is known of a log from a pool unless this instance has just chosen it, as after a crash. */
const uncompared = { doubt: "it has not compared its log with those in the other folders" };

/**
 * Begins the new group, or returns a wait if the target or `mayFound` refuses. Call this in the iteration of
 * the event loop in which `step` was decided, since it takes the claim that the rules have seen.
 */
export async function takeOver<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  step: TakeOver,
): Promise<Wait | undefined> {
  const { backups, folder } = parts;
  if (step.claim === "none") return continueLog(parts, step, undefined);
  const beginning = backups?.watcher.beginning;
  assert(backups !== undefined && beginning !== undefined, "the rules have seen the target");
  const accepted = folder.state.kind === "accepted" ? folder.state.founding : undefined;
  // Two instances must never try with one origin, or the loser would take the winner's claim for its own.
  const earlier = accepted?.founders.length === 1 ? accepted.origin : undefined;
  const use = {
    restorer: backups.restorer,
    beginning,
    origin: originAfter(parts, beginning, earlier),
  };
  const work = step.from === "log" ? claimAndContinue(parts, step, use) : restore(parts, use);
  const result = await work.catch(expected);
  // What the target has shown is out of date, unless the attempt has failed without changing anything.
  if (result === undefined) backups.watcher.forget();
  if (!(result instanceof RaftError)) return result;
  if (!parts.isRunning()) return undefined;
  if (result.code !== "unavailable" && result.code !== "busy") throw result;
  const effect = step.from === "log" ? "the group is not continued" : "the backup is not restored";
  return waitForTarget(result, effect);
}

/**
 * Starts a replica from the log in the folder, or from a continuation of the log that was set aside.
 * `choice` is what the pool has said of the log, if there is a pool.
 */
export async function resume<Query, Reply>(
  { options, folder, replicas, notices }: InstanceParts<Query, Reply>,
  loss: { isProven?: boolean; outOfTouchMs?: number | undefined } = {},
  { doubt }: { readonly doubt: string | undefined } = uncompared,
): Promise<void> {
  const { state } = folder;
  if (state.kind === "member") {
    await replicas.open(folder);
    return;
  }
  assert(state.kind === "continuing", "only a folder with a log is resumed");
  const next = {
    wallMs: options.clock.wall(),
    address: options.endpoint.address,
    claimed: state.origin,
    isLossless: doubt === undefined,
  };
  const { id, origin, parent } = await folder.becomeMember(async () => ({
    standing: state.standing,
    ...(await writeContinuedLog(options, folder.abandoned, next)),
  }));
  await replicas.open(folder);
  notices.emit(
    { kind: "continued", origin, id, other: parent, ...loss },
    options.pool && { isHarmless: doubt === undefined, doubt },
  );
}

async function claimAndContinue<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  step: TakeOver,
  { restorer, beginning, origin }: TargetUse,
): Promise<undefined> {
  const { member } = parts.replicas;
  assert(member !== undefined, "only a member continues its log");
  const source = { origin: member.network.origin, index: member.replica.status().commitIndex };
  const result = await restorer.claim(beginning, origin, source).catch(expected);
  if (!(result instanceof RaftError)) return continueLog(parts, step, { origin, standing: result });
  if (step.claim === "needed" || result.code !== "unavailable") throw result;
  return continueLog(parts, step, undefined);
}

/** `claimed` is the group for which the instance has won a claim, if it has. */
async function continueLog<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  { isProven }: TakeOver,
  claimed: NextGroup | undefined,
): Promise<undefined> {
  const { replicas, folder, own, prober } = parts;
  const outOfTouchMs = replicas.member?.outOfTouchMs;
  const next = claimed ?? {
    standing: replicas.member && claimHistoryAfterOrder(replicas.member.membership),
  };
  replicas.member?.gate.onMoving();
  await replicas.replace();
  own.renew();
  await folder.retire("continued", next);
  await resume(parts, { isProven: isProven && claimed !== undefined, outOfTouchMs });
  prober.hurry();
  return undefined;
}

async function restore<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  { restorer, beginning, origin }: TargetUse,
): Promise<Wait | undefined> {
  const { options, folder, replicas, prober, notices, own } = parts;
  const { source } = beginning;
  assert(source !== undefined, "the rules have seen a backup");
  const { name, ageMs } = source;
  const { member, token, address } = own.announcement;
  if (member === undefined && !isOrderedIn(own.announcement, prober.view())) {
    // A `mayFound` that has stored the origin must be asked about the same one after a crash.
    await folder.set({
      kind: "accepted",
      token,
      founding: { origin, founders: [{ token, address }] },
    });
    const refusal = await refusalOfHook(parts, origin);
    if (refusal !== undefined) return refusal;
  }
  notices.onWait(waitFor("restoring", 60_000, `this instance is reading the backup ${name}`));
  let standing: NextGroup["standing"];
  if (member !== undefined) {
    // The older log is given up only for a backup that is sound, and for a claim that is won.
    await restorer.verify(source);
    standing = await restorer.claim(beginning, origin);
    await giveUp(parts, member, origin, "yielded");
  }
  const { id } = await folder.becomeMember(async () => {
    const copying = restorer.read(source, (backup) =>
      writeRestoredLog(options, backup, { origin, address }),
    );
    const written = await copying.catch((error: unknown) => {
      if (member !== undefined) restorer.giveUp(beginning, origin);
      throw error;
    });
    if (member !== undefined) return { standing, ...written };
    if (membersIn(prober.view()).length > 0) {
      throw new RaftError("busy", "an instance with a log has come in sight");
    }
    return { standing: await restorer.claim(beginning, origin), ...written };
  });
  await replicas.open(folder);
  notices.emit({ kind: "founded", origin, id, backup: { name, ageMs } });
  prober.hurry();
  return undefined;
}
