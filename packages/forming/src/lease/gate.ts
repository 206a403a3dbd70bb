import { assert, none, RaftError, type Term } from "@quorate/core";
import { type Clock, type InstanceLife, type Timer, WaitQueue } from "@quorate/runtime";
import { times } from "../rules/limits.ts";
import { mayAcknowledge, type Permit } from "../rules/permit.ts";
import { LeaseClock } from "./clock.ts";

/**
 * Fences a member whose group may have been replaced by another, so that two groups never both acknowledge
 * calls. The gate holds the member's *permit*: the leader's word that no other group can take over before a
 * deadline (see rules/permit.ts). Proposals, and reads that are not local, check `isOpen` before they begin,
 * and again before they are answered.
 *
 * An instance is a process, and has one gate for all members that it runs, one after another. When the permit
 * runs out, the gate also tells the instance to abort the signals of its locks and leaderships, and to start no
 * job (`InstanceLife.setHeldBack`).
 */
export class Gate {
  /** The calls that wait for the gate to open. */
  readonly waiting: WaitQueue = new WaitQueue();
  /** The clock of all times in permits. */
  readonly clock: LeaseClock;
  readonly #timers: Clock;
  readonly #life: InstanceLife;
  #permit: Permit = { kind: "free" };
  #node: { readonly term: Term } = { term: none };
  /** When the instance must give up its locks and leaderships unless it gets a new permit. `#timer` fires then. */
  #abortsAt = Infinity;
  #timer: Timer | undefined;
  /** Whether the instance is on its way to another group, in which its locks and leaderships mean nothing. */
  #isMoving = false;
  /** Whether the current member has ended. If its group was replaced, its permit goes on saying that. */
  #hasEnded = false;

  constructor(clock: Clock, life: InstanceLife) {
    this.clock = new LeaseClock(clock);
    this.#timers = clock;
    this.#life = life;
  }

  get permit(): Permit {
    return this.#permit;
  }

  /** Whether the member may acknowledge. This reads the clock each time, so a pause cannot hide anything. */
  get isOpen(): boolean {
    return this.#permit.kind === "free" || this.staysOpenFor(0);
  }

  /** Whether the group's lease in the backup target is known to hold. The gate can be open without that. */
  get hasLease(): boolean {
    return this.#permit.kind === "timed" && this.clock.now() < this.#permit.leaseUntil;
  }

  /** Whether another group is known to have taken the place of the member's. */
  get isReplaced(): boolean {
    return this.#permit.kind === "denied" && this.#permit.cause === "replaced";
  }

  /** Whether the member could go on acknowledging for `ms` milliseconds without a new permit. */
  staysOpenFor(ms: number): boolean {
    return mayAcknowledge(this.#permit, this.#node.term, this.clock.now() + ms);
  }

  /** Begins anew for the member that runs `node`. */
  attach(node: { readonly term: Term }, permit: Permit): void {
    this.#node = node;
    this.#hasEnded = false;
    this.#take(permit);
  }

  /** Replaces the permit, unless the member has ended or its group was replaced. */
  set(permit: Permit): void {
    if (this.#hasEnded) return;
    this.#hasEnded = permit.kind === "ended";
    if (!this.isReplaced) this.#take(permit);
  }

  /** Accepts permits again, since the member has wrongly taken its group for replaced. */
  reinstate(): void {
    if (this.isReplaced && !this.#hasEnded) this.#take({ kind: "denied", cause: "unread" });
  }

  /** Closes the gate for the current member, whose group the instance is about to give up. */
  onMoving(): void {
    this.#isMoving = true;
    this.set({ kind: "ended" });
    assert(!this.isOpen, "I29: a member that leaves for another group acknowledges nothing");
  }

  /** Call this when a member has caught up, and is about to serve. */
  onArrived(): void {
    this.#isMoving = false;
    this.#take(this.#permit);
  }

  /** Call this when the instance has closed its last replica. */
  stop(): void {
    this.#timer?.cancel();
  }

  #take(permit: Permit): void {
    assert(permit.kind !== "ended" || this.#hasEnded, "no permit follows the end of a member");
    // The data directories may have been rolled back. A waiting write must not get ahead of the entry that raises the
    // fencing tokens after the restore.
    if (isOutdated(permit) && !isOutdated(this.#permit)) this.waiting.fail(restoring());
    this.#permit = permit;
    const now = this.clock.now();
    // An election leaves members without a permit for a moment. Locks survive that gap, but never outlast the
    // earlier permit.
    const isBrief = !this.isReplaced && !isOutdated(permit);
    const graceUntil = isBrief ? Math.min(this.#abortsAt, now + times.confirmation) : now;
    const until = permit.kind === "timed" ? permit.until : now;
    this.#abortsAt = permit.kind === "free" ? Infinity : Math.max(until, graceUntil);
    const leftMs = this.#abortsAt - now;
    assert(leftMs <= 0 || !this.isReplaced, "I29: the locks of a replaced group end at once");
    assert(leftMs <= 0 || !isOutdated(permit), "I28: the locks of an outdated group end at once");
    this.#timer?.cancel();
    if (leftMs > 0 && leftMs < Infinity) {
      this.#timer = this.#timers.setTimer(leftMs, () => this.#life.setHeldBack(true));
    }
    this.#life.setHeldBack(leftMs <= 0 || this.#isMoving);
    if (this.isOpen) this.waiting.notify();
  }
}

/** Whether the permit is denied because the backup target has a later state of the group than its log. */
function isOutdated(permit: Permit): boolean {
  return permit.kind === "denied" && permit.cause === "outdated";
}

function restoring(): RaftError {
  const reason = "the group has found that its data directories are older than its backup target";
  return new RaftError("unavailable", `${reason}. Try again in a minute`);
}
