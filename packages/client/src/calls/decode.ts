import type { ConfState, LogIndex, NodeId, Outcome } from "@quorate/core";
import type { Finding, SnapshotTaken } from "@quorate/runtime";
import {
  decodeJson,
  lenient,
  lenientFlag,
  listOf,
  nullish,
  objectOf,
  objectWith,
  oneOf,
  openUnion,
  optional,
  type Shape,
  text,
  textMatching,
  whole,
} from "@quorate/wire";
import type { MembersAnswer, PlanAnswer, StepAnswer } from "../api/admin-answer.ts";
import { ApiError, type ApiErrorCode } from "../api/error.ts";
import { JsonFields } from "../api/json-fields.ts";
import type { NodeStatus } from "../api/node-status.ts";
import { utf8 } from "../api/utf8.ts";
import type { Reply } from "./transport.ts";

// The server may be of an earlier or a later version. The shapes of its long answers therefore demand
// only the fields that the command line relies on, and pass all others on to the caller.
const ids = listOf(whole);
const anyWord = openUnion(text);

const confState = objectWith<ConfState>({
  voters: ids,
  votersOutgoing: ids,
  learners: ids,
  learnersNext: ids,
});

const finding = objectWith<Finding>({
  code: anyWord,
  severity: anyWord,
  message: text,
  remedy: text,
  peers: nullish(ids),
  index: nullish(whole),
});

/** A status as it arrives. Servers of earlier versions send no findings. */
type SentStatus = Omit<NodeStatus, "findings"> & Partial<Pick<NodeStatus, "findings">>;

const statusAnswer = objectWith<SentStatus>({
  id: whole,
  role: anyWord,
  term: whole,
  leader: whole,
  commitIndex: whole,
  appliedIndex: whole,
  firstIndex: whole,
  snapshotIndex: whole,
  confState,
  confIndex: whole,
  transferTarget: whole,
  snapshots: objectWith({ sending: listOf(objectWith({})) }),
  last: objectWith({ index: whole }),
  progress: listOf(objectWith({ id: whole, matchIndex: whole })),
  clusterId: text,
  connected: ids,
  pid: whole,
  findings: optional(listOf(finding)),
  indexFindings: optional(listOf(finding)),
});

const membersAnswer = objectWith<MembersAnswer>({
  index: whole,
  confState,
  members: listOf(objectWith({ id: whole, role: anyWord, address: text, priority: whole })),
  removed: ids,
});

const step = objectWith<StepAnswer>({
  changes: listOf(objectWith({ id: whole })),
  catchUp: ids,
  confState,
  faultsTolerated: whole,
  warnings: listOf(objectWith({})),
});

const planAnswer = objectWith<PlanAnswer>({ index: whole, confState, steps: listOf(step) });

const sessionAnswer = objectOf<{ session: LogIndex; seal?: string }>({
  session: whole,
  seal: optional(textMatching(/^[\w-]{1,256}$/, "a seal")),
});

/** The body of an answer that reports an error. */
interface Refusal {
  readonly code: ApiErrorCode;
  readonly message: string;
  readonly outcome: Outcome;
  readonly compactedRevision?: number;
  readonly wasRestored: boolean;
  readonly needsLogin: boolean;
  readonly waitsFor?: string;
}

const refusalAnswer = objectOf<Refusal>({
  code: anyWord,
  message: text,
  outcome: oneOf("not-applied", "unknown"),
  compactedRevision: lenient(whole),
  wasRestored: lenientFlag,
  needsLogin: lenientFlag,
  waitsFor: lenient(text),
});

/**
 * Decodes the index and the previous index from the answer to a write. Throws `bad_answer` if one
 * is missing.
 */
export function decodeWritten(reply: Reply): {
  readonly index: LogIndex;
  readonly previousIndex: LogIndex;
} {
  return fromFields(reply, (fields) => ({
    index: fields.count("index"),
    previousIndex: fields.count("previousIndex"),
  }));
}

/** Returns the log index in an answer. Throws `bad_answer` if there is none. */
export function decodeIndex(reply: Reply): LogIndex {
  const index = indexIn(reply);
  if (index !== undefined) return index;
  throw badAnswer(reply);
}

