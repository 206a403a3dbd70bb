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
import type { Called } from "../judges/call.ts";
import { judgeLeaseList, judgeRange, judgeScan, statesFor } from "../judges/reads.ts";
import { WatchJudge } from "../judges/watches.ts";
import type { Written } from "../judges/writes.ts";
import type { Command } from "../model/command.ts";
import type { State } from "../model/state.ts";
import type { Line } from "./line.ts";
import type { Scene } from "./scene.ts";

/** The member in one process, with a judge behind each call. Whatever is built on it is judged, too. */
export class JudgedStore implements RawStore {
  readonly line: Line;
  readonly member: StoreMember;
  readonly #scene: Scene;

  constructor(scene: Scene, member: StoreMember, line: Line) {
    this.#scene = scene;
    this.member = member;
    this.line = line;
  }

  range(request: RangeRequest, options: StoreReadOptions = {}): Promise<RawPage> {
    return this.line.call({
      what: { range: request },
      options,
      make: () => this.member.range(request, options),
      judge: (told, called) =>
        judgeRange(statesFor(this.#scene.ledger, called, options), request, told),
    });
  }

  async *scan(request: ScanRequest, options: StoreReadOptions = {}): AsyncGenerator<RawPage, void> {
    const source = this.member.scan(request, options)[Symbol.asyncIterator]();
    const pages: RawPage[] = [];
    let states: readonly State[] | undefined;
    for (;;) {
      const next = await this.line.call({
        what: { scan: request },
        options,
        make: () => source.next(),
        judge: (told, called) => {
          states ??= statesFor(this.#scene.ledger, called, options);
          if (told instanceof RaftError) judgeRange(states, request, told);
          else if (told.done === true) judgeScan(states, request, pages);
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
    return this.line.call({
      what: { renew: id },
      options,
      make: () => this.member.renew(id, options),
      judge: (told, called) => {
        if (!(told instanceof RaftError)) this.#scene.leases.assured(called, id, told);
      },
    });
  }

  lease(
    id: LeaseId,
    options: Parameters<RawStore["lease"]>[1] = {},
  ): Promise<LeaseState | undefined> {
    return this.line.call({
      what: { lease: id },
      options,
      make: () => this.member.lease(id, options),
      judge: (told, called) => {
        if (!(told instanceof RaftError)) {
          this.#scene.leases.seen(called, id, options.keys === true, told);
        }
      },
    });
  }

  leases(after: LeaseId, limit: number, options: CallOptions = {}): Promise<readonly LeaseId[]> {
    return this.line.call({
      what: { leases: { after, limit } },
      options,
      make: () => this.member.leases(after, limit, options),
      judge: (told, { place }) =>
        judgeLeaseList(this.#scene.ledger.statesSince(place), { after, limit }, told),
    });
  }

  async watch(request: WatchRequest, options: CallOptions = {}): Promise<RawWatch> {
    let judge: WatchJudge | undefined;
    const watch = await this.line.call({
      what: { watch: request },
      options,
      make: () => this.member.watch(request, options),
      judge: (told, called) => {
        const begin = (after: Revision): WatchJudge =>
          new WatchJudge(this.#scene.ledger, called, request, after);
        if (told instanceof CompactedError) {
          begin((request.from ?? 0) - 1).compacted(told.compactedRevision);
        } else if (!(told instanceof RaftError)) judge = begin(told.revision);
      },
    });
    assert(judge !== undefined, "a watch that has begun has a judge");
    return this.#judged(request, watch, judge);
  }

  /** Only the host ends its process. */
  async close(): Promise<void> {}

  #judged(request: WatchRequest, watch: RawWatch, judge: WatchJudge): RawWatch {
    const { line } = this;
    return {
      get revision() {
        const { revision } = watch;
        line.afterAnswers(() => judge.progressed(revision));
        return revision;
      },
      next: () => {
        const { revision } = this.member.status();
        return this.line.call({
          what: { next: request },
          options: { timeoutMs: Infinity },
          make: () => watch.next(),
          judge: (told) => {
            if (told instanceof CompactedError) judge.compacted(told.compactedRevision);
            else if (told !== undefined && !(told instanceof RaftError)) {
              judge.reported(told, revision);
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
    const { writes, leases } = this.#scene;
    const { idempotency } = options;
    const write = writes.called(
      request,
      idempotency?.kind === "once" ? idempotency.key : undefined,
    );
    const judge = (told: T | RaftError, called: Called): void => {
      writes.ended(write, told);
      if (request.kind !== "grant" || told instanceof RaftError) return;
      // What is repeated lasts from an earlier call.
      if (idempotency === undefined || !told.isReplay) {
        leases.assured(called, request.id, request.ttlMs);
      }
    };
    return this.line.call({ what: request, options, make, judge });
  }
}
