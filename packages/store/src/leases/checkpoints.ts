import { expected, none, type Term } from "@quorate/core";
import { type CallDeadline, routinely, type Timer } from "@quorate/runtime";
import type { Step } from "../format/command.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { LeaseId } from "../model/keys.ts";
import { TimeSlicer } from "../tree/work.ts";
import type { Clocks } from "./clocks.ts";
import { type LeaseTimes, provenAt, type Timing } from "./times.ts";

/** A shorter lease gets no checkpoint if somebody holds it: a renewal could not wait for the log. */
const heldTtlMsMin = 2000;
/** So long after a renewal, a lease gets a checkpoint at the latest, in milliseconds. */
const unrenewedMs = 60_000;
/** How often all leases are looked at, in milliseconds; less often if there are very many. */
const sweepMs = 1000;
/** How many checkpoints share an entry. */
const batchCount = 256;
/** How many new leases may wait for a checkpoint. Further ones wait for the next sweep. */
const newCountMax = 65_536;
/** How long the first reads of a process wait for the end of leases that are overdue, in milliseconds. */
const overdueMs = 1000;

/** What `Checkpoints` works with. */
export interface CheckpointParts {
  readonly group: Group;
  readonly machine: Pick<StoreMachine, "format">;
  readonly times: LeaseTimes;
  readonly clocks: Clocks;
  /** In a restored group, resolves once the checkpoints that may be out of date are gone. */
  readonly untilBumped: () => Promise<void>;
  /** Leases may be due earlier than they were. */
  readonly onDated: () => void;
}

/**
 * While this member leads, records in the log how old leases are, and finds out how old those records are. So
 * the time of a lease outlasts all processes. See docs/internals/store.md.
 */
export class Checkpoints {
  readonly #parts: CheckpointParts;
  readonly #slicer: TimeSlicer;
  readonly #new = new Set<Timing>();
  readonly #unheld: LeaseId[] = [];
  /** The entries that are on their way. */
  readonly #proposals = new Set<Promise<void>>();
  /** The term that this member leads, or `none`. No earlier leader renewed anything after `#ledSince`. */
  #term: Term = none;
  #ledSince = 0;
  /** The last term in which this member, as the leader, has applied all that earlier ones had committed. */
  #caughtUpIn: Term = none;
  /** The last term in which no uptime dated some held lease's checkpoint. Its own may fare no better. */
  #undatedIn: Term = none;
  #sweepAt = 0;
  #hasSwept = false;
  #hasWaited = false;
  /** Counts events after which other voters may answer, and their number at the last reading of clocks. */
  #newsCount = 1;
  #readAtCount = 0;
  #timer: Timer | undefined;
  #isWorking = false;
  #marking: Promise<void> | undefined;

  constructor(parts: CheckpointParts) {
    this.#parts = parts;
    this.#slicer = new TimeSlicer(2000, parts.group.clock);
  }

  /** Call this when the role, the members or the connections may have changed. */
  observe(): void {
    const { ledTerm, clock } = this.#parts.group;
    if (ledTerm !== this.#term) {
      this.#ledSince = this.#sweepAt = clock.now();
      // The same term may come again, in a group of another origin.
      this.#caughtUpIn = this.#undatedIn = none;
    }
    this.#term = ledTerm;
    this.#newsCount += 1;
    this.#plan();
  }

