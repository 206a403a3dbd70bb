import { RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  type AccessChange,
  type Caller,
  type GuardedStore,
  type HistoryLimits,
  type Increment,
  type LeaseId,
  type LeaseState,
  type Operation,
  type RangeRequest,
  type RawPage,
  type RawStore,
  type RawWatch,
  type RawWriteOptions,
  type RawWritten,
  type Revision,
  type ScanRequest,
  type Step,
  type StoreMember,
  type StoreReadOptions,
  type WatchRequest,
  isSeries,
} from "@quorate/store";
import { checkAccess, type Demand } from "../checkers/access.ts";
import type { Called } from "../checkers/call.ts";
import {
  checkLeaseList,
  checkQuery,
  checkRange,
  checkScan,
  leaseListOf,
  statesFor,
} from "../checkers/reads.ts";
import type { Written } from "../checkers/writes.ts";
import type { State } from "../model/state.ts";
import { checkedWatch } from "./checked-watch.ts";
import type { CallPath, Connection } from "./connection.ts";
import type { StoreCheckers } from "./context.ts";

/** The member in one process, with a checker behind each call. Whatever is built on it is checked, too. */
export class CheckedStore<Path extends CallPath = Connection> implements RawStore {
  readonly connection: Path;
  readonly member: StoreMember;
  /** Who makes the calls; undefined for the member's own process. */
  readonly caller: Caller | undefined;
  readonly #calls: GuardedStore;
  readonly #context: StoreCheckers;

  constructor(context: StoreCheckers, member: StoreMember, connection: Path, caller?: Caller) {
    this.caller = caller;
    const called = connection.remote ?? member;
    this.#calls = caller === undefined ? called : called.as(caller);
    this.#context = context;
    this.member = member;
    this.connection = connection;
  }

