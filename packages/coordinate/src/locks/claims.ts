import {
  ignoreError,
  isDiskFull,
  isError,
  isTransient,
  RaftError,
  shown,
  withUnknownOutcome,
} from "@quorate/core";
import {
  type AbortSignalLike,
  allEnded,
  type CallOptions,
  checkCallOptions,
  Refusals,
  Roster,
  type Timer,
} from "@quorate/runtime";
import { type Activity, type ByteString, checkWhole, type LeaseId } from "@quorate/store";
import { invalid } from "../front/checks.ts";
import type { Connection } from "../front/connection.ts";
import { keyOf } from "../front/keys.ts";
import { LeasePool } from "../front/lease-pool.ts";
import { LazySignal } from "../front/lazy-signal.ts";
import type { PlatformSignal } from "../front/platform.ts";
import { ClaimLease } from "./claim-lease.ts";
import { KeyClaim } from "./claim.ts";
import { LateDeletes } from "./late-deletes.ts";
import { Reaper } from "./reaper.ts";
import { backoff, checkSignal, onAbort } from "./waits.ts";
import { type ClaimProgress, type Subject, Warnings } from "./warnings.ts";

const nameBytesMax = 256;
const ttlMsMin = 100;
/** How many calls of one store may wait. */
const waitingCountMax = 10_000;
/**
 * How long the user's work may take to end after its signal has aborted, in milliseconds. A closing
 * store waits this long.
 */
const windDownMs = 5000;

/**
 * A call that has timed out spends another tenth of its timeout on finding out who holds the lock,
 * within these bounds in milliseconds.
 */
const lookUpMsMin = 50;
const lookUpMsMax = 500;

/** Describes a claim to `KeyClaims.make`. */
export interface ClaimRequest {
  readonly subject: Subject;
  readonly ttlMs: number;
  /** Whether the claim, once it is held, stays for `ttlMs` even if its process exits. @default false */
  readonly outlastsExit?: boolean | undefined;
  /** What the process is doing while it holds the claim. */
  readonly activity: Activity;
  keyFor(lease: LeaseId): ByteString;
  /** Puts the key, and waits until the claim is held. If it returns false, the claim is released. */
  establish(claim: KeyClaim): Promise<boolean>;
  /** Explains why the claim is not held. It is called when the caller times out or aborts. */
  obstacle(): Obstacle;
}

/** The reason why a claim could not be made, as text that follows its subject in a message. */
export interface Obstacle {
  readonly text: string;
  /** Reads a more precise text from the group. It is called only after a timeout. */
  readonly lookUp?: () => Promise<string | undefined>;
}

/**
 * Makes the claims for the locks, leaders and presences of one store. When the store closes, it
 * aborts them, waits for the user's work to end, and only then revokes their leases.
 */
export class KeyClaims {
  readonly connection: Connection;
  /** Aborts when the store begins to close. */
  readonly closing: PlatformSignal;
  readonly lateDeletes: LateDeletes;
  readonly reaper: Reaper;
  readonly warnings: Warnings;
  readonly #leases: LeasePool<ClaimLease>;
  readonly #working = new Roster<Promise<unknown>>();
  /** The signals that end the calls which wait for a claim. */
  readonly #waiting = new Roster<LazySignal>();
  #refusals: Refusals | undefined;

