import { ignoreError, RaftError } from "@quorate/core";
import { passive } from "@quorate/runtime";
import {
  type Bytes,
  type ByteString,
  byteStringOf,
  CompactedError,
  type GuardedStore,
  type KeyValue,
  type Operation,
  type OperationResult,
  prefixRange,
  type PutOperation,
  type RawChange,
  type Revision,
  type WatchRequest,
} from "@quorate/store";
import { fromWire, leaseFromWire } from "../api/bytes.ts";
import type { Call } from "../api/call.ts";
import type { EtcdNode } from "../api/node.ts";
import { resultOf } from "../kv/answers.ts";
import { clipped } from "../kv/bounds.ts";
import { checkKeyLength } from "../kv/requests.ts";
import { costOf } from "../kv/sizes.ts";
import { grant } from "../lease/grant.ts";

/** The time to live of the lease that is granted for a request without one. */
const ttlSecondsDefault = 60n;

/** A key in a queue. Its revision orders the queue, and tells it from a later key of the same name. */
export type QueuePosition = Pick<KeyValue, "key" | "createRevision">;

/** The outcome of joining a queue. */
export interface Joined {
  /** The caller's key. Its `modRevision` is that of this call, unless it is the first. */
  readonly own: KeyValue;
  readonly isFirst: boolean;
  readonly revision: Revision;
}

/**
 * The clients that want a lock or an office, as one call sees them. Each has the key `NAME/LEASE`,
 * with the lease in hexadecimal, and the oldest key has it. Clients of etcd do the same by
 * themselves, so both can be mixed.
 */
export class Queue {
  readonly #node: EtcdNode;
  readonly #call: Call;
  readonly #store: GuardedStore;
  readonly #prefix: ByteString;

  private constructor(node: EtcdNode, call: Call, store: GuardedStore, name: Uint8Array) {
    this.#node = node;
    this.#call = call;
    this.#store = store;
    this.#prefix = `${fromWire(name)}/`;
  }

  /** The queue of this name, with the rights of the caller. */
  static async of(node: EtcdNode, call: Call, name: Uint8Array): Promise<Queue> {
    return new Queue(node, call, await node.enter(call), name);
  }

  /** `lease`, or a new one for 0. */
  async leaseFor(lease: bigint): Promise<bigint> {
    if (lease !== 0n) return lease;
    return (await grant(this.#node, this.#call, { ID: 0n, TTL: ttlSecondsDefault })).ID;
  }

  /** Adds the key of `lease`, unless it is there. A candidate's key gets `value` in either case. */
  async join(lease: bigint, value?: Bytes): Promise<Joined> {
    const key = this.#prefix + lease.toString(16);
    checkKeyLength(key.length);
    const put: Operation = { kind: "put", key, value: value ?? "", lease: leaseFromWire(lease) };
    const look: Operation[] = [{ kind: "range", key }, this.#first()];
    const { revision, results } = await this.#write(
      { key, createRevision: 0 },
      [put, ...look],
      look,
    );
    const [own, first] = results.slice(-2).map(entryOf);
    if (own === undefined) throw new Error("the store lacks a key that it has just found or put");
    const isFirst = first?.createRevision === own.createRevision;
    const isSame = value === undefined || byteStringOf(value) === byteStringOf(own.value);
    if (results.length > look.length || (isFirst && isSame)) return { own, isFirst, revision };
    // A retry may have overtaken this call, and its key is not to be disturbed.
    this.#call.signal.throwIfAborted();
    // An earlier call has left it, and may be about to take it back. A put makes it this call's.
    const marked = await (isSame ? this.#touch(own) : this.#changeOrLeave(own, lease, value));
    if (marked === undefined) return this.join(lease, value);
    return { own: { ...own, modRevision: marked }, isFirst, revision };
  }

  /**
   * Waits until no key is before `own`, for as long as the call lasts. Returns a revision at which that was
   * so; undefined if the place is lost. If it fails, as when the call is over, it gives up the place.
   */
  async reach(own: KeyValue): Promise<Revision | undefined> {
    try {
      return await this.#wait(own);
    } catch (error) {
      // If this fails too, the key goes with its lease.
      await this.#withdraw(own).catch(ignoreError);
      throw error;
    }
  }

  /** Gives the key a new value, and returns the revision; undefined if the place is lost. */
  change(place: QueuePosition, lease: bigint, value: Bytes): Promise<Revision | undefined> {
    return this.#put(place, { value, lease: leaseFromWire(lease) });
  }

  /** Deletes the key, unless the place is lost anyway. */
  async leave(place: QueuePosition): Promise<Revision> {
    const operation: Operation = { kind: "delete", key: place.key };
    return (await this.#write(place, [operation], [])).revision;
  }

  /** The oldest key, and the revision of the store. */
  async first(): Promise<{ readonly entry: KeyValue | undefined; readonly revision: Revision }> {
    const { entries, revision } = await this.#store.range(
      this.#first(),
      this.#node.options(this.#call),
    );
    return { entry: entries[0], revision };
  }

  /** The first key that is put after `revision`; undefined if the history no longer says. */
  async firstAfter(revision: Revision): Promise<KeyValue | undefined> {
    const { key, end } = this.#first();
    return (await this.next({ key, end, from: revision + 1, only: "put" }))?.entry;
  }

  /** The first of `changes`. */
  async next(request: WatchRequest): Promise<RawChange | undefined> {
    for await (const change of this.changes(request)) return change;
    return undefined;
  }

  /** Ends early if the history no longer has them: read again then. Throws when the call is over. */
  async *changes(request: WatchRequest): AsyncGenerator<RawChange, undefined> {
    const { signal } = this.#call;
    const watch = await this.#store.watch(request, this.#node.options(this.#call));
    const close = (): void => watch.close();
    signal.addEventListener("abort", close);
    try {
      while (!signal.aborted) yield* (await watch.next())?.changes ?? [];
      signal.throwIfAborted();
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error;
    } finally {
      signal.removeEventListener("abort", close);
      close();
    }
  }

  /** A candidate whose lease is gone gives up its key, which a proclamation has moved to another lease. */
  async #changeOrLeave(
    own: QueuePosition,
    lease: bigint,
    value: Bytes,
  ): Promise<Revision | undefined> {
    try {
      return await this.change(own, lease, value);
    } catch (error) {
      if (error instanceof RaftError && error.code === "lease_not_found") await this.leave(own);
      throw error;
    }
  }

  #touch(own: QueuePosition): Promise<Revision | undefined> {
    return this.#put(own, { value: "", keepValue: true, keepLease: true });
  }

  async #put(
    place: QueuePosition,
    what: Omit<PutOperation, "kind" | "key">,
  ): Promise<Revision | undefined> {
    const put: Operation = { kind: "put", key: place.key, ...what };
    const { revision, results } = await this.#write(place, [put], []);
    return results.length > 0 ? revision : undefined;
  }

