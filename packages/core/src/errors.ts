import { isOfRecognizedClass, recognizeCopies } from "./copies.ts";
import { type NodeId, none } from "./ids.ts";
import { limitedMessage } from "./shown.ts";

/**
 * What a failed call has left behind. After "not-applied" it certainly had no effect. After
 * "unknown", it may have taken effect, or may still do so.
 */
export type Outcome = "not-applied" | "unknown";

/** Every way a call can fail. The codes are stable: they go on the wire. */
export type ErrorCode =
  /** This node is not the leader. The error's `leader` names the leader, if this node knows it. */
  | "not_leader"
  /** This node is the leader itself, so it has no leader to forget. */
  | "is_leader"
  /**
   * The leader may rely on this node for its lease reads, so this node may not forget the leader.
   */
  | "lease_promised"
  /** The leader has not committed an entry of its own term yet (§8). Retry shortly. */
  | "leader_not_ready"
  /** A limit on queued or uncommitted work has been reached. Back off and retry. */
  | "busy"
  /** The command is larger than the limit. */
  | "too_large"
  /** An argument has the wrong type or range. */
  | "invalid_argument"
  /** An option has the wrong type or range, or contradicts another. */
  | "invalid_options"
  /**
   * A configuration change does not fit the current configuration: it names a node that it cannot
   * apply to, reuses the id of a removed node, leaves no voters, or changes nothing.
   */
  | "invalid_change"
  /** Another configuration change has not been applied yet. Wait for it. */
  | "change_pending"
  /**
   * The configuration is no longer the one that the change was meant for. Read the configuration
   * again.
   */
  | "configuration_changed"
  /**
   * A new member could not be brought near the end of the log in time. It stays a learner. Asking for the
   * same change again continues from there.
   */
  | "catch_up_failed"
  /** Leadership is being handed over: the next leader will take the command. Retry shortly. */
  | "transferring"
  /** Nobody took over leadership in time. The leader carries on. */
  | "transfer_failed"
  /** This node was removed from the group, for good. */
  | "removed"
  /** The snapshot cannot be taken or restored; the message says why. */
  | "snapshot_failed"
  /**
   * A message is malformed, or contradicts what its sender must have known. The message changed
   * nothing.
   */
  | "invalid_message"
  /** A message has a kind that this version does not know. The message changed nothing. */
  | "unknown_message"
  /**
   * The sender may not send this message: only members may and it is not one, or it claims to be
   * this very node, or it speaks for another node. The message changed nothing.
   */
  | "stranger"
  /** The other side has not proved who it is, with a certificate or a token. Nothing was done. */
  | "unauthenticated"
  /** A message is addressed to another node. The message changed nothing. */
  | "wrong_recipient"
  /** The leader or the state machine counts on entries that this node no longer has: its disk was lost. */
  | "log_lost"
  /** A `Ready` was accepted, persisted or applied twice, out of order, or after a newer one. */
  | "stale_ready"
  /** Bytes cannot be decoded: cut short, malformed, or failing their checksum. */
  | "malformed"
  /** Bytes are in a format version that this release does not support. */
  | "unsupported_version"
  /** The data directory is in use by another process. */
  | "locked"
  /** The stored log belongs to another node or cluster. */
  | "wrong_identity"
  /** Bytes that were once durable no longer match their checksum. */
  | "corrupt"
  /** The disk is full. Proposals are refused until there is free space again. */
  | "disk_full"
  /**
   * A file operation failed. A replica stops if a write to its log or a sync of its directory fails, or
   * if its log is damaged or gone; what was pending may or may not be durable. After other errors, it
   * tries again. A start, a snapshot or a backup that failed in this way can be repeated.
   */
  | "storage_failed"
  /** The state machine threw. The replica has stopped: it can no longer follow the log. */
  | "state_machine_failed"
  /**
   * This replica's state differs from the state that a majority reached from the same log, or its
   * log has another history than the leader's. The replica has stopped.
   */
  | "diverged"
  /**
   * The command's session is unknown or has expired, so the command was not applied this time;
   * nobody can tell whether an earlier attempt was. The outage was long, the group was restored, or the
   * result was too large to remember. Later writes of a store work normally.
   */
  | "session_expired"
  /** Another write was made with the same idempotency key, or the same number in a session. */
  | "idempotency_conflict"
  /** The store no longer keeps the revision. */
  | "compacted"
  /** The store has not reached the revision yet. */
  | "future_revision"
  /** A put was to keep the value or the lease of a key that does not exist. */
  | "key_not_found"
  /** The lease has expired, was revoked, or never existed. */
  | "lease_not_found"
  /** There already is a lease with this id. */
  | "lease_exists"
  /** The hosts have no group of this name. */
  | "group_not_found"
  /** The hosts already have a group of the name that was to be restored. */
  | "group_exists"
  /** The store has access control enabled, and no role of the user permits the call. */
  | "permission_denied"
  /** The store has outgrown its quota, and takes nothing new until its alarm is cleared. */
  | "quota_exceeded"
  /** A condition of a write does not hold: the key was written since, or has a value, or has none. */
  | "precondition_failed"
  /** Another leader's entry was committed in place of this one. */
  | "superseded"
  /**
   * Leadership was lost after the append: the entry may still commit. A store retries by itself, unless
   * the write has lost its place in the order of writes.
   */
  | "leadership_lost"
  /** The deadline passed before the command was handed to a leader. */
  | "unavailable"
  /** The deadline passed after the command was handed over: the entry may still commit. */
  | "deadline_exceeded"
  /** The caller's signal was aborted. `outcome` says whether the entry may still commit. */
  | "aborted"
  /** The replica is closed: it takes no new work. */
  | "closed"
  /** The replica was closed while the call was pending: the entry may still commit. */
  | "stopped";

