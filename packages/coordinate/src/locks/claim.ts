import {
  at,
  hasCode,
  ignoreError,
  isTransient,
  RaftError,
  withUnknownOutcome,
} from "@quorate/core";
import { type AbortSignalLike, backoffMs, retrying, type Scope } from "@quorate/runtime";
import {
  type Activity,
  assertKind,
  type Bytes,
  type ByteString,
  CompactedError,
  type Comparison,
  type Operation,
  type OperationResult,
  type Revision,
  transactionIf,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import type { LockCall } from "../front/running-updates.ts";
import { partingMs, restoredError } from "../front/lease.ts";
import { LazySignal } from "../front/lazy-signal.ts";
import type { ClaimLease } from "./claim-lease.ts";
import type { LateDeletes } from "./late-deletes.ts";
import { backoff, changed, checkSignal, onAbort } from "./waits.ts";
import type { Subject } from "./warnings.ts";

/**
 * How long a claim is held before its key is watched, in milliseconds. Most locks are released
 * sooner, and so need no watch.
 */
const unwatchedMs = 100;

/**
 * The timeout of a delete that an overloaded group has refused before, in milliseconds. Queues refuse
 * the writes that run out of time, so this one outlasts the writes before it, without passing them.
 */
const patientMs = 30_000;
/** How long a release waits for its holder's updates, whose functions may hang, in milliseconds. */
const updatesMs = 5000;

/** What all claims of a store share. */
interface ClaimDeps {
  readonly connection: Connection;
  readonly lateDeletes: LateDeletes;
}

/**
 * One key on a shared lease: a place in the queue of a lock or an election, or a presence.
 *
 * The lease outlives the claim, so a delayed put that was applied after the delete would leave the
 * key behind indefinitely. The *gate*, another key on the lease, prevents that. Every put requires
 * that the gate has not been written since the put was sent, and a delete that may overtake a put
 * writes the gate.
 *
 * The state says what is known about the key, and so what `release` has to do:
 *
 * - `absent`: no put has been applied, and there is nothing to delete. This is the first state.
 * - `present`: the latest put has succeeded. A plain delete is enough.
 * - `unknown`: the latest put has failed with an unknown outcome. The delete also writes the gate.
 *
 * In every state, `signal` aborts before this process deletes the key and before the lease can
 * expire.
 */
export class KeyClaim {
  readonly key: ByteString;
  /** The keys that `release` deletes: the claim's own, and its annotation if it has one. */
  readonly keys: ByteString[];
  readonly subject: Subject;
  readonly signal: LazySignal;
  /** Bounds every wait on behalf of this claim. It ends when `signal` aborts. */
  readonly scope: Scope;
  /** The revision at which the key was put, or 0 before that. It serves as the fencing token. */
  revision: Revision = 0;
  /** Whether the user's function has been called. From then on, a loss has an unknown outcome. */
  hasRun = false;
  /** Whether `release` was called. A signal that aborts before then means that the claim is lost. */
  isReleased = false;
  /** Whether the key is to stay until its lease expires if the process exits now. */
  outlastsExit = false;
  /** Called, possibly more than once, when the claim has been released or lost. */
  onGone: (() => void) | undefined;
  /** The call of `withLock` that holds the claim. Without one, every update during the claim is its holder's. */
  call: LockCall | undefined;
  readonly #connection: Connection;
  readonly #lateDeletes: LateDeletes;
  readonly #shared: ClaimLease;
  readonly #unuse: () => void;
  /** The cleanups to run when the signal aborts. */
  #endings: (() => void)[] = [];
  #state: "absent" | "unknown" | "present" = "absent";
  /** Whether the last delete was refused as `busy`. */
  #wasRefused = false;
  #wasHeld = false;
  /** How many updates had begun before the claim was held. */
  #updateCount = Infinity;
  #putting: Promise<unknown> | undefined;
  #releasing: Promise<void> | undefined;

  constructor(
    { connection, lateDeletes }: ClaimDeps,
    shared: ClaimLease,
    key: ByteString,
    subject: Subject,
  ) {
    this.key = key;
    this.subject = subject;
    this.keys = [key];
    this.#connection = connection;
    this.#lateDeletes = lateDeletes;
    this.#shared = shared;
    // Reading `lease.signal` checks the lease's age, so a paused process notices a loss before any
    // timer runs.
    this.signal = new LazySignal(() => void shared.lease.signal);
    this.scope = connection.scope(this.signal);
    this.#unuse = shared.use(this);
  }

  /** Aborts when the claim's lease ends, which may be some seconds after the claim's release. */
  get leaseSignal(): AbortSignalLike {
    return this.#shared.lease.signal;
  }

  /** Aborts the signal. The key stays until `release`, so that the holder has time to stop. */
  abort(reason: unknown): void {
    this.#end(() => reason);
    this.onGone?.();
  }

  /** Aborts the claim when `signal` aborts, until the returned function is called. */
  endWith(signal: AbortSignalLike): () => void {
    const unlisten = onAbort(signal, (reason) => this.abort(reason));
    this.#endings.push(unlisten);
    return unlisten;
  }

  /** Registers `activity` with the platform until the claim's signal aborts. */
  hold(activity: Activity): void {
    const end = this.signal.aborted ? undefined : this.#connection.platform.hold?.(activity);
    if (end !== undefined) this.#endings.push(end);
  }

  /**
   * Puts the key if `comparisons` hold, and returns the results of `reads` and of the put, which
   * follows them in the same transaction. Returns undefined if a comparison fails.
   */
  put(
    value: Bytes,
    comparisons: readonly Comparison[] = [],
    reads: readonly Operation[] = [],
  ): Promise<readonly OperationResult[] | undefined> {
    const put: Operation = { kind: "put", key: this.key, value, lease: this.#shared.lease.id };
    const putting = this.#pass(comparisons, [...reads, put]);
    this.#putting = putting;
    return this.scope.wait("the put", putting);
  }

  /**
   * Puts a second key, which is deleted together with the first. It is left out if the user may not
   * write it.
   */
  async annotate(key: ByteString, value: Bytes): Promise<void> {
    const putting = this.#pass([], [{ kind: "put", key, value, lease: this.#shared.lease.id }]);
    this.#putting = putting;
    this.keys.push(key);
    await this.scope.wait("the put", putting).catch((error: unknown) => {
      if (!hasCode(error, "permission_denied")) throw error;
      this.keys.pop();
    });
  }

  /**
   * Replaces the key's value in the background, unless the claim is released soon. The new value is
   * only informative, so a failure is ignored.
   */
  amend(value: Bytes): void {
    if (this.signal.aborted) return;
    const { key, revision: operand } = this;
    const isOwn: Comparison = { key, target: "createRevision", is: "=", operand };
    const put: Operation = { kind: "put", key, value, keepLease: true };
    const timer = this.#connection.platform.clock.setTimer(unwatchedMs, () => {
      this.#connection
        .write(transactionIf([isOwn], [put]), { signal: this.signal })
        .catch(ignoreError);
    });
    this.#endings.push(() => timer.cancel());
  }

  /** Makes the claim abort if another client deletes its key. */
  guard(): void {
    this.#wasHeld = true;
    this.#updateCount = this.#connection.updates.count;
    const timer = this.#connection.platform.clock.setTimer(unwatchedMs, () => {
      this.#watch().catch((error: unknown) => this.abort(error));
    });
    this.#endings.push(() => timer.cancel());
  }

  /**
   * Aborts the signal, and deletes the key. If that takes longer than `partingMs`, the call
   * resolves and the delete continues in the background, also after the loss of the lease. Never rejects.
   */
  release(): Promise<void> {
    if (this.#releasing !== undefined) return this.#releasing;
    this.isReleased = true;
    this.outlastsExit = false;
    const { platform } = this.#connection;
    // The release counts as work, so that members which are shutting down keep a majority until it
    // is committed.
    const end = platform.hold?.("working");
    this.#end(releasedError);
    this.#releasing ??= this.#connection
      .scope()
      .within(partingMs, this.#remove())
      .catch(ignoreError);
    if (end !== undefined) void this.#releasing.then(end);
    return this.#releasing;
  }

  #end(makeReason: () => unknown): void {
    const endings = this.#endings;
    this.#endings = [];
    for (const end of endings) end();
    this.signal.abort(this.hasRun ? () => withUnknownOutcome(makeReason()) : makeReason);
  }

  /**
   * Applies `operations` if `comparisons` hold and the gate is unchanged, and tries again if another
   * claim has written the gate. The write cannot be aborted, because `release` needs to know its
   * outcome.
   */
  async #pass(
    comparisons: readonly Comparison[],
    operations: readonly Operation[],
  ): Promise<readonly OperationResult[] | undefined> {
    const shared = this.#shared;
    // Comparisons get a transaction of their own, so that their failure differs from that of the gate.
    const isNested = comparisons.length > 0;
    const success = isNested ? [transactionIf(comparisons, operations)] : operations;
    for (;;) {
      checkSignal(this.signal);
      const operand = shared.gateRevision + 1;
      const isOpen: Comparison = { key: shared.gate, target: "modRevision", is: "<", operand };
      const { result, revision } = await this.#connection
        .write(transactionIf([isOpen], success), {})
        .catch((error: unknown) => {
          const isRefused = error instanceof RaftError && error.outcome === "not-applied";
          if (!isRefused) this.#state = "unknown";
          if (hasCode(error, "lease_not_found")) shared.lease.revoke().catch(ignoreError);
          throw error;
        });
      shared.gateRevision = Math.max(shared.gateRevision, revision);
      assertKind(result, "transaction");
      if (!result.succeeded) continue;
      const inner = isNested ? at(result.results, 0) : result;
      assertKind(inner, "transaction");
      if (!inner.succeeded) return undefined;
      this.#state = "present";
      this.revision = revision;
      return inner.results;
    }
  }

  async #watch(): Promise<never> {
    const { key, signal } = this;
    const { raw } = this.#connection;
    for (;;) {
      const page = await this.scope.retry(() => raw.range({ key }, { signal }), backoff);
      if (page.entries.length === 0) throw deletedError();
      const from = page.revision + 1;
      const failure = await changed(this.#connection, signal, { key, from, only: "delete" });
      if (failure instanceof CompactedError && failure.wasRestored) throw restoredError(failure);
    }
  }

  async #remove(): Promise<void> {
    try {
      const updates = this.#connection.updates.ended(this.#updateCount, this.call);
      if (updates !== undefined) await this.#connection.scope().within(updatesMs, updates);
      const earlier = this.#wasHeld ? this.#connection.writes.ended() : undefined;
      await this.#putting?.catch(ignoreError);
      if (this.#state === "absent") return;
      // Each of these writes has a deadline.
      if (earlier !== undefined) await earlier;
      let isDone = await this.#delete();
      // A group that refuses a delete is in reach, so this one need not wait for those of other claims.
      for (
        let count = 1;
        !isDone && this.#wasRefused && !this.#shared.lease.signal.aborted;
        count++
      ) {
        const scope = this.#connection.scope(this.#shared.lease.signal);
        await scope.sleep(backoffMs(count, backoff), { routine: retrying, keepAlive: false });
        isDone = await this.#delete();
      }
      if (!isDone) await this.#lateDeletes.repeat(() => this.#delete());
    } finally {
      this.#unuse();
      this.onGone?.();
    }
  }

  /** Returns `remove`, together with a write of the gate if it may overtake a put. */
  #withGate(remove: Operation): Operation {
    if (this.#state === "present") return remove;
    const { lease, gate } = this.#shared;
    return transactionIf([], [{ kind: "put", key: gate, value: "null", lease: lease.id }, remove]);
  }

  /**
   * Deletes the keys, and returns false if that must be tried again later. While the lease is renewed, that
   * is so after any failure, since the key would otherwise block all waiters indefinitely.
   */
  async #delete(): Promise<boolean> {
    const connection = this.#connection;
    const remove = this.#removal();
    const operation = this.#withGate(remove);
    try {
      await connection.write(operation, this.#wasRefused ? { timeoutMs: patientMs } : {});
      return true;
    } catch (error) {
      ignoreError(error);
      this.#wasRefused = hasCode(error, "busy");
      if (hasCode(error, "permission_denied")) this.keys.splice(1);
      // A group that is short of memory refuses the put of the gate, but still accepts deletes.
      if (operation !== remove && this.#wasRefused) {
        await connection.write(remove, {}).catch(ignoreError);
      }
      const isFinal = !isTransient(error) || hasCode(error, "lease_not_found");
      return isFinal && this.#shared.lease.signal.aborted;
    }
  }

  /** Returns the operation that deletes the keys, and no other keys of the lease. */
  #removal(): Operation {
    const { id: operand, signal } = this.#shared.lease;
    const deletes = this.keys.map((key): Operation => {
      const remove: Operation = { kind: "delete", key };
      // Once the lease is lost, a presence may put the same key under another lease.
      if (!signal.aborted) return remove;
      return transactionIf([{ key, target: "lease", is: "=", operand }], [remove]);
    });
    return deletes.length === 1 ? at(deletes, 0) : transactionIf([], deletes);
  }
}

/** Returns the error for a claim whose key no longer exists. */
export function deletedError(): RaftError {
  return new RaftError(
    "lease_not_found",
    "this process has lost its claim to a lock, a leadership or a presence, because its key was " +
      "deleted, or its lease has ended",
  );
}

function releasedError(): RaftError {
  return new RaftError("aborted", "it was released", { outcome: "not-applied" });
}
