import { asError, assert, ignoreError, inSection, RaftError, shown } from "@quorate/core";
import { type AlertOptions, Alerts, type Timer } from "@quorate/runtime";
import { callFields, checkFields, type Fields, invalid } from "../front/checks.ts";
import { codeOf, type Hooks, type NoteOwnError, type Observed } from "../front/hooks.ts";
import { disposable } from "../front/platform.ts";
import type { RunningUpdates } from "../front/running-updates.ts";
import type { KeyClaim } from "./claim.ts";
import type { KeyClaims } from "./claims.ts";
import type { Lock, LockOptions, Work } from "./coordination.ts";
import { OwnNote } from "./places.ts";
import { type QueueRequest, Queues } from "./queues.ts";
import { tenureOf } from "./tenure.ts";
import { checkSignal, onAbort } from "./waits.ts";

const holdersMax = 1000;
/** How long a call from within `withLock` waits for the same lock before the user is warned. */
const reentryMs = 2000;
/** The warning about re-entry is given once for each name, and for no more than 16 names. */
const reentryAlerts: AlertOptions = { keyCountMax: 16, whenFull: "ignore-new" };
const lockFields: Fields = { holders: "positive", ttlMs: "other", ...callFields };

const lockWait: Observed = { kind: "lock-wait" };
const lockHeld: Observed = { kind: "lock-held" };

type Call = "lock" | "tryLock" | "withLock";

/** The locks and semaphores of one store. */
export class Locks {
  readonly #claims: KeyClaims;
  readonly #hooks: Hooks;
  readonly #queues: Queues;
  readonly #flow: RunningUpdates["lockCalls"];
  readonly #suspects = new Alerts(reentryAlerts);
  /** The notes so far, by their number of holders, which is negative for locks with a `ttlMs`. */
  readonly #notes = new Map<number, OwnNote>();

  constructor(claims: KeyClaims) {
    this.#claims = claims;
    this.#hooks = claims.connection.hooks;
    this.#queues = new Queues(claims);
    this.#flow = claims.connection.updates.lockCalls;
  }

  async lock(name: string, options: LockOptions): Promise<Lock> {
    const claim = await this.#take(name, options, "lock");
    assert(claim !== undefined, "who waits is not turned away");
    return this.#handOut(claim);
  }

  async tryLock(name: string, options: LockOptions): Promise<Lock | undefined> {
    const claim = await this.#take(name, options, "tryLock");
    return claim && this.#handOut(claim);
  }

  async withLock<T>(
    name: string,
    work: Work<T>,
    options: LockOptions,
    note?: NoteOwnError,
  ): Promise<T> {
    if (typeof work !== "function") {
      throw invalid(`withLock takes a name, a function, and then options: got ${shown(work)}`);
    }
    const claim = await this.#take(name, options, "withLock");
    assert(claim !== undefined, "who waits is not turned away");
    const call = { name, isRunning: true };
    if (this.#flow !== undefined) claim.call = call;
    const outer = this.#flow?.current()?.filter(({ isRunning }) => isRunning) ?? [];
    const run = (): Promise<T> => this.#claims.run(claim, () => work(this.#lockOf(claim)));
    try {
      return await this.#hooks.around(lockHeld, async () => {
        checkSignal(claim.signal);
        let result: T;
        try {
          result = await (this.#flow?.run([...outer, call], run) ?? run());
        } catch (error) {
          // Work that passes on the loss of its lock has failed because of the store.
          const { aborted, reason } = claim.signal;
          if (!aborted || codeOf(error) !== codeOf(reason)) note?.(error);
          throw error;
        }
        checkSignal(claim.signal);
        return result;
      });
    } finally {
      call.isRunning = false;
      await claim.release();
    }
  }

  #take(name: string, options: LockOptions, call: Call): Promise<KeyClaim | undefined> {
    const waits = call !== "tryLock";
    const prefix = this.#claims.prefixOf("locks", name);
    if (typeof options === "function") throw invalid("to run a function, use withLock(name, work)");
    checkFields("the options of a lock", options, lockFields);
    const { holders = 1, ttlMs = 10_000, signal, timeoutMs = waits ? 60_000 : 5000 } = options;
    if (holders > holdersMax) {
      throw invalid(`holders must be at most ${holdersMax}: got ${holders}`);
    }
    // A child process may go on with the work after this process has ended.
    const outlastsExit = options.ttlMs !== undefined;
    const note = this.#noteOf(holders, outlastsExit);
    const subject = (): string => `the lock ${shown(name)}`;
    // A caller of `lock` without a time limit is likely to hold the lock indefinitely, like a
    // leader. That does not count as work for which a shutdown waits.
    const activity = call === "lock" && timeoutMs === Infinity ? "waiting" : "working";
    const request: QueueRequest = {
      subject,
      prefix,
      holders,
      ttlMs,
      outlastsExit,
      activity,
      waits,
      note,
    };
    const suspicion = waits ? this.#suspectReentry(name) : undefined;
    const take = (): Promise<KeyClaim | undefined> =>
      this.#queues.take(request, { signal, timeoutMs });
    const taking = waits ? this.#hooks.around(lockWait, take) : take();
    return suspicion === undefined ? taking : taking.finally(() => suspicion.cancel());
  }

  #noteOf(holders: number, hasTtl: boolean): OwnNote {
    const id = hasTtl ? -holders : holders;
    let note = this.#notes.get(id);
    if (note === undefined) {
      // With an explicit `ttlMs`, the key names no process, so it stays for that time even if the
      // process ends.
      const process = hasTtl ? undefined : this.#claims.reaper.self;
      note = new OwnNote(this.#claims.connection.platform, { holders, process });
      this.#notes.set(id, note);
    }
    return note;
  }

  /** Returns a lock that the caller will release. */
  #handOut(claim: KeyClaim): Lock {
    if (!this.#hooks.isEmpty) {
      this.#hooks.around(lockHeld, () => released(claim)).catch(ignoreError);
    }
    return this.#lockOf(claim);
  }

  #lockOf(claim: KeyClaim): Lock {
    const release = (): Promise<void> => claim.release();
    const tenure = tenureOf(this.#claims.connection.platform, claim);
    return disposable(Object.assign(tenure, { release }), release);
  }

  /**
   * Warns if code that was started within `withLock` keeps waiting for the same lock. That is a
   * deadlock if the holder awaits the code, but harmless if it has only queued or spawned it. The
   * two cannot be distinguished, so the call waits like any other.
   */
  #suspectReentry(name: string): Timer | undefined {
    const holder = this.#flow?.current()?.find((call) => call.isRunning && call.name === name);
    if (holder === undefined) return undefined;
    const { platform } = this.#claims.connection;
    return platform.clock.setTimer(reentryMs, () => {
      if (!holder.isRunning || !this.#suspects.note(name)) return;
      const message =
        `code that was started within withLock(${shown(name)}) waits for the same lock. Locks are ` +
        "not re-entrant, so this is a deadlock if the holder awaits that code. Pass the lock to that " +
        "code instead of asking for it again";
      platform.warn?.(
        inSection("a-lock-is-stuck-or-was-lost", new RaftError("unavailable", message)),
      );
    });
  }
}

/** Resolves when `claim` is released, and rejects if it is lost before. */
function released(claim: KeyClaim): Promise<void> {
  return new Promise((resolve, reject) => {
    onAbort(claim.signal, (reason) => (claim.isReleased ? resolve() : reject(asError(reason))));
  });
}
