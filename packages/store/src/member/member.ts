import { assert, RaftError } from "@quorate/core";
import { type CallOptions, type Companion, exactlyOnce, type StateMachine } from "@quorate/runtime";
import type { Step } from "../format/command.ts";
import { LeaseTimes } from "../leases/times.ts";
import { type KvAnswer, type KvQuery, StoreMachine } from "../machine/machine.ts";
import type { MachineObserver } from "../machine/observer.ts";
import { endOfKeys, type LeaseId, type Revision } from "../model/keys.ts";
import type { HistoryLimits } from "../model/limits.ts";
import type { Operation, RangeRequest } from "../model/operations.ts";
import type {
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
  checkRange,
  checkRangeRequest,
  checkWhole,
} from "../model/rules.ts";
import type { StoreStatus } from "../model/status.ts";
import { findKey, findRange } from "../state/range.ts";
import { keysOfLease } from "../state/view.ts";
import { Pace } from "../tree/work.ts";
import { WatchHub } from "../watches/hub.ts";
import { type CompleteMemberOptions, completeOptions, type StoreMemberOptions } from "./options.ts";
import { MemberParts } from "./parts.ts";
import type { Written } from "./writes.ts";

/** At about this size a page of a scan is full, in bytes. */
const pageBytesMax = 1024 * 1024;

/** The store of a member of its group. Start one replica with its `stateMachine` and its `companion`. */
export class StoreMember implements RawStore {
  readonly machine: StoreMachine;
  /** The same, with sessions. */
  readonly stateMachine: StateMachine<KvQuery, KvAnswer>;
  readonly companion: Companion<KvQuery, KvAnswer>;
  readonly #options: CompleteMemberOptions;
  /** Of all reads together. */
  readonly #pace: Pace;
  readonly #watches: WatchHub;
  #parts: MemberParts | undefined;

  /** Throws `invalid_options`. */
  constructor(options: StoreMemberOptions) {
    this.#options = completeOptions(options);
    const { clock, sliceEffort, watchQueueCountMax } = this.#options;
    const times = new LeaseTimes();
    this.#pace = new Pace(sliceEffort, clock);
    this.#watches = new WatchHub(() => this.machine.view, this.#pace, watchQueueCountMax);
    this.machine = new StoreMachine(new Pace(sliceEffort, clock), this.#observer(times));
    this.stateMachine = exactlyOnce(this.machine);
    this.companion = {
      awaitsCommits: true,
      start: (host) => {
        assert(this.#parts === undefined, "a member of a store has one replica");
        this.#parts = new MemberParts(host, this.machine, times, this.#options);
      },
      answer: async (request) => this.#running.answer(request),
      stop: () => this.#watches.stop(this.#running.stop()),
    };
  }

  status(): StoreStatus {
    const waitsFor = this.#parts?.formats.waitsFor ?? [];
    return {
      format: { used: this.machine.format, newest: this.#options.formatMax, waitsFor },
      ...this.machine.figures(),
      watchCount: this.#watches.count,
    };
  }

  async range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    checkRangeRequest(request);
    const { views } = this.#running;
    const view = views.atHand(options) ?? (await views.fresh(options));
    const { entries, more, count } =
      request.end === undefined
        ? findKey(view, request)
        : await this.#pace.run(findRange(view, request, this.#pace));
    return { entries, more, count, revision: view.revision };
  }

  async *scan(
    request: ScanRequest,
    options: StoreReadOptions = {},
  ): AsyncGenerator<RawPage, undefined> {
    checkRangeRequest(request);
    const { revision, descending, keysOnly, limit: wanted = 0 } = request;
    let { key, end } = request;
    const view = await this.#running.views.fresh(options);
    for (let left = wanted > 0 ? wanted : Infinity; ;) {
      const limit = Math.min(left, this.#options.pageCountMax);
      const asked = { key, end, revision, descending, keysOnly, limit, bytesMax: pageBytesMax };
      const page = await this.#pace.run(findRange(view, asked, this.#pace));
      const last = page.entries.at(-1);
      left -= page.entries.length;
      yield { ...page, revision: view.revision };
      if (!page.more || last === undefined || left === 0) return;
      if (descending === true) end = last.key;
      else key = `${last.key}\0`;
      await this.#pace.rest();
      // Throws if the store was closed meanwhile, or the signal aborted.
      this.#running.views.patience(options);
    }
  }

  write(operation: Operation, options: RawWriteOptions = {}): Promise<Written> {
    const parts = this.#parts;
    return (
      parts?.writes.submit({ kind: "write", operation }, options) ?? Promise.reject(unstarted())
    );
  }

  async watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    checkRange(request);
    const { from = 0, only = "put" } = request;
    checkWhole("from", from);
    checkChoice("only", only, ["put", "delete"]);
    const { views, group } = this.#running;
    const patience = views.patience(options);
    if (from === 0) await group.catchUp(patience.left);
    await views.reach(0, patience);
    if (group.end !== undefined) throw group.end;
    return this.#watches.open(request, from === 0 ? this.#watches.revision : from - 1);
  }

  compact(revision: Revision, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "compact", revision }, options);
  }

