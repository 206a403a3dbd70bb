// The steps of founding a group. All founders must accept the proposal, and then the user's `mayFound` must
// allow it. The founding takes effect when the proposer has written its log. With a backup target, each
// founder first reads its own, and the proposer must win the claim. A group that begins from a backup is no
// founding of this kind.
import { assert, expected, messageOf, none, RaftError } from "@quorate/core";
import { allEnded, Scope } from "@quorate/runtime";
import type { Beginning } from "./backup/restorer.ts";
import type { Past } from "./rules/founding-warning.ts";
import { writeFounderLog } from "./logs.ts";
import type { Question } from "./messages.ts";
import type { InstanceParts } from "./parts.ts";
import { rightTo, waitForTarget } from "./rules/claim.ts";
import { isOrderedIn, type Loss, withCommand } from "./rules/loss.ts";
import { claimedOriginId, isClaimedAfter, newOriginId } from "./rules/origin.ts";
import { objectionTo, type Seeker } from "./rules/seeker.ts";
import type { ClaimHistory } from "./rules/claim-history.ts";
import { type Founding, membersIn, stallAdvice, type Wait, waitFor } from "./rules/view.ts";

/** How long the user's `mayFound` may take, and how often a waiting proposer polls, in milliseconds. */
const hookMs = 10_000;
const pollMs = 250;

/** Describes the instance for the rules that apply while it has no leader. */
export function lossOf<Query, Reply>(parts: InstanceParts<Query, Reply>): Loss {
  const { policy, backups, replicas } = parts;
  const target = backups?.watcher.view ?? { kind: "none" };
  const round = target.kind === "read" ? target.claim?.lease?.round : undefined;
  const mayPromise = round !== undefined && replicas.member?.lease.mayPromise(round) === true;
  return { policy, target, mayPromise, isLeaving: parts.isLeaving() };
}

/** Describes the instance for the rules that apply while it has no log. */
export function seekerOf<Query, Reply>(parts: InstanceParts<Query, Reply>): Seeker {
  const { folder, own } = parts;
  const accepted = folder.state.kind === "accepted" ? folder.state.founding : undefined;
  return { own: own.announcement, accepted, ...lossOf(parts) };
}

/** Returns what is wrong with the backup target in place of a wait for other instances, which it outlasts. */
export function explained<Query, Reply>(parts: InstanceParts<Query, Reply>, wait: Wait): Wait {
  const isForOthers =
    wait.cause === "too-few" ||
    wait.cause === "proposer" ||
    (wait.cause === "backup elsewhere" && parts.own.announcement.backup === "");
  const obstacle = isForOthers ? obstacleInTarget(parts) : undefined;
  // The group may be about to come in sight, and the target is then no cause for a warning.
  return obstacle === undefined
    ? wait
    : { ...obstacle, usualMs: obstacle.code === "unavailable" ? 5000 : 0 };
}

/** Returns the origin for a group that follows what the target has. That is `earlier`, if it still fits. */
export function originAfter<Query, Reply>(
  { options: { random, clock } }: InstanceParts<Query, Reply>,
  beginning: Beginning | undefined,
  earlier: string | undefined,
): string {
  const claim = beginning?.scan.claim;
  const holder = claim?.origin;
  if (holder === undefined) return earlier ?? newOriginId(random, clock.wall());
  // An earlier attempt may have left a claim, under which no leader has written.
  const isOwn = holder === earlier && claim?.lease?.round === none;
  const fits = earlier !== undefined && (isOwn || isClaimedAfter(earlier, holder));
  return fits ? earlier : claimedOriginId(random, clock.wall(), holder);
}

/**
 * Proposes a group of `founders`, or resumes the founding that this instance has already proposed. Returns
 * a wait if the founding is refused or delayed.
 */
export async function propose<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founders: Founding["founders"],
): Promise<Wait | undefined> {
  const { folder, prober, own, backups } = parts;
  const { accepted } = seekerOf(parts);
  await backups?.watcher.poll();
  if (!parts.isRunning()) return undefined;
  const beginning = backups?.watcher.beginning;
  const origin = originAfter(parts, beginning, accepted?.origin);
  // The next step restores the backup. And fewer instances may have met for one that is gone by now.
  const isObsolete =
    (accepted?.origin ?? origin) !== origin || founders.length < parts.policy.expect;
  if (beginning?.source !== undefined || (beginning !== undefined && isObsolete)) {
    // An interrupted restore keeps its origin, which `mayFound` may have stored.
    const isRestore = beginning.source !== undefined && founders.length === 1;
    if (accepted !== undefined && !isRestore) await folder.set({ kind: "empty" });
    parts.wake();
    return undefined;
  }
  const obstacle = obstacleInTarget(parts);
  if (obstacle !== undefined) return obstacle;
  const founding = accepted ?? { origin, founders };
  if (accepted === undefined) await folder.set({ kind: "accepted", token: own.token, founding });
  const refusal = await refusalOf(parts, founding);
  if (refusal !== undefined) {
    if (parts.isRunning()) await folder.set({ kind: "empty" });
    return waitFor("declined", 10_000, refusal);
  }
  const wait = await refusalOfHook(parts, origin);
  // A member of an existing group may have come in sight meanwhile. The next step deals with it.
  if (!parts.isRunning() || membersIn(prober.view()).length > 0) return undefined;
  return wait ?? claimAndBegin(parts, founding, beginning);
}

/** Asks the user's `mayFound` about the founding that the instance has accepted. A no ends that founding. */
export async function refusalOfHook<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  origin: string,
): Promise<Wait | undefined> {
  const verdict = await verdictOn(parts, origin);
  if (verdict === true) return undefined;
  if (verdict !== false) {
    return waitFor("hook", 0, `no group is founded until mayFound answers: ${verdict}`);
  }
  await parts.folder.set({ kind: "empty" });
  return waitFor("forbidden", 0, "mayFound does not allow a new group, and no other is in sight");
}

