import { type LogIndex, none, RaftError } from "@quorate/core";
import { bytesOf } from "../options/bytes.ts";
import { callTimeoutMsMax, type ProposalOptions } from "../options/call.ts";
import { within } from "../options/check.ts";
import type { Clock } from "../api/ports.ts";
import type { Applied, CallOptions, TermOption } from "../api/replica.ts";
import { CallQueue } from "../queues/call-queue.ts";
import type { OverloadReporter } from "../queues/overload-reporter.ts";
import { TicketQueue } from "../queues/ticket-queue.ts";
import { Refusals } from "../time/refusals.ts";
import { Scope } from "../time/scope.ts";
import { StopSignal } from "../time/stop-signal.ts";
import { WaitQueue } from "../time/wait-queue.ts";
import { SequenceWindow } from "./sequence-window.ts";
import { encodeSessionCommand, Envelope, stampOf } from "./command.ts";
import type { InstanceLife } from "../inner/life.ts";
import { sessionResultCountMax } from "./limits.ts";
import { EffectOrder } from "./order.ts";
import type { SessionResult } from "./result.ts";
import {
  defaultRetryMs,
  demandTerm,
  type Proposer,
  submit,
  type Submitter,
  type Turn,
} from "./submission.ts";
import { uint48Max } from "./uint48.ts";
import { innerOf, retryingTimeoutMsOf } from "../inner/replica.ts";

/** Options of a session. */
export interface SessionOptions {
  /**
   * The clock that times the attempts, and provides the time of day with which commands are
   * stamped.
   */
  readonly clock: Clock;
  /**
   * How long the group remembers the session after its last use, in milliseconds: at least 1, and longer
   * than any call may take. A session that expires between two calls is replaced without the caller
   * noticing.
   *
   * @default 3_600_000
   */
  readonly ttlMs?: number | undefined;
  /**
   * The default timeout of a call, over all attempts, in milliseconds, 1 to 2^31 - 1.
   *
   * @default the replica's `callTimeoutMs`, but at least 5000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How long to wait before repeating an attempt, in milliseconds, 1 to 60,000.
   *
   * @default 20
   */
  readonly retryMs?: number | undefined;
}

/** A command of a session that was applied. */
export interface AppliedOnce extends Applied {
  /**
   * Whether an earlier attempt had already been applied; `index` and `result` are then from that
   * attempt.
   */
  readonly isReplay: boolean;
}

/** Proposes commands, each of which is applied at most once, however often it has to be repeated. */
export interface Session {
  /**
   * Like `propose` of a replica, but it tries again, until the deadline, when the outcome of an attempt is
   * unknown, when another leader's entry has taken its place, or when no answer has come in half of the
   * remaining time. Many calls may be in progress at once. If an attempt is lost while later commands
   * arrive, its command takes effect after them.
   *
   * Rejects with "not-applied" as a replica does, and with `busy` if the oldest unfinished command is 1024
   * commands back. Rejects with "unknown" if time runs out, or the replica stops, after an attempt that may
   * have been applied; and with `session_expired` if the group has forgotten the session since that attempt.
   *
   * A repeated command keeps its place among the others, unless a later one has reached the log without it.
   * Results are kept up to 1 MiB for each session and 64 MiB in all; a repetition whose result was dropped
   * is not applied again, and rejects with `session_expired`.
   */
  propose(command: Uint8Array | string, options?: CallOptions & TermOption): Promise<AppliedOnce>;

  /** Lets the group forget the session now rather than when it expires. Rejects as `propose` does. */
  close(options?: CallOptions): Promise<void>;
}

/**
 * Opens a session with the group of `replica`, whose state machine must be wrapped in
 * `exactlyOnce`. Rejects with `unsupported_version` if the state machine is not wrapped, and
 * otherwise as `propose` of a replica does. It is safe to try again after any error: unused
 * sessions are forgotten.
 */
export async function openSession(replica: Proposer, options: SessionOptions): Promise<Session> {
  if (typeof replica?.propose !== "function") {
    throw new RaftError(
      "invalid_argument",
      "a session needs a replica: await startReplica(…) first",
    );
  }
  return new ReplicaSession(replica, innerOf(replica).life, options).open();
}

