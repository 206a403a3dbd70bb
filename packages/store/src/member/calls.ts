import { RaftError } from "@quorate/core";
import type { CallOptions, Scope } from "@quorate/runtime";
import type { Step } from "../format/command.ts";
import type { Action } from "../format/steps.ts";
import { AccessError } from "../model/access-error.ts";
import type { AdminChange, Caller } from "../model/admin.ts";
import type { Increment, Incremented } from "../model/counter.ts";
import { endOfKeys, type KeyRange, type LeaseId, type Revision } from "../model/keys.ts";
import { numberOfLease } from "../model/lease-id.ts";
import type { HistoryLimits } from "../model/limits.ts";
import type { Operation, OperationResult, RangeRequest } from "../model/operations.ts";
import type {
  GrantOptions,
  LeaseState,
  RawPage,
  RawStore,
  RawWatch,
  RawWriteOptions,
  RawWritten,
  ScanRequest,
  StoreReadOptions,
  WatchRequest,
} from "../model/raw-store.ts";
import {
  checkChoice,
  checkLeaseId,
  checkOperation,
  checkRange,
  checkRangeRequest,
  checkWhole,
  onlyReads,
} from "../model/rules.ts";
import type { TurnState } from "../model/turns.ts";
import { epochOf, restoreOf } from "../admin/restore.ts";
import { CompactedError } from "../model/compacted-error.ts";
import { checkCaller } from "../admin/rights.ts";
import { inspect } from "../state/execution.ts";
import { guardLease, guardOperation, guardRead } from "../state/guard.ts";
import { findKey, findRange } from "../state/range.ts";
import { keysOfLease, oldestRevisionOf, type View } from "../state/view.ts";
import type { Work } from "../tree/work.ts";
import { type MemberContext, unstarted } from "./context.ts";
import type { Written } from "./writes.ts";

/** The approximate size at which a page of a scan is full, in bytes. */
const pageBytesMax = 1024 * 1024;
/** How long a leader that closes waits for its last entry, in milliseconds. */
const partingMs = 100;

/** The result of a transaction that only reads. */
export interface RawRead {
  readonly revision: Revision;
  readonly result: OperationResult;
}

/**
 * The store as a member offers it to one caller, whose permissions are checked. While access
 * control is enabled, a call that the caller may not make rejects with an `AccessError`. A watch
 * ends with that error at the first changes that the caller may no longer read.
 *
 * A write is answered only once this member has applied it too, so that local reads and new watches
 * on this member see it. A member that is far behind, or is cut off at that moment, answers without
 * having applied the write, after half of the remaining time.
 *
 * - Reading, comparing and watching keys need the right `read`, and changing them needs `write`. An
 *   increment, and a write with `previous`, need both.
 * - Attaching a key to a lease, renewing the lease and revoking it need `write` for all keys of the
 *   lease. Listing the lease or its keys needs `read` for them.
 * - `compact`, `limitHistory` and `administer` need the role `root`.
 * - `close` does nothing.
 */
export interface GuardedStore extends RawStore {
  /**
   * Runs a transaction that changes nothing, without writing to the log. Rejects as `range` does.
   */
  read(operation: Operation, options?: StoreReadOptions): Promise<RawRead>;
  /**
   * Changes users, roles, alarms or notes. Rejects with an `AccessError` if the rules refuse the
   * change.
   */
  administer(change: AdminChange, options?: RawWriteOptions): Promise<RawWritten>;
}

/**
 * Implements the calls to a store member for one caller. The caller's permissions for a write are
 * checked when the write is applied, and those for a read against the view that is read.
 */
export class StoreCalls implements GuardedStore {
  readonly #context: MemberContext;
  /**
   * The caller whose permissions apply. Undefined for the member's own process, which may do
   * anything.
   */
  readonly #caller: Caller | undefined;

  /** @internal */
  constructor(context: MemberContext, caller: Caller | undefined) {
    this.#context = context;
    this.#caller = caller;
  }

