import { hasCode, ignoreError } from "@quorate/core";
import {
  type CallOptions,
  type Context,
  currentContext,
  defaultCallTimeoutMs,
  Scope,
  WaitQueue,
} from "@quorate/runtime";
import type { KeyRange, Revision, WatchBatch } from "@quorate/store";
import type { Connection, OpenMirror } from "../front/connection.ts";
import type { Aborter } from "../front/platform.ts";
import { RangeFollower } from "../front/range-follower.ts";
import { bytesOf, type Changes, type MirrorContents } from "./contents.ts";
import type { Freshness } from "./freshness.ts";

/**
 * How long a background call may take, and how long a write waits for the mirror, in milliseconds.
 */
const attemptMs = 5000;
/** How often a watch that has ended is replaced at once, from one check of all mirrors to the next. */
const renewalCountMax = 3;

/**
 * Keeps the contents of a mirror current. A watch that is cut off is as silent as one whose keys do
 * not change. So a *check* compares the contents with a linearizable read, and loads all keys anew
 * if the watch does not make up the difference.
 *
 * A check runs every two seconds, and reads how many keys the range has, and the revision of the newest.
 */
export class Tracker implements OpenMirror {
  readonly range: KeyRange;
  readonly freshness: Freshness;
  readonly listeners: Set<(names: readonly string[]) => unknown> = new Set();
  readonly #connection: Connection;
  readonly #contents: MirrorContents;
  /** The context of the call of `mirror`. Any writer may begin a check, which calls the codec. */
  readonly #context: Context;
  readonly #closing: Aborter;
  /** Notified when the contents have a new revision, a check has failed, or the watch has ended. */
  readonly #waiters = new WaitQueue();
  readonly #follower: RangeFollower;
  #checking: Promise<void> | undefined;
  #renewalCount = 0;

  constructor(
    connection: Connection,
    range: KeyRange,
    contents: MirrorContents,
    freshness: Freshness,
  ) {
    this.range = range;
    this.#connection = connection;
    this.#contents = contents;
    this.#follower = new RangeFollower(connection.raw, { isBackground: true });
    this.freshness = freshness;
    this.#context = currentContext(connection.platform.clock);
    this.#closing = connection.platform.newAbortController();
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Loads the keys for the first time. Rejects as a read does, and with `too_large`. */
  begin(options: CallOptions): Promise<void> {
    const startMs = this.#connection.platform.clock.now();
    const loading = this.#load(options).then(() => this.freshness.onConfirmed(startMs));
    void this.#asCheck(
      loading.catch((error: unknown) => {
        ignoreError(error);
        this.close();
      }),
    );
    return loading;
  }

  /** Takes part in a check of all mirrors. Never rejects. */
  onCheckDue(): Promise<void> {
    this.#renewalCount = 0;
    return this.#check();
  }

  async show(revision: Revision, { signal, timeoutMs = attemptMs }: CallOptions): Promise<void> {
    const isOver = (): boolean => this.#contents.revision >= revision || this.isClosed;
    if (isOver()) return;
    if (!this.freshness.isResting && signal?.aborted !== true && timeoutMs >= 1) {
      const { clock } = this.#connection.platform;
      const scope = new Scope(clock, signal, Math.min(timeoutMs, attemptMs));
      // A write that has changed nothing never shows in the watch, so it takes a check. If one was
      // already under way, it may predate the write, and a second is needed.
      void this.#check().then(() => (isOver() ? undefined : this.#check()));
      await this.#until(scope, () => isOver() || this.freshness.isResting);
    }
    if (!isOver()) this.freshness.onBehind();
  }

  close(): void {
    this.#closing.abort(undefined);
    this.listeners.clear();
    this.#follower.stop();
    this.#waiters.notify();
  }