/** How long a group remembers the session of an instance that was killed, in milliseconds. */
const instanceTtlMs = 120_000;

/** The options of a session that only the library sets. */
interface InternalOptions {
  /** Whether the session is the library's own, and lasts as long as its process. */
  readonly isOwn?: boolean;
  /** How many commands may be in flight. Further ones wait. */
  readonly inFlightCountMax?: number;
  /** Is told while those commands wait for long, or are refused. */
  readonly reporter?: OverloadReporter;
}

/** How one command of the library's own session differs from another. */
export interface CommandTraits {
  readonly ifTerm?: TermOption["ifTerm"];
  /** See `CallQueue.run`. */
  readonly isEssential?: boolean;
  /** Whether the command succeeds only if it takes effect in the order of the calls that have this trait. */
  readonly isOrdered?: boolean;
}

const aLeader = "a leader: is a majority of the group running?";

/** How the group identifies a session, and the numbers of its commands. */
interface Identity {
  readonly id: LogIndex;
  /** The instance's `originCount` when the session was opened. */
  readonly originCount: number | undefined;
  readonly window: SequenceWindow;
  /** Whether the group has answered that it does not know the session. */
  isExpired: boolean;
}

/**
 * Numbers the commands for one replica. It opens a session when a command needs one: at first, and
 * whenever the group has forgotten the last. Commands are handed over in the order of their calls, and one
 * that is repeated keeps its place.
 */
export class ReplicaSession implements Submitter {
  readonly replica: Proposer;
  readonly clock: Clock;
  readonly retryMs: number;
  readonly closing: StopSignal = new StopSignal();
  readonly #life: InstanceLife | undefined;
  readonly #isOwn: boolean;
  /**
   * Whether this is an instance's own session. Instances come and go all day, so such a session is closed
   * when its instance ends, and expires soon if the instance is killed.
   */
  readonly #isBrief: boolean;
  readonly #ttlMs: number;
  readonly #timeoutMs: number;
  /** The commands that wait for a place among those in flight, if their number has a limit. */
  readonly #queue: CallQueue | undefined;
  readonly #refusals: Refusals;
  readonly #tickets: TicketQueue;
  readonly #order = new EffectOrder();
  /** The instance's `originCount` in the group whose indexes `#order` has. */
  #orderOrigin: number | undefined;
  /** The commands whose turn has come, and that wait for a session. */
  readonly #waiters = new WaitQueue();
  #identity: Identity = { id: none, originCount: 0, window: new SequenceWindow(), isExpired: true };
  #isOpening = false;
  #usedAt = 0;
  #end: RaftError | undefined;

  constructor(
    replica: Proposer,
    life: InstanceLife | undefined,
    {
      clock,
      ttlMs = 3_600_000,
      timeoutMs = retryingTimeoutMsOf(replica),
      retryMs = defaultRetryMs,
    }: SessionOptions,
    { isOwn = false, ...queueing }: InternalOptions = {},
  ) {
    this.replica = replica;
    this.clock = clock;
    this.retryMs = within(1, 60_000, "retryMs", retryMs);
    this.#life = life;
    this.#isOwn = isOwn;
    this.#isBrief = isOwn && life !== undefined;
    this.#ttlMs = this.#isBrief ? instanceTtlMs : ttlMs;
    this.#timeoutMs = within(1, callTimeoutMsMax, "timeoutMs", timeoutMs);
    if (queueing.inFlightCountMax !== undefined) this.#queue = new CallQueue(clock, queueing);
    this.#refusals = new Refusals(clock, tooManyError);
    this.#tickets = new TicketQueue(clock, aLeader);
  }