/** Binds the instance to `founding` durably, or returns its objection. */
export async function accept<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founding: Founding,
): Promise<string | undefined> {
  const { folder, prober, own, backups } = parts;
  if (folder.hasLog) return "it belongs to a group";
  // The proposer's target may be another, such as an empty directory in the place of a mount.
  await backups?.watcher.poll();
  if (!parts.isRunning()) return "it is shutting down";
  const objection =
    objectionTo(founding, seekerOf(parts), prober.view()) ??
    (backups?.watcher.watch?.origin === founding.origin
      ? undefined
      : obstacleInTarget(parts)?.reason);
  if (objection === undefined) await folder.set({ kind: "accepted", token: own.token, founding });
  return objection;
}

/** Writes the log of the founding that the instance has accepted, and starts its replica. */
export async function begin<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founding: Founding,
  past: Past = pastOf(parts),
  standing?: ClaimHistory,
): Promise<void> {
  const { options, folder, replicas, prober, notices, own } = parts;
  const id = founding.founders.findIndex(({ token }) => token === own.token) + 1;
  assert(id > 0, "an instance accepts only a founding that names it");
  const { origin } = founding;
  await folder.becomeMember(() =>
    writeFounderLog(options, id, founding).then(() => ({ id, origin, standing })),
  );
  await replicas.open(folder);
  notices.emit({ kind: "founded", origin, id }, { past });
  // The other founders wait for the proposer's new announcement, and may probe only rarely themselves.
  if (id === 1) prober.hurry();
}

/** What a founder other than the proposer tells about earlier groups. */
function pastOf<Query, Reply>({ policy }: InstanceParts<Query, Reply>): Past {
  if (policy.hasTarget) return "left-to-proposer";
  return policy.kind === "folders" ? "empty-directory" : "unknown";
}

/** Returns why the target, as it was last read, allows no empty group. */
function obstacleInTarget<Query, Reply>(parts: InstanceParts<Query, Reply>): Wait | undefined {
  const [{ own, policy, target }, view] = [seekerOf(parts), parts.prober.view()];
  if (target.kind === "failing") return waitForTarget(target.error);
  if (target.kind !== "read") return undefined;
  if (target.damage !== undefined) return waitForTarget(target.damage);
  const right =
    target.claim && rightTo(target.claim, { own, policy, isOrdered: isOrderedIn(own, view) }, view);
  return right?.kind === "wait" ? withCommand(right) : undefined;
}

/** Founds an empty group, provided that the target, if there is one, is still as it was at `beginning`. */
async function claimAndBegin<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  founding: Founding,
  beginning: Beginning | undefined,
): Promise<Wait | undefined> {
  const { backups } = parts;
  if (backups === undefined) return begin(parts, founding).then(() => undefined);
  assert(beginning !== undefined, "a target that has not been read is an obstacle");
  const { origin } = founding;
  const standing = await backups.restorer.claim(beginning, origin).catch(expected);
  if (standing instanceof RaftError) return parts.isRunning() ? waitForTarget(standing) : undefined;
  const { claim, claims } = beginning.scan;
  // An earlier attempt at this very founding may have left a claim.
  const isOwn = claim?.origin === origin && claim.replaced.length === 0;
  await begin(
    parts,
    founding,
    claims.length === 0 || isOwn ? "unused-target" : "used-target",
    standing,
  );
  return undefined;
}

/** Asks the other founders to accept `founding`. Returns the first refusal, or undefined if all accept. */
async function refusalOf<Query, Reply>(
  { options, prober, notices, own }: InstanceParts<Query, Reply>,
  founding: Founding,
): Promise<string | undefined> {
  const question: Question = { kind: "found", card: own.announcement, founding };
  const owing = new Set(founding.founders.slice(1));
  const scope = new Scope(options.clock);
  const refusals = Promise.all(
    Array.from(owing, async (founder) => {
      const { address } = founder;
      const answer = await prober.ask(address, question).catch(expected);
      owing.delete(founder);
      const refusal = answer instanceof RaftError ? answer : answer.refusal;
      return refusal && `${address} does not accept the founding of a group: ${refusal.reason}`;
    }),
  );
  void allEnded([refusals]).then(() => scope.stop());
  while (scope.isRunning) {
    const [slow] = owing;
    notices.onWait(slow && acceptanceOf(slow.address));
    await scope.sleep(pollMs);
  }
  return (await refusals).find((each) => each !== undefined);
}

function acceptanceOf(address: string): Wait {
  return waitFor(
    "founder",
    10_000,
    `this instance has proposed a group, and waits for ${address} to accept that. ${stallAdvice}`,
  );
}

/** Returns the answer of the user's `mayFound`, or a text that says why there is none. */
async function verdictOn<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  origin: string,
): Promise<boolean | string> {
  const { mayFound } = parts.settings;
  if (typeof mayFound === "boolean") return mayFound;
  const scope = new Scope(parts.options.clock);
  let verdict: boolean | string = `it has taken ${hookMs / 1000} s`;
  const ask = async (): Promise<void> => {
    try {
      const may: unknown = await mayFound(origin);
      verdict = typeof may === "boolean" ? may : "it must return true or false";
    } catch (error) {
      verdict = messageOf(error);
    }
    scope.stop();
  };
  void ask();
  for (let leftMs = hookMs; leftMs > 0 && scope.isRunning && parts.isRunning(); leftMs -= pollMs) {
    await scope.sleep(pollMs);
  }
  return verdict;
}
