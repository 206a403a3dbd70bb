import type { NodeId } from "@quorate/core";
import {
  explainGroup,
  type GroupReport,
  type GroupUpdate,
  type MemberSilence,
  type MemberUpdate,
  type ReplicaStatus,
} from "@quorate/runtime";
import type { MemberHistory } from "./member-history.ts";
import type { ListedMember, MemberReport } from "./report.ts";
import type { Source } from "./source.ts";

/**
 * The group at one moment. It has what all viewers get, and the histories from which each viewer
 * takes what is new to it.
 */
export interface GroupView extends Omit<GroupUpdate, "mayWrite" | "members"> {
  readonly members: readonly {
    readonly member: Omit<MemberUpdate, "samples" | "events">;
    readonly trail: MemberHistory;
  }[];
}

/** The members according to whoever has applied most: the reporter itself may be behind, or joining. */
export function newestMembers(sources: Iterable<Source>): ReadonlyMap<NodeId, ListedMember> {
  let newest: MemberReport | undefined;
  for (const { present } of sources) {
    if (present === undefined || present.members.length === 0) continue;
    if (present.status.appliedIndex > (newest?.status.appliedIndex ?? -1)) newest = present;
  }
  return new Map(newest?.members.map((member) => [member.id, member]));
}

/** What the reporter, whose status is `own`, knows from `sources`; it is one of them. */
export function groupViewOf(
  own: ReplicaStatus,
  sources: readonly Source[],
  atMs: number,
): GroupView {
  return viewOf(own, sources, atMs, (source) => silenceIn(source, own, sources));
}

/** What any reporter knows from `sources`, if it can tell why one is silent. */
export function viewOf(
  own: Pick<ReplicaStatus, "id" | "clusterId">,
  sources: readonly Source[],
  atMs: number,
  silenceOf: (source: Source) => MemberSilence | undefined,
): GroupView {
  const listed = newestMembers(sources);
  const reports: GroupReport[] = [];
  const members = sources
    .toSorted((a, b) => a.id - b.id)
    .map((source): GroupView["members"][number] => {
      const { id, report, heardAtMs, history } = source;
      const isRemoved = report?.status.state === "removed";
      const listing = isRemoved ? undefined : listed.get(id);
      const { role = "none", address = "", priority = 0 } = listing ?? {};
      const silence = silenceOf(source);
      const endpoint = address === "" ? `node ${id}` : address;
      if (silence?.kind === "down") {
        reports.push({ kind: "unreachable", endpoint, reason: silence.reason, member: id });
      } else if (silence === undefined && report !== undefined) {
        const { status, version, findings } = report;
        reports.push({ kind: "reached", endpoint, status: { ...status, version, findings } });
      }
      const { status, version } = report ?? {};
      return {
        member: { id, role, address, priority, status, version, heardAtMs, silence },
        trail: history,
      };
    });
  const findings = explainGroup(reports);
  return { clusterId: own.clusterId, reporter: own.id, atMs, members, findings };
}

function silenceIn(
  source: Source,
  own: ReplicaStatus,
  sources: readonly Source[],
): MemberSilence | undefined {
  if (source.id === own.id) return undefined;
  if (own.state !== "running" && own.state !== "full") {
    const reason = `Node ${own.id} has stopped (${own.state}), and cannot ask node ${source.id}.`;
    return { kind: "unseen", reason };
  }
  if (source.present !== undefined) return undefined;
  const { voters, learners } = own.confState;
  const areLearners =
    own.forming !== undefined && [own.id, source.id].every((id) => learners.includes(id));
  if (areLearners && !voters.some((id) => own.connected.includes(id))) {
    const reason = `Node ${own.id} is connected to no voter through which it could ask node ${source.id}.`;
    return { kind: "unseen", reason };
  }
  const silence = source.silence(own.id, sources);
  if (silence.kind === "down" || own.witnesses?.includes(source.id) !== true) return silence;
  return { kind: "unseen", reason: `Node ${source.id} is a witness, which gives no report.` };
}

/** How much of each history one viewer has been told. */
export class Cursors {
  readonly #told = new WeakMap<MemberHistory, readonly [sampleCount: number, eventCount: number]>();

  /** `groupView` with the samples and events that are new to this viewer. They count as told from now on. */
  updateOf(groupView: GroupView, mayWrite: boolean): GroupUpdate {
    const members = groupView.members.map(({ member, trail: history }) => {
      const { samples, events } = history;
      const [sampleCount, eventCount] = this.#told.get(history) ?? [0, 0];
      this.#told.set(history, [samples.count, events.count]);
      return { ...member, samples: samples.after(sampleCount), events: events.after(eventCount) };
    });
    return { ...groupView, mayWrite, members };
  }
}
