import { type ErrorCode, isErrorCode, RaftError } from "@quorate/core";
import { errorOfPeer } from "@quorate/runtime";
import { ApiError } from "./error.ts";

/** What the codes that only HTTP has mean to the caller. */
const codes = new Map<string, ErrorCode>([
  ["forbidden", "unauthenticated"],
  ["rate_limited", "busy"],
  ["head_too_large", "too_large"],
  ["not_implemented", "unsupported_version"],
]);

/** The state machine's verdicts. It repeats the first one, so no earlier attempt has had an effect either. */
const verdicts = new Set([
  "future_revision",
  "key_not_found",
  "lease_not_found",
  "lease_exists",
  "malformed",
]);

/** Calls that are refused together share one error, and so its translation too. */
const translated = new WeakMap<ApiError, RaftError>();

/** The error that a member would have for an `ApiError`; anything else unchanged. */
export function raftErrorOf(cause: unknown): unknown {
  if (!(cause instanceof ApiError)) return cause;
  return translated.getOrInsertComputed(cause, () => translate(cause));
}

function translate(cause: ApiError): RaftError {
  const { code, message } = cause;
  const outcome = verdicts.has(code) ? "not-applied" : cause.outcome;
  if (code === "unknown_path") {
    const advice = `${message}: the node is too old for this call, so upgrade it`;
    return new RaftError("unsupported_version", advice, { outcome, cause });
  }
  // Other software has refused the request as such, and would do so again.
  if (code === "bad_answer" && cause.status === 400) {
    return new RaftError("invalid_argument", message, { outcome, cause });
  }
  const known = isErrorCode(code) ? code : codes.get(code);
  const fallback = outcome === "unknown" ? "deadline_exceeded" : "unavailable";
  return errorOfPeer(known ?? fallback, message, { outcome, cause });
}
