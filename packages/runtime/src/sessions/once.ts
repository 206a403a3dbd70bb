import { RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { Applied, CallOptions } from "../api/replica.ts";
import { bytesOf } from "../options/bytes.ts";
import { retryingTimeoutMsOf } from "../options/call-timeout.ts";
import { invalid } from "../options/call.ts";
import { noMemory } from "../time/refusals.ts";
import { Scope } from "../time/scope.ts";
import { encodeSessionCommand, stampOf } from "./command.ts";
import { onceKeyBytesMax } from "./limits.ts";
import { decodeSessionResult } from "./result.ts";
import { type AppliedOnce, appliedOnce } from "./session.ts";
import {
  defaultRetryMs,
  type Proposer,
  submit,
  type Submitter,
  throwNotApplied,
} from "./submission.ts";

/** How long an idempotency key is remembered after its last use, in milliseconds: a day. */
export const onceTtlMs: number = 24 * 60 * 60 * 1000;

/** A group that lacks memory is asked to forget its expired keys once in this many milliseconds. */
const expiryIntervalMs = 1000;

/** When `openBriefSession` was last called for a proposer, once it has succeeded there. */
const openedAt = new WeakMap<Proposer, number>();

/** Returns a copy of the bytes of a caller's idempotency key. Throws `invalid_argument`. */
export function idempotencyKeyOf(given: unknown): Uint8Array {
  const key = bytesOf("an idempotency key", given);
  if (key instanceof RaftError) throw key;
  if (key.length >= 1 && key.length <= onceKeyBytesMax) return new Uint8Array(key);
  throw invalid(`an idempotency key must have 1 to ${onceKeyBytesMax} bytes: got ${key.length}`);
}

/** Does what `proposeOnce` of `quorate` describes, with the time of `clock`. */
export async function proposeWithKey(
  { replica, clock }: { readonly replica: Proposer; readonly clock: Clock },
  idempotencyKey: Uint8Array | string,
  given: Uint8Array | string,
  options: CallOptions = {},
): Promise<AppliedOnce> {
  if (typeof replica?.propose !== "function") {
    throw invalid("proposeOnce needs a replica: await startReplica(…) first");
  }
  const key = idempotencyKeyOf(idempotencyKey);
  const command = bytesOf("a command", given);
  if (command instanceof RaftError) throw command;
  const scope = Scope.ofCall(clock, options, retryingTimeoutMsOf(replica));
  const stamp = stampOf(clock.wall());
  const encoded = encodeSessionCommand({ kind: "once", stamp, ttlMs: onceTtlMs, key, command });
  const submitter: Submitter = {
    replica,
    clock,
    retryMs: defaultRetryMs,
    // The proposer may be a user's, which is free to change the bytes.
    handOver: (bytes, { left }) => replica.propose(bytes.slice(), left),
  };
  // A machine without sessions would take the command for its own, and might fail on it at every start.
  if (!openedAt.has(replica)) await openBriefSession(submitter, scope);
  const { applied } = await submit(submitter, () => encoded, scope).catch(
    async (error: unknown) => {
      // Keys take memory, and expire only when a command with a later stamp is applied.
      const isDue = clock.now() - (openedAt.get(replica) ?? 0) >= expiryIntervalMs;
      if (!lacksMemory(error) || !isDue) throw error;
      openedAt.set(replica, clock.now());
      await openBriefSession(submitter, scope);
      return submit(submitter, () => encoded, scope);
    },
  );
  return outcomeOfNamed(applied);
}

/**
 * Opens a session that expires at once. A replica accepts that however little memory it has, and survives it
 * even if its machine has no sessions.
 */
async function openBriefSession(submitter: Submitter, scope: Scope): Promise<void> {
  const { replica, clock } = submitter;
  const open = encodeSessionCommand({ kind: "open", stamp: stampOf(clock.wall()), ttlMs: 1 });
  await submit(submitter, () => open, scope).catch(throwNotApplied);
  openedAt.set(replica, clock.now());
}

function lacksMemory(error: unknown): boolean {
  if (!(error instanceof RaftError) || error.outcome !== "not-applied") return false;
  return error.code === "busy" && error.reason.startsWith(noMemory);
}

/**
 * Returns the first result of a command that has an idempotency key, or a number in its caller's own
 * session. Throws why there is no such result.
 */
export function outcomeOfNamed({ index, result }: Applied): AppliedOnce {
  const outcome = decodeSessionResult(result);
  const applied = appliedOnce(index, outcome);
  if (applied !== undefined) return applied;
  if (outcome?.kind === "reused") {
    throw new RaftError("idempotency_conflict", "another write was made under this key or number");
  }
  const reason = "the session has expired, or the outcome of the write is no longer known";
  throw new RaftError("session_expired", reason);
}
