import { asError, hasCode, RaftError } from "@quorate/core";
import {
  allEnded,
  type CallOptions,
  defaultCallTimeoutMs,
  Scope,
  whenAborted,
} from "@quorate/runtime";
import type {
  Operation,
  RawPage,
  RawStore,
  RawWatch,
  RawWriteOptions,
  ScanRequest,
  StoreReadOptions,
  WatchBatch,
  WatchRequest,
} from "@quorate/store";
import type { Draw } from "../../../src/engine/draw.ts";
import type { Life, Timeline } from "../../../src/whole/ports/timeline.ts";
import { newAbortController } from "../../../src/whole/store/clients/platform.ts";
import type { Conditions } from "./checkers/conditions.ts";
import type { Group } from "./checkers/origins.ts";
import type { EventLoop } from "./thread/event-loop.ts";

/** A member that takes calls. */
export interface Server {
  /** The name of its process. */
  readonly name: string;
  readonly life: Life;
  /** The calls of the member, behind the checkers of the group that it belongs to now. */
  readonly raw: RawStore;
  /** Closes the member. */
  close(): Promise<void>;
  /** Each is called when its process ends. */
  readonly endings: Set<() => void>;
}

/** What a relay needs of its world. */
export interface RelayWorld {
  readonly timeline: Timeline;
  readonly conditions: Conditions;
  /** How long each call is under way, there and back together. */
  readonly answerMs: number;
  /** A member for a client; undefined if none runs. */
  anyServer(draw: Draw): Server | undefined;
}

/** The process that a relay serves. */
interface Caller {
  readonly name: string;
  readonly loops: { readonly application: EventLoop };
  readonly draw: Draw;
  readonly group: Group;
  /** Whether its event loop has stopped for good, so that a call is made at once or never. */
  readonly isExiting: boolean;
  /** A write is passed to a member. */
  onWrite(operation: Operation): void;
}

type Method<Name extends keyof RawStore> = RawStore[Name];

/** How long a client waits before it turns to another member, in milliseconds. */
const retryMs = 100;
const gone = Symbol("the member is gone");

/**
 * The way from a process to its store, which may be slow. That of a client leads to any member, and to
 * another if that one ends; writes then take effect once, and watches go on where they were.
 */
export class Relay implements RawStore {
  readonly #world: RelayWorld;
  readonly #caller: Caller;
  /** The caller's own member, unless it is a client. */
  readonly #own: Server | undefined;
  readonly #watches = new Set<RawWatch>();
  #server: Server | undefined;
  #writeCount = 0;
  readonly #closing = newAbortController();

  constructor(world: RelayWorld, caller: Caller, own: Server | undefined) {
    this.#own = own;
    this.#world = world;
    this.#caller = caller;
  }

