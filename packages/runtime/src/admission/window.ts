import type { Clock } from "../api/ports.ts";
import type { ApplyCalls } from "../state/pace.ts";
import { DelayLimit, fixedFactor, growthMax } from "./limit.ts";
import type { Round } from "./fixed-delay.ts";

/** What a command takes on links and disks besides its own bytes. */
export const overheadBytes = 32;

/** A light load does not show the capacity. So this much is allowed for as long as commands need not wait. */
const assumedBytes = 1024 * 1024;
const assumedCount = 512;

/** That assumption ends once so many bytes have queued for so long. */
const tellingBytes = 8 * 1024;
const tellingMs = 100;

/** No link or disk is taken to be slower than this. So the delay of a few bytes is fixed. */
const bytesPerMsMin = 100;

/** Less than this in flight is no queue, however long it takes. */
const freeBytes = 64 * 1024;
const freeCount = 2;

/**
 * So many commands are let in beyond the limits, if they have the time. Two large ones keep two links
 * busy, and four show whether a state machine's cost is for each call or for each command.
 */
const largeCountMin = 2;
const costlyCountMin = 4;

/** The share of its remaining time that a command may be expected to take. */
const usedShare = 0.8;

/**
 * A full round pays for two syncs, of which the fixed delay often shows only one. So under overload, the
 * limit on bytes allows for more of that delay, up to this many milliseconds.
 */
const extraMsMax = 250;

/** A follower sends less if its leader has served less than this share of a round. */
const servedShareMin = 0.9;

/** A burst is divided into this many batches, so that each makes room as soon as it is done. */
const batchesPerWindow = 8;

/**
 * A single small command that is done within this time shows little that the one before it has not. Of a long
 * series of such rounds, only one in so many sets the limits.
 */
const lightMsMax = 2;
const lightStride = 16;

/** The delays that a window allows besides the fixed ones, in milliseconds. */
export interface WindowTimes {
  /** The delay up to which no command has to wait. */
  readonly patienceMs: number;
  /** The delay while commands wait. It is shorter, because they have used most of their time. */
  readonly queueMs: number;
}

/** Commands that entered together. */
interface Batch {
  /** The position of the last one. */
  position: number;
  bytes: number;
  count: number;
  /** What was in flight before them. */
  readonly countAhead: number;
  readonly bytesAhead: number;
  readonly enteredAt: number;
  next: Batch | undefined;
}

/**
 * The commands in flight, and how many there may be: at a leader from the append to the apply, and at a
 * follower from forwarding to the answer. Each has a position, which is its index or the id of its request.
 *
 * The whole delay limits the bytes. The calls of `apply` limit the number of commands. Both
 * limits change once in a *round*, which has all batches that enter before the first of them is done.
 */
export class Window {
  readonly #clock: Pick<Clock, "now">;
  readonly #times: WindowTimes;
  readonly #takeCalls: (() => ApplyCalls) | undefined;
  readonly #bytesLimit: DelayLimit;
  readonly #countLimit: DelayLimit;
  #bytes = 0;
  #count = 0;
  #first: Batch | undefined;
  #last: Batch | undefined;
  /** The last batch, while it takes more commands. */
  #open: Batch | undefined;
  /** The last batch of the current round, once its first is done. */
  #roundEnd: Batch | undefined;
  /** What the batches of this round have shown so far. */
  #round = newRound();
  /** The delays of the last three rounds. */
  readonly #delays = [0, 0, 0];
  #roundCount = 0;
  /** How many rounds have ended in this overload. */
  #overloadedCount = 0;
  /** How many rounds in a row had one small command, which was done quickly. */
  #lightCount = 0;
  /** How many commands the leader has refused since the last round ended. */
  #refusedCount = 0;
  #doneAt = -Infinity;
  /** A batch that is timed until its commit, and how long the last such batch took. */
  #timed: Batch | undefined;
  #commitMs = Infinity;