  async #wait({ key, createRevision }: QueuePosition): Promise<Revision | undefined> {
    const before = { ...this.#first(), descending: true, createRevisionMax: createRevision - 1 };
    const success: Operation[] = [{ kind: "range", key }, before];
    for (;;) {
      const { revision, result } = await this.#store.read(
        { kind: "transaction", comparisons: [], success, failure: [] },
        this.#node.options(this.#call),
      );
      const [own, ahead] = resultOf("transaction", result).results.map(entryOf);
      if (own?.createRevision !== createRevision) return undefined;
      if (ahead === undefined) return revision;
      await this.next({ key: ahead.key, from: revision + 1, only: "delete" });
    }
  }

  /**
   * Deletes `own`, unless a retry with the same lease may rely on it by the time that this is applied: one
   * that waits has put it again, and one that has found it first in the queue has left no trace.
   */
  async #withdraw(own: KeyValue): Promise<void> {
    const { key, createRevision, modRevision } = own;
    const ifUntouched: Operation = {
      kind: "transaction",
      comparisons: [{ key, target: "modRevision", is: "=", operand: modRevision }],
      success: [{ kind: "delete", key }],
      failure: [],
    };
    const all = clipped(prefixRange(this.#prefix));
    const unlessFirst: Operation = {
      kind: "transaction",
      comparisons: [{ ...all, target: "createRevision", is: ">", operand: createRevision - 1 }],
      success: [],
      failure: [ifUntouched],
    };
    await this.#send(onlyAt(own, [unlessFirst], []));
  }

  #first(): Operation & { readonly kind: "range" } {
    const range = clipped(prefixRange(this.#prefix));
    return { kind: "range", ...range, sortBy: "createRevision", limit: 1 };
  }

  /**
   * Does `success` if `place` is in the store, and otherwise `failure`. It outlasts the call, so that a key
   * is taken back that was put too late. But it then waits for no new leader, or it could take a lock long
   * after its caller has gone.
   */
  async #write(
    place: QueuePosition,
    success: readonly Operation[],
    failure: readonly Operation[],
  ): Promise<Done> {
    const { cachedStatus, replica } = this.#node;
    const { signal } = this.#call;
    const giveUp = new AbortController();
    const review = (): void => {
      if (signal.aborted && cachedStatus.leader === 0) giveUp.abort();
    };
    const unsubscribe = replica.subscribe(passive(review));
    signal.addEventListener("abort", review);
    try {
      review();
      return await this.#send(onlyAt(place, success, failure), giveUp.signal);
    } finally {
      unsubscribe();
      signal.removeEventListener("abort", review);
    }
  }

  async #send(operation: Operation, signal?: AbortSignal): Promise<Done> {
    const cost = costOf(operation);
    if (cost > 0) await this.#node.admit(cost);
    const timeoutMs = this.#node.limits.callTimeoutMs;
    const { revision, result } = await this.#store.write(operation, { timeoutMs, signal });
    return { revision, results: resultOf("transaction", result).results };
  }
}

/** What a transaction did. */
interface Done {
  readonly revision: Revision;
  readonly results: readonly OperationResult[];
}

function onlyAt(
  { key, createRevision }: QueuePosition,
  success: readonly Operation[],
  failure: readonly Operation[],
): Operation {
  const isThere = { key, target: "createRevision", is: "=", operand: createRevision } as const;
  return { kind: "transaction", comparisons: [isThere], success, failure };
}

function entryOf(result: OperationResult): KeyValue | undefined {
  return resultOf("range", result).entries[0];
}
