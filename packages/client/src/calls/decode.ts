import type { LogIndex, NodeId } from "@quorate/core";
import type { SnapshotTaken } from "@quorate/runtime";
import type { MembersAnswer, PlanAnswer } from "../api/admin-answer.ts";
import { ApiError, type ApiErrorCode } from "../api/error.ts";
import { JsonFields } from "../api/json-fields.ts";
import type { NodeStatus } from "../api/node-status.ts";
import type { Reply } from "./exchange.ts";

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
  const text = headers["x-quorate-index"];
  const index = typeof text === "string" && /^\d+$/.test(text) ? Number(text) : undefined;
  return isIndex(index) ? index : undefined;
}

/**
 * Decodes the error in an answer. An answer that is not from a server of this kind becomes
 * `bad_answer`.
 */
export function decodeRefusal(reply: Reply): ApiError {
  let body: Record<string, unknown>;
  try {
    body = decodeObject(reply);
  } catch {
    return badAnswer(reply);
  }
  const { code, message, outcome } = body;
  if (typeof code !== "string" || typeof message !== "string") return badAnswer(reply);
  if (outcome !== "not-applied" && outcome !== "unknown") return badAnswer(reply);
  const compactedRevision = isIndex(body["compactedRevision"])
    ? body["compactedRevision"]
    : undefined;
  return new ApiError(code as ApiErrorCode, message, {
    outcome,
    status: reply.status,
    compactedRevision,
    wasRestored: body["wasRestored"] === true,
    needsLogin: body["needsLogin"] === true,
    waitsFor: typeof body["waitsFor"] === "string" ? body["waitsFor"] : undefined,
  });
}

/**
 * Decodes the status of a node. Throws `bad_answer` if anything is missing that the command line
 * shows.
 */
export function decodeStatus(reply: Reply): NodeStatus {
  const body = decodeObject(reply);
  const { last, progress } = body;
  const isStatus =
    isIndex(body["id"]) &&
    typeof body["role"] === "string" &&
    isIndex(body["term"]) &&
    isIndex(body["leader"]) &&
    isIndex(body["commitIndex"]) &&
    isIndex(body["appliedIndex"]) &&
    isIndex(body["firstIndex"]) &&
    isIndex(body["snapshotIndex"]) &&
    isConfState(body["confState"]) &&
    isIndex(body["confIndex"]) &&
    isIndex(body["transferTarget"]) &&
    isObject(body["snapshots"]) &&
    Array.isArray(body["snapshots"]["sending"]) &&
    body["snapshots"]["sending"].every(isObject) &&
    isObject(last) &&
    isIndex(last["index"]) &&
    Array.isArray(progress) &&
    progress.every(
      (peer) => isObject(peer) && isIndex(peer["id"]) && isIndex(peer["matchIndex"]),
    ) &&
    typeof body["clusterId"] === "string" &&
    isIds(body["connected"]) &&
    isIndex(body["pid"]);
  // Servers of earlier versions have no findings.
  const { findings = [], indexFindings = [] } = body;
  if (!isStatus || !isFindings(findings) || !isFindings(indexFindings)) throw badAnswer(reply);
  return { ...body, findings } as unknown as NodeStatus;
}

/**
 * Decodes the members of a group. Throws `bad_answer` if anything is missing that the command line
 * shows.
 */
export function decodeMembers(reply: Reply): MembersAnswer {
  const body = decodeObject(reply);
  const { members, removed } = body;
  const isMembers =
    isIndex(body["index"]) &&
    isConfState(body["confState"]) &&
    Array.isArray(members) &&
    members.every((member) => {
      return (
        isObject(member) &&
        isIndex(member["id"]) &&
        typeof member["role"] === "string" &&
        typeof member["address"] === "string" &&
        isIndex(member["priority"])
      );
    }) &&
    isIds(removed);
  if (!isMembers) throw badAnswer(reply);
  return body as unknown as MembersAnswer;
}

/**
 * Decodes the plan for a membership change. Throws `bad_answer` if anything is missing that the
 * command line shows.
 */
export function decodePlan(reply: Reply): PlanAnswer {
  const body = decodeObject(reply);
  const { steps } = body;
  const isPlan =
    isIndex(body["index"]) &&
    isConfState(body["confState"]) &&
    Array.isArray(steps) &&
    steps.every((step) => {
      return (
        isObject(step) &&
        Array.isArray(step["changes"]) &&
        step["changes"].every((change) => isObject(change) && isIndex(change["id"])) &&
        isIds(step["catchUp"]) &&
        isConfState(step["confState"]) &&
        isIndex(step["faultsTolerated"]) &&
        Array.isArray(step["warnings"]) &&
        step["warnings"].every((warning) => isObject(warning))
      );
    });
  if (!isPlan) throw badAnswer(reply);
  return body as unknown as PlanAnswer;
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
  const { session, seal = "none" } = decodeObject(reply);
  if (isIndex(session) && typeof seal === "string" && /^[\w-]{1,256}$/.test(seal)) {
    return { session, seal };
  }
  throw badAnswer(reply);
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

function isFindings(value: unknown): boolean {
  return (
    Array.isArray(value) &&
    value.every((finding) => {
      return (
        isObject(finding) &&
        ["code", "severity", "message", "remedy"].every(
          (name) => typeof finding[name] === "string",
        ) &&
        isIds(finding["peers"] ?? []) &&
        isIndex(finding["index"] ?? 0)
      );
    })
  );
}

function isConfState(value: unknown): boolean {
  return (
    isObject(value) &&
    ["voters", "votersOutgoing", "learners", "learnersNext"].every((name) => isIds(value[name]))
  );
}

function isIds(value: unknown): boolean {
  return Array.isArray(value) && value.every(isIndex);
}

function decodeObject(reply: Reply): Record<string, unknown> {
  let value: unknown;
  try {
    value = JSON.parse(reply.body.toString("utf8"));
  } catch {
    throw badAnswer(reply);
  }
  if (!isObject(value)) throw badAnswer(reply);
  return value;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isIndex(value: unknown): value is LogIndex {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

/** The error for an answer that is not from a server of this kind. */
export function badAnswer({ method, status }: Reply): ApiError {
  const outcome = method === "GET" ? "not-applied" : "unknown";
  return new ApiError("bad_answer", `status ${status} with an unexpected body`, { outcome });
}
