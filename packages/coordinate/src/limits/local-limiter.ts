import type { Clock } from "@quorate/runtime";
import { type ByteString, counterIn, noLease, type Operation, type Revision } from "@quorate/store";
import type { CallScope, Connection } from "../front/connection.ts";
import { Outbox } from "./outbox.ts";
import { answerTo, type LimitCall, type RateLimit } from "./rate-limit.ts";
import { Share } from "./share.ts";
import { edgeMs, type Reading, Tallies, type Tally } from "./tallies.ts";

/** How long a call waits for its own member to catch up, before it asks the group, in milliseconds. */
const localReadMs = 250;

/**
 * Decides the calls of rate limits in the caller's process, for the life of one share. A call is allowed
 * here only if the known count has room for it, and the calls that the group has not counted fit into the
 * share. Room in the share comes back only together with a newer count. So once a window is full, each
 * process adds at most its share. docs/internals/tolerance.md has the whole argument.
 */
export class LocalLimiter {
  readonly share: Share;
  readonly #connection: Connection;
  readonly #clock: Clock;
  readonly #tallies = new Tallies();
  readonly #outbox: Outbox;
  #isStopped = false;

  constructor(connection: Connection) {
    this.share = new Share(connection);
    this.#connection = connection;
    this.#clock = connection.platform.clock;
    this.#outbox = new Outbox(connection, this.#tallies);
  }

  /** The largest fraction of any tolerance that is taken by calls which the group has not counted. */
  get usedFraction(): number {
    return this.#tallies.usedFraction(this.#clock.now());
  }

  /** Answers a call from what this process knows, or returns undefined if that is not enough. */
  decide(call: LimitCall): RateLimit | undefined {
    const { key, limit, cost, windowMs } = call;
    const tally = this.#tallies.get(key);
    const nowMs = this.#clock.now();
    if (tally?.value === undefined || !this.#mayDecide(nowMs) || !this.#isCurrent(tally, nowMs)) {
      return undefined;
    }
    const leftMs = Math.ceil(tally.endMs - nowMs);
    if (tally.value + cost > limit) {
      return tally.mayRefuse(this.#clock) ? answerTo(call, false, tally.value, leftMs) : undefined;
    }
    const count = tally.value + tally.unsent + tally.sending + cost;
    const share = this.share.of(call.excess, windowMs);
    if (count > limit || tally.uncounted(nowMs) + cost > share) return undefined;
    if (tally.unsent === 0 && this.#outbox.isFull) return undefined;
    tally.unsent += cost;
    tally.excess = call.excess;
    tally.windowMs = windowMs;
    this.#outbox.schedule(tally, delayOf(tally, share, leftMs));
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
    const { key, excess, windowMs } = call;
    const nowMs = this.#clock.now();
    const tally =
      this.#tallies.get(key) ?? (excess > 0 ? this.#tallies.add(key, nowMs) : undefined);
    if (tally === undefined) return askGroup();
    const learn = (reading: Reading): void => {
      this.#tallies.reach(reading.revision);
      tally.learn(reading, nowMs, this.#clock);
    };
    tally.windowMs = windowMs;
    tally.callCount += 1;
    try {
      if (call.cost <= this.share.of(excess, windowMs) && !this.#isCurrent(tally, nowMs)) {
        const reading = await this.#read(key, scope);
        if (reading !== undefined) learn(reading);
        const answer = reading && this.decide(call);
        if (answer !== undefined) return answer;
      }
      this.#outbox.send(tally);
      return await askGroup(learn);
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
      this.#outbox.send(tally);
      tally.isAwaited = true;
      return tally.sent ?? [];
    });
    return answers.length === 0 ? undefined : Promise.all(answers);
  }

  /** Call this when a write of this process has been applied, so that later calls see it. */
  onWritten(operation: Operation, revision: Revision): void {
    this.#tallies.reach(revision);
    for (const tally of this.#tallies.changedBy(operation)) {
      tally.changedAt = Math.max(tally.changedAt, revision);
    }
  }

  /** Call this when the group has answered, so that counts which have failed are sent again. */
  onReachable(): void {
    this.#outbox.sendAgain();
  }

  /** Decides no further call, and sends all counts. Resolves when they are answered, and never rejects. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#outbox.drain();
  }

  #mayDecide(nowMs: number): boolean {
    if (this.#isStopped || !this.share.isValid(nowMs)) return false;
    const { stopped, instance } = this.#connection.platform;
    return stopped?.aborted !== true && instance?.isHeldBack !== true;
  }

  #isCurrent({ revision, changedAt, endMs }: Tally, nowMs: number): boolean {
    return revision >= this.share.grownAt && revision >= changedAt && nowMs < endMs - edgeMs;
  }

  /** Reads a counter without asking the leader. Resolves with undefined if that fails. */
  #read(key: ByteString, { left }: CallScope): Promise<Reading | undefined> {
    const atLeast = Math.max(this.#tallies.revision, this.share.grownAt);
    const timeoutMs = Math.min(localReadMs, Math.ceil(left.timeoutMs / 2));
    const options = { consistency: "local", atLeast, timeoutMs, signal: left.signal } as const;
    return this.#connection.raw.range({ key }, options).then(
      ({ revision, entries: [entry] }) => {
        if (entry === undefined) return { revision, value: 0, lease: noLease };
        const { lease, value } = entry;
        return { revision, value: lease === noLease ? undefined : counterIn(value), lease };
      },
      () => undefined,
    );
  }
}

/** How many milliseconds the unsent calls of `tally` may wait. The bound does not depend on that. */
function delayOf({ unsent, isEndKnown, windowMs }: Tally, share: number, leftMs: number): number {
  if (unsent > share / 2) return 0;
  // A new window begins only with its first count. Later counts should arrive before the window ends.
  if (!isEndKnown) return Math.min(100, windowMs / 100);
  return Math.min(leftMs / 2, unsent > share / 10 ? 1000 : Infinity);
}