  /** Begins a check, unless one is under way. Never rejects. */
  #check(): Promise<void> {
    if (this.isClosed || this.freshness.isResting) return Promise.resolve();
    return this.#checking ?? this.#asCheck(this.#context(() => this.#catchUp()));
  }

  #asCheck(check: Promise<void>): Promise<void> {
    return (this.#checking = check.finally(() => (this.#checking = undefined)));
  }

  async #catchUp(): Promise<void> {
    const startMs = this.#connection.platform.clock.now();
    const options = { signal: this.#closing.signal, timeoutMs: attemptMs };
    try {
      if (!(await this.#confirm(options))) await this.#load(options);
      this.freshness.onConfirmed(startMs);
    } catch (error) {
      if (!this.isClosed) this.freshness.onFailure(error);
      this.#waiters.notify();
    }
  }

  /**
   * Whether the mirror has every write from before this call, or gets them from the watch in time.
   */
  async #confirm(options: CallOptions): Promise<boolean> {
    const { raw, platform } = this.#connection;
    const contents = this.#contents;
    let scope: Scope | undefined;
    for (let target = Infinity; this.#follower.isWatching;) {
      if (contents.revision >= target) return true;
      const { revision, newest, count } = contents;
      const latest = { sortBy: "modRevision", descending: true, limit: 1, keysOnly: true } as const;
      const request = { ...this.range, ...latest, modRevisionMin: newest, count: "also" } as const;
      const page = await raw.range(request, options);
      target = Math.min(target, page.revision);
      // A put would have left a newer key, and without one a delete would have left fewer.
      const isSame = page.count === count && (page.entries[0]?.modRevision ?? 0) === newest;
      // Another store has taken the place of this one, and counts its revisions anew.
      if (page.revision < revision || (page.revision === revision && !isSame)) return false;
      if (isSame && contents.revision === revision) this.#commit(new Map(), page.revision);
      scope ??= Scope.ofCall(platform.clock, options, defaultCallTimeoutMs);
      const hasMoved = (): boolean => contents.revision > revision || contents.revision >= target;
      await this.#until(scope, () => hasMoved() || !this.#follower.isWatching);
      if (!hasMoved()) return false;
    }
    return false;
  }

  /** Reads all keys, and watches from their revision. Readers see the former ones until then. */
  async #load(options: CallOptions): Promise<void> {
    if (this.isClosed) return;
    const contents = this.#contents;
    const changes = contents.clearing();
    let bytes = 0;
    await this.#follower.load(this.range, options, {
      onPage: (entries) => {
        for (const entry of entries) {
          const decoded = contents.decode(entry);
          contents.checkSize((bytes += bytesOf(entry.key, decoded)));
          changes.set(entry.key, decoded);
        }
      },
      onScanned: (revision) => {
        contents.onFitting();
        this.#commit(changes, revision);
      },
    });
    void this.#follow();
  }

  async #follow(): Promise<void> {
    const end = await this.#follower.follow((batch) => this.#apply(batch));
    if (end === undefined) return;
    // If any other cause lasts, the next read reports it.
    if (hasCode(end.error, "too_large")) this.freshness.onFailure(end.error);
    this.#waiters.notify();
    // The watch has already tried for some seconds. A pause until the next check lets the process end.
    if (hasCode(end.error, "unavailable")) return;
    await this.#checking;
    if (!this.#follower.isWatching && ++this.#renewalCount <= renewalCountMax) void this.#check();
  }

  #apply(batch: WatchBatch): void {
    const contents = this.#contents;
    const changes: Changes = new Map();
    for (const { kind, entry } of batch.changes) {
      // A check may have found that these changes cancel out.
      if (entry.modRevision <= contents.revision) continue;
      changes.set(entry.key, kind === "put" ? contents.decode(entry) : undefined);
    }
    if (batch.revision > contents.revision) this.#commit(changes, batch.revision);
  }

  /** Applies `changes`, and calls the listeners. Throws `too_large`. */
  #commit(changes: Changes, revision: Revision): void {
    const names = Object.freeze(this.#contents.apply(changes, revision));
    this.#waiters.notify();
    this.freshness.onKeys(this.#contents.errors);
    if (names.length === 0) return;
    for (const listener of Array.from(this.listeners)) {
      const notify = async (): Promise<unknown> => this.listeners.has(listener) && listener(names);
      notify().catch((error: unknown) => this.freshness.onListenerFailure(error));
    }
  }

  /** Waits until `isOver` returns true or `scope` ends. Never rejects. */
  async #until(scope: Scope, isOver: () => boolean): Promise<void> {
    if (isOver()) return;
    await scope.until("a mirror", this.#waiters, () => isOver() || undefined).catch(ignoreError);
  }
}
