import { assert, hasCode, ignoreError, shown } from "@quorate/core";
import type { AbortSignalLike, CallOptions } from "@quorate/runtime";
import {
  type ByteString,
  type KeyRange,
  type KeyValue,
  newLeaseId,
  prefixRange,
  type Revision,
} from "@quorate/store";
import { callFields, checkFields } from "../front/checks.ts";
import { onlyJsonCodec } from "../front/codec.ts";
import { CallScope } from "../front/connection.ts";
import { Entries, withError } from "../front/entries.ts";
import { disposable } from "../front/platform.ts";
import type { KeyClaim } from "./claim.ts";
import type { ClaimRequest, KeyClaims } from "./claims.ts";
import type { JoinOptions, Participant, Participants, Presence } from "./coordination.ts";
import { jsonOf } from "./json.ts";
import { processKeyOf } from "./reaper.ts";
import { backoff, changed, onAbort } from "./waits.ts";

/** For this many milliseconds, the joins of a list share one search for the presences of ended processes. */
const sweepMs = 5000;

/**
 * Implements `join` and `members`. Each presence is one key, which is put again whenever it is
 * lost.
 */
export class Presences {
  readonly #claims: KeyClaims;
  readonly #entries: Entries;
  /** The lists that have been searched since `#sweptSinceMs`, each with the signal that ends its search. */
  readonly #swept = new Map<ByteString, AbortSignalLike>();
  #sweptSinceMs = -Infinity;

  constructor(claims: KeyClaims) {
    const { platform } = claims.connection;
    this.#claims = claims;
    this.#entries = new Entries(platform, onlyJsonCodec(platform));
  }

  async join(name: string, value: unknown, options: JoinOptions): Promise<Presence> {
    const claims = this.#claims;
    const { platform } = claims.connection;
    const id = newLeaseId(platform.random);
    const prefix = claims.prefixOf("members", name);
    const key = prefix + id;
    checkFields("the options of join", options, { ttlMs: "other", ...callFields });
    const { ttlMs = 5000, timeoutMs = 60_000, signal } = options;
    const bytes = this.#entries.encode(key, value);
    // With an explicit `ttlMs`, the key names no process, so it stays for that time even if the
    // process ends.
    const outlastsExit = options.ttlMs !== undefined;
    const process = outlastsExit ? undefined : claims.reaper.self;
    const request: ClaimRequest = {
      subject: () => `a place in ${shown(name)}`,
      ttlMs,
      outlastsExit,
      activity: "waiting",
      keyFor: () => key,
      establish: async (claim) => {
        // The process is recorded first, so that any reader who sees the presence also finds its
        // process.
        const note = {
          process,
          by: platform.jobs?.process,
          since: Math.floor(platform.clock.wall()),
        };
        await claim.annotate(processKeyOf(key), jsonOf(note));
        await claim.put(bytes);
        return true;
      },
      obstacle: () => ({ text: ": is a majority of the group running?" }),
    };
    const leaving = platform.newAbortController();
    const stay = async (first: KeyClaim | undefined): Promise<never> => {
      for (let claim = first; ; claim = await claims.make(request, { signal: leaving.signal })) {
        assert(claim !== undefined, "nobody is turned away");
        claim.endWith(leaving.signal);
        this.#sweep(prefix, claim.leaseSignal);
        await claim.scope.sleep(Infinity);
        await claim.release();
      }
    };
    // The loop ends when the user leaves, or when the store refuses the key for a lasting reason.
    const staying = stay(await claims.make(request, { signal, timeoutMs })).catch(
      (error: unknown) => {
        if (!leaving.signal.aborted && !hasCode(error, "closed")) {
          claims.warnings.onGivenUp(request.subject(), error);
        }
      },
    );
    const leave = (): Promise<void> => {
      leaving.abort(undefined);
      return staying;
    };
    return disposable({ id, leave }, leave);
  }