  limitHistory(limits: HistoryLimits, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "limit-history", limits }, options);
  }

  grant(id: LeaseId, ttlMs: number, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "grant", id, ttlMs }, options);
  }

  revoke(id: LeaseId, options?: RawWriteOptions): Promise<RawWritten> {
    return this.#submit({ kind: "revoke", id }, options);
  }

  async renew(id: LeaseId, options: CallOptions = {}): Promise<number> {
    checkLeaseId(id);
    const { views, renewals } = this.#running;
    const patience = views.patience(options);
    if (this.machine.format === 1) await views.reach(0, patience);
    return (await renewals.ask("renew", id, patience)) ?? 0;
  }

  async lease(
    id: LeaseId,
    options: CallOptions & { readonly keys?: boolean | undefined } = {},
  ): Promise<LeaseState | undefined> {
    checkLeaseId(id);
    const { views, renewals } = this.#running;
    const patience = views.patience(options);
    const view = await views.fresh(patience.left);
    const lease = view.leases.get(id);
    const leftMs = lease && (await renewals.ask("look", id, patience));
    if (lease === undefined || leftMs === undefined) return undefined;
    const keys =
      options.keys === true ? await this.#pace.run(keysOfLease(view, id, this.#pace)) : [];
    return { ttlMs: lease.ttlMs, leftMs: Math.min(leftMs, lease.ttlMs), keys };
  }

  async leases(after: LeaseId, limit: number, options: CallOptions = {}): Promise<LeaseId[]> {
    checkWhole("limit", limit, 1);
    const view = await this.#running.views.fresh(options);
    const ids: LeaseId[] = [];
    for (const some of view.leases.walk({ from: `${after}\0`, to: endOfKeys })) {
      for (const { key } of some) if (ids.push(key) === limit) return ids;
      if (this.#pace.spend(some.length / 4)) await this.#pace.rest();
    }
    return ids;
  }

  async close(): Promise<void> {
    await this.#parts?.group.replica.close();
  }

  get #running(): MemberParts {
    const parts = this.#parts;
    if (parts === undefined) throw unstarted();
    if (parts.group.end !== undefined) throw parts.group.end;
    return parts;
  }

  async #submit(step: Step, options: RawWriteOptions = {}): Promise<RawWritten> {
    const { revision, index, isReplay } = await this.#running.writes.submit(step, options);
    return { revision, index, isReplay };
  }

  #observer(times: LeaseTimes): MachineObserver {
    const watches = this.#watches;
    return {
      onChange: (change) => watches.onChange(change),
      onRevision: (revision) => watches.onRevision(revision),
      onGranted: (lease) => {
        times.add(lease, this.#options.clock.now());
        this.#parts?.expiry.observe();
      },
      onEnded: (lease) => times.remove(lease.key),
      onRestoring: () => {
        times.clear();
        watches.onRestoring();
      },
      onSettled: () => {
        watches.onSettled();
        this.#parts?.views.onSettled();
      },
    };
  }
}

function unstarted(): RaftError {
  return new RaftError(
    "unavailable",
    "start a replica with the stateMachine and companion of the store",
  );
}
