import { type LogIndex, none, type Term } from "@quorate/core";
import { BackgroundTaskRunner } from "../group/background-task-runner.ts";
import type { Answers, Group } from "../group/group.ts";
import { Leadership } from "./leadership.ts";
import { lastRenewedAt, type LeaseTimes, provenAt, type Timing } from "./times.ts";

/** How many leases are examined together, and are ended by one entry. */
const batchCount = 256;
/** The pause before the first pass of a term and between passes, in milliseconds, for other events. */
const gapMs = 1;

/**
 * Ends the leases whose time has run out, while this member leads. See docs/internals/store.md.
 *
 * A pass is due when a lease may have run out. The first pass of a term only catches up. Each later one
 * examines a batch of due leases, and proposes to end those that are over.
 */
export class Expiry {
  readonly #group: Group;
  readonly #times: LeaseTimes;
  readonly #leadership: Leadership;
  readonly #runner: BackgroundTaskRunner;
  /**
   * The log index of the current configuration, which this member has had since `#confSince`.
   * Renewals before that time may be known only to a majority of an earlier configuration.
   */
  #confIndex: LogIndex | undefined;
  #confSince = 0;
  #restsUntil = 0;

  constructor(group: Group, times: LeaseTimes, untilBumped: () => Promise<void>) {
    this.#group = group;
    this.#times = times;
    this.#leadership = new Leadership(group, untilBumped);
    this.#runner = new BackgroundTaskRunner(group, {
      name: "expire-leases",
      dueAt: () => (group.ledTerm === none ? Infinity : Math.max(times.dueAt, this.#restsUntil)),
      pass: () => this.#pass(),
      retryMs: 50,
    });
  }

  /** Call this when there is a new lease, or when the role or the members may have changed. */
  observe(): void {
    const { clock, node } = this.#group;
    if (this.#leadership.observe()) this.#restsUntil = clock.now() + gapMs;
    if (node.confIndex !== this.#confIndex) this.#confSince = clock.now();
    this.#confIndex = node.confIndex;
    this.#runner.plan();
  }

  async #pass(): Promise<void> {
    this.observe();
    const { clock } = this.#group;
    const { term, caughtUpIn } = this.#leadership;
    const due = this.#times.takeDue(clock.now(), batchCount);
    try {
      await (term === caughtUpIn ? this.#expire(due, term) : this.#leadership.catchUp(term));
    } finally {
      this.#times.putBack(due);
      this.#restsUntil = clock.now() + gapMs;
    }
  }

  async #expire(due: readonly Timing[], term: Term): Promise<void> {
    const now = this.#group.clock.now();
    const isOver = (timing: Timing): boolean => lastRenewedAt(timing) + timing.ttlMs <= now;
    const doubtful = due.filter(
      (one) => isOver(one) && Math.min(this.#leadership.since, provenAt(one)) + one.ttlMs > now,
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
        this.#leadership.since,
        Math.max(this.#confSince, now - ageIn(answers, place)),
      );
      if (renewedAt + timing.ttlMs > now) timing.heardAt = Math.max(timing.heardAt, renewedAt);
    }
  }
}
