// This file has both sides of the question `join`, by which an instance becomes a member or finds out
// whether it still is one.
import { expected, type NodeId, none, RaftError } from "@quorate/core";
import { writeJoinerLog } from "./logs.ts";
import type { Member } from "./member.ts";
import type { Answer, Question } from "./messages.ts";
import { formatsOf } from "./options.ts";
import type { InstanceParts } from "./parts.ts";
import { givesWay, mayGiveUpFor, staysApart } from "./rules/claim-history.ts";
import {
  isOneGroup,
  type Join,
  type InstanceMembership,
  pausedGroup,
  twinsIn,
  type Wait,
  waitFor,
} from "./rules/view.ts";

/**
 * Asks a leader for an id, waiting up to `timeoutMs`. If the id is new, the instance gives up any log that
 * it has, and starts a replica under that id. Returns a wait if the leader refuses or cannot reach it.
 */
export async function join<Query, Reply>(
  parts: InstanceParts<Query, Reply>,
  step: Join,
  timeoutMs: number,
): Promise<Wait | undefined> {
  const { options, folder, replicas, prober, own } = parts;
  const { address, origin, mayBeCopy } = step;
  const { announcement } = own;
  const answer = await prober
    .ask(address, { kind: "join", card: announcement, origin, mayBeCopy }, timeoutMs)
    .catch(expected);
  if (answer instanceof RaftError) {
    // A leader that is still a fixed member answers no question, and its members keep their ids.
    const isReturning = announcement.member !== undefined && replicas.member === undefined;
    const isFixed = answer.code === "wrong_identity" && origin === announcement.member?.origin;
    return isReturning && isFixed ? undefined : refused(address, answer);
  }
  prober.receive(answer.card);
  const {
    id,
    card: { member: leader },
  } = answer;
  if (id === undefined || leader === undefined) return refused(address, answer.refusal);
  const old = announcement.member;
  if (old !== undefined && isOneGroup(old.origin, leader.origin) && id === old.id) {
    if (replicas.member === undefined) return undefined;
    replicas.member.network.seenAt(leader.id, answer.card.address);
    return waitFor(
      "unlinked",
      10_000,
      `the leader at ${address} answers, but cannot reach ${announcement.address}`,
    );
  }
  if (!parts.isRunning()) return undefined;
  // The membership is read again, since the log may have received entries during the question.
  if (old !== undefined) {
    const member = own.announcement.member ?? old;
    if (member.origin !== leader.origin) {
      // If the instance's own group has a leader again and prevails, the other group is about to join it.
      if (replicas.member?.isInTouch === true && !givesWay(member, leader)) return undefined;
      if (member.last.index !== none && staysApart(member, leader)) {
        return refused(address, {
          code: "unavailable",
          reason: "that group does not follow its own",
        });
      }
      if (!mayGiveUpFor(member, leader)) return pausedGroup(step);
    }
    const hasTwin = twinsIn(prober.view(), { ...announcement, member }).length > 0;
    // A log without an origin may be that of another group, and one whose id another instance also uses may be
    // the original.
    const isRemoved = old.origin === leader.origin && !hasTwin;
    await giveUp(parts, member, leader.origin, isRemoved ? "removed" : "yielded");
  }
  const owner = { id, origin: leader.origin, standing: leader.standing };
  await folder.becomeMember(() => writeJoinerLog(options, id, owner.origin).then(() => owner));
  const member = await replicas.open(folder);
  member.onAdmitted(leader.id, answer.card.address);
  return undefined;
}

/** Answers the question `join` with the asker's id in this instance's group, or with a refusal. */
export async function admit<Query, Reply>(
  { options, replicas }: InstanceParts<Query, Reply>,
  { card: announcement, origin: wanted, mayBeCopy = false }: Question & { readonly kind: "join" },
): Promise<NodeId | RaftError> {
  const { member } = replicas;
  const origin = member?.network.origin ?? "";
  // The address may have passed to another group since the asker chose it.
  if (member === undefined || origin === "" || !isOneGroup(origin, wanted)) return elsewhere();
  const { used } = formatsOf(options);
  if (announcement.format < used) {
    const reason = `the group uses format ${used}, and this version reads only ${announcement.format}`;
    return new RaftError("unsupported_version", `${reason}: deploy a newer one`);
  }
  const asker = announcement.member;
  const claimed = asker && isOneGroup(asker.origin, origin) ? asker.id : undefined;
  const isUnopened = claimed !== undefined && asker?.confState === undefined;
  const needsNewId = isUnopened && (await isDispensable(member, claimed, mayBeCopy));
  const id = await member.admit(announcement.address, needsNewId ? undefined : claimed);
  // The announcement in the answer must be that of the group which gave out the id.
  return member === replicas.member ? id : elsewhere();
}

/**
 * Whether an asker that has yet to open the log of the member `id` is to join anew instead. A log that may be
 * from an old clone of the data directory would break that member's promises, so it is used only if the group
 * has no majority without it. And the directory is certainly a clone if the member goes on answering.
 */
async function isDispensable<Query, Reply>(
  leader: Member<Query, Reply>,
  id: NodeId,
  mayBeCopy: boolean,
): Promise<boolean> {
  if (await leader.keepsHearing(id)) return true;
  if (!mayBeCopy || !leader.hearsMajority) return false;
  leader.network.noteEnded(id);
  return true;
}

/** Closes the replica, if there is one, and sets the log aside in favour of the group `other`. */
export async function giveUp<Query, Reply>(
  { folder, replicas, notices, own, backups }: InstanceParts<Query, Reply>,
  { origin, id, last }: InstanceMembership,
  other: string,
  reason: "removed" | "yielded",
): Promise<void> {
  if (replicas.member !== undefined && other !== origin) {
    replicas.member.gate.onMoving();
    // If the member went on voting, its group might still serve, and the other give way to it.
    replicas.member.end();
    await backups?.putAside(replicas.member);
  }
  notices.emit(
    reason === "removed" ? { kind: reason, origin, id } : { kind: reason, origin, id, other },
  );
  if (replicas.member !== undefined) await replicas.replace();
  own.renew();
  await (last.index === none ? folder.set({ kind: "empty" }) : folder.retire(reason));
}

function elsewhere(): RaftError {
  return new RaftError("unavailable", "it does not belong to that group");
}

function refused(address: string, refusal: Answer["refusal"]): Wait {
  const { code = "unavailable", reason = "it gave no id" } = refusal ?? {};
  const isLasting = code === "quota_exceeded" || code === "unsupported_version";
  return {
    kind: "wait",
    cause: isLasting ? code : "join",
    code: isLasting || code === "invalid_options" ? code : "unavailable",
    reason: `this instance cannot join the group at ${address}: ${reason}`,
    usualMs: isLasting ? 0 : 10_000,
  };
}