  /** The same member, for another caller. */
  as(caller: Caller | undefined): CheckedStore<Path> {
    if (caller === this.caller) return this;
    return new CheckedStore(this.#context, this.member, this.connection, caller);
  }

  range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    return this.connection.call({
      what: { range: request },
      options,
      make: () => this.#calls.range(request, options),
      check: (told, called) => {
        const states = this.#allowed(request, told, called, options, (rights) =>
          rights.needKeys("read", request),
        );
        checkRange(states, request, told);
      },
    });
  }

  read(operation: Operation, options: StoreReadOptions = {}): ReturnType<GuardedStore["read"]> {
    return this.connection.call({
      what: { read: operation },
      options,
      make: () => this.#calls.read(operation, options),
      check: (told, called) => {
        const states = this.#allowed(operation, told, called, options, (rights) =>
          rights.needOperation(operation),
        );
        checkQuery(states, operation, told);
      },
    });
  }

  async *scan(request: ScanRequest, options: StoreReadOptions = {}): AsyncGenerator<RawPage, void> {
    const source = this.#calls.scan(request, options)[Symbol.asyncIterator]();
    const pages: RawPage[] = [];
    let states: readonly State[] | undefined;
    for (;;) {
      const next = await this.connection.call({
        what: { scan: request },
        options,
        make: () => source.next(),
        check: (told, called) => {
          states ??= this.#allowed(request, told, called, options, (rights) =>
            rights.needKeys("read", request),
          );
          if (told instanceof RaftError) checkRange(states, request, told);
          else if (told.done === true) checkScan(states, request, pages);
        },
      });
      if (next.done === true) return;
      pages.push(next.value);
      yield next.value;
    }
  }

  write(operation: Operation, options: RawWriteOptions = {}): ReturnType<RawStore["write"]> {
    return this.#write({ kind: "write", operation }, options, () =>
      this.#calls.write(operation, options),
    );
  }

  increment(
    increment: Increment,
    options: RawWriteOptions = {},
  ): ReturnType<RawStore["increment"]> {
    // A ticket does not reach the log.
    return this.#write({ kind: "increment", ...increment, ticket: undefined }, options, () =>
      this.#calls.increment(increment, options),
    );
  }

  compact(revision: Revision, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "compact", revision }, options, () =>
      this.#calls.compact(revision, options),
    );
  }

  limitHistory(limits: HistoryLimits, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "limit-history", limits }, options, () =>
      this.#calls.limitHistory(limits, options),
    );
  }

  administer(change: AccessChange, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "administer", change }, options, () =>
      this.#calls.administer(change, options),
    );
  }

  grant(id: LeaseId, ttlMs: number, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "grant", id, ttlMs }, options, () =>
      this.#calls.grant(id, ttlMs, options),
    );
  }

  revoke(id: LeaseId, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "revoke", id }, options, () => this.#calls.revoke(id, options));
  }

  renew(id: LeaseId, options: CallOptions = {}): Promise<number> {
    return this.connection.call({
      what: { renew: id },
      options,
      make: () => this.#calls.renew(id, options),
      check: (told, called) => {
        this.#allowed({ renew: id }, told, called, {}, (rights) => rights.needLease("write", id));
        if (!(told instanceof RaftError)) this.#context.leases.assured(called, id, told);
      },
    });
  }

  lease(
    id: LeaseId,
    options: Parameters<RawStore["lease"]>[1] = {},
  ): Promise<LeaseState | undefined> {
    return this.connection.call({
      what: { lease: id },
      options,
      make: () => this.#calls.lease(id, options),
      check: (told, called) => {
        const withKeys = options.keys === true;
        const states = this.#allowed({ lease: id }, told, called, {}, (rights) => {
          if (withKeys) rights.needLease("read", id);
        });
        if (told instanceof RaftError) return;
        this.#context.leases.seen(called, id, withKeys, told, states);
      },
    });
  }

  leases(after: LeaseId, limit: number, options: CallOptions = {}): Promise<readonly LeaseId[]> {
    return this.connection.call({
      what: { leases: { after, limit } },
      options,
      make: () => this.#calls.leases(after, limit, options),
      check: (told, called) => {
        const request = { after, limit };
        const states = this.#allowed(request, told, called, {}, (rights, state) => {
          for (const id of leaseListOf(state, request)) rights.needLease("read", id);
        });
        checkLeaseList(states, request, told);
      },
    });
  }

  watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    const begin = (): Promise<RawWatch> => this.#calls.watch(request, options);
    return checkedWatch(this.#context.reference, this, request, options, begin);
  }

  /** Only the host ends its process. */
  async close(): Promise<void> {}

  /** I24 for a call that reads. Returns the states in which it may have been answered. */
  #allowed(
    what: unknown,
    told: unknown,
    called: Called,
    options: StoreReadOptions,
    need: Demand["need"],
  ): readonly State[] {
    const states = statesFor(this.#context.reference, called, options);
    return checkAccess(states, { what, caller: this.caller, need }, told);
  }

  #write<T extends Written>(
    request: Step,
    options: RawWriteOptions,
    make: () => Promise<T>,
  ): Promise<T> {
    const { writes, order, leases } = this.#context;
    const { idempotency } = options;
    const write = writes.called(
      { ...request, caller: this.caller },
      idempotency?.kind === "once" ? idempotency.key : undefined,
    );
    let checkOrder: ((written: T) => void) | undefined;
    const makeInOrder = (): Promise<T> => {
      // The calls of a member's clients have no order among one another. Nor have they any with the calls
      // of its application, which may first have to cross to the member's thread.
      if (this.caller === undefined) checkOrder = order?.called(this.#calls, write.name);
      return make();
    };
    const check = (told: T | RaftError, called: Called): void => {
      writes.ended(write, told);
      // What is repeated lasts from an earlier call.
      if (told instanceof RaftError || (idempotency !== undefined && told.isReplay)) return;
      checkOrder?.(told);
      if (request.kind === "grant") leases.assured(called, request.id, request.ttlMs);
      const { result } = told;
      if (result === undefined) return;
      if (request.kind === "write") assure(called, request.operation, result);
      if (request.kind !== "increment" || !("isNewLease" in result)) return;
      if (result.isNewLease) leases.assured(called, result.lease, request.ttlMs ?? 0);
    };
    const assure = (called: Called, operation: Operation, result: Written["result"]): void => {
      if (result === undefined || !("kind" in result)) return;
      if (operation.kind === "put" && result.kind === "put" && result.lease !== undefined) {
        leases.assured(called, result.lease, operation.ttlMs ?? 0);
      } else if (operation.kind === "transaction" && result.kind === "transaction") {
        const branch = result.succeeded ? operation.success : operation.failure;
        // Of a series, only the last lease outlives the step.
        for (const [place, inner] of branch.entries()) {
          if (!isSeries(operation) || place === branch.length - 1) {
            assure(called, inner, result.results[place]);
          }
        }
      }
    };
    return this.connection.call({
      what: request,
      isProposal: true,
      options,
      make: makeInOrder,
      check,
    });
  }
}
