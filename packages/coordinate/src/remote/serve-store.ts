import { RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  defaultCallTimeoutMs,
  leftShareMin,
  overloadError,
  StopSignal,
  whenAborted,
} from "@quorate/runtime";
import {
  type Caller,
  type GuardedStore,
  type RawPage,
  type RawWatch,
  type Revision,
  SimultaneousReads,
  type StoreReadOptions,
} from "@quorate/store";
import type { Handlers, Link, ServedCall } from "../link/link.ts";
import { type CallRule, mapCalls } from "./calls.ts";
import {
  type AnyOptions,
  type Facts,
  type Handle,
  handingOver,
  type PlainProtocol,
  type SentOptions,
  servedOptions,
  type StoreProtocol,
  writeOptions,
} from "./protocol.ts";
import { Tickets } from "./tickets.ts";

/** With this many calls in progress, a write that arrives late has waited behind other calls. */
const crowdCount = 1024;

interface OpenWatch {
  /** Undefined while the watch is beginning. */
  watch: RawWatch | undefined;
  batchCount: number;
  /** The `receivedCount` of the link when the last batch of changes was asked for. */
  askedAt: number;
}

interface OpenScan {
  readonly pages: AsyncIterator<RawPage>;
  /** The signal of the whole scan, which follows that of the call for each page. */
  readonly stopping: StopSignal;
}

/** Serves the calls of a store on a link, and keeps the watches and scans of the other side. */
export class StoreServer {
  readonly #link: Link;
  readonly #watches = new Map<Handle, OpenWatch>();
  readonly #scans = new Map<Handle, OpenScan>();
  /** The reads of the batch that is being handled, and its `receivedCount`. */
  #reads: { readonly options: SimultaneousReads; readonly askedAt: number } | undefined;
  /** The error that all writes share which have waited too long behind others. */
  #overload: RaftError | undefined;
  /** Whether the last write was refused with that error. */
  #isShedding = false;

  /** `storeOf` returns the store with the permissions of a caller, or with all permissions. */
  constructor(
    link: Link,
    storeOf: (who: Caller | undefined) => GuardedStore,
    callTimeoutMs?: number,
  ) {
    this.#link = link;
    const optionsFor: Record<CallRule["timing"], typeof servedOptions> = {
      read: servedOptions,
      shared: (sent, call) => this.#readOptions(sent, call),
      write: (sent, call) => this.#writeOptions(sent, call, callTimeoutMs),
    };
    const plain = mapCalls<Handlers<PlainProtocol>>((name, { operandCount, timing }) => {
      const optionsOf = optionsFor[timing];
      return (
        [who, sent, first, second]: Parameters<PlainProtocol[typeof name]>,
        call,
      ): unknown => {
        const store = storeOf(who);
        const options = optionsOf(sent, call);
        const args = operandCount === 1 ? [first, options] : [first, second, options];
        return Reflect.apply(store[name], store, args);
      };
    });
    const tickets = new Tickets();
    link.serve<StoreProtocol>({
      ...plain,
      increment: ([who, sent, increment], call) => {
        const counted = storeOf(who).increment(increment, optionsFor.write(sent, call));
        if (increment.ticket !== undefined) tickets.follow(increment.ticket, counted);
        return counted;
      },
      writeAfter: async ([awaited, operation]) => {
        if (await tickets.haveSucceeded(awaited)) await storeOf(undefined).write(operation);
      },
      watch: ([who, sent, request, handle], call) =>
        this.#keep(handle, storeOf(who).watch(request, servedOptions(sent, call))),
      nextChanges: async ([handle]) => {
        const open = this.#watches.get(handle);
        if (open !== undefined) open.askedAt = this.#link.receivedCount;
        const batch = await open?.watch?.next();
        if (open !== undefined) open.batchCount += 1;
        return batch;
      },
      scan: ([who, sent, request, handle], call) => {
        const stopping = new StopSignal();
        const pages = storeOf(who).scan(request, { ...sent, signal: stopping });
        this.#scans.set(handle, { pages: handingOver(pages[Symbol.asyncIterator]()), stopping });
        return this.#nextPage(handle, call.signal);
      },
      nextPage: ([handle], call) => this.#nextPage(handle, call.signal),
      drop: ([handle]) => {
        this.#watches.get(handle)?.watch?.close();
        this.#watches.delete(handle);
        this.#scans.delete(handle);
      },
    });
  }

  watchRevisions(): Facts["watchRevisions"] {
    const revisions = new Map<Handle, readonly [number, Revision]>();
    for (const [handle, { watch, batchCount, askedAt }] of this.#watches) {
      // A call beside this question may have taken changes that are counted only after a promise job.
      if (watch === undefined || askedAt === this.#link.receivedCount) continue;
      revisions.set(handle, [batchCount, watch.revision]);
    }
    return revisions;
  }

  /** Throws `busy` for a write that the calls before it have left too little time. */
  #writeOptions(
    sent: SentOptions,
    call: ServedCall,
    defaultMs: number = defaultCallTimeoutMs,
  ): AnyOptions {
    const isLate = call.ageMs > (sent?.timeoutMs ?? defaultMs) * (1 - leftShareMin);
    this.#isShedding = isLate && (this.#isShedding || this.#link.servingCount >= crowdCount);
    if (this.#isShedding) throw (this.#overload ??= overloadError());
    return writeOptions(sent, call, defaultMs);
  }

  /** Returns the options with which to serve a read. Those of a batch that have none share their wait. */
  #readOptions(sent: SentOptions, call: ServedCall): StoreReadOptions {
    if (sent !== undefined || call.signal !== undefined) return servedOptions(sent, call);
    const askedAt = this.#link.receivedCount;
    if (this.#reads?.askedAt !== askedAt) {
      this.#reads = { options: new SimultaneousReads(), askedAt };
      // The view would keep an old state in memory.
      void Promise.resolve().then(() => (this.#reads = undefined));
    }
    return this.#reads.options;
  }

  async #keep(handle: Handle, beginning: Promise<RawWatch>): Promise<number> {
    const open: OpenWatch = { watch: undefined, batchCount: 0, askedAt: 0 };
    this.#watches.set(handle, open);
    open.watch = await beginning;
    if (!this.#watches.has(handle)) open.watch.close();
    return open.watch.revision;
  }

  async #nextPage(
    handle: Handle,
    signal: AbortSignalLike | undefined,
  ): Promise<RawPage | undefined> {
    const scan = this.#scans.get(handle);
    if (scan === undefined) throw new RaftError("closed", "the scan has ended");
    const unlisten = signal && whenAborted(signal, () => scan.stopping.abort());
    const next = await scan.pages.next().finally(unlisten);
    return next.done === true ? undefined : next.value;
  }
}