  constructor(connection: Connection) {
    const { clock } = connection.platform;
    const closer = connection.platform.newAbortController();
    this.connection = connection;
    this.closing = closer.signal;
    const deleting = connection.scope(connection.platform.stopped);
    this.lateDeletes = new LateDeletes(deleting);
    this.reaper = new Reaper(connection);
    this.warnings = new Warnings(connection.platform);
    this.#leases = new LeasePool(
      connection,
      (lease) => new ClaimLease(clock, lease, this.warnings, closer.signal),
    );
    connection.onClose(async () => {
      const error = new RaftError("closed", "the store is closed");
      closer.abort(error);
      this.#refusals?.flush();
      for (const wait of this.#waiting.all()) wait.abort(() => error);
      await connection.scope().within(windDownMs, allEnded(this.#working.all()));
      await this.#leases.revokeAll();
      deleting.stop();
    });
    void this.reaper.sweepEarlierRuns(closer.signal);
  }

  /**
   * Returns the prefix of the keys of `name`, which no other name shares. Throws
   * `invalid_argument`.
   */
  prefixOf(kind: "locks" | "leaders" | "members", name: string): ByteString {
    const bytes = typeof name === "string" ? keyOf(this.connection.platform, name) : "";
    if (bytes.length === 0 || bytes.length > nameBytesMax) {
      throw invalid(`a name must be a string of 1 to ${nameBytesMax} bytes: got ${shown(name)}`);
    }
    return `_quorate/${kind}/${escapedName(bytes)}/`;
  }

  /**
   * Runs `work`, which should end once its claim aborts, and lets a closing store wait for it. No error says
   * "not-applied", not even that of a call which `work` has made, since `work` may have done more than that.
   */
  async run<T>(claim: KeyClaim, work: () => T | PromiseLike<T>): Promise<T> {
    const { subject, signal } = claim;
    const { platform } = this.connection;
    claim.hasRun = true;
    const working = new Promise<T>((resolve) => resolve(work()));
    const leave = this.#working.add(working);
    let endHold: (() => void) | undefined;
    let timer: Timer | undefined;
    const unlisten = onAbort(signal, () => {
      endHold = platform.hold?.("stopping");
      timer = platform.clock.setTimer(windDownMs, () =>
        this.warnings.onSignalIgnored(subject(), windDownMs),
      );
    });
    try {
      return await working;
    } catch (error) {
      throw withUnknownOutcome(error);
    } finally {
      leave();
      unlisten();
      timer?.cancel();
      endHold?.();
    }
  }

  /**
   * Makes a claim, and starts over with a new one if it is lost before it is held. There is no
   * default timeout. Returns undefined if `establish` declines.
   */
  async make(
    request: ClaimRequest,
    { signal, timeoutMs }: CallOptions,
  ): Promise<KeyClaim | undefined> {
    const { platform } = this.connection;
    const limitMs = timeoutMs === Infinity ? undefined : timeoutMs;
    const refusal = checkCallOptions({ signal, timeoutMs: limitMs });
    if (refusal !== undefined) throw refusal;
    checkWhole("ttlMs", request.ttlMs, ttlMsMin);
    if (this.#waiting.size >= waitingCountMax && !this.closing.aborted) {
      const reason = `${waitingCountMax} calls wait for locks: try again later`;
      this.#refusals ??= new Refusals(platform.clock, () => new RaftError("busy", reason));
      return this.#refusals.next();
    }
    const wait = new LazySignal();
    const progress: ClaimProgress = { claim: undefined, failure: undefined };
    let timedOut: (() => Promise<RaftError>) | undefined;
    const giveUp = (code: "unavailable" | "aborted", how: string, cause: unknown): void => {
      if (wait.aborted) return;
      const { claim, failure } = progress;
      const isFull = isDiskFull(failure) && (claim?.revision ?? 0) === 0;
      const obstacle = isFull ? { text: `: ${failure.reason}` } : request.obstacle();
      const errorWith = (text: string): RaftError =>
        new RaftError(code, `${how} for ${request.subject()}${text}`, {
          outcome: "not-applied",
          cause,
        });
      if (obstacle.lookUp !== undefined && (code === "unavailable" || isTimeout(cause))) {
        timedOut = () => this.#lookUp(obstacle, limitMs).then(errorWith);
      }
      wait.abort(() => errorWith(obstacle.text));
    };
    const expire = (): void =>
      giveUp("unavailable", `waited ${Math.round(limitMs ?? 0)} ms`, progress.failure);
    const timer =
      limitMs === undefined
        ? this.warnings.unlessPlaced(request.subject, progress)
        : platform.clock.setTimer(limitMs, expire);
    const endHold = platform.hold?.("waiting");
    const unlisten = onAbort(signal, (cause) => giveUp("aborted", "aborted while waiting", cause));
    const leave = this.#waiting.add(wait);
    if (this.closing.aborted) wait.abort(() => this.closing.reason);
    const first = this.#try(request, wait, progress);
    try {
      return await first.catch((failure: unknown) => {
        ignoreError(failure);
        const shouldRetry = (error: unknown): boolean => isTransient((progress.failure = error));
        const again = (): Promise<KeyClaim | undefined> => this.#try(request, wait, progress);
        return this.connection.scope(wait).retry(again, { shouldRetry, ...backoff }, first);
      });
    } catch (error) {
      throw timedOut === undefined ? error : await timedOut();
    } finally {
      timer.cancel();
      endHold?.();
      unlisten();
      leave();
    }
  }

  /**
   * Returns the precise text of an obstacle if the group answers soon, and otherwise its general
   * text.
   */
  async #lookUp({ text, lookUp }: Obstacle, waitedMs = 0): Promise<string> {
    const limitMs = Math.min(Math.max(Math.floor(waitedMs / 10), lookUpMsMin), lookUpMsMax);
    const reading = lookUp?.().catch(ignoreError);
    return (reading && (await this.connection.scope().within(limitMs, reading))) ?? text;
  }

  async #try(
    request: ClaimRequest,
    signal: AbortSignalLike,
    progress: ClaimProgress,
  ): Promise<KeyClaim | undefined> {
    checkSignal(this.closing);
    const scope = this.connection.scope(signal);
    const shared = await scope.wait("a lease", this.#leases.get(request.ttlMs, this.closing));
    const claim = new KeyClaim(this, shared, request.keyFor(shared.lease.id), request.subject);
    progress.claim = claim;
    const unlisten = claim.endWith(signal);
    try {
      if (!(await request.establish(claim))) {
        await claim.release();
        return undefined;
      }
      checkSignal(claim.signal);
    } catch (error) {
      await scope.wait("the release", claim.release());
      throw error;
    }
    unlisten();
    claim.outlastsExit = request.outlastsExit === true;
    claim.guard();
    claim.hold(request.activity);
    this.warnings.onPlaced();
    return claim;
  }
}

/** Whether `reason` is that of `AbortSignal.timeout`. Any other abort ends a call at once. */
function isTimeout(reason: unknown): boolean {
  return isError(reason) && reason.name === "TimeoutError";
}

/** Escapes a name for use in a key, so that it contains no slash. */
export function escapedName(bytes: ByteString): ByteString {
  // Two calls of `replaceAll` would take five times as long for a short name.
  let escaped = "";
  let start = 0;
  for (let at = 0; at < bytes.length; at++) {
    const character = bytes[at];
    if (character !== "%" && character !== "/") continue;
    escaped += bytes.slice(start, at) + (character === "%" ? "%25" : "%2F");
    start = at + 1;
  }
  return escaped + bytes.slice(start);
}

/** Returns the name that `escapedName` has escaped. */
export function unescapedName(escaped: ByteString): ByteString {
  return escaped.replaceAll("%2F", "/").replaceAll("%25", "%");
}
