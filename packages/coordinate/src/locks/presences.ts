import { assert, shown } from "@quorate/core";
import type { CallOptions } from "@quorate/runtime";
import {
  callFields,
  checkFields,
  codecOf,
  disposable,
  Entries,
  type KeyRange,
  type KeyValue,
  newLeaseId,
  prefixRange,
  type Revision,
} from "@quorate/store";
import type { Claim } from "./claim.ts";
import type { Attempt, Claims } from "./claims.ts";
import type { JoinOptions, Participant, Participants, Presence } from "./coordination.ts";
import { changed, onAbort, persist } from "./waits.ts";

/** Who is alive: one key for each, which is put again whenever it is lost. */
export class Presences {
  readonly #claims: Claims;
  readonly #entries: Entries;

  constructor(claims: Claims) {
    const { platform } = claims.connection;
    this.#claims = claims;
    this.#entries = new Entries(platform, codecOf(platform, "json"));
  }

  async join(name: string, value: unknown, options: JoinOptions): Promise<Presence> {
    const claims = this.#claims;
    const { platform } = claims.connection;
    const id = newLeaseId(platform.random);
    const key = claims.prefixOf("members", name) + id;
    checkFields("the options of join", options, { ttlMs: "other", ...callFields });
    const { ttlMs = 5000, timeoutMs = 60_000, signal } = options;
    const bytes = this.#entries.encode(key, value);
    const attempt: Attempt = {
      ttlMs,
      keyFor: () => key,
      establish: (claim) => claim.put(bytes).then(() => true),
      awaited: () => `a place in ${shown(name)}: is a majority of the group running?`,
    };
    const leaving = platform.newAbortController();
    const stay = async (first: Claim | undefined): Promise<never> => {
      for (let claim = first; ; claim = await claims.make(attempt, { signal: leaving.signal })) {
        assert(claim !== undefined, "nobody is turned away");
        const lost = claim.signal;
        claim.endWith(leaving.signal);
        await new Promise((resolve) => void onAbort(lost, resolve));
        await claim.release();
      }
    };
    // It ends by leaving, or with a store that can no longer be used.
    const staying = stay(await claims.make(attempt, { signal, timeoutMs })).catch(() => {});
    const leave = (): Promise<void> => {
      leaving.abort(undefined);
      return staying;
    };
    return disposable({ id, leave }, leave);
  }

  members(name: string, options: CallOptions): Participants {
    const list = async (): Promise<Participant[]> => {
      const range = this.#rangeOf(name, options);
      return this.#listOf(range, (await this.#look(range, options)).entries);
    };
    const listing = list();
    const watch = (): AsyncIterable<Participant[]> => {
      listing.catch(() => {});
      return this.#watch(this.#rangeOf(name, options), options);
    };
    return Object.assign(listing, { watch });
  }

  async *#watch(range: KeyRange, options: CallOptions): AsyncGenerator<Participant[], undefined> {
    const { connection, closing } = this.#claims;
    const ending = connection.platform.newAbortController();
    const { signal } = ending;
    const endings = [options.signal, closing].map((one) =>
      onAbort(one, (why) => ending.abort(why)),
    );
    try {
      for (let told: string | undefined; ;) {
        const { entries, revision } = await persist(connection.platform.clock, signal, () =>
          this.#look(range, { ...options, signal }),
        );
        const state = entries.map(({ modRevision }) => modRevision).join();
        if (state !== told) yield this.#listOf(range, entries);
        told = state;
        await changed(connection, signal, { ...range, from: revision + 1 });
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

  async #look(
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
      .map((entry) => ({
        id: entry.key.slice(range.key.length),
        value: this.#entries.decode(entry),
      }));
  }
}
