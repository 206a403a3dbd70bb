import { type ConfState, isJoint, membersOf, type NodeId, none, shortened } from "@quorate/core";
import {
  eventTextLengthMax,
  type ReplicaStatus,
  type ReportedEvent,
  reportedEventOf,
  type ToldEvent,
} from "@quorate/runtime";

/** What all instances see alike. Each tells it only to its own viewers, who would read it 50 times. */
export const sharedKinds: ReadonlySet<ReportedEvent["kind"]> = new Set([
  "leader-changed",
  "members-changed",
  "peer-disconnected",
]);

/** Puts events into words for a group that forms itself, where it is usual that members come and go. */
export class FormingWords {
  readonly #status: () => ReplicaStatus;
  /** The last configuration that was not joint. */
  #before: ConfState;

  constructor(status: () => ReplicaStatus, confState: ConfState) {
    this.#status = status;
    this.#before = confState;
  }

  /** See `reportedEventOf`. */
  of(id: NodeId, event: ToldEvent, atMs: number): ReportedEvent | undefined {
    const { kind } = event;
    const told = (text: string): ReportedEvent | undefined =>
      text === "" ? undefined : { atMs, kind, severity: "info", text };
    if (kind === "members-changed") return told(this.#changes(event.confState));
    if (kind === "leader-changed") {
      return told(event.leader === none ? "" : `Node ${event.leader} leads term ${event.term}.`);
    }
    if (kind === "role-changed" && event.reason === "removed") {
      return told(`Node ${id} is no longer the leader: it stopped being a voter.`);
    }
    if (kind === "peer-connected") return undefined;
    if (kind === "peer-disconnected" && !this.#isMissed(event.peer)) return undefined;
    return reportedEventOf(id, event, atMs);
  }

  #isMissed(peer: NodeId): boolean {
    const { confState, forming } = this.#status();
    const isLeaving = forming?.instances.some((one) => one.id === peer && one.isLeaving);
    return confState.voters.includes(peer) && isLeaving !== true;
  }

  #changes(now: ConfState): string {
    if (isJoint(now)) return "";
    const before = this.#before;
    this.#before = now;
    // A newcomer goes through changes that are long past.
    if (this.#status().forming?.phase === "joining" || before.voters.length === 0) return "";
    const [were, are] = [membersOf(before), membersOf(now)];
    const text = [
      sentence(are, were, "joined"),
      sentence(now.voters, before.voters, "began to vote"),
      sentence(before.voters, now.voters, "stopped voting"),
      sentence(were, are, "left the group"),
    ].join("");
    return shortened(text.trimEnd(), eventTextLengthMax);
  }
}

/** Says `what` of those in `ids` that are not in `others`. */
function sentence(ids: readonly NodeId[], others: readonly NodeId[], what: string): string {
  const named = ids.filter((id) => !others.includes(id));
  if (named.length === 0) return "";
  if (named.length > 10) return `${named.length} nodes ${what}. `;
  return `${named.length === 1 ? "Node" : "Nodes"} ${named.join(", ")} ${what}. `;
}
