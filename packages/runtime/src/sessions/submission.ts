import {
  assert,
  type ErrorCode,
  hasCode,
  type NodeId,
  none,
  RaftError,
  type Term,
} from "@quorate/core";
import type { Clock, Timer } from "../api/ports.ts";
import type { Applied, CallOptions, TermOption } from "../api/replica.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { checkTerm, onRepeat, type ProposalOptions } from "../options/call.ts";
import { baseLatencySpread } from "../queues/latency-model.ts";
import type { TicketQueue } from "../queues/ticket-queue.ts";
import { retrying, routinely } from "../time/routine.ts";
import { Scope } from "../time/scope.ts";
import type { EffectOrder } from "./order.ts";
import { decodeSessionResult, type SessionResult } from "./result.ts";
import { innerOf } from "../inner/replica.ts";

/**
 * What a session proposes its commands to: a replica whose state machine is wrapped in
 * `exactlyOnce`.
 */
export interface Proposer {
  propose(command: Uint8Array, options?: CallOptions & TermOption): Promise<Applied>;
  /**
   * Returns the proposer's status, whose `leader` is `none` while commands wait for a leader.
   * Without this method, a leader is assumed to exist.
   */
  status?(): { readonly leader: NodeId };
}

/** Where attempts go, and how they are timed. */
export interface AttemptsDeps {
  readonly replica: Proposer;
  readonly clock: Clock;
  /** How long to wait before repeating an attempt that failed, in milliseconds. */
  readonly retryMs: number;
}

/** What the submissions of one session share. */
export interface Submitter extends AttemptsDeps {
  /** Aborts when the replica has ended, which cuts the pauses between attempts short. */
  readonly closing?: CallOptions["signal"];
  /** Returns what the next attempt has to wait for, if anything. The attempt fails if that rejects. */
  prepare?(scope: Scope): Promise<void> | undefined;
  /** Makes one attempt. Nobody may change `command`. */
  handOver(command: Uint8Array, options: ProposalOptions): Promise<Applied>;
}

/** The place of a command in the ticket queue that keeps the commands of its session in order. */
export interface Turn {
  readonly tickets: TicketQueue;
  readonly place: number;
  /** Defined if the command must not succeed out of order. */
  readonly order: EffectOrder | undefined;
}

/** The answer to a command, which is the first answer to any of its attempts. */
export interface Attempted {
  readonly applied: Applied;
  readonly result: SessionResult;
  /** Whether another attempt may have been applied too. */
  readonly isRepeated: boolean;
}

/**
 * After one of these errors, the replica accepts no further attempts. Other errors that report the end of a
 * replica may be about the leader that had the command. If it was this replica, the next attempt is refused
 * with one of these.
 */
const final: ReadonlySet<ErrorCode> = new Set(["closed", "removed"]);

/** After one of these errors the command was not applied, and the next leader may take it. */
const passing: ReadonlySet<ErrorCode> = new Set(["unavailable", "superseded"]);

/** The usual pause before an attempt that failed is repeated, in milliseconds. */
export const defaultRetryMs = 20;

/** With less time left than this, in milliseconds, an attempt is not repeated just because it takes long. */
const silenceMsMin = 100;

/**
 * Proposes what `encode` returns, calling it again for each attempt, until an attempt is answered. So the
 * command may end up in the log more than once. Rejects only when no attempt is pending: with the last
 * error whose outcome is unknown if there is one, and otherwise with the last error.
 *
 * With a `turn`, the command keeps its place when it is repeated. The caller releases it at the end.
 * Every attempt has the option `ifTerm`.
 */
export function submit(
  submitter: Submitter,
  encode: () => Uint8Array,
  scope: Scope,
  turn?: Turn,
  ifTerm?: Term,
): Promise<Attempted> {
  return new Promise((resolve, reject) => {
    void new Submission(submitter, encode, scope, turn, ifTerm, resolve, reject).attempt();
  });
}

