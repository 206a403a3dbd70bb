import { expected, isTransient, RaftError } from "@quorate/core";
import {
  type AppliedOnce,
  Attempts,
  decodeSessionCommand,
  decodeSessionResult,
  encodeSessionCommand,
  openOwnSession,
  type Proposer,
  rejoiningRefusal,
  type Scope,
  type Session,
  StopSignal,
  WaitQueue,
} from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import { byteArrayOf } from "../model/bytes.ts";
import { storeFormat } from "../model/limits.ts";
import type { Idempotency } from "../model/raw-store.ts";
import type { Views } from "./views.ts";

/** How many commands of the session may be in flight: half as many as a session can tell apart. */
const flyingCountMax = 512;
/** How long an idempotency key is remembered after its last use, in milliseconds: a day. */
const onceTtlMs = 24 * 60 * 60 * 1000;
/** How long to wait before another attempt, in milliseconds. */
const retryMs = 20;

/** Proposes commands so that each is applied at most once. */
export class OnceProposer {
  readonly #group: Group;
  readonly #replica: Proposer;
  readonly #closing = new StopSignal();
  readonly #attempts: Attempts;
  /** The calls that wait for the session to open, or for room among its commands in flight. */
  readonly #waiters = new WaitQueue();
  #session: Session | undefined;
  #isOpening = false;
  #flyingCount = 0;

  constructor(group: Group, views: Views) {
    this.#group = group;
    this.#replica = guarded(group, views);
    this.#attempts = new Attempts({
      replica: this.#replica,
      clock: group.clock,
      retryMs,
      closing: this.#closing,
    });
  }

  /**
   * Proposes `command` in this member's own session, and repeats it until there is an answer or the
   * deadline has passed.
   */
  async inSession(command: Uint8Array, scope: Scope): Promise<AppliedOnce> {
    if (this.#group.end !== undefined) throw this.#group.end;
    let hasPlace = false;
    const enter = (): Session | undefined => {
      hasPlace = this.#session !== undefined && this.#flyingCount < flyingCountMax;
      if (hasPlace) this.#flyingCount += 1;
      return hasPlace ? this.#session : undefined;
    };
    try {
      if (this.#session === undefined && !this.#isOpening) void this.#open();
      const what = "a leader: is a majority of the group running?";
      const session = enter() ?? (await scope.until(what, this.#waiters, enter));
      return await session.propose(command, scope.leftToWrite());
    } finally {
      if (hasPlace) this.#flyingCount -= 1;
      this.#waiters.notify(1);
    }
  }

  /**
   * Proposes `command` under an idempotency key or a number in the caller's session, with which the
   * caller can repeat it.
   */
  async named(command: Uint8Array, name: Idempotency, scope: Scope): Promise<AppliedOnce> {
    const stamp = Math.max(0, Math.floor(this.#group.clock.wall()));
    const bytes = encodeSessionCommand(
      name.kind === "once"
        ? { kind: "once", stamp, ttlMs: onceTtlMs, key: byteArrayOf(name.key), command }
        : { ...name, stamp, command },
    );
    const { signal, timeoutMs } = scope.leftToWrite();
    const endMs = this.#group.clock.now() + timeoutMs;
    // A caller with a session of its own also repeats its commands itself, perhaps at another
    // member.
    const { index, result } =
      name.kind === "once"
        ? (await this.#attempts.make(() => bytes, { deadline: endMs, signal })).applied
        : await this.#replica.propose(bytes, { signal, timeoutMs });
    const outcome = decodeSessionResult(result);
    switch (outcome?.kind) {
      case "applied":
        return { index, result: outcome.result, isReplay: false };
      case "replayed":
        return { index: outcome.index, result: outcome.result, isReplay: true };
      case "reused":
        throw new RaftError(
          "idempotency_conflict",
          "another write was made under this key or number",
        );
      default:
        throw new RaftError(
          "session_expired",
          "the session has expired, or the outcome of the write is no longer known",
        );
    }
  }

  stop(error: RaftError): void {
    this.#waiters.fail(error);
    this.#closing.abort();
  }

  async #open(): Promise<void> {
    const { clock, life, timeoutMs } = this.#group;
    const options = { clock, timeoutMs, closing: this.#closing };
    this.#isOpening = true;
    do {
      const opened = await openOwnSession(this.#replica, life, options).catch(expected);
      if (!(opened instanceof RaftError)) this.#session = opened;
      else if (opened.outcome === "unknown" || opened.code === "unavailable") {
        await this.#group.sleep(retryMs);
      } else this.#waiters.fail(opened);
    } while (this.#session === undefined && this.#waiters.count > 0);
    this.#isOpening = false;
    this.#waiters.notify(flyingCountMax);
  }
}

/**
 * Wraps the replica so that every attempt at a write is checked first. An instance may change its
 * group between two attempts, and each attempt must suit the group in which it is made.
 */
function guarded(group: Group, views: Views): Proposer {
  const { replica, life } = group;
  if (life === undefined) return replica;
  const propose: Proposer["propose"] = (command, options) => {
    const refusal = group.end === undefined ? refusalOf(command, views) : undefined;
    return refusal === undefined ? replica.propose(command, options) : Promise.reject(refusal);
  };
  // While an instance is held back, its log may be marked as restored. A write that only waited for the
  // end of the pause would then precede the bump, so it first reads what the group has committed.
  let mayBeRestored = group.isHeldBack;
  life.heldBackListeners?.add(() => void (mayBeRestored = true));
  const proposeAfterRead: Proposer["propose"] = async (command, options = {}) => {
    const scope = views.deadlineOf(options);
    await group.catchUp(scope.left).catch(unsent);
    mayBeRestored = group.isHeldBack;
    return propose(command, scope.leftToWrite());
  };
  return {
    propose: (command, options) => (mayBeRestored ? proposeAfterRead : propose)(command, options),
    status: () => replica.status(),
  };
}

/** Throws the error for a write that was never proposed, because the read before it has failed. */
function unsent(cause: unknown): never {
  const { code, reason } = expected(cause);
  throw new RaftError(isTransient(cause) ? "unavailable" : code, reason, {
    outcome: "not-applied",
    cause,
  });
}

/**
 * Returns why `attempt` must not be proposed, or undefined if it may be. No attempt may precede the
 * group's bump, or have a format that the group does not use.
 */
function refusalOf(attempt: Uint8Array, views: Views): RaftError | undefined {
  if (!views.isOpen) return rejoiningRefusal();
  if (views.uses(storeFormat)) return undefined;
  const decoded = decodeSessionCommand(attempt);
  return "command" in decoded ? views.refusalOf(decoded.command[0] ?? 0) : undefined;
}