  readonly range: Method<"range"> = (request, options) =>
    this.#call(options, (raw, left) => raw.range(request, left));
  readonly lease: Method<"lease"> = (id, options) =>
    this.#call(options, (raw, left) => raw.lease(id, left));
  readonly leases: Method<"leases"> = (after, limit, options) =>
    this.#call(options, (raw, left) => raw.leases(after, limit, left));
  readonly write: Method<"write"> = (operation, options) =>
    this.#call(this.#once(options), (raw, left) => {
      this.#caller.onWrite(operation);
      return raw.write(operation, left);
    });
  readonly increment: Method<"increment"> = (increment, options) =>
    this.#call(this.#once(options), (raw, left) => raw.increment(increment, left));
  readonly compact: Method<"compact"> = (revision, options) =>
    this.#call(this.#once(options), (raw, left) => raw.compact(revision, left));
  readonly limitHistory: Method<"limitHistory"> = (limits, options) =>
    this.#call(this.#once(options), (raw, left) => raw.limitHistory(limits, left));
  readonly grant: Method<"grant"> = (id, ttlMs, options) =>
    this.#call(this.#once(options), (raw, left) => raw.grant(id, ttlMs, left));
  readonly revoke: Method<"revoke"> = (id, options) =>
    this.#call(this.#once(options), (raw, left) => raw.revoke(id, left));

  readonly renew: Method<"renew"> = (id, options) =>
    this.#call(options, async (raw, left, { name }) => {
      const { conditions } = this.#world;
      const calledMs = conditions.now();
      const asked = (): void => this.#caller.group.expiry.asked(id, name);
      asked();
      const ttlMs = await raw.renew(id, left).finally(asked);
      if (ttlMs > 0) this.#caller.group.expiry.promised(id, calledMs + ttlMs);
      return ttlMs;
    });

  async *scan(request: ScanRequest, options?: StoreReadOptions): AsyncIterable<RawPage> {
    yield* await this.#call(options, async (raw, left) => {
      const pages: RawPage[] = [];
      for await (const page of raw.scan(request, left)) pages.push(page);
      return pages;
    });
  }

  async watch(request: WatchRequest, options?: CallOptions): Promise<RawWatch> {
    const begin = (from: number | undefined, given?: CallOptions) =>
      this.#call(given, async (raw, left, server) => {
        return { server, inner: await raw.watch({ ...request, from }, left) };
      });
    let { server, inner } = await begin(request.from, options);
    let { revision } = inner;
    let isWaiting = false;
    const next = async (): Promise<WatchBatch | undefined> => {
      while (this.#watches.has(watch)) {
        const batch = await this.#ask(server, () => inner.next());
        if (batch !== gone) return this.#travel().then(() => batch);
        ({ server, inner } = await begin(revision + 1, { timeoutMs: 2 ** 31 - 1 }));
      }
      inner.close();
      return undefined;
    };
    const watch: RawWatch = {
      get revision() {
        return isWaiting ? revision : inner.revision;
      },
      next: async () => {
        ({ revision } = inner);
        isWaiting = true;
        const batch = await next();
        isWaiting = false;
        return this.#watches.has(watch) ? batch : undefined;
      },
      close: () => {
        this.#watches.delete(watch);
        inner.close();
      },
    };
    this.#watches.add(watch);
    return watch;
  }

  async close(): Promise<void> {
    await this.#own?.close();
    this.#closing.abort(undefined);
    for (const watch of this.#watches) watch.close();
  }

  #once(options: RawWriteOptions | undefined): RawWriteOptions | undefined {
    const { name } = this.#caller;
    if (this.#own !== undefined || options?.idempotency !== undefined) return options;
    return { ...options, idempotency: { kind: "once", key: `${name}/${++this.#writeCount}` } };
  }

  async #call<Options extends CallOptions, T>(
    options: Options | undefined,
    make: (raw: RawStore, left: Options | undefined, server: Server) => Promise<T>,
  ): Promise<T> {
    const own = this.#own;
    const { loops, draw, isExiting } = this.#caller;
    if (own !== undefined && (this.#world.answerMs === 0 || isExiting)) {
      return make(own.raw, options, own);
    }
    const deadline = Scope.ofCall(loops.application.clock, options ?? {}, defaultCallTimeoutMs);
    let outcome: "not-applied" | "unknown" = "not-applied";
    const wait = <Step>(step: Promise<Step>): Promise<Step> =>
      deadline.wait("an answer", this.#whileOpen(step)).catch((error: unknown) => {
        if (!(error instanceof RaftError)) throw error;
        const { code, reason } = error;
        const isLate = code === "unavailable" && outcome === "unknown";
        throw new RaftError(isLate ? "deadline_exceeded" : code, reason, { outcome });
      });
    for (await wait(this.#travel()); ; await wait(this.#sleep(retryMs))) {
      if (this.#server === undefined) this.#server = own ?? this.#world.anyServer(draw);
      const server = this.#server;
      if (server === undefined) continue;
      outcome = "unknown";
      const left = Object.assign({}, options, deadline.left);
      const answer = this.#ask(server, () => make(server.raw, left, server));
      await wait(allEnded([answer]).then(() => this.#travel()));
      const told = await answer;
      if (told !== gone) return told;
    }
  }

  #whileOpen<T>(step: Promise<T>): Promise<T> {
    const { signal } = this.#closing;
    return new Promise((resolve, reject) => {
      const refuse = (): void => reject(new RaftError("closed", "the store is closed"));
      if (signal.aborted) refuse();
      else step.finally(whenAborted(signal, refuse)).then(resolve, reject);
    });
  }

  /** Calls `make` in the process of `server`, and settles in that of the caller. */
  #ask<T>(server: Server, make: () => Promise<T>): Promise<T | typeof gone> {
    const { timeline } = this.#world;
    const { life } = this.#caller.loops.application;
    if (server === this.#own) return make();
    return new Promise((resolve, reject) => {
      const answer = (tell: () => void): void => {
        if (server.endings.delete(lose)) timeline.add(100, "call", tell, life);
      };
      const lose = (): void => {
        if (this.#server === server) this.#server = undefined;
        answer(() => resolve(gone));
      };
      const fail = (error: unknown): void => {
        if (hasCode(error, "closed") || hasCode(error, "stopped")) lose();
        else answer(() => reject(asError(error)));
      };
      const ask = (): void => void make().then((told) => answer(() => resolve(told)), fail);
      server.endings.add(lose);
      if (server.life.isAlive) timeline.add(100, "call", ask, server.life);
      else lose();
    });
  }

  #travel(): Promise<void> {
    const { answerMs } = this.#world;
    return answerMs === 0 ? Promise.resolve() : this.#sleep(answerMs / 2);
  }

  #sleep(ms: number): Promise<void> {
    const { life } = this.#caller.loops.application;
    return new Promise((resolve) => this.#world.timeline.add(1000 * ms, "call", resolve, life));
  }
}
