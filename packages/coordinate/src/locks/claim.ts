import { assert, at, hasCode, RaftError } from "@quorate/core";
import type { Scope } from "@quorate/runtime";
import {
  type Activity,
  type Bytes,
  type ByteString,
  CompactedError,
  type Comparison,
  type Operation,
  type OperationResult,
  type Revision,
} from "@quorate/store";
import type { Connection } from "../front/connection.ts";
import { partingMs, restoredError } from "../front/lease.ts";
import type { Aborter, PlatformSignal } from "../front/platform.ts";
import type { ClaimLease } from "./claim-lease.ts";
import { backoff, changed, checkSignal, onAbort } from "./waits.ts";

/** After how many milliseconds a key is watched. Most locks are released earlier, and save the watch. */
const unwatchedMs = 100;

/**
 * One key on a shared lease. Since the lease lives on, a put whose outcome is unknown must not land after the
 * delete. So each put requires that the *gate*, another key on the lease, has not been written since, and
 * such a delete writes the gate.
 */
export class Claim {
  readonly key: ByteString;
  /** Bounds every wait on behalf of this claim. It ends when `signal` aborts. */
  readonly scope: Scope;
  /** When the key was put. */
  revision: Revision = 0;
  /** Called, perhaps repeatedly, once the key may be gone: it was released, or is lost. */
  onGone: (() => void) | undefined;
  readonly #connection: Connection;
  readonly #shared: ClaimLease;
  readonly #gate: ByteString;
  readonly #aborter: Aborter;
  readonly #unuse: () => void;
  /** What to undo when the signal aborts. */
  readonly #endings: (() => void)[] = [];
  /** What a release deletes. */
  readonly #keys: ByteString[];
  #state: "absent" | "unknown" | "present" = "absent";
  #putting: Promise<unknown> | undefined;
  #releasing: Promise<void> | undefined;

  constructor(connection: Connection, shared: ClaimLease, key: ByteString, subject: string) {
    this.key = key;
    this.#keys = [key];
    this.#connection = connection;
    this.#shared = shared;
    this.#gate = `_quorate/gates/${shared.lease.id}`;
    // Asking a lease for its signal makes it look at the clock.
    this.#aborter = connection.platform.newAbortController(() => void shared.lease.signal);
    this.scope = connection.scope(this.signal);
    this.#unuse = shared.use({ subject });
    this.endWith(shared.lease.signal);
  }

  get signal(): PlatformSignal {
    return this.#aborter.signal;
  }

  /** Aborts the signal. The key stays until `release`, so that the holder has time to stop. */
  abort(reason: unknown): void {
    this.#end(reason);
    this.onGone?.();
  }

  /** Aborts when `signal` does, until the returned function is called. */
  endWith(signal: PlatformSignal): () => void {
    const unlisten = onAbort(signal, (reason) => this.abort(reason));
    this.#endings.push(unlisten);
    return unlisten;
  }

  /** Tells the platform of `activity` until the signal aborts. */
  hold(activity: Activity): void {
    const end = this.signal.aborted ? undefined : this.#connection.platform.hold?.(activity);
    if (end !== undefined) this.#endings.push(end);
  }

