import { assert, RaftError } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  CompactedError,
  type HistoryLimits,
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
  type StoreMember,
  type StoreReadOptions,
  type WatchRequest,
} from "@quorate/store";
import type { Called } from "../checkers/call.ts";
import { checkLeaseList, checkRange, checkScan, statesFor } from "../checkers/reads.ts";
import { WatchChecker } from "../checkers/watches.ts";
import type { Written } from "../checkers/writes.ts";
import type { Command } from "../model/command.ts";
import type { State } from "../model/state.ts";
import type { Connection } from "./connection.ts";
import type { ClientContext } from "./context.ts";

/** The member in one process, with a checker behind each call. Whatever is built on it is checked, too. */
export class CheckedStore implements RawStore {
  readonly connection: Connection;
  readonly member: StoreMember;
  readonly #context: ClientContext;

  constructor(context: ClientContext, member: StoreMember, connection: Connection) {
    this.#context = context;
    this.member = member;
    this.connection = connection;
  }

  range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    return this.connection.call({
      what: { range: request },
      options,
      make: () => this.member.range(request, options),
      check: (told, called) =>
        checkRange(statesFor(this.#context.reference, called, options), request, told),
    });
  }

  async *scan(request: ScanRequest, options: StoreReadOptions = {}): AsyncGenerator<RawPage, void> {
    const source = this.member.scan(request, options)[Symbol.asyncIterator]();
    const pages: RawPage[] = [];
    let states: readonly State[] | undefined;
    for (;;) {
      const next = await this.connection.call({
        what: { scan: request },
        options,
        make: () => source.next(),
        check: (told, called) => {
          states ??= statesFor(this.#context.reference, called, options);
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
      this.member.write(operation, options),
    );
  }

  compact(revision: Revision, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "compact", revision }, options, () =>
      this.member.compact(revision, options),
    );
  }

  limitHistory(limits: HistoryLimits, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "limit-history", limits }, options, () =>
      this.member.limitHistory(limits, options),
    );
  }

  grant(id: LeaseId, ttlMs: number, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "grant", id, ttlMs }, options, () =>
      this.member.grant(id, ttlMs, options),
    );
  }

  revoke(id: LeaseId, options: RawWriteOptions = {}): Promise<RawWritten> {
    return this.#write({ kind: "revoke", id }, options, () => this.member.revoke(id, options));
  }

  renew(id: LeaseId, options: CallOptions = {}): Promise<number> {
    return this.connection.call({
      what: { renew: id },
      options,
      make: () => this.member.renew(id, options),
      check: (told, called) => {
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
      make: () => this.member.lease(id, options),
      check: (told, called) => {
        if (!(told instanceof RaftError)) {
          this.#context.leases.seen(called, id, options.keys === true, told);
        }
      },
    });
  }

  leases(after: LeaseId, limit: number, options: CallOptions = {}): Promise<readonly LeaseId[]> {
    return this.connection.call({
      what: { leases: { after, limit } },
      options,
      make: () => this.member.leases(after, limit, options),
      check: (told, { place }) =>
        checkLeaseList(this.#context.reference.statesSince(place), { after, limit }, told),
    });
  }

  async watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    let checker: WatchChecker | undefined;
    const watch = await this.connection.call({
      what: { watch: request },
      options,
      make: () => this.member.watch(request, options),
      check: (told, called) => {
        const begin = (after: Revision): WatchChecker =>
          new WatchChecker(this.#context.reference, called, request, after);
        if (told instanceof CompactedError) {
          begin((request.from ?? 0) - 1).compacted(told.compactedRevision);
        } else if (!(told instanceof RaftError)) checker = begin(told.revision);
      },
    });
    assert(checker !== undefined, "a watch that has begun has a checker");
    return this.#checked(request, watch, checker);
  }

  /** Only the host ends its process. */
  async close(): Promise<void> {}

  #checked(request: WatchRequest, watch: RawWatch, checker: WatchChecker): RawWatch {
    const { connection } = this;
    return {
      get revision() {
        const { revision } = watch;
        connection.afterAnswers(() => checker.progressed(revision));
        return revision;
      },
      next: () => {
        const { revision } = this.member.status();
        return this.connection.call({
          what: { next: request },
          options: { timeoutMs: Infinity },
          make: () => watch.next(),
          check: (told) => {
            if (told instanceof CompactedError) checker.compacted(told.compactedRevision);
            else if (told !== undefined && !(told instanceof RaftError)) {
              checker.reported(told, revision);
            }
          },
        });
      },
      close: () => watch.close(),
    };
  }

  #write<T extends Written>(
    request: Command,
    options: RawWriteOptions,
    make: () => Promise<T>,
  ): Promise<T> {
    const { writes, leases } = this.#context;
    const { idempotency } = options;
    const write = writes.called(
      request,
      idempotency?.kind === "once" ? idempotency.key : undefined,
    );
    const check = (told: T | RaftError, called: Called): void => {
      writes.ended(write, told);
      if (request.kind !== "grant" || told instanceof RaftError) return;
      // What is repeated lasts from an earlier call.
      if (idempotency === undefined || !told.isReplay) {
        leases.assured(called, request.id, request.ttlMs);
      }
    };
    return this.connection.call({ what: request, options, make, check });
  }
}