/**
 * Why an error may go away by itself. A healthy group gives a "brief" error for a moment, as when its
 * leader changes. An "outage" lasts until a majority, a node or disk space is back.
 */
type Transience = "brief" | "outage";

/** The two most common rows of `codes`. */
const refused = ["not-applied"] as const;
const refusedBriefly = ["not-applied", "brief"] as const;

/**
 * What the caller may conclude from each code: the outcome of the call, and whether the error is
 * transient. After `not-applied`, the call is safe to repeat. After `unknown`, the command may
 * already be committed, or may be later; repeat it only if it is idempotent.
 */
const codes: Record<ErrorCode, readonly [outcome: Outcome, transience?: Transience]> = {
  not_leader: refusedBriefly,
  is_leader: refused,
  lease_promised: refused,
  leader_not_ready: refusedBriefly,
  busy: refusedBriefly,
  too_large: refused,
  invalid_argument: refused,
  invalid_options: refused,
  invalid_change: refused,
  change_pending: refused,
  configuration_changed: refused,
  catch_up_failed: ["unknown"],
  transferring: refusedBriefly,
  transfer_failed: refused,
  removed: refused,
  snapshot_failed: refused,
  invalid_message: refused,
  unknown_message: refused,
  stranger: refused,
  unauthenticated: refused,
  wrong_recipient: refused,
  log_lost: refused,
  stale_ready: refused,
  malformed: refused,
  unsupported_version: refused,
  locked: refused,
  wrong_identity: refused,
  corrupt: refused,
  disk_full: ["not-applied", "outage"],
  storage_failed: ["unknown"],
  state_machine_failed: ["unknown"],
  diverged: ["unknown"],
  session_expired: ["unknown", "brief"],
  idempotency_conflict: refused,
  compacted: refusedBriefly,
  future_revision: refused,
  key_not_found: refused,
  lease_not_found: refusedBriefly,
  lease_exists: refused,
  group_not_found: refused,
  group_exists: refused,
  permission_denied: refused,
  quota_exceeded: refused,
  precondition_failed: refused,
  superseded: refusedBriefly,
  leadership_lost: ["unknown", "brief"],
  unavailable: ["not-applied", "outage"],
  deadline_exceeded: ["unknown", "outage"],
  aborted: ["unknown"],
  closed: refused,
  stopped: ["unknown", "outage"],
};

/** Whether `code`, which may come from the network, is an error code that this version knows. */
export function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(codes, code);
}

