import { expected, none, RaftError } from "@quorate/core";
import { Alerts, type Scope, WaitQueue } from "@quorate/runtime";
import type { Step } from "../format/command.ts";
import { BackgroundTaskRunner } from "../group/background-task-runner.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import { singleKeyCountMax } from "../model/limits.ts";
import type { Clocks } from "./clocks.ts";
import type { GroupClock } from "./group-clock.ts";
import type { KeyTimes } from "./key-times.ts";

/** How long leases stay undated, in milliseconds, so that many share the entry that dates them. */
const datingMs = 250;
/** The least time between two entries that end keys, in milliseconds. */
const gapMs = 20;
/** The same while more keys are due than one entry ends. */
const backlogGapMs = 2.5;
/** How often the leader looks whether its time of day has jumped, in milliseconds. */
const lookMs = 10_000;
/** How long windows must stay within their budget before another warning is given, in milliseconds. */
const calmMs = 600_000;

/** The dependencies of `KeyExpiry`. */
export interface KeyExpiryParts {
  readonly group: Group;
  readonly machine: StoreMachine;
  readonly times: KeyTimes;
  readonly clocks: Clocks;
  readonly groupClock: GroupClock;
  readonly untilBumped: () => Promise<void>;
  /** Returns how much memory the windows of rate limits may take, in bytes. */
  readonly windowBytesMax: () => number;
  readonly warn: ((error: RaftError) => void) | undefined;
}

/**
 * Ends the keys whose time to live is over, while this member leads. See docs/internals/store.md.
 *
 * It works in passes, each of which proposes at most one command. That command has a reading of the
 * group's clock, dates the leases that have no end yet, ends the keys that are due, and drops
 * windows if they take too much memory.
 *
 * The windows that are nearest to their end are dropped first. A window is a key that an increment with a
 * maximum has given its time to live, so the rate limits of older clients count too.
 */
export class KeyExpiry {
  readonly #parts: KeyExpiryParts;
  readonly #alerts: Alerts<"budget">;
  /** Those who wait until leases are dated. Nothing is put off while there are any. */
  readonly #waiters = new WaitQueue();
  readonly #runner: BackgroundTaskRunner;
  /** When to look at the time of day again, if no pass comes first. */
  #lookAt = 0;
  /** No pass begins before this time, unless somebody waits for it. */
  #restsUntil = 0;
  /** Whether the voters, or their clocks, may have changed since they were last read. */
  #isInDoubt = false;
  /** The `jumpCount` of the clocks at the last look. Other parts read them too, and may see a jump first. */
  #jumpCount = 0;

