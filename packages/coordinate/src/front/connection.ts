import { RaftError } from "@quorate/core";
import { CallDeadline, type CallOptions, onceKeyBytesMax, type Timer } from "@quorate/runtime";
import {
  type Increment,
  type KeyRange,
  LeaseIds,
  mayChange,
  type Operation,
  type RawStore,
  type RawWriteOptions,
  type Revision,
} from "@quorate/store";
import { invalid } from "./checks.ts";
import { keyOf } from "./keys.ts";
import type { StorePlatform } from "./platform.ts";

/** Options of a write to a store. */
export interface StoreWriteOptions extends CallOptions {
  /**
   * A key of 1 to 64 bytes that identifies this write, and that no other write uses. Any process
   * can repeat the write with the same key, and then gets the first result. The key is remembered
   * for a day, or until 65,536 other keys and sessions have followed it.
   *
   * A single call takes effect at most once even without this option.
   */
  readonly idempotencyKey?: string | Uint8Array | undefined;
}

/** Keys that this process reads without asking the store. */
export interface LocalCopy {
  readonly range: KeyRange;
  /** Waits until it has `revision`, or says that it is not current. Never rejects. */
  show(revision: Revision, options: CallOptions): Promise<void>;
}

/** What all views of a store share: the raw store, and what is in progress on it. */
export class Connection {
  readonly raw: RawStore;
  readonly platform: StorePlatform;
  /** For the leases of keys with `ttlMs`. */
  readonly leaseIds: LeaseIds;
  /** Its open mirrors. */
  readonly copies: Set<LocalCopy> = new Set();
  readonly #endings = new Set<() => Promise<void> | void>();
  #held: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(raw: RawStore, platform: StorePlatform) {
    this.raw = raw;
    this.platform = platform;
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

  /** Makes the writes from now on wait until `beginning` has settled, so that its watch sees them. */
  holdWrites(beginning: Promise<unknown>): void {
    const held = Promise.allSettled([this.#held, beginning]).then(() => {
      if (this.#held === held) this.#held = undefined;
    });
    this.#held = held;
  }

  write(operation: Operation, options: RawWriteOptions): ReturnType<RawStore["write"]> {
    return this.#submit(operation, options, (left) => this.raw.write(operation, left));
  }

  increment(increment: Increment, options: RawWriteOptions): ReturnType<RawStore["increment"]> {
    const effect = { kind: "put", key: increment.key, value: "" } as const;
    return this.#submit(effect, options, (left) => this.raw.increment(increment, left));
  }

  /** Sends a write after the watches that are beginning, and lets the copies that it may change show it. */
  #submit<Written extends { readonly revision: Revision }>(
    effect: Operation,
    options: RawWriteOptions,
    send: (left: RawWriteOptions) => Promise<Written>,
  ): Promise<Written> {
    const writing =
      this.#held === undefined ? send(options) : this.afterWatches(options).then(send);
    if (this.copies.size === 0) return writing;
    const { clock } = this.platform;
    const startMs = clock.now();
    return writing.then(async (written) => {
      const { signal, timeoutMs = Infinity } = options;
      const left = { signal, timeoutMs: startMs + timeoutMs - clock.now() };
      const copies = [...this.copies].filter(({ range }) => mayChange(effect, range));
      await Promise.all(copies.map((copy) => copy.show(written.revision, left)));
      return written;
    });
  }

  /** Waits for the watches that are beginning, and returns what is left of `options`. */
  async afterWatches(options: RawWriteOptions): Promise<RawWriteOptions> {
    if (this.#held === undefined) return options;
    const steps = new Steps(this.platform, options);
    await steps.wait("an earlier watch to begin", this.#held);
    return { ...options, ...steps.nextWrite() };
  }

  /** Waits for `step` of a call, or rejects with `closed`. */
  whileOpen(steps: Steps, what: string, step: PromiseLike<unknown>): Promise<unknown> {
    let leave: (() => void) | undefined;
    const ended = new Promise((resolve, reject) => {
      step.then(resolve, reject);
      leave = this.onClose(() => reject(new RaftError("closed", "the store was closed")));
    });
    return steps.wait(what, ended).finally(leave);
  }

  /** The same for `ms` to pass. */
  async pause(steps: Steps, what: string, ms: number): Promise<void> {
    let timer: Timer | undefined;
    const paused = new Promise<void>((resolve) => {
      timer = this.platform.clock.setTimer(ms, resolve);
    });
    await this.whileOpen(steps, what, paused).finally(() => timer?.cancel());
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
      .then(() => Promise.allSettled([...this.#endings].map(async (end) => end())))
      .then(() => this.raw.close())
      .finally(this.platform.hold?.("stopping"));
    return this.#closing;
  }
}

/**
 * The time of a call with several steps. The caller's timeout is for all of them. Without one, each has the
 * default of the raw store, and waits between them end 30 s after the call.
 */
export class Steps extends CallDeadline {
  readonly #hasTimeout: boolean;

  constructor({ clock }: StorePlatform, { signal, timeoutMs }: CallOptions) {
    super(clock, { signal, timeoutMs: timeoutMs ?? 30_000 });
    this.#hasTimeout = timeoutMs !== undefined;
  }

  /** The options of the next call to the raw store. */
  get next(): CallOptions {
    return this.#hasTimeout ? this.left : { signal: this.left.signal };
  }

  /** The same for a call that may take effect. Throws `unavailable` if the caller's time is over. */
  nextWrite(): CallOptions {
    return this.#hasTimeout ? this.leftToWrite() : this.next;
  }
}