/** The optional properties of a `RaftError`. */
export interface RaftErrorOptions {
  /** The node that leads, as far as the thrower knows. */
  readonly leader?: NodeId;
  /** What led to this error. */
  readonly cause?: unknown;
  /** Whether the call may have taken effect. By default, the outcome follows from the code. */
  readonly outcome?: Outcome;
}

/** An expected failure. `message` is for people; programs read `code` and `outcome`. */
export class RaftError extends Error {
  static {
    recognizeCopies(this, "RaftError");
  }

  override readonly name = "RaftError";
  /**
   * What kind of failure this is. docs/reference/codes.md explains each code and what to do about it, and
   * docs/guides/troubleshooting.md starts from the symptom.
   */
  readonly code: ErrorCode;
  /** The node that leads, as far as the thrower knew, or `none` if it knew of no leader. */
  readonly leader: NodeId;
  /**
   * Whether the call may have taken effect. Repeat a command that is not idempotent only after
   * "not-applied". A call with several steps has "unknown" once one step may have taken effect: that is
   * so for the calls of a host, and for `withLock` and `lead` once your function has begun. The outcome
   * of `update` concerns only its write.
   */
  readonly outcome: Outcome;

  constructor(code: ErrorCode, message: string, options: RaftErrorOptions = {}) {
    super(
      limitedMessage(`${code}: ${message}`),
      "cause" in options ? { cause: options.cause } : undefined,
    );
    this.code = code;
    this.leader = options.leader ?? none;
    this.outcome = options.outcome ?? codes[code]?.[0];
  }

  /** The message without the code, for texts that show the code elsewhere. */
  get reason(): string {
    return this.message.slice(this.code.length + 2);
  }
}

/** Whether `error` is a `RaftError` with `code`. */
export function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof RaftError && error.code === code;
}

/** Returns the way in which `error` is transient, or undefined if it is not. */
export function transienceOf(error: unknown): Transience | undefined {
  // An error from a later version of this library may have a code that the table lacks.
  return error instanceof RaftError ? codes[error.code]?.[1] : undefined;
}

/**
 * Whether an operation that failed with `error` may succeed if it starts over, with a fresh revision,
 * lease or session. The error's `outcome` says whether starting over is safe.
 */
export function isTransient(error: unknown): boolean {
  return transienceOf(error) !== undefined;
}

/** Whether `error` says that there is no space on the disk, which may pass. */
export function isDiskFull(error: unknown): error is RaftError {
  return hasCode(error, "disk_full");
}

/** Whether `value` is an error of any realm. Under Jest, those that Node.js makes are of another. */
export function isError(value: unknown): value is Error {
  // `Error.isError` is false for a proxy, and for an object that only inherits from `Error.prototype`.
  return value instanceof Error || Error.isError(value);
}

/**
 * Returns the error for a call in which one step has failed with `error`, after another may have taken
 * effect. If `error` says "not-applied", the result has an unknown outcome. A `RaftError` of one of the
 * library's classes is copied, since other calls may have got the same object. Any other error may have
 * private fields, which a copy would lack, so it is changed in place unless it is frozen.
 */
export function withUnknownOutcome(error: unknown): unknown {
  if (!isError(error) || Reflect.get(error, "outcome") !== "not-applied") return error;
  const outcome = { value: "unknown", enumerable: true, writable: true, configurable: true };
  const isOurs = error instanceof RaftError && isOfRecognizedClass(error);
  if (!isOurs && Reflect.defineProperty(error, "outcome", outcome)) return error;
  const copy = Object.defineProperties(new Error(error.message), {
    ...Object.getOwnPropertyDescriptors(error),
    outcome,
    stack: { value: error.stack, writable: true, configurable: true },
  });
  return Object.setPrototypeOf(copy, Reflect.getPrototypeOf(error));
}

/** Whatever was thrown, as an error. */
export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}

/** The message of whatever was thrown. */
export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/** Returns an error that trouble in the group explains, and throws any other. */
export function expected(error: unknown): RaftError {
  if (error instanceof RaftError) return error;
  throw error;
}
