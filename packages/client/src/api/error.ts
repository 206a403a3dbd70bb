import {
  type ErrorCode,
  limitedMessage,
  type Outcome,
  RaftError,
  recognizeCopies,
} from "@quorate/core";

/**
 * All error codes of the HTTP interface: every `ErrorCode` of a replica, and the codes that only
 * HTTP has.
 */
export type ApiErrorCode =
  | ErrorCode
  /** The key has no value, or the node has no snapshot or no leader. The request was processed. */
  | "not_found"
  /** No such resource exists, whatever its method. */
  | "unknown_path"
  /** The resource exists, but does not support the method; `allow` lists those that it does. */
  | "method_not_allowed"
  /** The request is not valid HTTP. */
  | "bad_request"
  /** The request did not arrive in time. */
  | "request_timeout"
  /** The value is shorter than the requested part. */
  | "range_not_satisfiable"
  /** The request expects something that this server does not do. */
  | "expectation_failed"
  /** The request asks for something that this server does not support. */
  | "not_implemented"
  /** The request's head is too large. */
  | "head_too_large"
  /** The resource does not accept this type of body; it must be `application/json`. */
  | "unsupported_media_type"
  /** The token allows only reading; or, without a token, the request names another host. */
  | "forbidden"
  /** The client's address makes too many requests. */
  | "rate_limited"
  /** A bug in the server. */
  | "internal"
  /** Client only: the request was sent, but there was no answer. */
  | "no_answer"
  /** Client only: the answer is not from a server of this kind. */
  | "bad_answer";

/** Further properties of an error of the HTTP interface. */
export interface ApiErrorOptions {
  /** Whether the request had an effect. The default depends on the code. */
  readonly outcome?: Outcome;
  /** The status of the answer. The default depends on the code. */
  readonly status?: number;
  readonly cause?: unknown;
  /** With the code `compacted`: the oldest revision that the store still has. */
  readonly compactedRevision?: number | undefined;
  /** With the code `compacted`: whether the revision is gone because of a restore or a recovery. */
  readonly wasRestored?: boolean | undefined;
  /**
   * With the code `unauthenticated`: whether the store has access control enabled and the request
   * names no user.
   */
  readonly needsLogin?: boolean | undefined;
  /** With the code `unavailable`: what an instance of a group that forms itself is waiting for. */
  readonly waitsFor?: string | undefined;
}

/**
 * A failed request, on either side of the connection: the server answers with it, the client throws
 * it. `message` is for people; programs read `code` and `outcome`.
 */
export class ApiError extends Error {
  static {
    recognizeCopies(this, "ApiError");
  }

  override readonly name = "ApiError";
  /** One of `ApiErrorCode`, or a code that only a later version of the server knows. */
  readonly code: string;
  /** Whether the request certainly had no effect, or may have had one, or may still have one. */
  readonly outcome: Outcome;
  /** The HTTP status. */
  readonly status: number;
  /** With the code `compacted`: the oldest revision that the store still has. */
  declare readonly compactedRevision?: number;
  /**
   * With the code `compacted`: present if the revision is gone because of a restore or a recovery.
   */
  declare readonly wasRestored?: true;
  /**
   * With the code `unauthenticated`: present if the store has access control enabled and the
   * request names no user.
   */
  declare readonly needsLogin?: true;
  /** With the code `unavailable`: what an instance of a group that forms itself is waiting for. */
  declare readonly waitsFor?: string;
  readonly #code: ApiErrorCode;

  constructor(code: ApiErrorCode, message: string, options: ApiErrorOptions = {}) {
    super(limitedMessage(message), "cause" in options ? { cause: options.cause } : undefined);
    this.code = code;
    this.#code = code;
    this.outcome = options.outcome ?? outcomeOf(code);
    this.status = options.status ?? statusOf(code, this.outcome);
    if (options.compactedRevision !== undefined) this.compactedRevision = options.compactedRevision;
    if (options.wasRestored === true) this.wasRestored = true;
    if (options.needsLogin === true) this.needsLogin = true;
    if (options.waitsFor !== undefined) this.waitsFor = options.waitsFor;
  }