/** The log index in the head of an answer; undefined if there is none. */
export function indexIn({ headers }: Pick<Reply, "headers">): LogIndex | undefined {
  const header = headers["x-quorate-index"];
  const index = typeof header === "string" && /^\d+$/.test(header) ? Number(header) : undefined;
  return Number.isSafeInteger(index) ? index : undefined;
}

/**
 * Decodes the error in an answer. An answer that is not from a server of this kind becomes
 * `bad_answer`, unless its status has a meaning that a code has too.
 */
export function decodeRefusal(reply: Reply): ApiError {
  const refusal = decodeJson(utf8.decode(reply.body), "the body", refusalAnswer, () => undefined);
  if (refusal === undefined) return foreignRefusal(reply);
  const { code, message, ...details } = refusal;
  return new ApiError(code, message, { status: reply.status, ...details });
}

/** What the statuses of a proxy or of middleware mean, with what to do about them. */
const foreignStatuses = new Map<number, readonly [ApiErrorCode, string]>([
  [401, ["unauthenticated", "log in again"]],
  [403, ["permission_denied", "it does not allow this caller"]],
  [413, ["too_large", "raise its limit on the size of a body"]],
  [429, ["busy", "it limits the rate of requests"]],
]);

function foreignRefusal(reply: Reply): ApiError {
  const { status } = reply;
  // With 408 and 499, a proxy gives up a request that it may have passed on.
  if (status < 400 || status >= 499 || status === 408) return badAnswer(reply);
  const [code, remedy] = foreignStatuses.get(status) ?? ["bad_answer", "check the URL"];
  const message = `other software has refused the request with status ${status}: ${remedy}`;
  return new ApiError(code, message, {
    outcome: "not-applied",
    status: code === "bad_answer" ? 400 : status,
  });
}

/**
 * Decodes the status of a node. Throws `bad_answer` if anything is missing that the command line
 * shows.
 */
export function decodeStatus(reply: Reply): NodeStatus {
  const status = bodyOf(reply, statusAnswer);
  return { ...status, findings: status.findings ?? [] };
}

/**
 * Decodes the members of a group. Throws `bad_answer` if anything is missing that the command line
 * shows.
 */
export function decodeMembers(reply: Reply): MembersAnswer {
  return bodyOf(reply, membersAnswer);
}

/**
 * Decodes the plan for a membership change. Throws `bad_answer` if anything is missing that the
 * command line shows.
 */
export function decodePlan(reply: Reply): PlanAnswer {
  return bodyOf(reply, planAnswer);
}

/**
 * Decodes the id of the new leader from the answer to a transfer. Throws `bad_answer` if it is
 * missing.
 */
export function decodeLeader(reply: Reply): NodeId {
  return fromFields(reply, (fields) => fields.count("leader"));
}

/** Decodes the answer to opening a session. Throws `bad_answer` if it is malformed. */
export function decodeSession(reply: Reply): { readonly session: LogIndex; readonly seal: string } {
  const { session, seal = "none" } = bodyOf(reply, sessionAnswer);
  return { session, seal };
}

/** Decodes the id of the leader that a node has forgotten. Throws `bad_answer` if it is missing. */
export function decodeForgotten(reply: Reply): NodeId {
  return fromFields(reply, (fields) => fields.count("forgotten"));
}

/** Decodes the answer to taking a snapshot. Throws `bad_answer` if it is malformed. */
export function decodeSnapshotTaken(reply: Reply): SnapshotTaken {
  return fromFields(reply, (fields) => ({
    index: fields.count("index"),
    term: fields.count("term"),
    bytes: fields.count("bytes"),
  }));
}

/** What `take` makes of an answer. Fields that it leaves are ignored: a later version may add some. */
export function fromFields<T>(reply: Reply, take: (fields: JsonFields) => T): T {
  try {
    return take(JsonFields.parse(reply.body));
  } catch (error) {
    throw error instanceof ApiError ? badAnswer(reply) : error;
  }
}

function bodyOf<Value>(reply: Reply, shape: Shape<Value>): Value {
  return decodeJson(utf8.decode(reply.body), "the body", shape, () => {
    throw badAnswer(reply);
  });
}

/** The error for an answer that is not from a server of this kind. */
export function badAnswer({ method, status }: Reply): ApiError {
  const outcome = method === "GET" ? "not-applied" : "unknown";
  return new ApiError("bad_answer", `status ${status} with an unexpected body`, { outcome });
}