  members(name: string, options: CallOptions): Participants {
    const list = async (): Promise<Participant[]> => {
      const range = this.#rangeOf(name, options);
      return this.#listOf(range, (await this.#read(range, options)).entries);
    };
    const listing = this.#claims.connection.hooks.call("members", list);
    const watch = (): AsyncIterable<Participant[]> => {
      listing.catch(ignoreError);
      return this.#watch(this.#rangeOf(name, options), options);
    };
    return Object.assign(listing, { watch });
  }

  /**
   * If this process is a restart, this deletes the presences of its predecessor under `prefix`. Readers on
   * other machines cannot see that the predecessor has ended. One search finds all of those presences.
   */
  #sweep(prefix: ByteString, signal: AbortSignalLike): void {
    const nowMs = this.#claims.connection.platform.clock.now();
    if (nowMs - this.#sweptSinceMs > sweepMs) {
      this.#swept.clear();
      this.#sweptSinceMs = nowMs;
    }
    if (this.#swept.get(prefix)?.aborted === false) return;
    this.#swept.set(prefix, signal);
    void this.#claims.reaper.sweep(processKeyOf(prefix), signal);
  }

  async *#watch(range: KeyRange, options: CallOptions): AsyncGenerator<Participant[], undefined> {
    const { connection, closing, reaper } = this.#claims;
    const ending = connection.platform.newAbortController();
    const { signal } = ending;
    const endings = [options.signal, closing].map((one) =>
      onAbort(one, (why) => ending.abort(why)),
    );
    try {
      for (let yielded: string | undefined; ;) {
        const { entries, processes, revision } = await connection
          .scope(signal)
          .retry(() => this.#read(range, { ...options, signal }), backoff);
        const state = entries.map(({ modRevision }) => modRevision).join();
        if (state !== yielded) yield this.#listOf(range, entries);
        yielded = state;
        const change = changed(connection, signal, { ...range, from: revision + 1 });
        await reaper.during(change, () => Promise.resolve(processes));
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      for (const end of endings) end();
    }
  }

  #rangeOf(name: string, options: CallOptions): KeyRange {
    checkFields("the options of members", options, callFields);
    return prefixRange(this.#claims.prefixOf("members", name));
  }

  /**
   * Reads the presences in `range` whose process is not known to have ended, and the keys that
   * identify the processes of all presences.
   */
  async #read(
    range: KeyRange,
    options: CallOptions,
  ): Promise<{ entries: KeyValue[]; processes: KeyValue[]; revision: Revision }> {
    const { connection, reaper } = this.#claims;
    const scope = new CallScope(connection.platform, options);
    const { entries, revision } = await this.#scan(range, scope.next);
    if (entries.length === 0 || !reaper.isAble) return { entries, processes: [], revision };
    const processes = await this.#scan(prefixRange(processKeyOf(range.key)), scope.next).then(
      (found) => found.entries,
      (error: unknown) => {
        if (hasCode(error, "permission_denied")) return [];
        throw error;
      },
    );
    const gone = new Set(processes.filter((entry) => reaper.isGone(entry)).map(({ key }) => key));
    const alive = entries.filter(({ key }) => !gone.has(processKeyOf(key)));
    return { entries: alive, processes, revision };
  }

  async #scan(
    range: KeyRange,
    options: CallOptions,
  ): Promise<{ entries: KeyValue[]; revision: Revision }> {
    const entries: KeyValue[] = [];
    let revision = 0;
    for await (const page of this.#claims.connection.raw.scan(range, options)) {
      entries.push(...page.entries);
      revision = page.revision;
    }
    return { entries, revision };
  }

  #listOf(range: KeyRange, entries: readonly KeyValue[]): Participant[] {
    return entries
      .toSorted((one, other) => one.createRevision - other.createRevision)
      .map((raw) => {
        const id = raw.key.slice(range.key.length);
        const entry = this.#entries.entry(raw);
        if (entry.error === undefined) return { id, value: entry.value };
        return withError({ id, value: undefined }, entry.error);
      });
  }
}
