import { type ErrorCode, type NodeId, none, RaftError } from "@quorate/core";
import type { Clock, Timer } from "../api/ports.ts";
import type { Applied, CallOptions } from "../api/replica.ts";
import { retrying, routinely } from "../time/routine.ts";
import { Scope } from "../time/scope.ts";
import { decodeSessionResult, type SessionResult } from "./result.ts";

/**
 * What a session proposes its commands to: a replica whose state machine is wrapped in
 * `exactlyOnce`.
 */
export interface Proposer {
  propose(command: Uint8Array, options?: CallOptions): Promise<Applied>;
  /**
   * Returns the proposer's status, whose `leader` is `none` while commands wait for a leader.
   * Without this method, a leader is assumed to exist.
   */
  status?(): { readonly leader: NodeId };
  /**
   * Whether commands wait for a leader, for a proposer that hands them on without knowing who leads.
   * @internal
   */
  waitsForLeader?(): boolean;
}

/** How long a call may continue. */
export interface CallBudget {
  /** When the call must end, on the clock of the session. */
  readonly deadline: number;
  readonly signal: CallOptions["signal"];
}

/** The answer to an attempt. */
interface Answer {
  readonly applied: Applied;
  readonly result: SessionResult;
}

/** The answer to a command, which is the first answer to any of its attempts. */
export interface Attempted extends Answer {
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

/** With less time left than this, in milliseconds, an attempt is not repeated just because it takes long. */
const silenceMsMin = 100;

/** The dependencies of `Attempts`. */
interface AttemptsDeps {
  readonly replica: Proposer;
  readonly clock: Clock;
  /** How long to wait before repeating an attempt that failed, in milliseconds. */
  readonly retryMs: number;
  /** Aborts when the replica has ended, which cuts the pauses between attempts short. @internal */
  readonly closing?: CallOptions["signal"];
}

/** Proposes commands that may end up in the log more than once. */
export class Attempts {
  readonly #deps: AttemptsDeps;

  constructor(deps: AttemptsDeps) {
    this.#deps = deps;
  }

  /**
   * Proposes what `encode` returns, calling it again for each attempt, until an attempt is
   * answered. Rejects with the error of the last attempt whose outcome is unknown, if there is one,
   * and otherwise with that of the only attempt.
   */
  make(encode: () => Uint8Array, budget: CallBudget): Promise<Attempted> {
    return new Promise((resolve, reject) => {
      new Series(this.#deps, encode, budget, { resolve, reject }).attempt();
    });
  }

  /** Resolves when it is time for another attempt, or at the deadline. */
  async pause({ deadline }: CallBudget): Promise<void> {
    const { clock, closing } = this.#deps;
    await pauseIn(new Scope(clock, closing, Math.max(1, deadline - clock.now())), this.#deps);
  }
}

/** The attempts at one command. Each may take all the time that is left, so that several may be pending. */
class Series {
  readonly #deps: AttemptsDeps;
  readonly #encode: () => Uint8Array;
  readonly #budget: CallBudget;
  readonly #caller: Caller;
  #pendingCount = 0;
  /** The error of the last attempt whose outcome is unknown. */
  #unknown: RaftError | undefined;
  /** When the next attempt begins. */
  #next: Timer | undefined;
  #isAnswered = false;

  constructor(deps: AttemptsDeps, encode: () => Uint8Array, budget: CallBudget, caller: Caller) {
    this.#deps = deps;
    this.#encode = encode;
    this.#budget = budget;
    this.#caller = caller;
  }

  attempt(): void {
    const { clock } = this.#deps;
    const timeoutMs = Math.max(1, this.#budget.deadline - clock.now());
    this.#repeatIfSilent(timeoutMs);
    this.#pendingCount += 1;
    this.#propose(timeoutMs).then(
      (answer) => this.#onAnswer(answer),
      (error: unknown) => this.#onError(error),
    );
  }

  async #propose(timeoutMs: number): Promise<Answer> {
    const { signal } = this.#budget;
    const applied = await this.#deps.replica.propose(this.#encode(), { timeoutMs, signal });
    return { applied, result: resultOf(applied) };
  }

  #onAnswer(answer: Answer): void {
    this.#isAnswered = true;
    this.#next?.cancel();
    const isRepeated = this.#unknown !== undefined || this.#pendingCount > 1;
    this.#caller.resolve({ isRepeated, ...answer });
  }

  #onError(error: unknown): void {
    if (this.#isAnswered) return;
    this.#pendingCount -= 1;
    this.#next?.cancel();
    if (error instanceof RaftError && error.outcome === "unknown") this.#unknown = error;
    if (this.#mayPass(error)) void this.#repeatAfterPause();
    else if (this.#pendingCount === 0) this.#caller.reject(this.#unknown ?? error);
  }

  /** Whether another attempt may succeed after `error`. */
  #mayPass(error: unknown): boolean {
    if (!(error instanceof RaftError) || final.has(error.code)) return false;
    const { clock, retryMs } = this.#deps;
    const { deadline, signal } = this.#budget;
    if (clock.now() + retryMs >= deadline || signal?.aborted === true) return false;
    return passing.has(error.code) || this.#unknown !== undefined || this.#pendingCount > 0;
  }

  async #repeatAfterPause(): Promise<void> {
    const scope = new Scope(this.#deps.clock, this.#deps.closing);
    let isWanted = true;
    this.#next = {
      cancel() {
        isWanted = false;
        scope.stop();
      },
    };
    await pauseIn(scope, this.#deps);
    if (isWanted) this.attempt();
  }

  /** Makes another attempt if there is no answer in half of the time that is left, which is `leftMs`. */
  #repeatIfSilent(leftMs: number): void {
    if (leftMs < silenceMsMin) return;
    this.#next = this.#deps.clock.setTimer(leftMs / 2, () => {
      // The node that has the command may have lost it. If it is only slow, its answer still counts. But
      // without a leader, all attempts would wait, and then reach the next one together.
      if (waitsForLeader(this.#deps.replica)) this.#repeatIfSilent(leftMs / 2);
      else this.attempt();
    });
    routinely(this.#next, retrying);
  }
}

/** Who waits for a command. */
interface Caller {
  resolve(attempted: Attempted): void;
  reject(error: unknown): void;
}

/** Waits before another attempt. A pause that is cut short still lets other events go first. */
async function pauseIn(scope: Scope, { clock, closing, retryMs }: AttemptsDeps): Promise<void> {
  await scope.sleep(retryMs);
  if (closing?.aborted === true) await new Promise<void>((resolve) => clock.defer(resolve));
}

function waitsForLeader(replica: Proposer): boolean {
  return replica.waitsForLeader?.() ?? replica.status?.().leader === none;
}

function resultOf({ index, result }: Applied): SessionResult {
  const decoded = decodeSessionResult(result);
  if (decoded !== undefined && decoded.kind !== "malformed") return decoded;
  throw new RaftError(
    "unsupported_version",
    `the result of the entry at ${index} is not of a session: was the state machine made by exactlyOnce?`,
  );
}
