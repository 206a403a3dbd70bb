import { assert, RaftError, shown } from "@quorate/core";
import { isSignal } from "@quorate/runtime";
import {
  byteStringOf,
  checkFields,
  type Fields,
  invalid,
  type KeyRange,
  type KeyValue,
  prefixRange,
  type Revision,
} from "@quorate/store";
import type { Claim } from "./claim.ts";
import type { Claims } from "./claims.ts";
import type { LeadOptions, Work } from "./coordination.ts";
import { Queues } from "./queues.ts";
import { changed, checkSignal, onAbort, persist } from "./waits.ts";

const leadFields: Fields = { priority: "whole", ttlMs: "other", signal: "other" };

/** The campaigns of one store. The first of a queue leads, but goes to its end if another outranks it. */
export class Leaders {
  readonly #claims: Claims;
  readonly #queues: Queues;

  constructor(claims: Claims) {
    this.#claims = claims;
    this.#queues = new Queues(claims);
  }

  async lead<T>(name: string, work: Work<T>, options: LeadOptions): Promise<T | undefined> {
    const { closing } = this.#claims;
    const prefix = this.#claims.prefixOf("leaders", name);
    if (typeof work !== "function") {
      throw invalid(`lead takes a name, a function, and then options: got ${shown(work)}`);
    }
    checkFields("the options of lead", options, leadFields);
    const { priority = 0, ttlMs = 800, signal } = options;
    if (signal !== undefined && !isSignal(signal)) throw invalid("signal must be an AbortSignal");
    checkSignal(closing);
    const value = JSON.stringify({ priority });
    const request = { name, prefix, holders: 1, ttlMs, waits: true, value };
    for (;;) {
      let claim: Claim | undefined;
      try {
        claim = await this.#queues.take(request, { signal });
      } catch (error) {
        if (closing.aborted || signal?.aborted === true) return undefined;
        throw error;
      }
      assert(claim !== undefined, "who waits is not turned away");
      const unlisten = onAbort(signal, (reason) => claim.abort(reason));
      try {
        return await this.#serve(claim, prefixRange(prefix), priority, work);
      } catch (error) {
        if (!claim.signal.aborted) throw error;
      } finally {
        unlisten();
        await claim.release();
      }
    }
  }

  async #serve<T>(claim: Claim, queue: KeyRange, priority: number, work: Work<T>): Promise<T> {
    const { connection } = this.#claims;
    const { signal } = claim;
    const outranks = (entry: KeyValue): boolean => priorityOf(entry) > priority;
    const look = async (): Promise<Revision> => {
      const page = await persist(connection.platform.clock, signal, () =>
        connection.raw.range(queue, { signal }),
      );
      if (page.entries.some(outranks)) {
        claim.abort(new RaftError("transferring", "a process with a higher priority takes over"));
      }
      return page.revision + 1;
    };
    const watch = async (first: Revision): Promise<never> => {
      for (let from = first; ; from = await look()) {
        await changed(connection, signal, { ...queue, from }, ({ entry }) => outranks(entry));
      }
    };
    const from = await look();
    checkSignal(signal);
    watch(from).catch((error: unknown) => claim.abort(error));
    const result = await this.#claims.run(() => work(this.#queues.tenureOf(claim)));
    checkSignal(signal);
    return result;
  }
}

/** 0 for a value that somebody else has written. */
function priorityOf({ value }: KeyValue): number {
  return Number(/"priority":(\d+)/.exec(byteStringOf(value))?.[1] ?? 0);
}
