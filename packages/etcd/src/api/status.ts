import { type ErrorCode, messageOf, RaftError } from "@quorate/core";
import { subcodeOf } from "@quorate/runtime";
import { AccessError, type AccessErrorCode } from "@quorate/store";
import { Code, EtcdError, etcdError, type EtcdErrorName } from "./errors.ts";

const byProblem: Readonly<Record<AccessErrorCode, EtcdErrorName>> = {
  anonymous: "userEmpty",
  "stale-login": "invalidAuthToken",
  denied: "permissionDenied",
  "user-exists": "userExists",
  "user-not-found": "userNotFound",
  "role-exists": "roleExists",
  "role-not-found": "roleNotFound",
  "role-not-granted": "roleNotGranted",
  "permission-not-granted": "permissionNotGranted",
  "no-root-user": "noRootUser",
  "no-root-role": "noRootRole",
  "root-needed": "invalidAuthManagement",
};

const byCode: Readonly<Partial<Record<ErrorCode, EtcdErrorName>>> = {
  compacted: "compacted",
  future_revision: "futureRevision",
  key_not_found: "keyNotFound",
  lease_not_found: "leaseNotFound",
  lease_exists: "leaseExists",
  permission_denied: "permissionDenied",
  unauthenticated: "invalidAuthToken",
  quota_exceeded: "noSpace",
  disk_full: "noSpace",
  too_large: "requestTooLarge",
  busy: "tooManyRequests",
  not_leader: "noLeader",
  leader_not_ready: "leaderChanged",
  transferring: "leaderChanged",
  superseded: "leaderChanged",
  leadership_lost: "leaderChanged",
  unavailable: "timeout",
  deadline_exceeded: "timeout",
  session_expired: "timeout",
  aborted: "canceled",
  closed: "stopped",
  stopped: "stopped",
  removed: "stopped",
  storage_failed: "stopped",
  state_machine_failed: "stopped",
  diverged: "corrupt",
  corrupt: "corrupt",
};

/** The statuses of errors that etcd does not have. They keep their own text. */
const ownCodes: Readonly<Partial<Record<ErrorCode, number>>> = {
  invalid_argument: Code.invalidArgument,
  invalid_change: Code.failedPrecondition,
  unsupported_version: Code.failedPrecondition,
};

/** What a client is told about `thrown`. */
export function statusOf(thrown: unknown): EtcdError {
  if (thrown instanceof EtcdError) return thrown;
  if (thrown instanceof AccessError) return etcdError(byProblem[thrown.flaw]);
  if (!(thrown instanceof RaftError)) {
    return new EtcdError(Code.internal, messageOf(thrown));
  }
  // The words "too many requests" would hide the cause, and what helps.
  if (subcodeOf(thrown) === "no_memory") {
    return new EtcdError(Code.resourceExhausted, `etcdserver: ${thrown.reason}`);
  }
  const name = byCode[thrown.code];
  if (name !== undefined) return etcdError(name);
  return new EtcdError(ownCodes[thrown.code] ?? Code.unknown, `etcdserver: ${thrown.reason}`);
}

/**
 * Returns the status for an error, as `statusOf` does, of a call that must not take effect twice.
 * If it may have, its status is one after which no client tries again: the npm client does so after
 * *unavailable*, *unknown*, *internal* and four more. The text stays, by which the others recognize
 * a timeout.
 */
export function statusOfWrite(thrown: unknown): EtcdError {
  const status = statusOf(thrown);
  const isSettled =
    thrown instanceof RaftError ? thrown.outcome === "not-applied" : thrown instanceof EtcdError;
  return isSettled ? status : new EtcdError(Code.failedPrecondition, status.message);
}
