import { isUtf8 } from "node:buffer";
import { type NodeId, RaftError } from "@quorate/core";
import {
  eventTextLengthMax,
  type Finding,
  type LoadSample,
  type MemberView,
  type ReplicaStatus,
  type ReportedEvent,
  sampleCountMax,
  shortListOf,
  statusShape,
} from "@quorate/runtime";
import {
  decodeJson,
  figure,
  listOf,
  objectOf,
  oneOf,
  optional,
  type Shape,
  textUpTo,
  whole,
  word,
} from "@quorate/wire";

/** How many events are kept of each member. */
export const eventCountMax = 100;

/** The first byte of a question for a report. The store's companion refuses it, and never uses it. */
const questionMark = 0x7f;
const questionBytesMax = 1024;
/** A member with a larger report is shown as `unseen`. */
const reportBytesMax = 1024 * 1024;

/** Asks a member for a report, and says what the requester has from earlier ones. */
export interface ReportQuestion {
  /**
   * The run of the member to which the other fields refer. A member in any other run reports
   * everything that it has.
   */
  readonly run: string;
  /** The first second that the requester lacks, by the member's time. */
  readonly fromMs: number;
  /** How many events the member had at its last report. */
  readonly eventCount: number;
  /** The member to pass the question on to, since the requester is not connected to it. */
  readonly of?: NodeId | undefined;
}

/** A member, as a report lists it. */
export type ListedMember = Omit<MemberView, "incarnation">;

/**
 * What a member reports about itself. Times are on the member's own clock, and never go back during
 * a run.
 */
export interface MemberReport {
  /** Identifies the run of the member, and is different each time that the member is started. */
  readonly run: string;
  readonly atMs: number;
  readonly version: string;
  readonly status: ReplicaStatus;
  readonly findings: readonly Finding[];
  /** The members, as of `status.appliedIndex`. */
  readonly members: readonly ListedMember[];
  /** The samples that the requester does not have yet. */
  readonly samples: readonly LoadSample[];
  readonly events: readonly ReportedEvent[];
  /** How many events there have been in this run. */
  readonly eventCount: number;
}

const run = textUpTo(64);
const severity = oneOf("error", "warning", "info");
const duration = optional(figure);

const questionShape = objectOf<ReportQuestion>({
  run,
  fromMs: whole,
  eventCount: whole,
  of: optional(whole),
});

/** A string in a report. */
export const reportText: Shape<string> = textUpTo(2 ** 20);

/** A finding of another member, which may have a code of a later version. */
export const findingShape: Shape<Finding> = objectOf<Finding>({
  code: word,
  severity,
  message: reportText,
  remedy: reportText,
  peers: optional(shortListOf(whole)),
  groups: optional(shortListOf(reportText)),
  index: optional(whole),
  subject: optional(reportText),
});

const sampleShape = objectOf<LoadSample>({
  atMs: whole,
  appliedCount: whole,
  writeMs: duration,
  writeMsMax: duration,
  syncMs: duration,
  syncMsMax: duration,
});

const reportShape = objectOf<MemberReport>({
  run,
  atMs: whole,
  version: textUpTo(64),
  status: statusShape,
  findings: shortListOf(findingShape),
  members: shortListOf(
    objectOf({
      id: whole,
      role: oneOf("voter", "learner", "outgoing"),
      address: reportText,
      priority: whole,
    }),
  ),
  samples: listOf(sampleShape, sampleCountMax),
  events: listOf(
    objectOf({ atMs: whole, kind: word, severity, text: textUpTo(eventTextLengthMax) }),
    eventCountMax,
  ),
  eventCount: whole,
});

/** Whether `bytes` ask for a report, and not something of another companion. */
export function isReportQuestion(bytes: Uint8Array): boolean {
  return bytes[0] === questionMark;
}

/** Encodes `question`. */
export function encodeReportQuestion(question: ReportQuestion): Uint8Array {
  return Buffer.concat([Buffer.of(questionMark), Buffer.from(JSON.stringify(question))]);
}

/** Decodes a question for a report. Throws `malformed`. */
export function decodeReportQuestion(bytes: Uint8Array): ReportQuestion {
  if (!isReportQuestion(bytes)) refuse("this asks for no report");
  return valueIn(bytes.subarray(1), "the question", questionBytesMax, questionShape);
}

/** Encodes `report`. */
export function encodeReport(report: MemberReport): Uint8Array {
  return Buffer.from(JSON.stringify(report));
}

/** Decodes a report. Throws `malformed`. */
export function decodeReport(bytes: Uint8Array): MemberReport {
  return valueIn(bytes, "the report", reportBytesMax, reportShape);
}

/** The JSON in `bytes`, which must have `shape`. Throws `malformed`. */
export function valueIn<Value>(
  bytes: Uint8Array,
  name: string,
  bytesMax: number,
  shape: Shape<Value>,
): Value {
  if (bytes.length > bytesMax) refuse(`${name} has ${bytes.length} bytes, more than ${bytesMax}`);
  if (!isUtf8(bytes)) refuse(`${name} is not JSON`);
  return decodeJson(new TextDecoder().decode(bytes), name, shape, refuse);
}

function refuse(problem: string): never {
  throw new RaftError("malformed", problem);
}
