import type { LogIndex, NodeId, Term } from "@quorate/core";
import {
  type GroupUpdate,
  type LoadSample,
  presentStatuses,
  type ReportedEvent,
} from "@quorate/runtime";

/** The latest update, and the little that is kept of those before it. Every part has a limit. */
export interface GroupHistory {
  readonly update: GroupUpdate;
  /** Of each member, oldest first. */
  readonly samples: ReadonlyMap<NodeId, readonly LoadSample[]>;
  /** Newest first. */
  readonly events: readonly MemberEvent[];
  /** How far the log was known to be committed, and when. Oldest first. */
  readonly commits: readonly { readonly atMs: number; readonly index: LogIndex }[];
  /** For each term in which a member's log ends, the lowest index that was seen to be of that term. */
  readonly termStarts: ReadonlyMap<Term, LogIndex>;
}

/** An event, and who told of it. */
export interface MemberEvent extends ReportedEvent {
  readonly id: NodeId;
}

/** For how long samples are kept, in milliseconds. */
export const sampleSpanMs = 300_000;
/** How many events are kept. */
export const eventCountMax = 100;
const commitCountMax = 32;
/** By how much two streams may differ about the time of one event, in milliseconds. */
const jitterMs = 1000;

/** In a group that was founded anew, the same ids and indexes mean other things. */
function originOf({ members, reporter }: GroupUpdate): string | undefined {
  return members.find(({ id }) => id === reporter)?.status?.origin?.id;
}

/** `history` with only the members that `isShown` takes. */
export function narrowed(history: GroupHistory, isShown: (id: NodeId) => boolean): GroupHistory {
  const { update, samples } = history;
  return {
    ...history,
    update: { ...update, members: update.members.filter(({ id }) => isShown(id)) },
    samples: new Map([...samples].filter(([id]) => isShown(id))),
  };
}

/** `before` with `update`. The first update of a stream tells the last minutes again. */
export function withUpdate(
  before: GroupHistory | undefined,
  update: GroupUpdate,
  isFirst: boolean,
): GroupHistory {
  const { clusterId, reporter, atMs, members } = update;
  // Behind a load balancer the next stream may come from a node with another clock.
  const isSame =
    before?.update.clusterId === clusterId &&
    before.update.reporter === reporter &&
    (originOf(before.update) ?? originOf(update)) === originOf(update);
  const kept = isSame && before.update.atMs <= atMs ? before : undefined;
  const samples = new Map<NodeId, readonly LoadSample[]>();
  const termStarts = new Map<Term, LogIndex>();
  let events = kept?.events ?? [];
  for (const { id, status, samples: added, events: told } of members) {
    const untilMs = added[0]?.atMs ?? Infinity;
    const older = kept?.samples.get(id)?.filter((sample) => sample.atMs < untilMs) ?? [];
    const recent = [...older, ...added].filter((sample) => sample.atMs >= atMs - sampleSpanMs);
    samples.set(id, recent);

    const retoldFromMs = isFirst ? (told[0]?.atMs ?? Infinity) - jitterMs : Infinity;
    events = [
      ...told.map((event) => ({ ...event, id })).toReversed(),
      ...events.filter((event) => event.id !== id || event.atMs < retoldFromMs),
    ];

    if (status === undefined) continue;
    const { term, index } = status.last;
    const seen = termStarts.get(term) ?? kept?.termStarts.get(term) ?? index;
    termStarts.set(term, Math.min(seen, index));
  }
  const index = Math.max(0, ...presentStatuses(update).map(({ commitIndex }) => commitIndex));
  return {
    update,
    samples,
    events: events.toSorted((a, b) => b.atMs - a.atMs).slice(0, eventCountMax),
    commits: [...(kept?.commits ?? []), { atMs, index }].slice(-commitCountMax),
    termStarts,
  };
}
