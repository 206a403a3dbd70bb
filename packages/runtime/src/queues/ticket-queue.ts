import { assert, RaftError } from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import { Refusals } from "../time/refusals.ts";
import type { Scope } from "../time/scope.ts";
import { WaitQueue } from "../time/wait-queue.ts";

/** How many calls may wait in one queue, which bounds its memory. Further ones are refused as `busy`. */
const heldCountMax = 65_536;

/**
 * A ticket queue: it makes calls go on in the order of their arrival, although each may first have to wait for
 * something of its own, such as a leader or a session. Each call draws a ticket, its *place*, and it is that
 * call's *turn* when no earlier place is held.
 *
 * Unlike in a ticket lock, a place blocks later calls only while it is *held*. A call that cannot go on holds its
 * place until it can, and a call that need not wait only draws a number. A call that comes back for another
 * attempt holds its old place again, and so goes before the later calls that still wait.
 */
export class TicketQueue {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #what: string;
  #lastPlace = 0;
  /** The places that are held, in ascending order. */
  readonly #held: number[] = [];
  /** The calls that wait for their turn, by their places. */
  #waiters: Map<number, WaitQueue> | undefined;
  #refusals: Refusals | undefined;
  #end: RaftError | undefined;

  /** `what` is what the first call waits for, in words that complete "waited 5000 ms for …". */
  constructor(clock: Pick<Clock, "setTimer">, what: string) {
    this.#clock = clock;
    this.#what = what;
  }

  /** Whether a new call could go on at once. */
  get isOpen(): boolean {
    return this.#held.length === 0;
  }

  get lastPlace(): number {
    return this.#lastPlace;
  }

  /** Returns a place behind all others. It needs no release unless it is held. */
  enter(): number {
    return ++this.#lastPlace;
  }

  /** Whether an earlier place than this one is held. */
  isBehind(place: number): boolean {
    return this.#held.length > 0 && (this.#held[0] ?? place) < place;
  }

  /** Makes later calls wait until `place` is released. */
  hold(place: number): void {
    assert(place <= this.#lastPlace, "only a place that was drawn is held");
    const before = this.#held.findLastIndex((other) => other <= place);
    if (this.#held[before] !== place) this.#held.splice(before + 1, 0, place);
  }

  /** Holds `place`, and waits until no earlier one is held. Rejects as `Scope.until` does. */
  async turn(place: number, scope: Scope): Promise<void> {
    if (this.#held.length > heldCountMax && this.isBehind(place)) return this.#refuse();
    this.hold(place);
    if (!this.isBehind(place)) return;
    if (this.#end !== undefined) throw this.#end;
    const waiters = this.#waiters?.get(place) ?? new WaitQueue();
    (this.#waiters ??= new Map()).set(place, waiters);
    await scope.until(this.#what, waiters, () => true);
  }

  /** Lets later calls go on, and ends any wait for the turn of `place`. */
  release(place: number): void {
    if (this.isOpen) return;
    const offset = this.#held.indexOf(place);
    if (offset < 0) return;
    this.#held.splice(offset, 1);
    if (this.#held.length === 0) this.#refusals?.flush();
    this.#waiters?.get(place)?.notify();
    this.#waiters?.delete(place);
    if (offset === 0) this.#waiters?.get(this.#held[0] ?? 0)?.notify();
  }

  /**
   * Calls `start` in the turn of a new call, and settles as its promise does. `prepare` runs first, and is
   * given the function that waits for the turn, in case some of its work must not begin earlier.
   */
  async run<T>(
    scope: Scope,
    prepare: (turn: () => Promise<void>) => Promise<unknown> | undefined,
    start: () => Promise<T>,
  ): Promise<T> {
    if (this.#held.length >= heldCountMax) return this.#refuse();
    const place = this.enter();
    const turn = (): Promise<void> => this.turn(place, scope);
    this.hold(place);
    let started: Promise<T>;
    try {
      await prepare(turn);
      if (this.isBehind(place)) await turn();
      started = start();
    } finally {
      this.release(place);
    }
    return started;
  }

  /** Rejects every wait for a turn with `error`. */
  fail(error: unknown): void {
    for (const waiters of this.#waiters?.values() ?? []) waiters.fail(error);
  }

  /** Like `fail`, and also rejects every later call that would have to wait. */
  stop(error: RaftError): void {
    this.#end = error;
    this.fail(error);
  }

  #refuse(): Promise<never> {
    const reason = `${heldCountMax} calls wait for ${this.#what}`;
    return (this.#refusals ??= new Refusals(
      this.#clock,
      () => new RaftError("busy", reason),
    )).next();
  }
}
