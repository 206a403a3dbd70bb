import { expected, isTransient, RaftError } from "@quorate/core";
import {
  type Applied,
  type AppliedOnce,
  decodeSessionCommand,
  type Envelope,
  innerOf,
  onceTtlMs,
  onRepeat,
  outcomeOfNamed,
  OverloadReporter,
  type ProposalOptions,
  rejoiningRefusal,
  ReplicaSession,
  type Scope,
  stampOf,
  submit,
} from "@quorate/runtime";
import type { Group } from "../group/group.ts";
import { byteArrayOf } from "../model/bytes.ts";
import { storeFormat } from "../model/limits.ts";
import type { Idempotency } from "../model/raw-store.ts";
import type { Views } from "./views.ts";

/** How many commands of the session may be in flight: half as many as a session can tell apart. */
const inFlightCountMax = 512;

/**
 * The session of a store's member. An instance may change its group between two attempts at a write, so
 * each attempt is checked against the group in which it is made.
 */
export class MemberSession extends ReplicaSession {
  readonly #group: Group;
  readonly #views: Views;
  /**
   * Whether the instance has paused since its last read because its group might be replaced. If so, its log may
   * count as restored.
   */
  #mayBeRestored: boolean;

  constructor(group: Group, views: Views) {
    const { replica, life, clock, timeoutMs } = group;
    const reporter = new OverloadReporter((refusingMs) =>
      innerOf(replica).noteOverload?.(refusingMs),
    );
    super(replica, life, { clock, timeoutMs }, { isOwn: true, inFlightCountMax, reporter });
    this.#group = group;
    this.#views = views;
    this.#mayBeRestored = group.isHeldBack;
    life?.heldBackListeners?.add(() => void (this.#mayBeRestored = true));
  }

  /**
   * Proposes a command under an idempotency key or a number in the caller's session, with which the
   * caller can repeat it. `isOrdered` is the trait that `propose` takes.
   */
  async proposeNamed(
    envelope: Envelope,
    name: Idempotency,
    scope: Scope,
    isOrdered: boolean,
  ): Promise<AppliedOnce> {
    const command = sealNamed(envelope, name, stampOf(this.clock.wall()));
    scope.checkInTime();
    if (name.kind === "once") {
      if (isOrdered) return outcomeOfNamed(await this.proposeInOrder(command, scope));
      return outcomeOfNamed((await submit(this, () => command, scope)).applied);
    }
    // A caller with a session of its own also repeats its commands itself, perhaps at another member.
    const { originCount } = this.#views;
    try {
      if (this.#mayBeRestored) await this.#read(scope);
      // The command names a session, whose id another group may have given to somebody else.
      if (originCount !== this.#views.originCount) throw rejoiningRefusal();
      return outcomeOfNamed(await this.handOver(command, scope.left));
    } catch (error) {
      throw isTransient(error) && originCount !== this.#views.originCount
        ? foreignSession()
        : error;
    }
  }

  prepare(scope: Scope): Promise<void> | undefined {
    return this.#mayBeRestored ? this.#read(scope) : undefined;
  }

  override handOver(command: Uint8Array, options: ProposalOptions): Promise<Applied> {
    const { life, end } = this.#group;
    const refusal = life && end === undefined ? refusalOf(command, this.#views) : undefined;
    if (refusal !== undefined) return Promise.reject(refusal);
    const { signal, timeoutMs, ifTerm, [onRepeat]: repeats } = options;
    const internal: ProposalOptions = {
      isInternal: true,
      signal,
      timeoutMs,
      [onRepeat]: repeats,
    };
    return this.replica.propose(command, ifTerm === undefined ? internal : { ...internal, ifTerm });
  }

  /** Reads what the group has committed, so that the next write cannot precede a bump that is due. */
  async #read(scope: Scope): Promise<void> {
    const { originCount } = this.#views;
    await this.#group.catchUp(scope.left).catch(unsent);
    this.#mayBeRestored = this.#group.isHeldBack;
    // What was read says nothing about another group.
    if (originCount !== this.#views.originCount) throw rejoiningRefusal();
    scope.checkInTime();
  }
}

/** The error for a caller's own session after a change of group, in which its id may be somebody else's. */
export function foreignSession(): RaftError {
  return new RaftError("session_expired", "the session is one of another group: open another");
}

/** Encodes a command so that it is applied only once under `name`. `stamp` is the time of day. */
export function sealNamed(envelope: Envelope, name: Idempotency, stamp: number): Uint8Array {
  if (name.kind !== "once") {
    const { kind, session, sequence, floor } = name;
    return envelope.seal({ kind, stamp, session, sequence, floor });
  }
  return envelope.seal({ kind: "once", stamp, ttlMs: onceTtlMs, key: byteArrayOf(name.key) });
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
