// A directory is evidence of a membership, and no proof: the group may have gone on without it, and it may be
// a clone of another. So an instance that starts with a log (a *returner*) asks the others before it opens it.
//
// `instance.state` records the names and the address under which the log was last used. By what it
// finds, the instance does this:
//
// - The directory has the names of another service: it fails with `wrong_identity`.
// - A leader's group prevails over its own, or has continued its own: it joins that group.
// - Its group has a leader, and the directory has moved: it gets a new id if the member with its id
//   still answers, or if the group has a majority without it and `dataDirLasts` is off.
// - Its group has a leader, the directory has not moved, and `dataDirLasts` is off: it asks once, for
//   up to a second, and joins anew if its member was removed or has acknowledged more than the log has.
// - Another instance has its id, and nobody leads: the one whose directory has not moved opens its log,
//   or else the one that started first. If both have opened theirs, the other sets its log aside.
// - The directory has moved, and a younger group runs: it joins that group, unless a member of its own
//   that has not moved is in sight. With `dataDirLasts`, it waits for any other member instead.
// - The directory has moved, and nobody is in sight: it waits as before a founding, and for up to 30 s
//   until discovery names it.
// - Otherwise it opens the log, after at most a second.
//
// Nothing in a log shows that there was a later one. So an old clone of a dead member's directory goes
// unnoticed with `dataDirLasts`, or if the group has no leader without it. At the member's own address,
// it also does if the leader was elected after the member died, or is not found within a second.
import { shortOrigin } from "@quorate/runtime";
import { times } from "./limits.ts";
import { isOrderedIn, withCommand } from "./loss.ts";
import { givesWay, hasContinued, mayGiveUpFor, staysApart } from "./claim-history.ts";
import {
  isOneGroup,
  type Join,
  joinsIn,
  type MemberAnnouncement,
  membersIn,
  outranks,
  pausedGroup,
  twinsIn,
  unseenIn,
  type View,
  type Wait,
  waitFor,
} from "./view.ts";

/** An instance that has started with a log, and has yet to open it. */
export interface Returner {
  readonly own: MemberAnnouncement;
  readonly waitedMs: number;
  /** Whether the directory was last used at another address, as a clone would have been. */
  readonly hasMoved: boolean;
  /** Whether no leader need be asked any more about the id in the log. */
  readonly isConfirmed: boolean;
  /** Whether the directory is said to outlast its process. */
  readonly lasts: boolean;
}

/** What an instance does with a log that it has yet to open. With `stay`, it opens that. */
export type ReturnerStep = Wait | Join | { readonly kind: "stay" };

const stay = { kind: "stay" } as const;
const copyRemedy =
  "If the directory was copied, as into an image, start this instance with an empty one, and add the " +
  "directory to .dockerignore";

/**
 * Decides the next step of a returner. It must not revive a group that was continued without it, run under
 * an id that another instance has, or lead a group of its own beside one that is running.
 */
export function stepOfReturner(returner: Returner, view: View): ReturnerStep {
  const { own, hasMoved, isConfirmed, lasts } = returner;
  const { origin, id } = own.member;
  const joins = joinsIn(view);
  const same = joins.find((join) => isOneGroup(join.origin, origin));
  const twin = twinsIn(view, own).find(
    (other) => other.member.confState !== undefined || outranks(other, own),
  );
  if (same !== undefined) {
    const mustAsk = twin !== undefined || (hasMoved && !isConfirmed);
    if (mustAsk) return { ...same, mayBeCopy: hasMoved && !lasts };
    return lasts || isConfirmed ? stay : stepOfUnmoved(returner, same, view);
  }
  const successor = joins.find(
    (join) =>
      hasContinued(join, own.member) ||
      (givesWay(own.member, join) && mayGiveUpFor(own.member, join)),
  );
  if (successor !== undefined) return whenServing(own, successor);
  // Beside a running group, a directory that has moved proves nothing, since it may be a clone too.
  const vouches = ({
    member,
    hasMoved: hasMovedToo = member.confState === undefined,
  }: MemberAnnouncement): boolean => lasts || joins.length === 0 || !hasMovedToo;
  const seesOwnGroup = membersIn(view).some(
    (other) => isOneGroup(other.member.origin, origin) && other.member.id !== id && vouches(other),
  );
  const step = hasMoved && !seesOwnGroup ? stepOfLoner(returner, view) : undefined;
  if (step !== undefined) return step;
  if (twin !== undefined) {
    const reason = `${twin.address} has a copy of this data directory, and their group has no leader`;
    return waitFor("twin", 5000, `${reason}. ${copyRemedy}`);
  }
  // After a failure of discovery, there may be nobody to ask yet.
  const isHeard =
    view.undiscovered === undefined && view.probes.every(({ kind }) => kind !== "silent");
  return isHeard || returner.waitedMs >= times.returning ? stay : asking();
}

/**
 * An old clone of a directory may start at the very address of its original, and only the leader knows how far
 * that had got. A leader that does not answer is not waited for, since the next election may need this log.
 */
function stepOfUnmoved({ waitedMs }: Returner, join: Join, { probes }: View): ReturnerStep {
  const probe = probes.find(({ address }) => address === join.address);
  if (probe?.kind === "answered") return { ...join, isCheck: true };
  return probe?.kind === "silent" && waitedMs < times.returning ? asking() : stay;
}

/**
 * Holds back a directory that has moved, and for which no other member vouches. Its log may have a single
 * voter, so to open it is to found a group, and needs as much care.
 */
function stepOfLoner({ own, waitedMs, lasts }: Returner, view: View): Wait | Join | undefined {
  if (waitedMs < times.returning) return asking();
  const [running] = joinsIn(view);
  if (running !== undefined) {
    if (!lasts && !staysApart(own.member, running)) return whenServing(own, running);
    return waitFor(
      "beside",
      5000,
      `the data directory is of the group ${shortOrigin(own.member.origin)}, but the group ` +
        `${shortOrigin(running.origin)} runs here. To keep the data of the directory, start the other ` +
        `members of its group, or stop the running one. ${copyRemedy}`,
    );
  }
  if (isOrderedIn(own, view)) return undefined;
  const unseen = unseenIn(view, "the data directory, which has moved, is not opened");
  if (unseen !== undefined) return withCommand(unseen);
  // Of two instances that both wait until they are listed, the later one finds the earlier.
  return view.isOwnListed || waitedMs >= times.unlisted ? undefined : asking();
}

function whenServing({ member }: MemberAnnouncement, join: Join): Wait | Join {
  return mayGiveUpFor(member, join) ? join : pausedGroup(join);
}

function asking(): Wait {
  return waitFor(
    "returning",
    times.unlisted + 5000,
    "it is asking the others what has become of its group",
  );
}
