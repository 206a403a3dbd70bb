import { type NodeId, RaftError } from "@quorate/core";
import { abortedUntouched } from "../options/abort-signal.ts";
import type { DeadlineKey, Expiring } from "../time/deadlines.ts";
import type { RequestId } from "./request-table.ts";

/** Receives the result of a call. Called once. */
export type CallReply = (result: Uint8Array | RaftError) => void;

/** Returns a reply that settles a promise. */
export function replyTo(
  resolve: (result: Uint8Array) => void,
  reject: (error: RaftError) => void,
): CallReply {
  return (result) => (result instanceof RaftError ? reject(result) : resolve(result));
}

/** Why a method must stop working on a call. */
export type CallEnd = "deadline" | "aborted" | "stopped";

/** The work of a method for one call, until it replies. */
export interface CallBody {
  /**
   * Nobody is waiting any longer: start nothing more, and do not reply. Returns the error for the caller, or
   * undefined for the default, which says that what was started may still take effect. `cause` is the
   * caller's reason, if there is one.
   */
  end(why: CallEnd, cause?: unknown): RaftError | undefined;
}

/**
 * Gives a call `ms` more milliseconds, also on the node that has forwarded it. From then on the call
 * outlives its leader: the next one is asked with `resumePayload`, which must be safe to repeat.
 */
export type ExtendCall = (ms: number, resumePayload: Uint8Array) => void;

/**
 * What the leader does for a call with `payload`, within `timeoutMs` milliseconds. It may `reply` at once or
 * later, or throw a `RaftError`. After `not_leader`, `leader_not_ready`, `transferring` or `disk_full`,
 * which mean that nothing happened, the call is retried. Called while this node is the leader.
 */
export type Method = (
  payload: Uint8Array,
  timeoutMs: number,
  reply: CallReply,
  extend: ExtendCall,
) => CallBody;

/**
 * The state of a call.
 *
 *     waiting ──this node leads──► performed ──reply──► settled
 *        ▲ └──────send──────────► forwarded ──result──►
 *        └──────── refused ───────────┘
 *
 * If it is given up while `waiting`, nothing has happened, unless it has an `interruption`.
 */
export type CallPlace =
  | { readonly kind: "waiting" }
  /** `performance` is undefined until the method has returned. */
  | { readonly kind: "performed"; performance: CallBody | undefined }
  | { readonly kind: "forwarded"; readonly leader: NodeId; readonly requestId: RequestId }
  | { readonly kind: "settled" };

/** The node that has forwarded a call, and its id for that call. */
export interface RemoteCaller {
  readonly peer: NodeId;
  readonly requestId: RequestId;
}

/** An accepted call that has not settled. */
export class Call implements Expiring {
  readonly method: number;
  readonly payload: Uint8Array;
  readonly reply: CallReply;
  /** Present if another node has forwarded the call. Such a call is performed or refused, and never waits. */
  readonly remote: RemoteCaller | undefined;
  /** When the caller stops waiting, on the replica's clock. */
  deadlineAt: number;
  deadlineKey: DeadlineKey | undefined = undefined;
  place: CallPlace = { kind: "waiting" };
  /** Why it was last refused, for the error if time runs out. */
  lastRefusal: RaftError | undefined = undefined;
  /** What to ask of the next leader; undefined unless a leader has extended the call. */
  resumePayload: Uint8Array | undefined = undefined;
  /** How the call lost a leader that had begun it; undefined if it has lost none. */
  interruption: RaftError | undefined = undefined;
  /** Stops listening to the caller's signal. */
  unlisten: (() => void) | undefined = undefined;
  readonly #onExpired: (call: Call) => void;

  constructor(
    onExpired: (call: Call) => void,
    { method, payload }: { readonly method: number; readonly payload: Uint8Array },
    reply: CallReply,
    remote: RemoteCaller | undefined,
    deadlineAt: number,
  ) {
    this.#onExpired = onExpired;
    this.method = method;
    this.payload = payload;
    this.reply = reply;
    this.remote = remote;
    this.deadlineAt = deadlineAt;
  }

  onDeadline(): void {
    this.#onExpired(this);
  }
}

/** The error for the caller when the deadline of `call` has passed; `leader` is the current leader. */
export function expiryOf(call: Call, leader: NodeId): RaftError {
  const { place, lastRefusal } = call;
  switch (place.kind) {
    case "waiting":
      if (call.interruption !== undefined) return call.interruption;
      return new RaftError("unavailable", "no leader took the call in time", {
        leader,
        ...(lastRefusal === undefined ? {} : { cause: lastRefusal }),
      });
    case "performed": {
      const told = place.performance?.end("deadline");
      if (told !== undefined) return told;
      break;
    }
    case "forwarded": {
      if (leader === place.leader) break;
      const lost = `node ${place.leader}, which was given the call, is no longer the leader`;
      return new RaftError("leadership_lost", lost, { leader });
    }
    case "settled":
      break;
  }
  return new RaftError("deadline_exceeded", "the call was not done in time", { leader });
}

/** The error for a caller that has aborted `call`. */
export function abortOf({ place }: Call, cause: unknown): RaftError {
  switch (place.kind) {
    case "waiting":
      return abortedUntouched("aborted before a leader was given the call", cause);
    case "performed": {
      const told = place.performance?.end("aborted", cause);
      if (told !== undefined) return told;
      break;
    }
    case "forwarded":
    case "settled":
      break;
  }
  return new RaftError("aborted", "aborted while the call was pending", { cause });
}