  constructor(parts: KeyExpiryParts) {
    this.#parts = parts;
    this.#alerts = new Alerts({ clearsAfterMs: calmMs }, parts.group.clock);
    this.#runner = new BackgroundTaskRunner(parts.group, {
      name: "expire-keys",
      dueAt: () => Math.min(this.dueAt, this.#isNeeded() ? this.#lookAt : Infinity),
      pass: () => this.#pass(),
      retryMs: 50,
    });
  }

  /** When there may be something to propose, on this member's clock. */
  get dueAt(): number {
    const { group, machine, times, groupClock, windowBytesMax } = this.#parts;
    if (group.ledTerm === none || machine.format < 4) return Infinity;
    const { implicit } = machine;
    // The only voter sets its clock in advance, so that its first expiring key takes one entry too.
    if (!groupClock.isSet) return implicit.count > 0 || group.isSoleVoter ? 0 : Infinity;
    if (implicit.count === 0) return Infinity;
    const datingAt = (times.undated[0]?.at ?? Infinity) + datingMs;
    if (this.#waiters.count > 0 && datingAt < Infinity) return 0;
    if (this.#isInDoubt || machine.windowBytes > windowBytesMax()) return this.#restsUntil;
    const endAt = Math.min(groupClock.momentOf(implicit.endsAtBound), times.undatedDueAt);
    return Math.max(this.#restsUntil, Math.min(datingAt, endAt));
  }

  /** Call this when the role, the members or the connections may have changed. */
  observe(): void {
    this.#isInDoubt = true;
    this.onApplied();
  }

  /** Call this when entries were applied. */
  onApplied(): void {
    this.#waiters.notify();
    this.#runner.plan();
  }

  /** Whether this member leads, and a key whose time was over at `time` may still exist. */
  hasOverdue(time: number): boolean {
    const { machine, groupClock } = this.#parts;
    if (!this.#isNeeded()) return false;
    return !groupClock.isSet || groupClock.momentOf(machine.implicit.endsAtBound) <= time;
  }

  /** Whether this member leads, and has applied leases whose beginning the log does not have yet. */
  get hasUndated(): boolean {
    return this.#isNeeded() && this.#parts.times.undated.length > 0;
  }

  /**
   * Dates the leases that exist now at once, for a process that may be about to end. Resolves when that
   * is done, this member no longer leads, or the time of `scope` is over.
   */
  async untilDated(scope: Scope): Promise<void> {
    const { machine, times } = this.#parts;
    const { lastNumber } = machine.implicit;
    const isDone = (): true | undefined =>
      !this.hasUndated || (times.undated[0]?.first ?? Infinity) > lastNumber || undefined;
    const waiting = scope.until("the leases to be dated", this.#waiters, isDone);
    this.#runner.plan();
    await waiting.catch(expected);
  }

  #isNeeded(): boolean {
    return this.#parts.group.ledTerm !== none && this.#parts.machine.implicit.count > 0;
  }

  #lookForJump(): void {
    const { hasJumped, jumpCount } = this.#parts.clocks;
    this.#isInDoubt ||= hasJumped || jumpCount !== this.#jumpCount;
    this.#jumpCount = jumpCount;
    this.#lookAt = this.#parts.group.clock.now() + lookMs;
  }

  async #pass(): Promise<boolean> {
    const { group, groupClock, untilBumped } = this.#parts;
    this.#lookForJump();
    if (this.dueAt > group.clock.now()) return true;
    await untilBumped();
    if (groupClock.isSet) return this.#propose();
    await groupClock.set();
    return true;
  }

  /** Returns false if the group's clock cannot be read now. */
  async #propose(): Promise<boolean> {
    const { group, machine, clocks, groupClock } = this.#parts;
    const isInDoubt = this.#isInDoubt;
    this.#isInDoubt = false;
    if (isInDoubt || !clocks.isAtHand()) await clocks.read();
    const reading = groupClock.reading();
    const now = group.clock.now();
    if (reading === undefined) return false;
    const ending = this.#ending(now);
    const steps = [...this.#datings(now), ...ending, ...this.#drops()];
    if (steps.length === 0 && !(isInDoubt && groupClock.isMisdated)) return true;
    await group.propose([reading, ...steps]);
    const isBehind = machine.implicit.hasEnding(groupClock.timeAt(now));
    this.#restsUntil = ending.length === 0 ? 0 : now + (isBehind ? backlogGapMs : gapMs);
    return true;
  }

  /** Leases are dated in every command that is proposed anyway, and otherwise when that is due. */
  #datings(now: number): Step[] {
    const { times, groupClock } = this.#parts;
    if (this.dueAt > now) return [];
    return times.undated.map(({ first, last, at }) => {
      return { kind: "date", first, last, startMs: Math.ceil(groupClock.timeAt(at)) };
    });
  }

  #ending(now: number): Step[] {
    const { machine, times, groupClock } = this.#parts;
    const untilMs = Math.floor(groupClock.timeAt(now));
    const isDue = machine.implicit.hasEnding(untilMs) || times.undatedDueAt <= now;
    return isDue ? [{ kind: "expire-keys", untilMs, countMax: singleKeyCountMax }] : [];
  }

  /** Drops somewhat more windows than it must, so that not every new one causes an entry. */
  #drops(): Step[] {
    const { machine, windowBytesMax, warn } = this.#parts;
    const { windowBytes, implicit } = machine;
    const bytesMax = windowBytesMax();
    if (windowBytes <= bytesMax) return [];
    const surplusCount = Math.ceil(implicit.windowCount * (1 + 1 / 32 - bytesMax / windowBytes));
    const countMax = Math.min(surplusCount, singleKeyCountMax);
    const untilMs = implicit.endOfWindows(countMax);
    if (untilMs === undefined) return [];
    if (this.#alerts.note("budget")) warn?.(overBudget(implicit.windowCount, bytesMax));
    return [{ kind: "drop-windows", untilMs, countMax }];
  }
}

function overBudget(count: number, bytesMax: number): RaftError {
  return new RaftError(
    "quota_exceeded",
    `the ${count} open windows of rate limits take more than their budget of ${bytesMax} bytes, so ` +
      "those nearest to their end are dropped, and their counts start again from zero. Use shorter " +
      "windows or fewer keys, or give the members more memory",
  );
}