  /** A lease was granted or amended. */
  onLease(id: LeaseId): void {
    const timing = this.#term === none ? undefined : this.#parts.times.get(id);
    if (timing === undefined) return;
    if (awaitsFirst(timing) && this.#new.size < newCountMax) this.#new.add(timing);
    if (this.#timer === undefined || this.#new.size > 0) this.#plan();
  }

  /**
   * Tells the group that nobody holds a lease. The grant cannot say so, since a repetition must have the
   * same bytes in every format. If this is lost, the lease lasts as one that is held. Resolves once it is
   * proposed, and so precedes the caller's next write in the log.
   */
  async markUnheld(id: LeaseId): Promise<void> {
    if (this.#parts.machine.format < 3) return;
    this.#unheld.push(id);
    await (this.#marking ??= this.#mark());
  }

  /** In a group of one, waits for the first checkpoint of an unheld lease: the process may end at once. */
  async untilFirst(id: LeaseId, deadline: CallDeadline): Promise<void> {
    if (this.#term === none || !this.#parts.group.isSoleVoter) return;
    const recorded = this.markUnheld(id).then(() => Promise.allSettled(this.#proposals));
    await deadline.wait("a checkpoint", recorded).catch(expected);
  }

  /** Resolves once no checkpoint makes these leases older than `renewedAt`. For a current leader. */
  async clear(ids: readonly LeaseId[], renewedAt: number): Promise<void> {
    const { group, times } = this.#parts;
    // Later checkpoints count from here, also those of a lease that was applied only after its note.
    for (const id of ids) times.note(id, renewedAt);
    const timings = ids
      .flatMap((id) => times.get(id) ?? [])
      .filter((one) => one.proof !== undefined || one.proposedCount > one.clearedCount);
    if (timings.length === 0) return;
    const counts = timings.map(({ proposedCount }) => proposedCount);
    // Afterwards, a checkpoint that was on its way is in the log, or will never count.
    await Promise.allSettled(this.#proposals);
    await group.propose(timings.map(({ key }) => ({ kind: "renewed", id: key })));
    for (const [place, one] of timings.entries()) {
      one.clearedCount = Math.max(one.clearedCount, counts[place] ?? 0);
    }
  }

  /** Whether this member leads, and may have keys whose time ran out before its process began. */
  get mayBeOverdue(): boolean {
    return !this.#hasWaited && this.#term !== none;
  }

  /** Waits a moment for those to end. A program that runs for a moment would otherwise always see them. */
  async untilCurrent(deadline: CallDeadline): Promise<void> {
    const { group, times } = this.#parts;
    const startAt = group.clock.now();
    const endAt = startAt + Math.min(overdueMs, deadline.left.timeoutMs / 2);
    while (this.#term !== none && group.clock.now() < endAt && this.#isNeeded) {
      if (this.#hasSwept && !times.hasOverdue(startAt)) break;
      await group.sleep(2);
    }
    this.#hasWaited = true;
  }

  get #isNeeded(): boolean {
    return this.#parts.machine.format > 2 && this.#parts.times.count > 0;
  }

  #plan(): void {
    const { clock } = this.#parts.group;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#isWorking) return;
    if (this.#term === none || !this.#isNeeded) this.#new.clear();
    else if (this.#new.size > 0 || this.#sweepAt <= clock.now()) void this.#work();
    else this.#timer = routinely(clock.setTimer(this.#sweepAt - clock.now(), () => this.#plan()));
    this.#timer?.keepAlive?.(false);
  }

  async #work(): Promise<void> {
    const { group, clocks } = this.#parts;
    this.#isWorking = true;
    // Not from within the state machine, or an event of the replica.
    await Promise.resolve();
    const term = this.#term;
    try {
      if (this.#caughtUpIn !== term) await this.#catchUp(term);
      if (this.#new.size > 0 && !clocks.isFresh) await clocks.read();
      const timings = [...this.#new].filter(awaitsFirst);
      this.#new.clear();
      await this.#record(timings, term);
      if (this.#sweepAt <= group.clock.now()) await this.#sweep(term);
    } catch (error) {
      expected(error);
      await group.sleep(100);
    }
    this.#isWorking = false;
    this.#plan();
  }

  /** Afterwards the checkpoints here are those of the log, and no snapshot is about to replace them. */
  async #catchUp(term: Term): Promise<void> {
    await this.#parts.untilBumped();
    await this.#parts.group.catchUp();
    this.#caughtUpIn = term;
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
    if (term !== this.#term) return;
    this.#sweepAt = group.clock.now() + Math.max(sweepMs, times.count / 20);
    await this.#record(due, term);
  }

  /** Finds out when the checkpoint was made. No time of day shortens a lease that somebody may hold. */
  #date(timing: Timing): void {
    const { clocks, times } = this.#parts;
    const { proof, isUnheld } = timing;
    if (proof === undefined) return;
    const { checkpoint, appliedAt, missedMsMax } = proof;
    const madeAt = clocks.byUptime(checkpoint);
    if (madeAt === Infinity && !isUnheld) this.#undatedIn = this.#term;
    times.date(timing, madeAt);
    if (isUnheld) times.date(timing, Math.max(clocks.byWall(checkpoint), appliedAt - missedMsMax));
  }

  /** When `timing` should get its next checkpoint. */
  #dueAt(timing: Timing, now: number): number {
    const { clocks } = this.#parts;
    const { proof, ttlMs, notedAt } = timing;
    if (!isWorthIt(timing) || provenAt(timing) + ttlMs < now + sweepMs) return Infinity;
    if (timing.isUnheld) {
      // One is enough, unless it is from a time of day that was ahead.
      if (proof === undefined) return now;
      if (clocks.byWall(proof.checkpoint) < now + 2 * sweepMs) return Infinity;
    }
    const lastAt = Math.max(this.#ledSince, notedAt, proof?.appliedAt ?? timing.heardAt);
    // A short lease that is renewed in time never gets that old, and so its renewals need no entries.
    if (notedAt >= lastAt) return lastAt + Math.min(ttlMs / 2, unrenewedMs);
    const gapMsMax = Math.min(ttlMs / 2, Math.max(unrenewedMs, ttlMs / 20));
    const isDated = proof !== undefined && clocks.byUptime(proof.checkpoint) < Infinity;
    if (isDated && this.#undatedIn !== this.#term) return lastAt + gapMsMax;
    // A leader that may not last long, as in a crash loop, still records half of its time.
    return lastAt + Math.min(gapMsMax, Math.max(sweepMs, lastAt - this.#ledSince));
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

  /** A leader that need ask nobody adds the first checkpoints: its process may end right after the write. */
  async #mark(): Promise<void> {
    const { group, clocks, times } = this.#parts;
    const term = this.#term;
    // Those of one turn share entries.
    await Promise.resolve();
    if (term !== none && group.isSoleVoter) {
      if (this.#caughtUpIn !== term) await this.#catchUp(term).catch(expected);
      if (!clocks.isFresh) await clocks.read().catch(expected);
    }
    this.#marking = undefined;
    const mayRecord =
      term !== none && term === group.ledTerm && term === this.#caughtUpIn && clocks.isFresh;
    const all = this.#unheld.splice(0);
    for (let from = 0; from < all.length; from += batchCount) {
      const ids = all.slice(from, from + batchCount);
      const timings = (mayRecord ? ids : [])
        .flatMap((id) => times.get(id) ?? [])
        .filter((one) => one.proof === undefined && one.proposedCount === 0);
      for (const timing of timings) this.#new.delete(timing);
      const marks = ids.map((id): Step => ({ kind: "unheld", id }));
      this.#propose([...this.#stepsFor(timings, term), ...marks]).catch(expected);
    }
  }

  /** The checkpoints of this moment, which have to be proposed at once. */
  #stepsFor(timings: readonly Timing[], term: Term): Step[] {
    const { group, clocks, times } = this.#parts;
    const now = group.clock.now();
    const stamp = clocks.stamp();
    return timings.flatMap((timing): Step[] => {
      const { key: id, serial, heardAt } = timing;
      if (times.get(id) !== timing) return [];
      const renewedAt = Math.min(provenAt(timing), Math.max(heardAt, this.#ledSince));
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

function isWorthIt({ isUnheld, ttlMs }: Timing): boolean {
  return isUnheld || ttlMs >= heldTtlMsMin;
}

function awaitsFirst(timing: Timing): boolean {
  const { proof, isUnheld, notedAt } = timing;
  return proof === undefined && (isUnheld || notedAt === -Infinity) && isWorthIt(timing);
}
