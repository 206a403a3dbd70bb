import { assert, ignoreError, RaftError, shown, withUnknownOutcome } from "@quorate/core";
import { isSignal } from "@quorate/runtime";
import { byteStringOf, type KeyValue, prefixRange, type Revision } from "@quorate/store";
import { checkFields, type Fields, invalid } from "../front/checks.ts";
import type { KeyClaim } from "./claim.ts";
import type { KeyClaims } from "./claims.ts";
import type { LeadOptions, Work } from "./coordination.ts";
import { OwnNote } from "./places.ts";
import { type QueueRequest, Queues } from "./queues.ts";
import { processOf } from "./reaper.ts";
import { tenureOf } from "./tenure.ts";
import { backoff, changed, checkSignal, onAbort } from "./waits.ts";

const leadFields: Fields = { priority: "whole", ttlMs: "other", signal: "other" };
/** How many challengers in a row must have been replaced for a warning. */
const crashLoopCount = 3;

/**
 * Runs the elections in which one store takes part. A call of `lead` is a *candidate* until its key
 * is the oldest in the queue, and then the *leader*, which runs the work. If it loses its claim or
 * yields to a higher priority, it waits for the work to end, and becomes a candidate again at the
 * back of the queue.
 */
export class Leaders {
  readonly #claims: KeyClaims;
  readonly #queues: Queues;

  constructor(claims: KeyClaims) {
    this.#claims = claims;
    this.#queues = new Queues(claims);
  }

  async lead<T>(name: string, work: Work<T>, options: LeadOptions): Promise<T | undefined> {
    const { closing, connection, reaper } = this.#claims;
    const prefix = this.#claims.prefixOf("leaders", name);
    if (typeof work !== "function") {
      throw invalid(`lead takes a name, a function, and then options: got ${shown(work)}`);
    }
    checkFields("the options of lead", options, leadFields);
    const { priority = 0, ttlMs = 5000, signal } = options;
    if (signal !== undefined && !isSignal(signal)) throw invalid("signal must be an AbortSignal");
    checkSignal(closing);
    const note = new OwnNote(connection.platform, { priority, process: reaper.self });
    const subject = (): string => `the leadership of ${shown(name)}`;
    const request: QueueRequest = {
      subject,
      prefix,
      holders: 1,
      ttlMs,
      activity: "waiting",
      waits: true,
      note,
    };
    const challengers = new Challengers(priority);
    for (let hasRun = false; ;) {
      let claim: KeyClaim | undefined;
      try {
        claim = await this.#queues.take(request, { signal });
      } catch (error) {
        if (closing.aborted || signal?.aborted === true) return undefined;
        throw hasRun ? withUnknownOutcome(error) : error;
      }
      assert(claim !== undefined, "who waits is not turned away");
      const unlisten = onAbort(signal, (reason) => claim.abort(reason));
      try {
        await this.#giveWay(claim, request, challengers);
        checkSignal(claim.signal);
        const tenure = tenureOf(connection.platform, claim);
        hasRun = true;
        const result = await this.#claims.run(claim, () => work(tenure));
        checkSignal(claim.signal);
        return result;
      } catch (error) {
        if (!claim.signal.aborted) throw hasRun ? withUnknownOutcome(error) : error;
      } finally {
        unlisten();
        await claim.release();
      }
    }
  }

  /**
   * Aborts `claim` when it must yield to a challenger. Resolves after the first read of the queue,
   * and keeps watching in the background.
   */
  async #giveWay(claim: KeyClaim, request: QueueRequest, challengers: Challengers): Promise<void> {
    const { connection, reaper, warnings } = this.#claims;
    const { clock } = connection.platform;
    const { signal, scope } = claim;
    const queue = prefixRange(request.prefix);
    const read = async (): Promise<{ waitMs: number; from: Revision }> => {
      const page = await scope.retry(() => connection.raw.range(queue, { signal }), backoff);
      // The keys of ended processes would delay a successor on another machine, which cannot see
      // that they have ended.
      reaper.reap(page.entries, signal).catch(ignoreError);
      const alive = page.entries.filter((entry) => !reaper.isGone(entry));
      const waitMs = challengers.waitMs(alive, clock.now());
      if (challengers.restartCount >= crashLoopCount) warnings.onCrashLoop(request.subject());
      if (waitMs === 0) {
        claim.abort(new RaftError("transferring", "a process with a higher priority takes over"));
      }
      return { waitMs, from: page.revision + 1 };
    };
    const first = await read();
    const watch = async (): Promise<never> => {
      for (let { waitMs, from } = first; ; { waitMs, from } = await read()) {
        await (waitMs === Infinity
          ? changed(connection, signal, { ...queue, from }, ({ entry }) =>
              challengers.includes(entry),
            )
          : scope.pause("the turn of a challenger", waitMs));
      }
    };
    watch().catch((error: unknown) => claim.abort(error));
  }
}

/** The delay for a challenger after the first restart, and the longest delay, in milliseconds. */
const delayMsMin = 1000;
const delayMsMax = 60_000;
/** After how long without a challenger the earlier ones are forgotten, in milliseconds. */
const calmMs = 120_000;

/**
 * Decides when a leader yields to a *challenger*, which is a candidate with a higher priority. It
 * yields at once, unless challengers keep coming from new processes, as in a crash loop. Then each
 * must stay twice as long as the one before.
 */
class Challengers {
  /** How many times one challenger has replaced another, since there was last none for `calmMs`. */
  restartCount = 0;
  readonly #priority: number;
  #last: { readonly process: string; readonly dueMs: number } | undefined;
  #seenMs = -Infinity;

  constructor(priority: number) {
    this.#priority = priority;
  }

  /**
   * Whether a key belongs to a challenger. A value that `lead` has not written counts as priority
   * 0.
   */
  includes({ value }: KeyValue): boolean {
    return Number(/"priority":(\d+)/.exec(byteStringOf(value))?.[1] ?? 0) > this.#priority;
  }

  /**
   * Returns the milliseconds until the leader of `queue` must yield, or `Infinity` if it has no
   * challenger.
   */
  waitMs(queue: readonly KeyValue[], nowMs: number): number {
    const [oldest] = queue
      .filter((entry) => this.includes(entry))
      .sort((one, other) => one.createRevision - other.createRevision);
    if (oldest === undefined) return Infinity;
    const process = processOf(oldest) ?? oldest.lease;
    if (this.#last?.process !== process) {
      this.restartCount = nowMs - this.#seenMs < calmMs ? this.restartCount + 1 : 0;
      const delayMs = Math.min(delayMsMin * 2 ** (this.restartCount - 1), delayMsMax);
      this.#last = { process, dueMs: this.restartCount === 0 ? nowMs : nowMs + delayMs };
    }
    this.#seenMs = nowMs;
    return Math.max(this.#last.dueMs - nowMs, 0);
  }
}