/**
 * Throws `not_leader` if the status of `replica` shows that `ifTerm` does not hold. A call does this before
 * it waits for anything, such as a session. Only the replica's check at the append is binding.
 */
export function demandTerm(replica: Proposer, ifTerm: Term | undefined): void {
  if (ifTerm === undefined) return;
  const status: Partial<ReplicaStatus> | undefined = replica.status?.();
  const { id, role, term, leader = none } = status ?? {};
  if (id === undefined || role === undefined || term === undefined) return;
  const refusal = checkTerm({ id, role, term, leader }, ifTerm);
  if (refusal !== undefined) throw refusal;
}

/** Throws the `error` of a step that comes before a command, as the error of that command. */
export function throwNotApplied(error: unknown): never {
  if (!(error instanceof RaftError) || error.outcome === "not-applied") throw error;
  throw new RaftError(error.code, error.reason, { outcome: "not-applied", cause: error });
}

/** The attempts at one command. Each may take all the time that is left, so that several may be pending. */
class Submission {
  readonly #submitter: Submitter;
  readonly #encode: () => Uint8Array;
  readonly #scope: Scope;
  readonly #turn: Turn | undefined;
  readonly #ifTerm: Term | undefined;
  readonly #resolve: (attempted: Attempted) => void;
  readonly #reject: (error: unknown) => void;
  #pendingCount = 0;
  /** The error of the last attempt whose outcome is unknown. */
  #unknown: RaftError | undefined;
  /** When the next attempt begins. */
  #next: Timer | undefined;
  #hasBegun = false;
  #isAnswered = false;

