import { type LogIndex, type NodeId, none, type Term } from "@quorate/core";
import type { GroupUpdate, MemberUpdate } from "../api/group-update.ts";
import { type FormingGroup, formingOf } from "./forming.ts";
import { presentStatuses } from "./members.ts";

/** How far the log was known to be committed, and when. Oldest first. */
type Commits = readonly { readonly atMs: number; readonly index: LogIndex }[];

/** How a group is doing. The dashboard and `quorate status` both judge by this. */
export interface GroupCondition {
  readonly tone: "good" | "warning" | "error";
  /**
   * Why the reporter cannot tell how the group is doing, as what follows its name in a sentence. Undefined if
   * it can.
   */
  readonly blindness: string | undefined;
  /** Undefined if nobody leads. */
  readonly leader: NodeId | undefined;
  readonly term: Term;
  /** How many members are not down. */
  readonly upCount: number;
  /** The members that lag, with how many committed entries each lacks. */
  readonly lags: ReadonlyMap<NodeId, number>;
  /** The members in trouble: those that are down first, then who lags most. */
  readonly troubles: readonly { readonly id: NodeId; readonly isDown: boolean }[];
  /** Undefined for a group of fixed members. */
  readonly forming: FormingGroup | undefined;
}

/** A member lags if it lacks what was committed this long before, in milliseconds. */
const lagMsMin = 1000;

/** Who leads, and who is down or lags. */
export function conditionOf(update: GroupUpdate, commits: Commits): GroupCondition {
  const { members, findings } = update;
  const down = members.filter(({ silence }) => silence?.kind === "down").map(({ id }) => id);
  const statuses = presentStatuses(update).toSorted((a, b) => b.term - a.term);
  // The leader itself may be one that cannot be asked.
  const led = statuses.find(({ leader }) => leader !== none);
  const leader = led && !down.includes(led.leader) ? led.leader : undefined;
  const leading = members.find(({ id, silence }) => id === leader && !silence);
  const forming = formingOf(update);
  // Where instances come and go, the group counts only on voters that stay.
  const isNeeded = (id: NodeId): boolean => {
    const { isVoter = true, isLeaving = false } = forming?.instances.get(id) ?? {};
    return isVoter && !isLeaving;
  };
  const lags = new Map<NodeId, number>();
  for (const member of members) {
    const count = lagOf(member, leading, commits);
    if (count > 0) lags.set(member.id, count);
  }
  const troubles = [
    ...down.map((id) => ({ id, isDown: true })),
    ...[...lags]
      .filter(([id]) => !down.includes(id))
      .toSorted((a, b) => b[1] - a[1])
      .map(([id]) => ({ id, isDown: false })),
  ].filter(({ id }) => isNeeded(id));
  const has = (severity: string): boolean => findings.some((one) => one.severity === severity);
  const isUneasy = troubles.length > 0 || has("warning");
  const blindness = blindnessOf(update);
  const isBad = has("error") || (leader === undefined && blindness === undefined);
  return {
    tone: isBad ? "error" : isUneasy || blindness !== undefined ? "warning" : "good",
    blindness,
    leader,
    term: (leader === undefined ? statuses[0] : led)?.term ?? 0,
    upCount: members.length - down.length,
    lags,
    troubles,
    forming,
  };
}

function blindnessOf(update: GroupUpdate): string | undefined {
  const statuses = presentStatuses(update);
  const own = statuses.find(({ id }) => id === update.reporter);
  // A host can ask the other copies whatever has become of its own.
  const isAlone = statuses.length === 1;
  if (isAlone && own?.state === "removed") return "has been removed";
  if (isAlone && (own?.state === "failed" || own?.state === "closed")) return "has stopped";
  const isOutside = statuses.every(({ confState }) => confState.voters.length === 0);
  return own !== undefined && own.forming === undefined && isOutside
    ? "waits to be added"
    : undefined;
}

/**
 * How many committed entries `member` lacks, or 0 if it keeps up. Statuses are taken at different moments, so
 * under load they always differ: what counts is how long ago the missing entries were committed.
 */
function lagOf(member: MemberUpdate, leading: MemberUpdate | undefined, commits: Commits): number {
  const own = member.silence ? undefined : member.status;
  const isIt = ({ id }: { readonly id: NodeId }): boolean => id === member.id;
  const progress = leading?.status?.progress.find(isIt);
  // A new leader knows nothing yet of a member that has not answered it.
  const matchIndex = progress?.matchIndex === none ? undefined : progress?.matchIndex;
  const index = own?.appliedIndex ?? matchIndex ?? member.status?.appliedIndex;
  const atMs = (own ? member : leading)?.heardAtMs;
  if (index === undefined || atMs === undefined || member.role === "none") return 0;
  if (!own && matchIndex === undefined && member.silence?.kind !== "down") return 0;
  const dueIndex = commits.findLast((commit) => commit.atMs <= atMs - lagMsMin)?.index ?? none;
  // These tell of a member that stands still at once, even without earlier commits.
  const stalledMs = Math.max(
    leading?.status?.peers.find(isIt)?.stalledMs ?? 0,
    own?.strain.applyStalledMs ?? 0,
  );
  const isLagging = index < dueIndex || stalledMs > lagMsMin;
  return isLagging ? Math.max(0, (commits.at(-1)?.index ?? none) - index) : 0;
}
