import { expected, type LogIndex, none, type Term } from "@quorate/core";
import { routinely, type Timer } from "@quorate/runtime";
import type { Answers, Group } from "../group/group.ts";
import { lastRenewedAt, type LeaseTimes, provenAt, type Timing } from "./times.ts";

/** How many leases are examined together, and are ended by one entry. */
const batchCount = 256;
/** How long to wait after a failure, in milliseconds. */
const retryMs = 50;
/** The longest delay for which a timer is set, in milliseconds. */
const delayMsMax = 3_600_000;

/**
 * Ends the leases whose time has run out, while this member leads. See docs/internals/store.md.
 *
 * The class is in one of three states, between which `observe` chooses:
 *
 * - Idle: this member does not lead, or there are no leases. No timer is set.
 * - Waiting: `#timer` is set for the moment when the next lease may run out, and then starts the
 *   work.
 * - Working: `#isWorking` is true. In a new term, the leader first catches up. Otherwise it
 *   examines one batch of due leases, and proposes to end those that are over. Then it is idle or
 *   waits again.
 */
export class Expiry {
  readonly #group: Group;
  readonly #times: LeaseTimes;
  readonly #untilBumped: () => Promise<void>;
  /**
   * The term in which this member leads, or `none`. It has led since `#ledSince`, so no earlier
   * leader renewed a lease after that time.
   */
  #term: Term = none;
  #ledSince = 0;
  /**
   * The last term in which this member, as the leader, has applied everything that earlier leaders
   * had committed.
   */
  #caughtUpIn: Term = none;
  /**
   * The log index of the current configuration, which this member has had since `#confSince`.
   * Renewals before that time may be known only to a majority of an earlier configuration.
   */
  #confIndex: LogIndex | undefined;
  #confSince = 0;
  #timer: Timer | undefined;
  #timerAt = Infinity;
  #isWorking = false;

  constructor(group: Group, times: LeaseTimes, untilBumped: () => Promise<void>) {
    this.#untilBumped = untilBumped;
    this.#group = group;
    this.#times = times;
  }

  /** Call this when there is a new lease, or when the role or the members may have changed. */
  observe(): void {
    const { clock, node, ledTerm } = this.#group;
    // The same term number may occur again after this member has joined a group of another origin.
    if (ledTerm !== this.#term) [this.#ledSince, this.#caughtUpIn] = [clock.now(), none];
    if (node.confIndex !== this.#confIndex) this.#confSince = clock.now();
    this.#term = ledTerm;
    this.#confIndex = node.confIndex;
    const dueAt = ledTerm === none || this.#isWorking ? Infinity : this.#times.dueAt;
    if (dueAt === this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = dueAt;
    if (dueAt === Infinity) return;
    const delayMs = Math.min(delayMsMax, Math.max(1, dueAt - clock.now()));
    // A test clock may skip this timer, because it stops by itself where a lease runs out. See
    // `SkippedRenewals`.
    this.#timer = routinely(clock.setTimer(delayMs, () => void this.#work()));
    this.#timer.keepAlive?.(false);
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    this.observe();
    const due = this.#times.takeDue(this.#group.clock.now(), batchCount);
    try {
      const term = this.#term;
      if (term !== none) {
        await (term === this.#caughtUpIn ? this.#expire(due, term) : this.#catchUp(term));
      }
    } catch (error) {
      expected(error);
      await this.#group.sleep(retryMs);
    }
    this.#times.putBack(due);
    this.#isWorking = false;
    this.observe();
  }

  /**
   * Waits until this leader has applied everything that earlier leaders had committed. Its
   * configuration is then at least as new as any that they used, and no snapshot is about to
   * replace the timings, which hold this leader's decisions.
   */
  async #catchUp(term: Term): Promise<void> {
    const group = this.#group;
    await this.#untilBumped();
    await group.catchUp();
    this.#caughtUpIn = term;
  }

  async #expire(due: readonly Timing[], term: Term): Promise<void> {
    const now = this.#group.clock.now();
    const isOver = (timing: Timing): boolean => lastRenewedAt(timing) + timing.ttlMs <= now;
    const doubtful = due.filter(
      (one) => isOver(one) && Math.min(this.#ledSince, provenAt(one)) + one.ttlMs > now,
    );
    if (doubtful.length > 0) await this.#inquire(doubtful);
    if (this.#group.ledTerm !== term) return;
    // From here on, this leader refuses to renew the leases that it marks as doomed.
    for (const one of due) one.doomedIn = one.doomedIn === term || isOver(one) ? term : none;
    const doomed = due.filter((one) => one.doomedIn === term);
    if (doomed.length === 0) return;
    await this.#group.propose(
      doomed.map(({ key, serial }) => ({ kind: "expire", id: key, serial, term })),
    );
  }

  /**
   * Asks the voters when earlier leaders may last have renewed these leases, and extends the
   * timings of those that may still be alive.
   */
  async #inquire(timings: readonly Timing[]): Promise<void> {
    const group = this.#group;
    const ageIn = (answers: Answers, place: number): number =>
      group.agreed((id) => answers.get(id)?.[place] ?? 0);
    const answers = await group.poll({ kind: "age", ids: timings.map(({ key }) => key) }, (some) =>
      timings.every(({ ttlMs }, place) => ageIn(some, place) >= ttlMs),
    );
    this.observe();
    const now = group.clock.now();
    for (const [place, timing] of timings.entries()) {
      const renewedAt = Math.min(
        this.#ledSince,
        Math.max(this.#confSince, now - ageIn(answers, place)),
      );
      if (renewedAt + timing.ttlMs > now) timing.heardAt = Math.max(timing.heardAt, renewedAt);
    }
  }
}