  /** Opens a session now, and returns the interface for users, which checks and copies their arguments. */
  async open(): Promise<Session> {
    await this.#register(new Scope(this.clock, undefined, this.#timeoutMs));
    const propose = async (
      command: unknown,
      options: CallOptions & TermOption = {},
    ): Promise<AppliedOnce> => {
      const bytes = bytesOf("a command", command);
      if (bytes instanceof RaftError) throw bytes;
      const scope = Scope.ofCall(this.clock, options, this.#timeoutMs);
      const { ifTerm } = options;
      demandTerm(this.replica, ifTerm);
      return await this.propose(new Envelope(bytes), scope, { ifTerm });
    };
    return { propose, close: (options) => this.close(options) };
  }

  /** Proposes the command in `envelope`, to be applied at most once. Rejects as `Session.propose` does. */
  propose(envelope: Envelope, scope: Scope, traits: CommandTraits = {}): Promise<AppliedOnce> {
    const start = (): Promise<AppliedOnce> => this.#proposeInTurn(envelope, scope, traits);
    if (this.#queue === undefined || this.#end !== undefined) return start();
    return this.#queue.run(envelope.byteCount, scope, start, traits.isEssential);
  }

  /**
   * Proposes a `command` that has an idempotency key, in order with those of the session. It needs no number, and
   * so does not count towards the limit on commands in flight, but it does not pass those that wait for that
   * limit.
   */
  proposeInOrder(command: Uint8Array, scope: Scope): Promise<Applied> {
    const start = async (): Promise<Applied> => {
      const turn = this.#enter({ isOrdered: true });
      const earlierIndex = this.#order.lastIndex;
      try {
        const { applied, result, isRepeated } = await submit(this, () => command, scope, turn);
        const outcome = appliedOnce(applied.index, result);
        // A replay shows the effect of an earlier call with the same key, unless an attempt of this call
        // can have caused it.
        const isOwn =
          outcome !== undefined &&
          (!outcome.isReplay || (isRepeated && outcome.index > earlierIndex));
        if (isOwn) this.#confirm(turn, outcome);
        return applied;
      } finally {
        this.#tickets.release(turn.place);
      }
    };
    return this.#queue?.hasWaiters === true
      ? this.#queue.run(command.length, scope, start)
      : start();
  }

  async close(options: CallOptions = {}): Promise<void> {
    const identity = this.#identity;
    const encode = (): Uint8Array =>
      encodeSessionCommand({
        kind: "close",
        stamp: stampOf(this.clock.wall()),
        session: this.#idOf(identity),
      });
    await submit(this, encode, Scope.ofCall(this.clock, options, this.#timeoutMs));
  }

  /** Fails waiting and later commands with `error`, and leaves no timer. Call this when the replica ends. */
  stop(error: RaftError): void {
    this.#end = error;
    this.#tickets.stop(error);
    this.#fail(error);
    this.closing.abort();
  }

  handOver(command: Uint8Array, options: ProposalOptions): Promise<Applied> {
    // A user's proposer is free to change the bytes, or to move them to another thread.
    return this.replica.propose(this.#isOwn ? command : command.slice(), options);
  }

  async #proposeInTurn(
    envelope: Envelope,
    scope: Scope,
    traits: CommandTraits,
  ): Promise<AppliedOnce> {
    const turn = this.#enter(traits);
    const { tickets, place } = turn;
    try {
      for (;;) {
        const atHand = tickets.isBehind(place) ? undefined : this.#current(scope);
        const identity = atHand ?? (await this.#untilIdentity(place, scope));
        const applied = await this.#proposeAs(identity, envelope, scope, turn, traits);
        if (applied !== undefined) return this.#confirm(turn, applied);
        turn.order?.onRepeat(tickets.lastPlace);
      }
    } finally {
      tickets.release(place);
    }
  }

  #enter({ isOrdered = false }: CommandTraits): Turn {
    const order = isOrdered ? this.#order : undefined;
    return { tickets: this.#tickets, place: this.#tickets.enter(), order };
  }

  /** Holds `place`, and waits for its turn and for a session. */
  async #untilIdentity(place: number, scope: Scope): Promise<Identity> {
    const current = (): Identity | undefined => this.#current(scope);
    await this.#tickets.turn(place, scope);
    return current() ?? scope.until(aLeader, this.#waiters, current);
  }

  /** Returns `applied`, or throws if the command must not succeed at that index. */
  #confirm({ order, place }: Turn, applied: AppliedOnce): AppliedOnce {
    if (this.#orderOrigin !== this.#life?.originCount) this.#order.forgetIndexes();
    this.#orderOrigin = this.#life?.originCount;
    order?.confirm(place, applied.index);
    return applied;
  }

  /** Resolves with undefined if `identity` has expired, and the command is known not to be applied. */
  async #proposeAs(
    identity: Identity,
    envelope: Envelope,
    scope: Scope,
    turn: Turn,
    { ifTerm }: CommandTraits,
  ): Promise<AppliedOnce | undefined> {
    scope.checkInTime();
    const sequence = identity.window.begin();
    if (sequence === undefined) return this.#refusals.next();
    const encode = (): Uint8Array =>
      envelope.seal({
        kind: "command",
        stamp: stampOf(this.clock.wall()),
        session: this.#idOf(identity),
        sequence,
        floor: identity.window.floor,
      });
    try {
      const { applied, result, isRepeated } = await submit(this, encode, scope, turn, ifTerm);
      this.#usedAt = this.clock.now();
      if (result.kind !== "expired") return appliedOnce(applied.index, result) ?? numberReused();
      identity.isExpired = true;
      if (isRepeated) {
        const reason = "the session has expired, and with it the outcome of the command";
        throw new RaftError("session_expired", reason);
      }
      return undefined;
    } finally {
      identity.window.end(sequence);
      if (identity.window.isEmpty) this.#refusals.flush();
    }
  }

  /** Returns the session for the call of `scope`, or undefined while one is being opened. */
  #current(scope: Scope): Identity | undefined {
    if (this.#end !== undefined) throw this.#end;
    // If the session expired during a command, the outcome would be lost. So an idle session is replaced.
    const isIdle = this.#isBrief && this.clock.now() - this.#usedAt > this.#ttlMs / 2;
    if (!this.#identity.isExpired && !isIdle) return this.#identity;
    if (!this.#isOpening) void this.#openFor(scope);
    return undefined;
  }

  /**
   * Tries to open a session for all waiting commands, in the time of one of them. If that one gives up, the
   * next takes over. None of them has been applied, so they never get an error whose outcome is unknown.
   */
  async #openFor(scope: Scope): Promise<void> {
    this.#isOpening = true;
    try {
      await this.#register(scope);
    } catch (cause) {
      const error = cause instanceof RaftError ? cause : undefined;
      if (!scope.isRunning || error?.outcome === "unknown" || error?.code === "unavailable") {
        await new Scope(this.clock, this.closing).sleep(this.retryMs);
      } else if (error !== undefined && (error.code === "closed" || this.#identity.id === none)) {
        this.#fail(error);
      } else this.#fail(new RaftError("unavailable", "no session could be opened", { cause }));
    }
    this.#isOpening = false;
    this.#waiters.notify();
  }

  #fail(error: RaftError): void {
    this.#tickets.fail(error);
    this.#waiters.fail(error);
    this.#queue?.fail(error);
  }

  /** Has the group open a session, which takes the place of the current one. */
  async #register(scope: Scope): Promise<void> {
    let originCount: number | undefined;
    const encode = (): Uint8Array => {
      originCount = this.#life?.originCount;
      return encodeSessionCommand({
        kind: "open",
        stamp: stampOf(this.clock.wall()),
        ttlMs: this.#ttlMs,
      });
    };
    const { index: id } = (await submit(this, encode, scope)).applied;
    if (this.#isBrief && this.#identity.id === none) this.#life?.sessions.add(this);
    this.#identity = { id, originCount, window: new SequenceWindow(), isExpired: false };
    this.#usedAt = this.clock.now();
  }

  /** If the instance has changed groups, the id may be another client's. An unused id is sent instead. */
  #idOf({ id, originCount }: Identity): LogIndex {
    return originCount === this.#life?.originCount ? id : uint48Max;
  }
}

/** Returns what `result`, of the entry at `index`, says of a command that was applied, now or earlier. */
export function appliedOnce(index: LogIndex, result?: SessionResult): AppliedOnce | undefined {
  if (result?.kind === "applied") return { index, result: result.result, isReplay: false };
  if (result?.kind !== "replayed") return undefined;
  return { index: result.index, result: result.result, isReplay: true };
}

function tooManyError(): RaftError {
  return new RaftError(
    "busy",
    "too many commands are waiting for the oldest one of the session: try again after a pause, and " +
      `keep at most ${sessionResultCountMax} commands in progress`,
  );
}

function numberReused(): never {
  const reason = "the group has already seen another command under this number";
  throw new RaftError("invalid_argument", reason);
}