  async range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    checkRangeRequest(request);
    const { pace, running, turns } = this.#context;
    const { views } = running;
    if (options?.turnId !== undefined && request.end === undefined) {
      return this.#rangeInTurn(request, options.turnId, options);
    }
    // A single key needs no walk through the tree, and so no deadline.
    const scope = request.end === undefined ? undefined : views.deadlineOf(options);
    const view = views.atHand(options) ?? (await views.fresh(options));
    this.#guardRead(view, request);
    const { entries, more, count } =
      scope === undefined
        ? findKey(view, request)
        : await pace.runWithin(scope, findRange(view, request, pace));
    const page = { entries, more, count, revision: view.revision };
    return scope === undefined ? withTurn(page, turns.stateOf(request.key, undefined)) : page;
  }

  /**
   * Reads one key once the update `id` is first in the key's queue, or has waited for a while. See
   * `TurnQueues`.
   */
  async #rangeInTurn(
    request: RangeRequest,
    id: number,
    options: StoreReadOptions,
  ): Promise<RawPage> {
    const { running, turns } = this.#context;
    const scope = running.views.deadlineOf(options);
    const first = await running.views.fresh(options);
    this.#guardRead(first, request);
    await turns.untilTurn(request.key, id, scope);
    // The turn is looked up before the view is taken, so that the view has the write that ended the previous
    // turn.
    const turn = turns.stateOf(request.key, id);
    const view = await running.views.reach(first.revision, scope);
    this.#guardRead(view, request);
    return withTurn({ revision: view.revision, ...findKey(view, request) }, turn);
  }

  async read(operation: Operation, options: StoreReadOptions = {}): Promise<RawRead> {
    checkOperation(operation);
    if (!onlyReads(operation)) {
      throw new RaftError("invalid_argument", "a read must change nothing");
    }
    const { pace, running } = this.#context;
    const scope = running.views.deadlineOf(options);
    const view = await running.views.fresh(options);
    const caller = this.#caller;
    if (caller !== undefined) {
      await pace.runWithin(scope, guardOperation(view, caller, operation, pace));
    }
    const result = await pace.runWithin(scope, inspect(view, operation, pace));
    return { revision: view.revision, result };
  }

  async *scan(
    request: ScanRequest,
    options: StoreReadOptions = {},
  ): AsyncGenerator<RawPage, undefined> {
    checkRangeRequest(request);
    const { revision, descending, keysOnly, limit: wanted = 0 } = request;
    let { key, end } = request;
    const { pace } = this.#context;
    let scope = this.#context.running.views.deadlineOf(options);
    const view = await this.#context.running.views.fresh(options);
    this.#guardRead(view, request);
    for (let left = wanted > 0 ? wanted : Infinity; ;) {
      const limit = Math.min(left, this.#context.options.pageCountMax);
      const asked = { key, end, revision, descending, keysOnly, limit, bytesMax: pageBytesMax };
      const page = await pace.runWithin(scope, findRange(view, asked, pace));
      const last = page.entries.at(-1);
      left -= page.entries.length;
      yield { ...page, revision: view.revision };
      if (!page.more || last === undefined || left === 0) return;
      if (descending === true) end = last.key;
      else key = `${last.key}\0`;
      await pace.rest();
      // Each page has the whole timeout. This throws if the store has been closed or the signal has aborted.
      scope = this.#context.running.views.deadlineOf(options);
    }
  }

  write(operation: Operation, options: RawWriteOptions = {}): Promise<Written> {
    const step = { kind: "write", operation, caller: this.#caller } as const;
    const { parts } = this.#context;
    if (parts === undefined) return Promise.reject(unstarted());
    return parts.writes.submit(step, options);
  }

  /** @internal */
  increment(
    { key, by, ttlMs, max, min, restarts }: Increment,
    options: RawWriteOptions = {},
  ): Promise<Written<Incremented>> {
    const { parts, machine } = this.#context;
    if (parts === undefined) return Promise.reject(unstarted());
    const caller = this.#caller;
    const step = { kind: "increment", key, by, ttlMs, max, min, restarts, caller } as const;
    const isPlain = ttlMs === undefined || machine.format > 3;
    return isPlain ? parts.writes.submit(step, options) : this.#incrementWithTtl(step, options);
  }

  async #incrementWithTtl(
    step: Step & { readonly kind: "increment" },
    options: RawWriteOptions,
  ): Promise<Written<Incremented>> {
    const { running, machine } = this.#context;
    const { writes, checkpoints, views } = running;
    const scope = views.deadlineOf(options);
    const written = await writes.submit(step, options);
    const { isNewLease, lease } = written.result;
    if (isNewLease && machine.hasGranted(lease)) await checkpoints.untilFirst(lease, scope);
    return written;
  }

  async watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    checkRange(request);
    const { from = 0, only = "put" } = request;
    checkWhole("from", from);
    checkChoice("only", only, ["put", "delete"]);
    const { views, group } = this.#context.running;
    const scope = views.deadlineOf(options);
    if (from === 0) await group.catchUp(scope.left);
    try {
      this.#guardRead(await views.reach(0, scope), request);
    } catch (error) {
      if (from === 0 || !(error instanceof AccessError)) throw error;
      // This member may not have heard of the permission yet, and clients take a refusal as final.
      this.#guardRead(await views.fresh(scope.left), request);
    }
    if (group.end !== undefined) throw group.end;
    const { watches } = this.#context;
    return watches.open(request, from === 0 ? watches.revision : from - 1, this.#review(request));
  }

  compact(revision: Revision, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "compact", revision }, options);
  }

  limitHistory(limits: HistoryLimits, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "limit-history", limits }, options);
  }

  administer(change: AdminChange, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "administer", change }, options);
  }

  async grant(id: LeaseId, ttlMs: number, options?: GrantOptions): Promise<RawWritten> {
    const written = await this.#submit({ kind: "grant", id, ttlMs }, options);
    if (options?.isHeld === false) await this.#context.parts?.checkpoints.markUnheld(id);
    return written;
  }

  revoke(id: LeaseId, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "revoke", id }, options);
  }

  async renew(id: LeaseId, options: Parameters<RawStore["renew"]>[1] = {}): Promise<number> {
    checkLeaseId(id);
    const { views, renewals } = this.#context.running;
    const { machine } = this.#context;
    const scope = views.deadlineOf(options);
    if (!views.isOpen) await views.reach(0, scope);
    if (this.#caller !== undefined) {
      await this.#guardLease(await views.fresh(scope.left), "write", id, scope);
    }
    const { originCount } = views;
    if (!(await this.#promote(id, scope))) return 0;
    const restore = restoreOf(machine.admin);
    if (restore !== undefined) {
      // A lease from before the restore is not renewed. It may have keys that its holder has
      // deleted since the backup, and that the holder would now keep alive without knowing.
      const view = machine.view ?? (await views.reach(0, scope));
      if ((options.granted ?? Infinity) < restore.revision) {
        throw new CompactedError(oldestRevisionOf(view), true);
      }
      if ((view.granted.get(id)?.serial ?? Infinity) <= restore.grantCount) return 0;
    }
    const leftMs = (await renewals.ask("renew", id, scope)) ?? 0;
    const isRestored = !views.isOpen || views.restoredRevision !== restore?.revision;
    if (originCount === views.originCount && !isRestored) return leftMs;
    // The answer may be about a lease from before a restore, or one of another group with the same id.
    return this.renew(id, { ...options, ...scope.left });
  }

  async lease(
    id: LeaseId,
    options: CallOptions & { readonly keys?: boolean | undefined } = {},
  ): Promise<LeaseState | undefined> {
    checkLeaseId(id);
    const { views } = this.#context.running;
    const scope = views.deadlineOf(options);
    const view = await views.fresh(scope.left);
    this.#guardCaller(view);
    if (options.keys === true) await this.#guardLease(view, "read", id, scope);
    const lease = view.leases.get(id);
    const leftMs = lease && (await this.#leftMs(id, scope));
    if (lease === undefined || leftMs === undefined) return undefined;
    const { pace } = this.#context;
    const keys =
      options.keys === true ? await pace.runWithin(scope, keysOfLease(view, id, pace)) : [];
    return { ttlMs: lease.ttlMs, leftMs: Math.min(leftMs, lease.ttlMs), keys };
  }

  async leases(after: LeaseId, limit: number, options: CallOptions = {}): Promise<LeaseId[]> {
    checkWhole("limit", limit, 1);
    const { pace, running } = this.#context;
    const scope = running.views.deadlineOf(options);
    const view = await running.views.fresh(options);
    this.#guardCaller(view);
    return pace.runWithin(scope, this.#leaseIds(view, after, limit));
  }

  async close(): Promise<void> {
    const { parts } = this.#context;
    if (this.#caller !== undefined || parts === undefined) return;
    // The whole group may be stopping, and the time of these keys is to count while it is down.
    if (parts.keyExpiry.hasUndated) {
      await parts.keyExpiry.untilDated(parts.views.deadlineOf({ timeoutMs: partingMs }));
    }
    await parts.departure.leave();
  }

  /**
   * Turns the lease `id` into a granted one if it is implicit, so that it can be renewed. Returns false
   * for an implicit lease from before a restore, which is left to run out.
   */
  async #promote(id: LeaseId, scope: Scope): Promise<boolean> {
    if (numberOfLease(id) === 0) return true;
    const { views, writes } = this.#context.running;
    const { implicit, admin } = await views.fresh(scope.left);
    if (!implicit.has(id)) return true;
    if (numberOfLease(id) <= epochOf(admin)) return false;
    await writes.submit({ kind: "promote", id }, scope.leftToWrite());
    return true;
  }

  /** Resolves with the milliseconds that a lease has left, or with undefined if it has ended. */
  async #leftMs(id: LeaseId, scope: Scope): Promise<number | undefined> {
    const { groupClock, renewals, views } = this.#context.running;
    // While a snapshot is being restored, the machine lacks leases that still exist.
    while ((await views.reach(0, scope)).implicit.has(id)) {
      await groupClock.untilKnown(id, scope);
      const leftMs = groupClock.leftMs(id);
      if (leftMs !== undefined) return leftMs;
    }
    return renewals.ask("look", id, scope);
  }

  *#leaseIds(view: View, after: LeaseId, limit: number): Work<LeaseId[]> {
    const { pace } = this.#context;
    const caller = view.admin.access.isEnabled ? this.#caller : undefined;
    const ids: LeaseId[] = [];
    for (const some of view.leases.walk({ from: `${after}\0`, to: endOfKeys })) {
      for (const { key } of some) {
        if (caller !== undefined) yield* guardLease(view, caller, "read", key, pace);
        if (ids.push(key) === limit) return ids;
      }
      if (pace.spend(some.length / 4)) yield;
    }
    return ids;
  }

  async #submit(action: Action, options: RawWriteOptions = {}): Promise<RawWritten> {
    const { writes } = this.#context.running;
    const written = await writes.submit({ caller: this.#caller, ...action }, options);
    return { revision: written.revision, index: written.index, isReplay: written.isReplay };
  }

  #guardRead({ admin }: View, range: KeyRange): void {
    if (this.#caller !== undefined) guardRead(admin.access, this.#caller, range);
  }

  async #guardLease(view: View, right: "read" | "write", id: LeaseId, scope: Scope): Promise<void> {
    const { pace } = this.#context;
    if (this.#caller !== undefined) {
      await pace.runWithin(scope, guardLease(view, this.#caller, right, id, pace));
    }
  }

  #guardCaller({ admin }: View): void {
    if (this.#caller !== undefined) checkCaller(admin.access, this.#caller);
  }

  /**
   * Returns a function that throws once the caller may no longer watch these keys. A change of the
   * caller's password does not end the watch.
   */
  #review({ key, end }: KeyRange): (() => void) | undefined {
    if (this.#caller === undefined) return undefined;
    const caller = { user: this.#caller.user, since: 0 };
    return () => guardRead(this.#context.admin.access, caller, { key, end });
  }
}

function withTurn(page: RawPage, turn: TurnState | undefined): RawPage {
  return turn === undefined ? page : { turn, ...page };
}
