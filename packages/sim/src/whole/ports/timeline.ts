import type { NodeId } from "@quorate/core";
import { EventQueue } from "../../engine/event-queue.ts";
import type { Trace } from "../../engine/trace.ts";

/** Simulated time, in microseconds: always an integer, so that rounding is the same for every clock. */
export type Microseconds = number;

/** Microseconds per millisecond. */
export const usPerMs = 1000;

/** The kind of an event, for the hash of a run. */
export type EventKind =
  | "timer"
  | "defer"
  | "disk"
  | "frame"
  | "apply"
  | "link"
  | "step"
  | "call"
  | "world";

/** One run of a node: a process. Its events happen only while it is alive. */
export interface Life {
  readonly node: NodeId;
  isAlive: boolean;
  /** While the process is paused, its events have to wait. */
  isPaused: boolean;
}

interface TimelineEvent {
  readonly kind: EventKind;
  readonly life: Life | undefined;
  readonly act: () => void;
}

/** Not an event: it leaves no trace in the run. */
interface Choice {
  readonly kind: "choice";
  readonly choose: () => void;
}

/**
 * Orders things that are due at the same time. A run that makes its choices, and one that replays them from a
 * list, are the same only if the chosen events happen at the same point in both.
 */
const ranks = { choice: -2, step: -1, other: 0 } as const;

/**
 * Everything that is going to happen in a world, and when. Events happen one at a time, and each settles
 * before the next.
 */
export class Timeline {
  readonly #eventQueue = new EventQueue<TimelineEvent | Choice>();
  readonly #trace: Trace;
  #held: TimelineEvent[] = [];
  /** The changes of connections that each process has yet to be told, the oldest first. */
  readonly #untold = new WeakMap<Life, (() => void)[]>();
  #eventCount = 0;
  /** How many more rounds of promise jobs the current event gets. */
  #addedRoundCount = 0;

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  /** Simulated time since the start. */
  get now(): Microseconds {
    return this.#eventQueue.now;
  }

  /** How many events have happened. */
  get eventCount(): number {
    return this.#eventCount;
  }

  /** Makes `act` happen `delay` from now, unless `life` is over by then. */
  add(delay: Microseconds, kind: EventKind, act: () => void, life?: Life): void {
    this.#eventQueue.add(delay, { kind, life, act }, kind === "step" ? ranks.step : ranks.other);
  }

  /**
   * Lets `choose` look at the world `delay` from now, before anything else happens at that time, and add
   * steps. It must not change anything itself: a replay of these steps runs without it.
   */
  choose(delay: Microseconds, choose: () => void): void {
    this.#eventQueue.add(delay, { kind: "choice", choose }, ranks.choice);
  }

  /** Calls `act` on a process now, or when the process is resumed. */
  reach(life: Life, kind: EventKind, act: () => void): void {
    if (!life.isAlive) return;
    if (kind === "link") this.#tellInOrder(life, act);
    else if (life.isPaused) this.#held.push({ kind, life, act });
    else act();
  }

  /** Gives the current event `count` more rounds of promise jobs, in which no time passes. */
  prolong(count: number): void {
    this.#addedRoundCount += count;
  }

  /** Resumes a paused process: the events that waited happen next, in order. */
  resume(life: Life): void {
    life.isPaused = false;
    const held = this.#held;
    this.#held = [];
    for (const event of held) {
      if (event.life === life) this.#eventQueue.add(0, event);
      else this.#held.push(event);
    }
  }

  /**
   * Makes the next event happen, and waits for it to settle. If the event was deferred work, returns its
   * process. Everything else that happens to a process requests such work, so it is enough to look at the
   * process after that.
   */
  async advance(): Promise<Life | undefined> {
    let event = this.#eventQueue.take();
    for (; event.kind === "choice"; event = this.#eventQueue.take()) event.choose();
    const { life, kind, act } = event;
    if (life?.isAlive === false) return undefined;
    if (life?.isPaused === true) {
      this.#held.push(event);
      return undefined;
    }
    this.#eventCount += 1;
    this.#trace.mix(this.now);
    this.#trace.mix(eventKinds.indexOf(kind) + 16 * (life?.node ?? 0));
    act();
    await settle();
    for (; this.#addedRoundCount > 0; this.#addedRoundCount--) await done;
    return kind === "defer" ? life : undefined;
  }

  /** A process that was just resumed must not hear of a new connection before the end of the last one. */
  #tellInOrder(life: Life, tell: () => void): void {
    const untold = this.#untold.get(life) ?? [];
    if (!life.isPaused && untold.length === 0) return tell();
    untold.push(tell);
    this.#untold.set(life, untold);
    const act = (): void => untold.shift()?.();
    if (life.isPaused) this.#held.push({ kind: "link", life, act });
    else this.add(0, "link", act, life);
  }
}

const eventKinds: readonly EventKind[] = [
  "timer",
  "defer",
  "disk",
  "frame",
  "apply",
  "link",
  "step",
  "call",
  "world",
];

/**
 * How many rounds of promise jobs run after each event. A round runs all jobs that are waiting when it
 * starts. Anything that takes more rounds continues after the next event, as in a process that is a little
 * slow.
 */
const roundCount = 24;

const done: Promise<void> = Promise.resolve();

/**
 * Runs promise jobs for a fixed number of rounds, and nothing else: no timers, and no I/O of the host.
 *
 * This is deterministic on every platform. ECMAScript runs promise jobs in the order in which they were
 * enqueued, with nothing in between, so the program alone determines which jobs run in which round. Jobs of
 * other programs may run between those of a simulation, but they neither see nor change any part of it, and
 * the relative order of its own jobs stays the same.
 */
async function settle(): Promise<void> {
  for (let round = 0; round < roundCount; round++) await done;
}
