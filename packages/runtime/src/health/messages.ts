// What voters tell one another about their health. It travels as JSON in the calls of `PeerReports`.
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
import type { Figure, PartFigure } from "./gauge.ts";

/** The round trips to a member that has lately answered. */
export interface LinkReport extends Figure {
  readonly id: NodeId;
  /** The part of a round trip that is not due to lost packets or passing delays. */
  readonly distanceMs: number;
  /** For how long the member has been answering, and how long ago it last did. */
  readonly reachedMs: number;
  readonly silentMs: number;
  /** The time of a round trip with `rateTestBytes`, if the leader has lately asked for one. */
  readonly rateTestMs?: number | undefined;
}

/** The length of a question that tests the rate of a link. It fits into the smallest window of that link. */
export const rateTestBytes: number = 24 * 1024;

/** How a voter fares. */
export interface HealthReport {
  /** The time of a write to the log, of a call of `apply`, and by which ticks are late. */
  readonly disk: PartFigure;
  readonly apply: PartFigure;
  readonly loop: PartFigure;
  readonly links: readonly LinkReport[];
  /** The members to which the voter has no connection. */
  readonly unconnected: readonly NodeId[];
  /** For how long an entry has been waiting for the state machine. */
  readonly applyWaitMs: number;
  /** How often the event loop has lately been later than followers wait. */
  readonly lateCount: number;
  /** Whether the disk is full, or a write has been running for an election timeout. */
  readonly isDiskBlocked: boolean;
  readonly isLeaving: boolean;
  /** Whether the voter has more to send than its links or its group can take. */
  readonly isLoaded: boolean;
}

/** What the leader of `term` knows, and the next leader needs. */
export interface Notice {
  readonly term: Term;
  readonly slow: readonly SlowMember[];
  readonly handover?: HandoverNews | undefined;
  /** How many handovers in a row are not known to have helped, and how long ago the last of them began. */
  readonly futileCount: number;
  readonly futileAgoMs: number;
}

/** A leader's request for a `HealthReport`, or a follower's request that the leader look into something. */
export interface HealthQuestion {
  readonly notice?: Notice | undefined;
  /** The members to which the receiver is to measure a round trip. */
  readonly pings?: readonly NodeId[] | undefined;
  /** Those of them that fall behind, so that the receiver is to test the rate of its link to them. */
  readonly rateTests?: readonly NodeId[] | undefined;
  /** From a follower: itself, if its figures have changed, or a member that has lost the leader. */
  readonly suspect?: NodeId | undefined;
}

const ids = shortListOf(whole);
const figureShape: Shape<PartFigure> = objectOf({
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