  /**
   * Returns a copy of this error that has `outcome`, and `cause` as the reason for that outcome.
   */
  withOutcome(outcome: Outcome, cause: unknown): ApiError {
    const { message, status, compactedRevision, wasRestored, needsLogin, waitsFor } = this;
    return new ApiError(this.#code, message, {
      outcome,
      status,
      cause,
      compactedRevision,
      wasRestored,
      needsLogin,
      waitsFor,
    });
  }
}

/** What an answer says about an error. */
export function errorJson(error: ApiError): object {
  const { code, message, outcome, compactedRevision, wasRestored, needsLogin, waitsFor } = error;
  return { code, message, outcome, compactedRevision, wasRestored, needsLogin, waitsFor };
}

/** The purpose of a call to the replica. A read changes nothing, whatever its outcome. */
export type CallKind = "read" | "write";

/** The answer for an error that was thrown while serving a request. */
export function apiErrorOf(thrown: unknown, call: CallKind): ApiError {
  if (thrown instanceof ApiError) return thrown;
  const outcome = call === "read" ? "not-applied" : "unknown";
  if (!(thrown instanceof RaftError)) {
    return new ApiError("internal", "the server failed to serve the request", {
      outcome,
      cause: thrown,
    });
  }
  return new ApiError(thrown.code, thrown.reason, {
    outcome: call === "read" ? "not-applied" : thrown.outcome,
    compactedRevision: "compactedRevision" in thrown ? Number(thrown.compactedRevision) : undefined,
    wasRestored: "wasRestored" in thrown && thrown.wasRestored === true,
    needsLogin: isAnonymous(thrown),
    cause: thrown,
  });
}

/** Whether a store has refused a call for lack of a user: as an `AccessError`, or in an answer. */
function isAnonymous(error: RaftError): boolean {
  if ("flaw" in error) return error.flaw === "anonymous";
  return error.cause instanceof ApiError && error.cause.needsLogin === true;
}

function outcomeOf(code: ApiErrorCode): Outcome {
  switch (code) {
    case "not_found":
    case "unknown_path":
    case "method_not_allowed":
    case "bad_request":
    case "request_timeout":
    case "range_not_satisfiable":
    case "expectation_failed":
    case "not_implemented":
    case "head_too_large":
    case "unsupported_media_type":
    case "forbidden":
    case "rate_limited":
      return "not-applied";
    case "internal":
    case "no_answer":
    case "bad_answer":
      return "unknown";
    default:
      return new RaftError(code, "").outcome;
  }
}

function statusOf(code: ApiErrorCode, outcome: Outcome): number {
  switch (code) {
    case "bad_request":
    case "invalid_argument":
      return 400;
    case "unauthenticated":
      return 401;
    case "forbidden":
    case "permission_denied":
      return 403;
    case "not_found":
    case "unknown_path":
    case "key_not_found":
    case "lease_not_found":
      return 404;
    case "method_not_allowed":
      return 405;
    case "request_timeout":
      return 408;
    case "is_leader":
    case "lease_promised":
    case "change_pending":
    case "catch_up_failed":
    case "transfer_failed":
    case "idempotency_conflict":
    case "future_revision":
    case "lease_exists":
      return 409;
    case "removed":
    case "session_expired":
    case "compacted":
      return 410;
    case "configuration_changed":
    case "precondition_failed":
      return 412;
    case "too_large":
      return 413;
    case "unsupported_media_type":
      return 415;
    case "range_not_satisfiable":
      return 416;
    case "expectation_failed":
      return 417;
    case "invalid_change":
      return 422;
    case "busy":
    case "rate_limited":
      return 429;
    case "head_too_large":
      return 431;
    case "internal":
      return 500;
    case "not_implemented":
    case "unsupported_version":
      return 501;
    case "bad_answer":
      return 502;
    case "disk_full":
    case "quota_exceeded":
      return 507;
    default:
      return outcome === "unknown" ? 504 : 503;
  }
}
