import { ignoreError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { type ByteString, counterIn, noLease, type Operation, type Revision } from "@quorate/store";
import type { CallScope, Connection } from "../front/connection.ts";
import { excessFor } from "./division.ts";
import { type Moment, momentOf } from "./moment.ts";
import { TallySender } from "./tally-sender.ts";
import { answerTo, type LimitCall, type RateLimit } from "./rate-limit.ts";
import type { Share } from "./share.ts";
import { Shares, type UsedParts } from "./shares.ts";
import { TableReader } from "./table-reader.ts";
import { Tallies } from "./tallies.ts";
import type { Reading, Tally } from "./tally.ts";
import type { WaitCause, Waits } from "./waits.ts";

/** How long a call waits for its own member to catch up, before it asks the group, in milliseconds. */
const localReadMs = 250;

/**
 * Decides the calls of rate limits in the caller's process, while it has shares. A *share* is this process's
 * part of a limit's tolerance: how many calls of a key it may allow before the group has counted them. A call
 * is allowed here only if it fits under the limit by the known count, and the calls that the group has not
 * counted fit into the share. The share becomes free again only together with a newer count. So once a window
 * is full, each process adds at most its share. docs/internals/store.md has the whole argument.
 *
 * Without a table of counters, an unknown key costs a local read, which for a client is a request. If
 * another process has begun that window, the group decides the call, and so says when the window ends. A
 * visitor over the limit then costs about one read a second. With a table, one such read serves all
 * visitors.
 */
export class LocalLimiter {
  readonly shares: Shares;
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #tallies = new Tallies();
  readonly #sender: TallySender;
  readonly #table: TableReader;
  readonly #waits: Waits;
  #isStopped = false;

  /** `onRenewalDue` is called when a call needs a share that the process lacks. */
  constructor(connection: Connection, waits: Waits, onRenewalDue: () => void) {
    this.shares = new Shares(connection, onRenewalDue);
    this.#connection = connection;
    this.#clock = connection.platform.clock;
    this.#waits = waits;
    this.#table = new TableReader(connection.platform);
    this.#sender = new TallySender(connection, this.#table);
  }

  /** What the calls take of the shares that the group has not counted. */
  get usedParts(): UsedParts {
    return this.#tallies.usedParts(this.#clock.now(), "now");
  }

  /** Answers a call from what this process knows, or returns undefined if that is not enough. */
  decide(call: LimitCall): RateLimit | undefined {
    const { key, limit, cost, windowMs } = call;
    const now = momentOf(this.#clock);
    const { nowMs } = now;
    const share = this.shares.want(call, nowMs);
    const tally = this.#tallies.get(key) ?? this.#tallies.add(key, nowMs);
    if (share === undefined || tally === undefined) return undefined;
    tally.windowMs = windowMs;
    const seen = this.#table.update(tally, now);
    if (
      tally.value === undefined ||
      !tally.isCurrent(share.grownAt, nowMs) ||
      !this.#mayDecide(now)
    ) {
      return undefined;
    }
    const leftMs = Math.round(tally.endMs - nowMs);
    if (tally.value + cost > limit) {
      const mayRefuse = tally.mayRefuse(limit - cost, seen, now);
      return mayRefuse ? answerTo(call, false, tally.value, leftMs) : undefined;
    }
    const count = tally.value + tally.unsent + tally.sending + cost;
    const uncountedMax = share.of(call);
    const uncounted = tally.uncounted(nowMs);
    if (count > limit || uncounted + cost > uncountedMax) return undefined;
    // If a key's limit changes, its earlier calls must go on filling the share that has allowed them.
    if (uncounted > 0 && tally.kind !== share.kind) return undefined;
    if (tally.unsent === 0 && this.#sender.isFull) return undefined;
    if (tally.unsent === 0) tally.unsentSinceMs = nowMs;
    tally.unsent += cost;
    tally.excess = call.excess;
    tally.kind = share.kind;
    this.#sender.schedule(tally, delayOf(tally, uncountedMax, nowMs));
    return answerTo(call, true, count, leftMs);
  }

  /**
   * Answers a call that `decide` could not: after a local read if that is enough, and otherwise by
   * `askGroup`, which passes what it finds to its argument.
   */
  async ask(
    call: LimitCall,
    scope: CallScope,
    askGroup: (learn?: (reading: Reading) => void) => Promise<RateLimit>,
  ): Promise<RateLimit> {
    const tally = this.#tallies.get(call.key);
    if (tally === undefined) return askGroup();
    const asked = momentOf(this.#clock);
    const share = call.excess > 0 ? this.shares.want(call, asked.nowMs) : undefined;
    const cause = call.excess > 0 ? this.#causeOf(call, share, tally, asked) : undefined;
    if (cause !== undefined) this.#waits.note(cause, asked.nowMs);
    tally.callCount += 1;
    try {
      if (
        share !== undefined &&
        call.cost <= share.of(call) &&
        !tally.isCurrent(share.grownAt, asked.nowMs)
      ) {
        const reading = await this.#read(tally, share, scope);
        if (reading !== undefined) tally.learn(reading, asked, this.#clock.now());
        const answer = reading && this.decide(call);
        if (answer !== undefined) return answer;
      }
      this.#sender.send(tally);
      return await askGroup((reading) => {
        this.#table.onAnswer(reading.revision, asked);
        tally.learn(reading, asked, this.#clock.now());
      });
    } finally {
      tally.callCount -= 1;
    }
  }

  /** Takes back one call of `key` that has not been sent. Returns false if there is none. */
  takeBack(key: ByteString): boolean {
    const tally = this.#tallies.get(key);
    if (tally === undefined || tally.unsent === 0) return false;
    tally.unsent -= 1;
    return true;
  }

  /** Sends the counts of the keys that `operation` may change. Returns undefined if none is left to await. */
  report(operation: Operation): Promise<unknown> | undefined {
    const answers = this.#tallies.changedBy(operation).flatMap((tally) => {
      this.#sender.send(tally);
      tally.isAwaited = true;
      return tally.sent ?? [];
    });
    return answers.length === 0 ? undefined : Promise.all(answers);
  }

  /** Call this when a write of this process has been applied, so that later calls see it. */
  onWritten(operation: Operation, revision: Revision): void {
    this.#tallies.onWritten(operation, revision);
  }

  /** Call this when the group has answered, so that counts which have failed are sent again. */
  onReachable(): void {
    this.#sender.sendAgain();
  }

  /** Decides no further call, and sends all counts. Resolves when they are answered, and never rejects. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#sender.drain();
  }

  /** Gives up the shares as far as their calls are counted. Never rejects, since the records also expire. */
  async release(): Promise<void> {
    await this.#connection.raw.write(this.shares.release(this.usedParts)).catch(ignoreError);
  }

  /** An exiting process cannot learn whether its counts arrive, so its member releases what they fill. */
  leaveAtExit(): void {
    void this.stop();
    void this.release();
    const rest = this.shares.release(this.#tallies.usedParts(this.#clock.now(), "once-sent"));
    this.#connection.platform.writeAfter?.(this.#sender.tickets, rest).catch(ignoreError);
  }

  #mayDecide(now: Moment): boolean {
    if (this.#isStopped || !this.shares.areValid(now)) return false;
    const { stopped, instance } = this.#connection.platform;
    return stopped?.aborted !== true && instance?.isHeldBack !== true;
  }

  #causeOf(
    call: LimitCall,
    share: Share | undefined,
    tally: Tally,
    now: Moment,
  ): WaitCause | undefined {
    if (share === undefined || share.isCrowdedOut) return { kind: "crowd" };
    if (!share.wasRecorded || !this.#mayDecide(now)) return undefined;
    const { limit } = call;
    const cost = tally.uncounted(now.nowMs) + (tally.callCount + 1) * call.cost;
    const isCurrent = tally.isCurrent(share.grownAt, now.nowMs);
    if (isCurrent && (tally.value ?? limit) + cost > limit) return undefined;
    if (cost <= share.of(call)) return isCurrent ? undefined : { kind: "read" };
    // A new process has less than an even share until the others have reduced theirs, whatever the tolerance.
    const { division } = share;
    const needed = division && excessFor(cost, division.livingCount, division.deadFraction);
    return (needed ?? 0) > call.excess ? { kind: "share", limit, cost, division } : undefined;
  }

  /** Reads a counter without asking the leader. Resolves with undefined if that fails. */
  #read(tally: Tally, share: Share, { left }: CallScope): Promise<Reading | undefined> {
    const atLeast = Math.max(tally.revision, tally.changedAt, share.grownAt);
    const timeoutMs = Math.min(localReadMs, Math.ceil(left.timeoutMs / 2));
    const options = { consistency: "local", atLeast, timeoutMs, signal: left.signal } as const;
    return this.#connection.raw
      .range({ key: tally.key }, options)
      .then(({ revision, entries: [entry] }) => {
        if (entry === undefined) return { revision, value: 0, lease: noLease };
        const { lease, value } = entry;
        return { revision, value: lease === noLease ? undefined : counterIn(value), lease };
      }, ignoreError);
  }
}

/** How many milliseconds the unsent calls of `tally` may wait. The bound does not depend on that. */
function delayOf(tally: Tally, share: number, nowMs: number): number {
  const { unsent, isEndKnown, windowMs } = tally;
  // A new window begins only with its first count. Later counts should arrive before the window ends.
  const latestMs = isEndKnown ? (tally.endMs - nowMs) / 2 : Math.min(1000, windowMs / 100);
  if (unsent <= share / 2) {
    return Math.min(latestMs, unsent > Math.max(1, share / 10) ? 1000 : Infinity);
  }
  // Each batch costs the group a write, so a count is urgent only if its calls come quickly.
  const gapMs = (nowMs - tally.unsentSinceMs) / Math.max(1, unsent - 1);
  return Math.min(latestMs, gapMs * (share - unsent + 1 / 4));
}
