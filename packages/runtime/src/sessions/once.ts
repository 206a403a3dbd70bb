import { ignoreError, RaftError } from "@quorate/core";
import { subcodeOfPeer } from "../api/peer-texts.ts";
import type { Clock } from "../api/ports.ts";
import type { Applied, CallOptions, TermOption } from "../api/replica.ts";
import { subcodeOf } from "../api/subcode.ts";
import { bytesOf } from "../options/bytes.ts";
import { invalid } from "../options/call.ts";
import { Scope } from "../time/scope.ts";
import { encodeSessionCommand, stampOf } from "./command.ts";
import { onceKeyBytesMax } from "./limits.ts";
import { decodeSessionResult } from "./result.ts";
import { type AppliedOnce, appliedOnce } from "./session.ts";
import {
  defaultRetryMs,
  demandTerm,
  type Proposer,
  submit,
  type Submitter,
  throwNotApplied,
} from "./submission.ts";
import { uint48Max } from "./uint48.ts";
import { innerOf, retryingTimeoutMsOf } from "../inner/replica.ts";

/** How long an idempotency key is remembered after its last use, in milliseconds: a day. */
export const onceTtlMs: number = 24 * 60 * 60 * 1000;

/** A group that lacks memory is asked to forget its expired keys once in this many milliseconds. */
const expiryIntervalMs = 1000;

/** The proposers whose machines have shown sessions, and when each last had expired keys removed. */
const expiredAt = new WeakMap<Proposer, number>();

/** The checks for sessions that are under way. These promises never reject. */
const checks = new WeakMap<Proposer, Promise<unknown>>();

/** Returns a copy of the bytes of a caller's idempotency key. Throws `invalid_argument`. */
export function idempotencyKeyOf(given: unknown): Uint8Array {
  const key = bytesOf("an idempotency key", given);
  if (key instanceof RaftError) throw key;
  if (key.length >= 1 && key.length <= onceKeyBytesMax) return new Uint8Array(key);
  throw invalid(`an idempotency key must have 1 to ${onceKeyBytesMax} bytes: got ${key.length}`);
}

/** Does what `proposeOnce` of `quorate` describes, with the time of `clock`. */
export async function proposeWithKey(
  { replica: view, clock }: { readonly replica: Proposer; readonly clock: Clock },
  idempotencyKey: Uint8Array | string,
  given: Uint8Array | string,
  options: CallOptions & TermOption = {},
): Promise<AppliedOnce> {
  if (typeof view?.propose !== "function") {
    throw invalid("proposeOnce needs a replica: await startReplica(…) first");
  }
  const replica = innerOf(view).target?.() ?? view;
  const key = idempotencyKeyOf(idempotencyKey);
  const command = bytesOf("a command", given);
  if (command instanceof RaftError) throw command;
  const scope = Scope.ofCall(clock, options, retryingTimeoutMsOf(replica));
  const { ifTerm } = options;
  demandTerm(replica, ifTerm);
  const stamp = stampOf(clock.wall());
  const encoded = encodeSessionCommand({ kind: "once", stamp, ttlMs: onceTtlMs, key, command });
  const submitter: Submitter = {
    replica,
    clock,
    retryMs: defaultRetryMs,
    // The proposer may be a user's, which is free to change the bytes.
    handOver: (bytes, left) => replica.propose(bytes.slice(), left),
  };
  const propose = async (): Promise<Applied> => {
    scope.checkInTime();
    return (await submit(submitter, () => encoded, scope, undefined, ifTerm)).applied;
  };
  while (!expiredAt.has(replica)) await shareCheck(submitter, scope);
  const applied = await propose().catch(async (error: unknown) => {
    const isDue = clock.now() - (expiredAt.get(replica) ?? 0) >= expiryIntervalMs;
    if (!lacksMemory(error) || !isDue) throw error;
    // Keys take memory, and expire only when a later stamp is applied. Closing a session that does not exist
    // applies a stamp, and has no other effect.
    await closeSession(submitter, uint48Max, scope);
    return propose();
  });
  return outcomeOfNamed(applied);
}

/** Checks for sessions, or waits until the check of another call has ended. */
async function shareCheck(submitter: Submitter, scope: Scope): Promise<unknown> {
  const { replica } = submitter;
  const pending = checks.get(replica);
  if (pending !== undefined) {
    return scope.wait("a leader: is a majority of the group running?", pending);
  }
  const check = checkSessions(submitter, scope).finally(() => checks.delete(replica));
  checks.set(replica, check.catch(ignoreError));
  return check;
}

/**
 * A machine without sessions would take a command with a key for its own, and might fail on it at every
 * start. A replica skips such a failure only for a command that opens a session, so that is proposed first.
 */
async function checkSessions(submitter: Submitter, scope: Scope): Promise<void> {
  const open = encodeSessionCommand({
    kind: "open",
    stamp: stampOf(submitter.clock.wall()),
    ttlMs: 1,
  });
  const { applied } = await submit(submitter, () => open, scope).catch(throwNotApplied);
  // An expired session can stay in the table, and push a key out once the table is full. So it is closed.
  await closeSession(submitter, applied.index, scope);
}

async function closeSession(submitter: Submitter, session: number, scope: Scope): Promise<void> {
  const { replica, clock } = submitter;
  expiredAt.set(replica, clock.now());
  const close = encodeSessionCommand({ kind: "close", stamp: stampOf(clock.wall()), session });
  await submit(submitter, () => close, scope).catch(throwNotApplied);
}

function lacksMemory(error: unknown): boolean {
  if (!(error instanceof RaftError) || error.outcome !== "not-applied") return false;
  // A user's proposer may stand for a replica in another process, and create the error anew.
  return (subcodeOf(error) ?? subcodeOfPeer(error.code, error.reason)) === "no_memory";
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
