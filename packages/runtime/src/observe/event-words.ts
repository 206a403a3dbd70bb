import { type ConfState, type NodeId, none, shortened } from "@quorate/core";
import type { Severity } from "../api/finding.ts";
import type { ReportedEvent } from "../api/group-update.ts";
import type { ReplicaEvent } from "../api/replica-event.ts";
import type { HandoverNews, HandoverReason } from "../api/slowness.ts";
import type { LeadershipEnd, ReplicaStatus } from "../api/status.ts";

/** The longest text of an event, in characters. */
export const eventTextLengthMax = 500;

/** How serious an event is, and the rest of a sentence that begins with the node. */
type Words = readonly [Severity, string];

/** An event, with the handover that has caused it, if that is known. */
export type ToldEvent = ReplicaEvent & { readonly handover?: HandoverNews };

/** Adds the handover to an event that ends a leadership. Call this while `replica` emits the event. */
export function withHandover(
  event: ReplicaEvent,
  replica: { status(): Pick<ReplicaStatus, "id" | "lastHandover"> },
): ToldEvent {
  if (event.kind !== "role-changed" || event.reason !== "transferred") return event;
  const { id, lastHandover: handover } = replica.status();
  return handover?.from === id && handover.term >= event.term - 1 ? { handover, ...event } : event;
}

/** `event` of node `id` in words; undefined if it is not worth telling. */
export function reportedEventOf(
  id: NodeId,
  event: ToldEvent,
  atMs: number,
): ReportedEvent | undefined {
  const words = wordsOf(id, event);
  if (words === undefined) return undefined;
  const [severity, rest] = words;
  const whole = `Node ${id} ${rest.replace(/\.$/, "")}.`;
  const text = shortened(whole, eventTextLengthMax);
  return { atMs, kind: event.kind, severity, text };
}

function wordsOf(id: NodeId, event: ToldEvent): Words | undefined {
  switch (event.kind) {
    case "leader-changed": {
      const { leader, term } = event;
      if (leader === none) return ["warning", `has no leader in term ${term}`];
      return [
        "info",
        leader === id ? `leads term ${term}` : `follows node ${leader} in term ${term}`,
      ];
    }
    case "role-changed":
      if (event.reason !== undefined) {
        const [severity, why] = handedOver(event) ?? leadershipEnds[event.reason];
        return [severity, `is no longer the leader: ${why}`];
      }
      // `leader-changed` tells who leads and who follows.
      if (event.role !== "candidate") return undefined;
      return ["info", `started an election for term ${event.term}`];
    case "peer-connected":
      return ["info", `is connected to node ${event.peer}`];
    case "peer-disconnected":
      return ["warning", `lost its connection to node ${event.peer}: ${event.reason}`];
    case "message-refused":
      return ["warning", `refused a message of node ${event.peer}: ${event.error.message}`];
    case "members-changed":
      return ["info", `changed its members at entry ${event.index}: ${listed(event.confState)}`];
    case "snapshot-taken":
      return ["info", `took a snapshot up to entry ${event.index}, ${took(event)}`];
    case "snapshot-failed":
      return ["error", `could not take a snapshot: ${event.error.message}`];
    case "snapshot-sent":
      return ["info", `sent node ${event.peer} a snapshot up to entry ${event.index}`];
    case "snapshot-given-up":
      return ["warning", `abandoned a snapshot for node ${event.peer}: ${event.error.message}`];
    case "snapshot-received": {
      const { peer, index } = event;
      return ["info", `received a snapshot up to entry ${index} from node ${peer}, ${took(event)}`];
    }
    case "snapshot-restored":
      return ["info", `restored its state from a snapshot up to entry ${event.index}`];
    case "diverged":
      return ["error", `found that the states of the nodes differ at entry ${event.index}`];
    case "removed":
      return ["error", `was removed from the group, according to node ${event.by}`];
    case "disk-full":
      return ["error", "has a full disk: writes are refused until there is room"];
    case "disk-recovered":
      return ["info", "has room on its disk again"];
    case "failed":
      return ["error", `failed: ${event.error.message}`];
  }
}

const leadershipEnds: Record<LeadershipEnd, Words> = {
  "newer-term": ["warning", "another node is in a newer term"],
  "no-quorum": ["warning", "it has not heard from a majority"],
  removed: ["warning", "it is no longer a voter"],
  asked: ["info", "it was asked to step down"],
  "disk-stuck": ["warning", "a write to its disk took too long"],
  "event-loop-lag": ["warning", "its event loop was late again and again"],
  "disk-full": ["warning", "its disk is full"],
  "shutting-down": ["info", "it is stopping"],
  transferred: ["info", "it handed leadership over"],
};

/** The other reasons have a `LeadershipEnd` of their own. */
const handoverCauses: { readonly [Reason in HandoverReason]?: Words } = {
  requested: ["info", "on request"],
  "state-machine": ["warning", "because its own state machine had fallen behind"],
  unreachable: ["warning", "which reaches more members"],
  slow: ["warning", "which is much faster"],
  priority: ["info", "which has a higher priority"],
  placement: ["info", "to spread the leaders over the hosts"],
};

function handedOver({ handover }: ToldEvent): Words | undefined {
  if (handover === undefined) return undefined;
  const cause = handoverCauses[handover.reason];
  return cause && [cause[0], `it handed leadership over to node ${handover.to}, ${cause[1]}`];
}

function listed({ voters, votersOutgoing, learners }: ConfState): string {
  return Object.entries({ voters, "outgoing voters": votersOutgoing, learners })
    .filter(([, ids]) => ids.length > 0)
    .map(([name, ids]) => `${name} ${ids.join(", ")}`)
    .join("; ");
}

function took({ bytes, ms }: { readonly bytes: number; readonly ms: number }): string {
  return `${bytes} bytes in ${Math.round(ms)} ms`;
}
