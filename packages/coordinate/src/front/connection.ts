import { RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  allEnded,
  type CallOptions,
  checkCallOptions,
  TicketQueue,
  onceKeyBytesMax,
  Scope,
} from "@quorate/runtime";
import {
  type Increment,
  isReservedLease,
  isReservedOperation,
  type KeyRange,
  type LeaseId,
  LeaseIds,
  mayChange,
  type Operation,
  type RangeRequest,
  type RawStore,
  type RawWriteOptions,
  type Revision,
  type StoreReadOptions,
} from "@quorate/store";
import { invalid } from "./checks.ts";
import { EarlierWrites } from "./earlier-writes.ts";
import { Hooks } from "./hooks.ts";
import { ImplicitLeaseSupport } from "./implicit-leases.ts";
import { keyOf } from "./keys.ts";
import type { StorePlatform } from "./platform.ts";
import { RunningUpdates } from "./running-updates.ts";

/** How long a call without a timeout may wait between its steps, in milliseconds. */
const callMs = 30_000;

const aWatch = "an earlier watch to begin";

/** Hands a write to the raw store, with what is left of its options. */
type Send<Written> = (left: RawWriteOptions) => Promise<Written>;

/** Options of a write to a store. */
export interface StoreWriteOptions extends CallOptions {
  /**
   * A key of 1 to 64 bytes that identifies this write, and that no other write uses. Any process
   * can repeat the write with the same key, and then gets the first result. The key is remembered
   * for at least a minute, and for up to a day while the store has space. Beyond about 1,000 new
   * keys a second, the write is refused as `busy`.
   *
   * A single call takes effect at most once even without this option.
   */
  readonly idempotencyKey?: string | Uint8Array | undefined;
}

/** A mirror, as the writes of its store see it. */
export interface OpenMirror {
  readonly range: KeyRange;
  /** Waits until the mirror shows `revision`, or else marks it as not current. Never rejects. */
  show(revision: Revision, options: CallOptions): Promise<void>;
}

/** Writes that a process has put off, and that its other writes to the same keys must not overtake. */
interface DeferredWrites {
  /** Sends those whose keys `operation` may change. Returns undefined if there is nothing to wait for. */
  report(operation: Operation): Promise<unknown> | undefined;
  onWritten(operation: Operation, revision: Revision): void;
}

