import { captureContext } from "@quorate/node";
import type { Clock, Context, Routine, SkippableTimer } from "@quorate/runtime";

/** The time that all processes of a group have, and the work that is due without any. */
export class Timeline {
  /** Milliseconds since the group was made. */
  now = 0;
  /** How far the time of day is ahead of that. */
  wallAheadMs = 0;
  /** Called when there is something new to do. */
  onEvent: () => void = () => {};
  #deferred: (() => void)[] = [];

  /** The time of day. */
  get wall(): number {
    return this.now + this.wallAheadMs;
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
    this.onEvent();
  }

  /** Runs what is deferred now, and returns whether there was any. */
  runDeferred(): boolean {
    const deferred = this.#deferred;
    if (deferred.length === 0) return false;
    this.#deferred = [];
    for (const callback of deferred) callback();
    return true;
  }
}

/** A timer that is set. */
export interface SetTimer {
  readonly at: number;
  readonly callback: () => void;
  routine: Routine | undefined;
}

/** The clock of one process, which can be paused. It has no real timers, so it keeps nothing alive. */
export class ProcessClock implements Clock {
  /** In the order in which they were set. */
  readonly timers: Set<SetTimer> = new Set();
  /** How far it has run on alone, after its process has ended. */
  aheadMs = 0;
  /** How late those timers are that would ask the group in vain. */
  askingLateMs = 0;
  readonly #timeline: Timeline;
  /** What waits for the end of a pause. */
  #held: (() => void)[] | undefined;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  get isPaused(): boolean {
    return this.#held !== undefined;
  }

  /** When its next timer fires. */
  get nextAt(): number {
    let next = Infinity;
    if (!this.isPaused) for (const timer of this.timers) next = Math.min(next, this.dueAt(timer));
    return next;
  }

  /** When `timer` fires. */
  dueAt({ at, routine }: SetTimer): number {
    return routine?.asks === true ? at + this.askingLateMs : at;
  }

  now(): number {
    return this.#timeline.now + this.aheadMs;
  }

  wall(): number {
    return this.now() + this.#timeline.wallAheadMs;
  }

  captureContext(): Context {
    return captureContext();
  }

  setTimer(delayMs: number, callback: () => void): SkippableTimer {
    const at = this.now() + Math.max(0, Math.ceil(delayMs));
    const timer: SetTimer = { at, callback, routine: undefined };
    this.timers.add(timer);
    this.#timeline.onEvent();
    return {
      cancel: () => void this.timers.delete(timer),
      setRoutine: (routine) => void (timer.routine = routine),
    };
  }

  defer(callback: () => void): void {
    this.#timeline.defer(() => this.reach(callback));
  }

  /** Lets something happen to the process: now, or after its pause. */
  reach(event: () => void): void {
    if (this.#held === undefined) event();
    else this.#held.push(event);
  }

  /** Fires the timers that are due, and returns whether there were any. */
  fire(): boolean {
    const now = this.now();
    if (this.nextAt > now) return false;
    const due = [...this.timers]
      .filter((one) => this.dueAt(one) <= now)
      .sort((a, b) => a.at - b.at);
    for (const timer of due) if (this.timers.delete(timer)) timer.callback();
    return true;
  }

  pause(): void {
    this.#held ??= [];
  }

  /** As in an event loop, timers come first, and then what has arrived meanwhile. */
  resume(): void {
    const held = this.#held;
    if (held === undefined) return;
    this.#held = undefined;
    this.fire();
    for (const event of held) event();
  }
}