  /** A follower cannot see the leader's state machine, and gives no `takeCalls`. */
  constructor(clock: Pick<Clock, "now">, times: WindowTimes, takeCalls?: () => ApplyCalls) {
    this.#clock = clock;
    this.#times = times;
    this.#takeCalls = takeCalls;
    this.#bytesLimit = new DelayLimit(assumedBytes / times.patienceMs);
    this.#bytesLimit.assume(assumedBytes);
    const calls = takeCalls?.();
    this.#countLimit = new DelayLimit(calls === undefined ? Infinity : rateOf(calls));
    this.#countLimit.raise(calls === undefined ? Infinity : this.#assumedCount(calls));
  }

  /** How many commands are in flight. */
  get count(): number {
    return this.#count;
  }

  /** How long a command takes from here on. A single pause makes two rounds slow, and does not count. */
  get delayMs(): number {
    return Math.max(this.#countLimit.fixedMs, Math.min(...this.#delays));
  }

  /** The part of the delay that does not depend on the load. */
  get fixedMs(): number {
    return this.#bytesLimit.fixedMs;
  }

  /** The longest delay of the last rounds. */
  get longestDelayMs(): number {
    return Math.max(...this.#delays);
  }

  /** Whether the next command would join the batch of the last one. */
  get hasOpenBatch(): boolean {
    return this.#open !== undefined;
  }

  /** For how long the oldest command has been in flight. */
  get oldestMs(): number {
    return this.#first === undefined ? 0 : this.#clock.now() - this.#first.enteredAt;
  }

  /** Whether the oldest command has taken longer than the limits were meant to allow. */
  get isOverdue(): boolean {
    const fixedMs = Math.max(this.#bytesLimit.fixedMs, this.#countLimit.fixedMs);
    return this.oldestMs > this.#times.patienceMs + fixedFactor * fixedMs;
  }

  /** Whether many bytes are in flight, and commands take far longer than the fixed delay. */
  get hasBytesQueued(): boolean {
    const queuedMs = this.delayMs - this.fixedMs;
    return this.#bytes >= freeBytes / 2 && queuedMs > Math.max(this.fixedMs, tellingMs / 2);
  }

  /** Whether any commands have lately been done. */
  get isMoving(): boolean {
    return this.#clock.now() - this.#doneAt < this.#times.patienceMs;
  }

  /** Whether a command of `length` bytes is within the limits, and should be done within `leftMs`. */
  hasRoom(length: number, leftMs: number): boolean {
    const bytes = this.#bytes;
    const count = this.#count;
    if (bytes >= freeBytes) {
      if (bytes >= this.#bytesLimit.amount && count >= largeCountMin) return false;
      if (bytes + length > this.#bytesLimit.amountWithin(usedShare * leftMs)) return false;
    }
    if (count < freeCount) return true;
    if (count >= this.#countLimit.amount && count >= costlyCountMin) return false;
    return count < this.#countLimit.amountWithin(usedShare * leftMs);
  }

  /** Whether a small command may go beyond the limits, to find out whether those before it were lost. */
  mayProbe(length: number): boolean {
    const movedAt = Math.max(this.#doneAt, this.#last?.enteredAt ?? -Infinity);
    return length < freeBytes && this.#clock.now() - movedAt > this.#times.patienceMs;
  }

  /** A command of `length` bytes has entered, at a later `position` than all before it. */
  add(position: number, length: number): void {
    const batch = this.#open ?? this.#openBatch();
    batch.position = position;
    batch.bytes += length + overheadBytes;
    batch.count++;
    this.#bytes += length + overheadBytes;
    this.#count++;
    const isFull =
      batch.bytes * batchesPerWindow >= Math.max(freeBytes, this.#bytesLimit.amount) ||
      batch.count * batchesPerWindow >= this.#countLimit.amount;
    if (isFull) this.endBatch();
  }

  /** Lets in `count` commands at once, without waiting for the end of the round. */
  allowCount(count: number): void {
    this.#countLimit.assume(count);
  }

  /** Time may pass before the next command. */
  endBatch(): void {
    this.#open = undefined;
  }

  /** The commands up to `position` are committed. */
  onCommitted(position: number): void {
    if (this.#timed === undefined || this.#timed.position > position) return;
    this.#commitMs = this.#clock.now() - this.#timed.enteredAt;
    this.#timed = undefined;
  }

  /** The leader has had no time for a forwarded command. Call this before `onDone`. */
  onRefused(): void {
    this.#refusedCount++;
  }

  /** The commands up to `position` are done. `isOverloaded` says whether commands have long been waiting. */
  onDone(position: number, isOverloaded: boolean): void {
    if (this.#first === undefined || this.#first.position > position) return;
    const now = (this.#doneAt = this.#clock.now());
    this.endBatch();
    while (this.#first !== undefined && this.#first.position <= position) {
      const batch: Batch = this.#first;
      if (this.#roundEnd === undefined) this.#beginRound(batch, now);
      this.#first = batch.next;
      batch.next = undefined;
      this.#measure(batch, now);
      this.#bytes -= batch.bytes;
      this.#count -= batch.count;
      if (batch === this.#roundEnd) this.#endRound(isOverloaded);
    }
    if (this.#first === undefined) this.#last = undefined;
    // On a very narrow link, the assumed amount would have entered by the end of the round.
    if (this.#hasQueued()) this.#bytesLimit.onQueueSeen(this.#round, this.#times.patienceMs);
  }

  #hasQueued(): boolean {
    const { amount, delayMs } = this.#round;
    return amount >= tellingBytes && delayMs - this.#bytesLimit.fixedMs >= tellingMs;
  }

  #openBatch(): Batch {
    const batch: Batch = {
      position: 0,
      bytes: 0,
      count: 0,
      countAhead: this.#count,
      bytesAhead: this.#bytes,
      enteredAt: this.#clock.now(),
      next: undefined,
    };
    const wasIdle =
      this.#last === undefined && batch.enteredAt - this.#doneAt > this.#times.patienceMs;
    if (wasIdle) this.#delays.fill(0);
    if (this.#last === undefined) this.#first = batch;
    else this.#last.next = batch;
    this.#last = this.#open = batch;
    this.#timed ??= batch;
    return batch;
  }

  #beginRound(first: Batch, now: number): void {
    const last = (this.#roundEnd = this.#last ?? first);
    this.#round = newRound();
    this.#round.isBurst =
      first.bytesAhead === 0 &&
      last.enteredAt - first.enteredAt <= (now - first.enteredAt) / growthMax;
  }

  #measure(batch: Batch, now: number): void {
    const round = this.#round;
    round.amount = Math.max(round.amount, batch.bytesAhead + batch.bytes);
    round.peak = Math.max(round.peak, round.amount, this.#bytes);
    round.count = Math.max(round.count, batch.countAhead + batch.count);
    round.delayMs = Math.max(round.delayMs, now - batch.enteredAt);
  }

  #endRound(isOverloaded: boolean): void {
    const { count, peak, delayMs } = this.#round;
    const servedShare = Math.max(0.5, 1 - this.#refusedCount / count);
    this.#refusedCount = 0;
    this.#roundEnd = undefined;
    this.#overloadedCount = isOverloaded ? this.#overloadedCount + 1 : 0;
    const queueMs = isOverloaded ? this.#times.queueMs : this.#times.patienceMs;
    const calls = this.#takeCalls?.();
    const isLight = count === 1 && peak < tellingBytes && delayMs < lightMsMax && !isOverloaded;
    this.#lightCount = isLight ? this.#lightCount + 1 : 0;
    if (this.#lightCount > lightStride && this.#lightCount % lightStride !== 0) return;
    // Refusals end commands early, however many there are, which would pass for spare capacity.
    if (isOverloaded && servedShare < servedShareMin) {
      this.#bytesLimit.lower(servedShare * this.#round.amount);
    } else this.#limitBytes(calls, queueMs);
    if (calls !== undefined && calls.count > 0) {
      this.#limitCount(calls, queueMs);
      if (!isOverloaded) this.#countLimit.raise(this.#assumedCount(calls));
    }
    // The first two rounds of an overload have entered under the former limits.
    const share = this.#overloadedCount <= 2 ? this.#allowedShare() : 1;
    this.#delays[this.#roundCount++ % this.#delays.length] = share * delayMs;
  }

  /** The share of the last round that the new limits would have let in. */
  #allowedShare(): number {
    const { amount, count } = this.#round;
    const ofBytes = Math.max(freeBytes, this.#bytesLimit.amount) / amount;
    const ofCount = Math.max(costlyCountMin, this.#countLimit.amount) / count;
    return Math.min(1, Math.max(ofBytes, largeCountMin / count), ofCount);
  }

  #limitBytes(calls: ApplyCalls | undefined, queueMs: number): void {
    const round = this.#round;
    const isOverloaded = this.#overloadedCount > 0;
    const limit = this.#bytesLimit;
    const before = limit.usualAmount;
    // Under a lasting overload, the capacity is known, and a large step could only overshoot it.
    if (isOverloaded) round.isBurst = false;
    // If one call of `apply` has ended two rounds, the first has taken its time.
    if (round.peak < 2 * freeBytes && calls?.count !== 0) {
      const applyMs = calls === undefined ? 0 : Math.max(calls.ms, round.count / rateOf(calls));
      round.fixedMsMin = round.delayMs - applyMs - round.peak / bytesPerMsMin;
    }
    // The fixed cost of a call of `apply` is part of every delay.
    const callMs = Math.min(this.#countLimit.fixedMs, round.delayMs);
    if (callMs > (round.fixedMsMin ?? limit.fixedMs)) round.fixedMsMin = callMs;
    const extraMs = isOverloaded ? Math.min(2 * limit.fixedMs, extraMsMax) : 0;
    limit.onRound(round, queueMs + extraMs);
    if (isOverloaded) return;
    if (round.amount < tellingBytes) limit.assume(Math.max(before, assumedBytes));
    else if (!this.#hasQueued()) limit.assume(assumedBytes);
  }

  /** Sets the limit on commands from the average of the `calls` of a round. */
  #limitCount({ count, commandCount, ms }: ApplyCalls, queueMs: number): void {
    const { delayMs } = this.#round;
    // The state machine needs work for the time in which the next commands are on their way to it.
    // The fixed delay alone may include waits for earlier calls, which a higher limit would lengthen.
    const wayMs = Math.min(this.#bytesLimit.fixedMs, this.#commitMs);
    const idleMs = Math.max(0, wayMs - this.#countLimit.fixedMs);
    // The next commands may cost more than these. So the limit grows in steps, unless rounds are slow for
    // another reason, and each step would cost a burst much time.
    const growth = count * growthMax * Math.max(1, delayMs / Math.max(ms, 1));
    const amount = commandCount / count;
    const call = {
      amount,
      peak: amount,
      delayMs: ms / count,
      fixedMsMin: undefined,
      isBurst: true,
      isExact: true,
    };
    this.#countLimit.onRound(call, queueMs + fixedFactor * idleMs, growth);
  }

  /** How many commands to allow under a light load. */
  #assumedCount(calls: ApplyCalls): number {
    return Math.min(assumedCount, rateOf(calls) * this.#times.patienceMs);
  }
}

/** The commands in a millisecond. */
function rateOf({ commandCount, ms }: ApplyCalls): number {
  return ms === 0 ? Infinity : commandCount / ms;
}

function newRound(): { -readonly [Name in keyof Round]: Round[Name] } & { count: number } {
  return {
    count: 0,
    amount: 0,
    peak: 0,
    delayMs: 0,
    fixedMsMin: undefined,
    isBurst: false,
    isExact: false,
  };
}