  constructor(
    submitter: Submitter,
    encode: () => Uint8Array,
    scope: Scope,
    turn: Turn | undefined,
    ifTerm: Term | undefined,
    resolve: (attempted: Attempted) => void,
    reject: (error: unknown) => void,
  ) {
    this.#turn = turn;
    this.#submitter = submitter;
    this.#encode = encode;
    this.#scope = scope;
    this.#ifTerm = ifTerm;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  async attempt(): Promise<void> {
    const turn = this.#turn;
    this.#pendingCount += 1;
    try {
      if (turn?.tickets.isBehind(turn.place) === true) {
        await turn.tickets.turn(turn.place, this.#scope);
      }
      const preparing = this.#isAnswered ? undefined : this.#submitter.prepare?.(this.#scope);
      if (preparing !== undefined) {
        turn?.tickets.hold(turn.place);
        await preparing;
      }
      if (!this.#isAnswered) this.#onAnswer(await this.#handOver());
    } catch (error) {
      this.#onError(error);
    }
  }

  #handOver(): Promise<Applied> {
    const turn = this.#turn;
    const ifTerm = this.#ifTerm;
    const { signal, timeoutMs } = this.#scope.left;
    const left =
      turn === undefined
        ? { signal, timeoutMs }
        : { signal, timeoutMs, [onRepeat]: this.#onRepeat };
    const options = ifTerm === undefined ? left : { ifTerm, ...left };
    this.#next?.cancel();
    this.#repeatIfSilent(timeoutMs);
    if (this.#hasBegun) this.#onRepeat();
    this.#hasBegun = true;
    turn?.tickets.release(turn.place);
    return this.#submitter.handOver(this.#encode(), options);
  }

  /** The command is repeated: by this object, or by the replica after `loss`. */
  readonly #onRepeat = (loss?: RaftError): void => {
    if (loss?.outcome === "unknown") this.#unknown = loss;
    this.#turn?.order?.onRepeat(this.#turn.tickets.lastPlace);
  };

  #onAnswer(applied: Applied): void {
    const result = resultOf(applied);
    this.#isAnswered = true;
    this.#next?.cancel();
    const isRepeated = this.#unknown !== undefined || this.#pendingCount > 1;
    this.#resolve({ applied, result, isRepeated });
  }

  #onError(error: unknown): void {
    if (this.#isAnswered) return;
    assert(this.#pendingCount > 0, "an attempt that fails was begun");
    this.#pendingCount -= 1;
    this.#next?.cancel();
    if (error instanceof RaftError && error.outcome === "unknown") this.#unknown = error;
    // A busy group probably still has the earlier attempt in its queue, so this call waits for that one.
    if (this.#pendingCount > 0 && hasCode(error, "busy")) this.#repeatIfSilent(this.#scope.leftMs);
    else if (this.#mayPass(error)) void this.#repeatAfterPause(error);
    else if (this.#pendingCount === 0) this.#reject(this.#unknown ?? error);
  }

  /** Whether another attempt may succeed after `error`. */
  #mayPass(error: unknown): boolean {
    if (!(error instanceof RaftError) || final.has(error.code)) return false;
    if (error.code === "not_leader" && this.#ifTerm !== undefined) return false;
    if (!this.#scope.isRunning || this.#scope.isOverdue(this.#submitter.retryMs)) return false;
    return passing.has(error.code) || this.#unknown !== undefined || this.#pendingCount > 0;
  }

  async #repeatAfterPause(error: unknown): Promise<void> {
    const { clock, closing, retryMs } = this.#submitter;
    const turn = this.#turn;
    // A group that has no capacity for this command may still take later ones, such as deletes.
    if (hasCode(error, "busy")) turn?.tickets.release(turn.place);
    else turn?.tickets.hold(turn.place);
    const pause = new Scope(clock, closing);
    let isWanted = true;
    this.#next = {
      cancel() {
        isWanted = false;
        pause.stop();
      },
    };
    await pause.sleep(retryMs);
    // While the replica closes, the pause ends at once. Other events must still be handled between attempts.
    if (closing?.aborted === true) await new Promise<void>((resolve) => clock.defer(resolve));
    if (!isWanted) return;
    if (turn?.order?.isPassed(turn.place) !== true) return this.attempt();
    // A later command has succeeded. Another attempt would be applied after it, and could undo it.
    turn.tickets.release(turn.place);
    if (this.#pendingCount === 0) this.#reject(this.#unknown ?? error);
  }

  /** Makes another attempt if there is no answer in half of the time that is left, which is `leftMs`. */
  #repeatIfSilent(leftMs: number, waitedMs = 0): void {
    if (leftMs < silenceMsMin) return;
    this.#next = this.#submitter.clock.setTimer(leftMs / 2, () => {
      // The node that has the command may have lost it, so it is repeated, and the first answer counts. But
      // if the command is known to wait in a queue, another attempt would only add to the load.
      const silentMs = waitedMs + leftMs / 2;
      if (isKnownToWait(this.#submitter.replica, silentMs)) {
        this.#repeatIfSilent(leftMs / 2, silentMs);
      } else void this.attempt();
    });
    routinely(this.#next, retrying);
  }
}

/** Whether a command that has had no answer for `silentMs` is more likely to be on its way than to be lost. */
function isKnownToWait(replica: Proposer, silentMs: number): boolean {
  const waitsForLeader = innerOf(replica).waitsForLeader?.();
  if (waitsForLeader === true) return true;
  const status: Partial<ReplicaStatus> | undefined = replica.status?.();
  const { isCongested = false, commandDelayMs = 0 } = status?.strain ?? {};
  if (isCongested || silentMs < baseLatencySpread * commandDelayMs) return true;
  return waitsForLeader ?? status?.leader === none;
}

function resultOf({ index, result }: Applied): SessionResult {
  const decoded = decodeSessionResult(result);
  if (decoded !== undefined && decoded.kind !== "malformed") return decoded;
  throw new RaftError(
    "unsupported_version",
    `the result of the entry at ${index} is not of a session: was the state machine made by exactlyOnce?`,
  );
}
