import { RaftError } from "@quorate/core";
import { type AbortSignalLike, StopSignal, whenAborted } from "@quorate/runtime";
import type { Caller, GuardedStore, RawPage, RawWatch } from "@quorate/store";
import type { Link } from "../link/link.ts";
import { type Facts, type Handle, servedOptions, type StoreProtocol } from "./protocol.ts";

interface OpenWatch {
  /** Undefined while the watch is beginning. */
  watch: RawWatch | undefined;
  batchCount: number;
}

interface OpenScan {
  readonly pages: AsyncIterator<RawPage>;
  /** The signal of the whole scan, which follows that of the call for each page. */
  readonly stopping: StopSignal;
}

/** Serves the calls of a store on a link, and keeps the watches and scans of the other side. */
export class StoreServer {
  readonly #watches = new Map<Handle, OpenWatch>();
  readonly #scans = new Map<Handle, OpenScan>();

  /** `storeOf` returns the store with the permissions of a caller, or with all permissions. */
  constructor(link: Link, storeOf: (who: Caller | undefined) => GuardedStore) {
    link.serve<StoreProtocol>({
      range: ([who, request, sent], signal) =>
        storeOf(who).range(request, servedOptions(sent, signal)),
      read: ([who, operation, sent], signal) =>
        storeOf(who).read(operation, servedOptions(sent, signal)),
      write: ([who, operation, sent], signal) =>
        storeOf(who).write(operation, servedOptions(sent, signal)),
      increment: ([who, increment, sent], signal) =>
        storeOf(who).increment(increment, servedOptions(sent, signal)),
      compact: ([who, revision, sent], signal) =>
        storeOf(who).compact(revision, servedOptions(sent, signal)),
      limitHistory: ([who, limits, sent], signal) =>
        storeOf(who).limitHistory(limits, servedOptions(sent, signal)),
      administer: ([who, change, sent], signal) =>
        storeOf(who).administer(change, servedOptions(sent, signal)),
      grant: ([who, { id, ttlMs }, sent], signal) =>
        storeOf(who).grant(id, ttlMs, servedOptions(sent, signal)),
      renew: ([who, id, sent], signal) => storeOf(who).renew(id, servedOptions(sent, signal)),
      revoke: ([who, id, sent], signal) => storeOf(who).revoke(id, servedOptions(sent, signal)),
      lease: ([who, id, sent], signal) => storeOf(who).lease(id, servedOptions(sent, signal)),
      leases: ([who, { after, limit }, sent], signal) =>
        storeOf(who).leases(after, limit, servedOptions(sent, signal)),
      watch: ([who, { handle, request }, sent], signal) =>
        this.#keep(handle, storeOf(who).watch(request, servedOptions(sent, signal))),
      nextChanges: async ([handle]) => {
        const open = this.#watches.get(handle);
        const batch = await open?.watch?.next();
        if (open !== undefined) open.batchCount += 1;
        return batch;
      },
      scan: ([who, { handle, request }, sent], signal) => {
        const stopping = new StopSignal();
        const pages = storeOf(who).scan(request, servedOptions(sent, stopping));
        this.#scans.set(handle, { pages: pages[Symbol.asyncIterator](), stopping });
        return this.#nextPage(handle, signal);
      },
      nextPage: ([handle], signal) => this.#nextPage(handle, signal),
      drop: ([handle]) => {
        this.#watches.get(handle)?.watch?.close();
        this.#watches.delete(handle);
        this.#scans.delete(handle);
      },
    });
  }

  watchRevisions(): Facts["watchRevisions"] {
    return new Map(
      Array.from(this.#watches, ([handle, { watch, batchCount }]) => [
        handle,
        [batchCount, watch?.revision ?? 0],
      ]),
    );
  }

  async #keep(handle: Handle, beginning: Promise<RawWatch>): Promise<number> {
    const open: OpenWatch = { watch: undefined, batchCount: 0 };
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