/** What all views of a store share: the raw store, and what is in progress on it. */
export class Connection {
  readonly raw: RawStore;
  readonly platform: StorePlatform;
  readonly implicitLeases: ImplicitLeaseSupport;
  /** The source of ids for the leases of expiring keys, in a group that has no implicit ones. */
  readonly leaseIds: LeaseIds;
  /** The application's writes in progress, without those of locks and jobs. */
  readonly writes: EarlierWrites;
  readonly updates: RunningUpdates;
  readonly hooks: Hooks = new Hooks();
  /** The store's open mirrors. */
  readonly mirrors: Set<OpenMirror> = new Set();
  /** The counts of rate limits with a tolerance, while the store has such calls. */
  deferredWrites: DeferredWrites | undefined;
  /** The `ticket` of the last of those counts that was sent. */
  lastTicket = 0;
  readonly #endings = new Set<() => Promise<void> | void>();
  /** Keeps the writes that wait for a watch ahead of later ones. */
  readonly #tickets: TicketQueue;
  #held: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(raw: RawStore, platform: StorePlatform, writes: EarlierWrites = new EarlierWrites()) {
    this.writes = writes;
    this.updates = new RunningUpdates(platform.newFlow?.());
    this.raw = raw;
    this.platform = platform;
    this.#tickets = new TicketQueue(platform.clock, aWatch);
    this.implicitLeases = new ImplicitLeaseSupport(raw, platform.clock);
    this.leaseIds = new LeaseIds(platform.random);
  }

  /** Throws `invalid_argument`. */
  rawOptions(options: StoreWriteOptions): RawWriteOptions {
    const { idempotencyKey, signal, timeoutMs } = options;
    if (idempotencyKey === undefined) return options;
    const key = keyOf(this.platform, idempotencyKey);
    if (key.length === 0 || key.length > onceKeyBytesMax) {
      throw invalid(`idempotencyKey must have 1 to ${onceKeyBytesMax} bytes: got ${key.length}`);
    }
    return { signal, timeoutMs, idempotency: { kind: "once", key } };
  }

  /** Makes the calls from now on wait until `beginning` has settled, so that its watch sees what follows them. */
  holdCalls(beginning: Promise<unknown>): void {
    const held = allEnded([this.#held, beginning]).then(() => {
      if (this.#held === held) this.#held = undefined;
    });
    this.#held = held;
  }

  /**
   * Resolves with the options that are left for a read once earlier watches have begun. Returns undefined if the
   * read need not wait. A local read does not, since it may miss any write, and must work without a majority.
   */
  beforeRead(options: StoreReadOptions): Promise<StoreReadOptions> | undefined {
    if (this.#held === undefined || options?.consistency === "local") return undefined;
    const scope = new CallScope(this.platform, options ?? {});
    return scope.wait(aWatch, this.#held).then(() => ({ ...options, ...scope.next }));
  }

  /** Reads a range once earlier watches have begun. */
  range(request: RangeRequest, options: StoreReadOptions): ReturnType<RawStore["range"]> {
    const waiting = this.beforeRead(options);
    return (
      waiting?.then((left) => this.raw.range(request, left)) ?? this.raw.range(request, options)
    );
  }

  write(operation: Operation, options: RawWriteOptions): ReturnType<RawStore["write"]> {
    return this.#submitInOrder(operation, options, (left) => this.raw.write(operation, left));
  }

  increment(increment: Increment, options: RawWriteOptions): ReturnType<RawStore["increment"]> {
    const effect = { kind: "put", key: increment.key, value: "" } as const;
    return this.#submitInOrder(effect, options, (left) => this.raw.increment(increment, left));
  }

  /** Makes the increment of a rate limit, which does not wait for the deferred writes. */
  count(increment: Increment, options: RawWriteOptions): ReturnType<RawStore["increment"]> {
    const effect = { kind: "put", key: increment.key, value: "" } as const;
    return this.#submit(effect, options, (left) => this.raw.increment(increment, left));
  }

  /** Revokes a lease. That of locks releases them, so it waits until the earlier writes have ended. */
  revoke(id: LeaseId, options: RawWriteOptions): Promise<unknown> {
    const send = (left: RawWriteOptions): Promise<unknown> => this.raw.revoke(id, left);
    const earlier = isReservedLease(id) ? this.writes.ended() : undefined;
    if (earlier === undefined) return this.#sendInTurn(options, send);
    return this.#sendAfter("earlier writes", earlier, options, send);
  }

  /** Submits a write after the deferred writes to its keys. */
  #submitInOrder<Written extends { readonly revision: Revision }>(
    effect: Operation,
    options: RawWriteOptions,
    send: Send<Written>,
  ): Promise<Written> {
    const deferred = this.deferredWrites;
    if (deferred === undefined) return this.#submit(effect, options, send);
    return this.#submit(effect, options, send, deferred.report(effect)).then((written) => {
      deferred.onWritten(effect, written.revision);
      return written;
    });
  }

  /** Sends a write in the order of the calls, and then waits until the mirrors that it may affect show it. */
  #submit<Written extends { readonly revision: Revision }>(
    effect: Operation,
    options: RawWriteOptions,
    send: Send<Written>,
    reported?: Promise<unknown>,
  ): Promise<Written> {
    const writing =
      reported === undefined
        ? this.#sendInTurn(options, send)
        : this.#sendAfter("earlier counts of the key", reported, options, send);
    if (!isReservedOperation(effect)) this.writes.add(writing);
    if (this.mirrors.size === 0) return writing;
    const { clock } = this.platform;
    const startMs = clock.now();
    return writing.then(async (written) => {
      const { signal, timeoutMs = Infinity } = options;
      const left = { signal, timeoutMs: startMs + timeoutMs - clock.now() };
      const mirrors = [...this.mirrors].filter(({ range }) => mayChange(effect, range));
      await Promise.all(mirrors.map((mirror) => mirror.show(written.revision, left)));
      return written;
    });
  }

  /** Calls `send` once earlier watches have begun, and the writes that have waited for them are sent. */
  #sendInTurn<Written>(options: RawWriteOptions, send: Send<Written>): Promise<Written> {
    const isFree = this.#held === undefined && this.#tickets.isOpen;
    return isFree ? send(options) : this.#sendLater(options, send);
  }

  async #sendLater<Written>(options: RawWriteOptions, send: Send<Written>): Promise<Written> {
    const held = this.#held;
    const scope = new CallScope(this.platform, options);
    return this.#tickets.run(
      scope,
      () => held && scope.wait(aWatch, held),
      () => send({ ...options, ...scope.nextWrite() }),
    );
  }

  /** Sends a write once `step` has resolved. Later writes do not wait for it meanwhile. */
  async #sendAfter<Written>(
    what: string,
    step: Promise<unknown>,
    options: RawWriteOptions,
    send: Send<Written>,
  ): Promise<Written> {
    const scope = new CallScope(this.platform, options);
    await scope.wait(what, step);
    return this.#sendInTurn({ ...options, ...scope.nextWrite() }, send);
  }

  /** Returns a scope without a deadline, for work that goes on until `signal` aborts. */
  scope(signal?: AbortSignalLike): Scope {
    return new Scope(this.platform.clock, signal);
  }

  /** Waits for `step` of a call, or rejects with `closed`. */
  whileOpen(scope: CallScope, what: string, step: PromiseLike<unknown>): Promise<unknown> {
    let leave: (() => void) | undefined;
    const ended = new Promise((resolve, reject) => {
      step.then(resolve, reject);
      leave = this.onClose(() => reject(new RaftError("closed", "the store was closed")));
    });
    return scope.wait(what, ended).finally(leave);
  }

  /** Waits `ms` milliseconds within a call, or rejects with `closed`. */
  async pause(scope: CallScope, what: string, ms: number): Promise<void> {
    const sleeper = this.scope();
    await this.whileOpen(scope, what, sleeper.sleep(ms)).finally(() => sleeper.stop());
  }

  /** Calls `end` before the store is closed, until the returned function is called. Throws `closed`. */
  onClose(end: () => Promise<void> | void): () => void {
    if (this.#closing !== undefined) throw new RaftError("closed", "the store is closed");
    this.#endings.add(end);
    return () => void this.#endings.delete(end);
  }

  close(): Promise<void> {
    // Endings run the listeners of signals, which must find the store closing.
    this.#closing ??= Promise.resolve()
      .then(() => allEnded([...this.#endings].map(async (end) => end())))
      .then(() => this.raw.close())
      .finally(() => (this.hooks.isClosed = true))
      .finally(this.platform.hold?.("stopping"));
    return this.#closing;
  }
}

/**
 * The scope of a call that makes several calls to the raw store. The caller's timeout covers all of
 * them. Without one, each has the raw store's default, and waits between them end `callMs` after it began.
 */
export class CallScope extends Scope {
  readonly #hasTimeout: boolean;

  constructor({ clock }: Pick<StorePlatform, "clock">, { signal, timeoutMs }: CallOptions) {
    const refusal = checkCallOptions({ signal, timeoutMs: timeoutMs ?? callMs });
    if (refusal !== undefined) throw refusal;
    super(clock, signal, timeoutMs ?? callMs);
    this.#hasTimeout = timeoutMs !== undefined;
  }

  /** The options of the next call to the raw store. */
  get next(): CallOptions {
    return this.#hasTimeout ? this.left : { signal: this.left.signal };
  }

  /** The options of the next write. Throws `unavailable` if the caller's time is over. */
  nextWrite(): CallOptions {
    return this.#hasTimeout ? this.leftToWrite() : this.next;
  }
}
