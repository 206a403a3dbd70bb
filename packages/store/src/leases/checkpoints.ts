import { expected, isTransient, none, type Term } from "@quorate/core";
import { allEnded, type Scope } from "@quorate/runtime";
import type { Step } from "../format/command.ts";
import { BackgroundTaskRunner } from "../group/background-task-runner.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { LeaseId } from "../model/keys.ts";
import { TimeSlicer } from "../tree/work.ts";
import type { Clocks } from "./clocks.ts";
import { Leadership } from "./leadership.ts";
import { type LeaseTimes, provenAt, type Timing } from "./times.ts";

/**
 * A held lease with a shorter time to live gets no checkpoint, because its renewals could not
 * afford to wait for the log.
 */
const heldTtlMsMin = 2000;
/** The longest time after its last renewal until a lease gets a checkpoint, in milliseconds. */
const unrenewedMs = 60_000;
/**
 * The interval between sweeps over all leases, in milliseconds. It grows if there are very many
 * leases.
 */
const sweepMs = 1000;
/** How often the mark of an unheld lease is proposed before it is given up. */
const markAttemptCount = 3;
/** How many checkpoints share an entry. */
const batchCount = 256;
/** How many new leases may wait for a checkpoint. Further leases wait for the next sweep. */
const newCountMax = 65_536;
/** How long a call waits for overdue leases to be ended, in milliseconds. */
export const overdueMs = 1000;

/** The dependencies of `Checkpoints`. */
export interface CheckpointParts {
  readonly group: Group;
  readonly machine: Pick<StoreMachine, "format">;
  readonly times: LeaseTimes;
  readonly clocks: Clocks;
  /**
   * In a restored group, resolves once the bump has removed the checkpoints that may be out of
   * date.
   */
  readonly untilBumped: () => Promise<void>;
  /**
   * Called after a sweep has dated the checkpoints, which may have made leases due earlier than
   * before.
   */
  readonly onDated: () => void;
  /** Whether a key with an implicit lease that had run out at `time` may still exist. */
  readonly hasOverdueKeys: (time: number) => boolean;
}

/**
 * Makes the age of leases survive the end of all processes. See docs/internals/store.md.
 *
 * While this member leads, it writes *checkpoints* into the log, each of which says that a lease is
 * at least so old. It also *dates* the checkpoints that are in the log, which means that it finds
 * out how long ago they were made.
 *
 * A pass is due when a new lease needs its first checkpoint, or it is time for a sweep over all leases.
 *
 * From format 3 on, a lease gets a checkpoint at its grant, since its process may end at once. A held lease
 * gets another after half its time, or a minute, without a renewal, and then again as often, but at most
 * twenty times, since the machine may be rebooted. An unheld lease needs only the first.
 *
 * A renewal awaits a checkpoint that is on its way, and removes it too. One that a deposed leader forwards
 * does nothing. A leader that saw a checkpoint arrive ignores later jumps of the time of day.
 */
export class Checkpoints {
  readonly #parts: CheckpointParts;
  readonly #leadership: Leadership;
  readonly #runner: BackgroundTaskRunner;
  readonly #slicer: TimeSlicer;
  readonly #new = new Set<Timing>();
  readonly #unheld: LeaseId[] = [];
  /**
   * For each lease whose mark may have to be repeated, the serial of the grant that is meant. The
   * serial is undefined until this member has applied that grant.
   */
  readonly #markedSerials = new Map<LeaseId, number | undefined>();
  /** The proposals of this class that have not settled yet. */
  readonly #proposals = new Set<Promise<void>>();
  /**
   * The last term in which this leader met a checkpoint of a held lease that no machine's uptime
   * could date. A later leader may be unable to date this leader's checkpoints too, so they are
   * written more often in that term.
   */
  #undatedIn: Term = none;
  #sweepAt = 0;
  #hasSwept = false;
  #hasWaited = false;
  /**
   * Counts the events after which a different set of voters may answer. `#readAtCount` is the count
   * when a sweep last read the voters' clocks, so a sweep reads them again if the two differ.
   */
  #newsCount = 1;
  #readAtCount = 0;
  #marking: Promise<void> | undefined;