  /** Puts the key, and returns the results of `reads` after that; undefined unless `comparisons` hold. */
  put(
    value: Bytes,
    comparisons: readonly Comparison[] = [],
    reads: readonly Operation[] = [],
  ): Promise<OperationResult[] | undefined> {
    const put: Operation = { kind: "put", key: this.key, value, lease: this.#shared.lease.id };
    const putting = this.#pass(transaction(comparisons, [put, ...reads]));
    this.#putting = putting;
    return this.scope.wait("the put", putting);
  }

  /** Puts a second key, which goes with the first, unless this user may not write it. */
  async annotate(key: ByteString, value: Bytes): Promise<void> {
    const putting = this.#pass(
      transaction([], [{ kind: "put", key, value, lease: this.#shared.lease.id }]),
    );
    this.#putting = putting;
    this.#keys.push(key);
    await this.scope.wait("the put", putting).catch((error: unknown) => {
      if (!hasCode(error, "permission_denied")) throw error;
      this.#keys.pop();
    });
  }

  /** Gives the key another value, unless it is released soon. Nobody waits for that, or relies on it. */
  amend(value: Bytes): void {
    if (this.signal.aborted) return;
    const { key, revision: operand } = this;
    const isOwn: Comparison = { key, target: "createRevision", is: "=", operand };
    const put: Operation = { kind: "put", key, value, keepLease: true };
    const timer = this.#connection.platform.clock.setTimer(unwatchedMs, () => {
      this.#connection.write(transaction([isOwn], [put]), { signal: this.signal }).catch(() => {});
    });
    this.#endings.push(() => timer.cancel());
  }

  /** From now on, aborts if somebody else deletes the key. */
  guard(): void {
    const timer = this.#connection.platform.clock.setTimer(unwatchedMs, () => {
      this.#watch().catch((error: unknown) => this.abort(error));
    });
    this.#endings.push(() => timer.cancel());
  }

  /** Aborts the signal, and deletes the key. Never rejects, and goes on by itself if that takes long. */
  release(): Promise<void> {
    if (this.#releasing !== undefined) return this.#releasing;
    const { platform } = this.#connection;
    // The end of the work: a majority should stay to hear of it.
    const end = platform.hold?.("working");
    this.#end(new RaftError("aborted", "it was released", { outcome: "not-applied" }));
    this.#releasing ??= this.#connection
      .scope()
      .within(partingMs, this.#remove())
      .catch(() => {});
    if (end !== undefined) void this.#releasing.then(end);
    return this.#releasing;
  }

  #end(reason: unknown): void {
    for (const end of this.#endings.splice(0)) end();
    this.#aborter.abort(reason);
  }

  /** Takes `operation` through the gate. It has no signal: its outcome is needed to clean up. */
  async #pass(operation: Operation): Promise<OperationResult[] | undefined> {
    const shared = this.#shared;
    for (;;) {
      checkSignal(this.signal);
      const operand = shared.gateRevision + 1;
      const isOpen: Comparison = { key: this.#gate, target: "modRevision", is: "<", operand };
      const { result, revision } = await this.#connection
        .write(transaction([isOpen], [operation]), {})
        .catch((error: unknown) => {
          const isRefused = error instanceof RaftError && error.outcome === "not-applied";
          if (!isRefused) this.#state = "unknown";
          if (hasCode(error, "lease_not_found")) shared.lease.revoke().catch(() => {});
          throw error;
        });
      shared.gateRevision = Math.max(shared.gateRevision, revision);
      assert(result.kind === "transaction", "a result has the kind of its operation");
      const [inner] = result.results;
      if (inner?.kind !== "transaction") continue;
      if (!inner.succeeded) return undefined;
      this.#state = "present";
      this.revision = revision;
      return inner.results.slice(1);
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
      await this.#putting?.catch(() => {});
      if (this.#state === "absent") return;
      await this.#connection.scope(this.#shared.lease.signal).retry(() => this.#delete(), backoff);
    } finally {
      this.#unuse();
      this.onGone?.();
    }
  }

  async #delete(): Promise<void> {
    const connection = this.#connection;
    const { lease } = this.#shared;
    const deletes = this.#keys.map((key): Operation => ({ kind: "delete", key }));
    const remove = deletes.length === 1 ? at(deletes, 0) : transaction([], deletes);
    const shut: Operation = { kind: "put", key: this.#gate, value: "null", lease: lease.id };
    const operation = this.#state === "present" ? remove : transaction([], [shut, remove]);
    try {
      await connection.write(operation, {});
    } catch (cause) {
      if (hasCode(cause, "permission_denied")) this.#keys.splice(1);
      // A group without memory refuses the gate, but still deletes.
      if (operation !== remove && hasCode(cause, "busy")) {
        await connection.write(remove, {}).catch(() => {});
      }
      // Whatever the reason: while the lease is renewed, the key would keep everybody out.
      throw new RaftError("unavailable", "the key is not deleted yet", { cause });
    }
  }
}

/** The error for a claim whose key is gone. */
export function deletedError(): RaftError {
  return new RaftError("lease_not_found", "its key was deleted, or its lease has ended");
}

function transaction(comparisons: readonly Comparison[], success: readonly Operation[]): Operation {
  return { kind: "transaction", comparisons, success, failure: [] };
}
