// The messages of health probes. A leader sends each voter a `HealthQuestion`, and gets a `HealthReport` back.
// From the reports it finds slow members, and decides whether another voter would be a better leader. The
// messages travel as JSON in the calls of `PeerReports`, outside Raft's log, and nothing of them is stored.
//
// The names of all properties here, and of those in `Figure`, `ResourceFigure` and `Stalls`, are keys on the wire.
// Other versions read them, so they must not be renamed.
//
// A *figure* summarizes recent latencies by a lower and an upper bound (`gauge.ts`).
import { type NodeId, RaftError, type Term } from "@quorate/core";
import {
  decodeJson,
  decodeUtf8,
  encodeUtf8,
  figure,
  flag,
  objectOf,
  optional,
  type Shape,
  whole,
} from "@quorate/wire";
import type { HandoverNews, SlowMember } from "../api/slowness.ts";
import { handoverShape, shortListOf, slowMembersShape } from "../api/status-shape.ts";
import type { Figure, ResourceFigure } from "./gauge.ts";

/** The round trips to a member that has lately answered. */
export interface LinkReport extends Figure {
  readonly id: NodeId;
  /** The base latency: the part of a round trip that is not due to lost packets or passing delays. */
  readonly distanceMs: number;
  /** For how long the member has been answering without a long gap, and how long ago it last answered. */
  readonly reachedMs: number;
  readonly silentMs: number;
  /**
   * The result of a rate test: how long a round trip with a payload of `rateTestBytes` took. Present only if
   * the leader has lately asked for such a test.
   */
  readonly rateTestMs?: number | undefined;
}

/** The length of a question that tests a link's bandwidth. It fits into the link's smallest flow-control window. */
export const rateTestBytes: number = 24 * 1024;

/** What a voter has measured about itself and its links. */
export interface HealthReport {
  /** The latency of a write to the log, that of a call of `apply`, and the delay of the event loop. */
  readonly disk: ResourceFigure;
  readonly apply: ResourceFigure;
  readonly loop: ResourceFigure;
  readonly links: readonly LinkReport[];
  /** The members to which the voter has no connection. */
  readonly unconnected: readonly NodeId[];
  /** For how long an entry has been waiting for the state machine. */
  readonly applyWaitMs: number;
  /** How often the event loop has lately been blocked for longer than followers wait for a heartbeat. */
  readonly lateCount: number;
  /** Whether the disk is full, or a write has been running for an election timeout. */
  readonly isDiskBlocked: boolean;
  /** Whether the voter's process is about to end, so that it should not be made the leader. */
  readonly isLeaving: boolean;
  /**
   * Whether the voter has more to send than its links or its group can take. The leader then attributes slow
   * links and a late event loop to the load, and does not hand over for them at once.
   */
  readonly isLoaded: boolean;
}

/**
 * The `LeadershipHistory` of the leader of `term`. The leader sends it to all voters, since any of them may
 * lead next.
 */
export interface HistoryNotice {
  readonly term: Term;
  readonly slow: readonly SlowMember[];
  /** How old the reports are that have shown those. Absent if there are none, and up to 0.10.0. */
  readonly slowAgoMs?: number | undefined;
  readonly handover?: HandoverNews | undefined;
  /**
   * How many handovers for slowness in a row are not known to have helped, and how long ago the last of them
   * began. Further handovers back off exponentially with this count.
   */
  readonly futileCount: number;
  readonly futileAgoMs: number;
}

/** A leader's request for a `HealthReport`, or a follower's hint to the leader, which has only `suspect`. */
export interface HealthQuestion {
  readonly notice?: HistoryNotice | undefined;
  /** The members to which the receiver is to measure a round trip. */
  readonly pings?: readonly NodeId[] | undefined;
  /**
   * The voters that fall behind on their links to the leader. The receiver is to test the bandwidth of its own
   * link to each, and to report the result as `rateTestMs`.
   */
  readonly rateTests?: readonly NodeId[] | undefined;
  /**
   * From a follower: its own id if its latencies have changed, so that the leader starts a health probe. Or the
   * id of a member that has asked it for a pre-vote, and so has lost contact with the leader.
   */
  readonly suspect?: NodeId | undefined;
}

const ids = shortListOf(whole);
const figureShape: Shape<ResourceFigure> = objectOf({
  lowMs: figure,
  highMs: figure,
  isUnknown: optional(flag),
  steadyMs: optional(figure),
  watchedMs: optional(figure),
  stallCount: optional(whole),
  stalledMs: optional(figure),
});

const reportShape: Shape<HealthReport> = objectOf({
  disk: figureShape,
  apply: figureShape,
  loop: figureShape,
  links: shortListOf(
    objectOf({
      id: whole,
      lowMs: figure,
      highMs: figure,
      isUnknown: optional(flag),
      distanceMs: figure,
      reachedMs: figure,
      silentMs: figure,
      rateTestMs: optional(figure),
    }),
  ),
  unconnected: ids,
  applyWaitMs: figure,
  lateCount: whole,
  isDiskBlocked: flag,
  isLeaving: flag,
  isLoaded: flag,
});

const questionShape: Shape<HealthQuestion> = objectOf({
  notice: optional(
    objectOf({
      term: whole,
      slow: slowMembersShape,
      slowAgoMs: optional(figure),
      handover: optional(handoverShape),
      futileCount: whole,
      futileAgoMs: figure,
    }),
  ),
  pings: optional(ids),
  rateTests: optional(ids),
  suspect: optional(whole),
});

/** Encodes a report or a question. */
export function encodeHealth(message: HealthReport | HealthQuestion): Uint8Array {
  return encodeUtf8(JSON.stringify(message), Infinity);
}

/** Decodes a report. Throws `malformed`. */
export function decodeHealthReport(bytes: Uint8Array): HealthReport {
  return decodeJson(decodeUtf8(bytes), "a report on health", reportShape, refuse);
}

/** Decodes a question. Throws `malformed`. */
export function decodeHealthQuestion(bytes: Uint8Array): HealthQuestion {
  return decodeJson(decodeUtf8(bytes), "a question about health", questionShape, refuse);
}

function refuse(problem: string): never {
  throw new RaftError("malformed", problem);
}