  constructor(parts: CheckpointParts) {
    this.#parts = parts;
    this.#slicer = new TimeSlicer(2000, parts.group.clock);
    this.#leadership = new Leadership(parts.group, parts.untilBumped);
    this.#runner = new BackgroundTaskRunner(parts.group, {
      name: "record-leases",
      dueAt: () => this.#passAt(),
      pass: () => this.#pass(),
      retryMs: 100,
    });
  }

  /** Call this when the role, the members or the connections may have changed. */
  observe(): void {
    if (this.#leadership.observe()) {
      this.#sweepAt = this.#leadership.since;
      this.#undatedIn = none;
    }
    if (!this.#isNeeded()) this.#new.clear();
    this.#newsCount += 1;
    this.#runner.plan();
  }

  /** Call this when a lease was granted or amended. */
  onLease(id: LeaseId): void {
    const { times } = this.#parts;
    if (this.#markedSerials.has(id)) {
      this.#markedSerials.set(id, this.#markedSerials.get(id) ?? times.get(id)?.serial);
    }
    const timing = this.#isNeeded() ? times.get(id) : undefined;
    if (timing === undefined) return;
    if (awaitsFirst(timing) && this.#new.size < newCountMax) this.#new.add(timing);
    this.#runner.plan();
  }

  /**
   * Call this before a snapshot is restored. A snapshot does not tell whether its lease is of the
   * grant that a mark was meant for, so the marks of grants that were never applied here are given up.
   * @internal
   */
  onRestoring(): void {
    for (const [id, serial] of this.#markedSerials) {
      if (serial === undefined) this.#markedSerials.delete(id);
    }
  }

  /**
   * Records in the log that nobody holds the lease `id`. The grant itself cannot say so, because a
   * repeated grant must have the same bytes in every format. If all attempts to record the mark
   * fail, the lease is treated as held.
   *
   * Resolves once the mark is proposed, so the mark precedes the caller's next write in the log.
   */
  async markUnheld(id: LeaseId): Promise<void> {
    if (this.#parts.machine.format < 3) return;
    this.#unheld.push(id);
    this.#markedSerials.set(id, this.#parts.times.get(id)?.serial);
    await (this.#marking ??= this.#mark());
  }

  /**
   * In a group with one voter, marks the lease as unheld and waits for its first checkpoint,
   * because the process may exit right after the call.
   */
  async untilFirst(id: LeaseId, scope: Scope): Promise<void> {
    if (this.#leadership.term === none || !this.#parts.group.isSoleVoter) return;
    const recorded = this.markUnheld(id).then(() => allEnded(this.#proposals));
    await scope.wait("a checkpoint", recorded).catch(expected);
  }

  /**
   * Removes the checkpoints of leases that were renewed at `renewedAt`, and resolves once no
   * checkpoint makes them look older than that. Only a leader that has caught up may call this.
   */
  async clear(ids: readonly LeaseId[], renewedAt: number): Promise<void> {
    const { group, times } = this.#parts;
    // Later checkpoints must count from this renewal. It is noted again here, because a lease whose
    // grant was applied after the first note has missed that note.
    for (const id of ids) times.note(id, renewedAt);
    const timings = ids
      .flatMap((id) => times.get(id) ?? [])
      .filter((one) => one.proof !== undefined || one.proposedCount > one.clearedCount);
    if (timings.length === 0) return;
    const counts = timings.map(({ proposedCount }) => proposedCount);
    // After this wait, every checkpoint that was in flight is either in the log or will never
    // count.
    await allEnded(this.#proposals);
    await group.propose(timings.map(({ key }) => ({ kind: "renewed", id: key })));
    for (const [place, one] of timings.entries()) {
      one.clearedCount = Math.max(one.clearedCount, counts[place] ?? 0);
    }
  }

  /**
   * Whether this member leads and has not yet waited for the leases that expired before its process
   * began. The keys of such leases may still exist.
   */
  get mayBeOverdue(): boolean {
    return !this.#hasWaited && this.#leadership.term !== none;
  }

  /**
   * Waits briefly until the leases that are already overdue have been ended. Without this wait, a
   * program that runs only for a moment would always see their keys.
   */
  async untilCurrent(scope: Scope): Promise<void> {
    const { group, times, hasOverdueKeys } = this.#parts;
    const startAt = group.clock.now();
    const endAt = startAt + Math.min(overdueMs, scope.leftMs / 2);
    while (this.#leadership.term !== none && group.clock.now() < endAt) {
      const isCurrent = !this.#isNeeded() || (this.#hasSwept && !times.hasOverdue(startAt));
      if (isCurrent && !hasOverdueKeys(startAt)) break;
      await group.sleep(2);
    }
    this.#hasWaited = true;
  }

  #isNeeded(): boolean {
    const { machine, times } = this.#parts;
    return this.#leadership.term !== none && machine.format > 2 && times.count > 0;
  }

  #passAt(): number {
    if (!this.#isNeeded()) return Infinity;
    return this.#new.size > 0 ? -Infinity : this.#sweepAt;
  }

  async #pass(): Promise<void> {
    const { group, clocks } = this.#parts;
    const { term, caughtUpIn } = this.#leadership;
    if (caughtUpIn !== term) await this.#leadership.catchUp(term);
    if (this.#new.size > 0 && !clocks.isFresh) await clocks.read();
    const timings = [...this.#new].filter(awaitsFirst);
    this.#new.clear();
    await this.#record(timings, term);
    if (this.#sweepAt <= group.clock.now()) await this.#sweep(term);
  }

  async #sweep(term: Term): Promise<void> {
    const { group, times, clocks, onDated } = this.#parts;
    const newsCount = this.#newsCount;
    if (this.#readAtCount !== newsCount) await clocks.read();
    this.#readAtCount = newsCount;
    const due: Timing[] = [];
    for (const some of times.all()) {
      const now = group.clock.now();
      for (const timing of some) {
        this.#date(timing);
        if (this.#dueAt(timing, now) <= now) due.push(timing);
      }
      if (this.#slicer.spend(some.length)) await this.#slicer.rest();
    }
    onDated();
    this.#hasSwept = true;
    if (term !== this.#leadership.term) return;
    this.#sweepAt = group.clock.now() + Math.max(sweepMs, times.count / 20);
    await this.#record(due, term);
  }

  /**
   * Finds out when the checkpoint of `timing` was made. The time of day is used only for unheld
   * leases, so that a wrong clock never shortens a lease on which a holder relies.
   */
  #date(timing: Timing): void {
    const { clocks, times } = this.#parts;
    const { proof, isUnheld } = timing;
    if (proof === undefined) return;
    const madeAt = clocks.byUptime(proof.checkpoint);
    if (madeAt === Infinity && !isUnheld) this.#undatedIn = this.#leadership.term;
    times.date(timing, isUnheld ? clocks.latestFor(proof) : madeAt);
  }

  /** Returns when `timing` should get its next checkpoint, or `Infinity` if it needs none. */
  #dueAt(timing: Timing, now: number): number {
    const { clocks } = this.#parts;
    const { proof, ttlMs, notedAt } = timing;
    if (!isWorthIt(timing) || provenAt(timing) + ttlMs < now + sweepMs) return Infinity;
    if (timing.isUnheld) {
      // An unheld lease needs only one checkpoint, unless the clocks were ahead when that one was
      // made.
      if (proof === undefined) return now;
      if (clocks.byWall(proof.checkpoint) < now + 2 * sweepMs) return Infinity;
    }
    const lastAt = Math.max(this.#leadership.since, notedAt, proof?.appliedAt ?? timing.heardAt);
    // A short lease that is renewed in time never reaches this age, so its renewals need no log
    // entries.
    if (notedAt >= lastAt) return lastAt + Math.min(ttlMs / 2, unrenewedMs);
    const gapMsMax = Math.min(ttlMs / 2, Math.max(unrenewedMs, ttlMs / 20));
    const isDated = proof !== undefined && clocks.byUptime(proof.checkpoint) < Infinity;
    if (isDated && this.#undatedIn !== this.#leadership.term) return lastAt + gapMsMax;
    // The gap doubles from the start of the term. So a leader that does not last long, as in a
    // crash loop, still records half of the time for which it led.
    return lastAt + Math.min(gapMsMax, Math.max(sweepMs, lastAt - this.#leadership.since));
  }

  async #record(timings: readonly Timing[], term: Term): Promise<void> {
    const { group, clocks } = this.#parts;
    for (let from = 0; from < timings.length; from += batchCount) {
      if (!clocks.isFresh) await clocks.read();
      if (group.ledTerm !== term) return;
      const steps = this.#stepsFor(timings.slice(from, from + batchCount), term);
      if (steps.length > 0) await this.#propose(steps);
    }
  }

  /**
   * Proposes the pending marks of unheld leases. A leader that is the only voter, or has a fresh
   * reading of the clocks, adds their first checkpoints, because its process may exit right after
   * the write.
   */
  async #mark(): Promise<void> {
    const { group, clocks, times } = this.#parts;
    const leadership = this.#leadership;
    const { term } = leadership;
    // Yield first, so that marks which are made together share entries.
    await Promise.resolve();
    if (term !== none && group.isSoleVoter) {
      if (leadership.caughtUpIn !== term) await leadership.catchUp(term).catch(expected);
      if (!clocks.isFresh) await clocks.read().catch(expected);
    }
    this.#marking = undefined;
    const mayRecord =
      term !== none && term === group.ledTerm && term === leadership.caughtUpIn && clocks.isFresh;
    const all = this.#unheld.splice(0);
    for (let from = 0; from < all.length; from += batchCount) {
      const ids = all.slice(from, from + batchCount);
      const timings = (mayRecord ? ids : [])
        .flatMap((id) => times.get(id) ?? [])
        .filter((one) => one.proof === undefined && one.proposedCount === 0);
      for (const timing of timings) this.#new.delete(timing);
      this.#proposeMarks(ids, this.#stepsFor(timings, term)).catch(expected);
    }
  }

  /**
   * Proposes `checkpoints` and the marks of `ids`, and repeats the marks if a change of leader
   * loses them.
   */
  async #proposeMarks(ids: readonly LeaseId[], checkpoints: readonly Step[]): Promise<void> {
    const { group } = this.#parts;
    try {
      for (let attempt = 1; ; attempt++) {
        try {
          const steps =
            attempt === 1 ? [...checkpoints, ...ids.map(markOf)] : await this.#marksToRepeat(ids);
          if (steps.length > 0) await this.#propose(steps);
          return;
        } catch (error) {
          const mayRepeat = attempt < markAttemptCount && group.end === undefined;
          if (!mayRepeat || !isTransient(error)) throw error;
        }
      }
    } finally {
      for (const id of ids) this.#markedSerials.delete(id);
    }
  }

  /**
   * Returns the marks of those leases among `ids` that are still of the grant that was meant. A mark
   * names only an id, which may have been revoked meanwhile and granted again, to a holder.
   */
  async #marksToRepeat(ids: readonly LeaseId[]): Promise<Step[]> {
    const { group, times } = this.#parts;
    await group.catchUp();
    const isMeant = (id: LeaseId): boolean => {
      const timing = times.get(id);
      return timing !== undefined && timing.serial === this.#markedSerials.get(id);
    };
    return ids.filter(isMeant).map(markOf);
  }

  /** Builds checkpoint steps for the current moment. The caller must propose them at once. */
  #stepsFor(timings: readonly Timing[], term: Term): Step[] {
    const { group, clocks, times } = this.#parts;
    const now = group.clock.now();
    const stamp = clocks.stamp();
    return timings.flatMap((timing): Step[] => {
      const { key: id, serial, heardAt } = timing;
      if (times.get(id) !== timing) return [];
      const renewedAt = Math.min(provenAt(timing), Math.max(heardAt, this.#leadership.since));
      const checkpoint = { ageMs: Math.max(0, Math.floor(now - renewedAt)), ...stamp };
      timing.proposedCount += 1;
      return [{ kind: "checkpoint", id, serial, term, checkpoint }];
    });
  }

  async #propose(steps: readonly Step[]): Promise<void> {
    const proposal = this.#parts.group.propose(steps);
    this.#proposals.add(proposal);
    await proposal.finally(() => this.#proposals.delete(proposal));
  }
}

function markOf(id: LeaseId): Step {
  return { kind: "unheld", id };
}

function isWorthIt({ isUnheld, ttlMs }: Timing): boolean {
  return isUnheld || ttlMs >= heldTtlMsMin;
}

function awaitsFirst(timing: Timing): boolean {
  const { proof, isUnheld, notedAt } = timing;
  return proof === undefined && (isUnheld || notedAt === -Infinity) && isWorthIt(timing);
}
