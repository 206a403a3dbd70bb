import { RaftError } from "@quorate/core";
import { Alerts } from "@quorate/runtime";
import { nextIteration, UnfakedClock } from "@quorate/node";
import type { Timeline } from "./clock.ts";
import type { Instances } from "./instances.ts";
import type { GroupSettings } from "./options.ts";
import type { TestProcess } from "./process.ts";

/** How far one call may move the time by itself. */
const callMsMax = 3_600_000;

/**
 * Numbers of iterations of the event loop: more than the group needs to deal with a fault, and more than it
 * ever needs while its time stands still.
 */
const faultIterationCountMax = 500;
const busyIterationCountMax = 10_000;

/** Code of the user's that takes none of the group's time, so that the clock waits for it. */
export interface Work {
  /** For people: `job "report"`. */
  readonly subject: string;
  readonly process: TestProcess;
  /** How many calls and sleeps the work waits for. While there are any, the clock may move. */
  waitCount: number;
}

/** A call of the user's that waits for the group, and moves the time if it has to. */
export interface Call {
  readonly process: TestProcess;
  /** If it waits for a lock: its timeout. A holder that lives gets as long, in real time, to release. */
  readonly lockTimeoutMs?: number | undefined;
  /** Called if it would wait for a paused process. */
  readonly onStuck?: (() => void) | undefined;
}

interface Goal {
  /** Undefined if it waits neither for time nor for work. */
  readonly at: number | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** When something began: in the group's time, and in real time. */
interface Since {
  readonly at: number;
  readonly realAt: number;
}

/**
 * Runs a group. What is due happens at once, with an iteration of the event loop after each step. Time moves
 * only when nothing is: towards the end of an `advance`, or else for a call that cannot end without it.
 */
export class Driver {
  readonly #timeline: Timeline;
  readonly #instances: Instances;
  readonly #settings: GroupSettings;
  readonly #real = new UnfakedClock();
  readonly #goals = new Set<Goal>();
  readonly #calls = new Map<Call, Since>();
  /** With how many real milliseconds the clock has waited for each. */
  readonly #works = new Map<Work, number>();
  readonly #slowWork = new Alerts();
  /** Called whenever the time has moved. */
  onMoved: () => void = () => {};
  /**
   * Since when, and for how many iterations of the event loop, there has always been something to do while time
   * was to pass.
   */
  #busy: { readonly realAt: number; iterationCount: number } | undefined;
  /** The real time at which a call or work last began or ended, as when a lock has changed hands. */
  #stirredAt = 0;
  #resume: (() => void) | undefined;

  constructor(timeline: Timeline, instances: Instances, settings: GroupSettings) {
    this.#timeline = timeline;
    this.#instances = instances;
    this.#settings = settings;
    timeline.onEvent = this.wake;
    // One loop for good, so that no work inherits the asynchronous context of whoever has woken it.
    void this.#run();
  }

  /** Resolves when `ms` have passed, and all is done that is due by then. */
  advance(ms: number): Promise<void> {
    return this.#reach(this.#timeline.now + ms);
  }

  /** Resolves when the group has done what is due now. The user's work may still run. */
  settle(): Promise<void> {
    return this.#reach(undefined);
  }

  /** Lets `call` move the time, until the returned function is called. */
  serve(call: Call): () => void {
    return this.#note(this.#calls, call, { at: this.#timeline.now, realAt: this.#real.now() });
  }

  /** Stops the time for `work`, until the returned function is called. */
  attend(work: Work): () => void {
    return this.#note(this.#works, work, 0);
  }

  /** Something has changed that it may have waited for. */
  readonly wake = (): void => this.#resume?.();

  #reach(at: number | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#goals.add({ at, resolve, reject });
      this.wake();
    });
  }

  #note<Item, Value>(all: Map<Item, Value>, item: Item, value: Value): () => void {
    const stir = (): void => {
      this.#stirredAt = this.#real.now();
      this.wake();
    };
    all.set(item, value);
    stir();
    return () => {
      all.delete(item);
      stir();
    };
  }

  async #run(): Promise<never> {
    for (;;) {
      await nextIteration();
      try {
        if (this.#instances.runDue()) this.#checkBusy();
        else {
          this.#busy = undefined;
          const restMs = this.#step();
          if (restMs > 0) await this.#rest(restMs);
        }
      } catch (error) {
        this.#fail(error);
      }
    }
  }

  /** Nothing is due. Returns for how many real milliseconds there is nothing to do, unless it is woken. */
  #step(): number {
    const { now } = this.#timeline;
    if (this.#resolve(undefined)) return 0;
    const times = [...this.#goals].map(({ at = now }) => at);
    const wanted = times.length > 0 ? { limit: Math.min(...times), restMs: 0 } : this.#want();
    const restMs = wanted.restMs > 0 ? wanted.restMs : this.#workLeftMs();
    if (restMs > 0) return restMs;
    if (!this.#resolve(now)) {
      this.#instances.move(wanted.limit);
      this.onMoved();
    }
    return 0;
  }

  /** Ends the goals that are `at`, and returns whether there were any. */
  #resolve(at: number | undefined): boolean {
    const reached = [...this.#goals].filter((goal) => goal.at === at);
    for (const goal of reached) {
      this.#goals.delete(goal);
      goal.resolve();
    }
    return reached.length > 0;
  }

  /** How far the calls may move the time, or how long they wait before that. */
  #want(): { readonly limit: number; readonly restMs: number } {
    const { majority } = this.#instances;
    const isHeld = majority.some(({ activities }) => activities?.workingSince !== undefined);
    let restMs = Infinity;
    for (const [{ process, lockTimeoutMs = 0, onStuck }, { at, realAt }] of this.#calls) {
      if (process.clock.isPaused) onStuck?.();
      const isBeyondHelp = process.hasEnded || at + callMsMax <= this.#timeline.now;
      if (process.clock.isPaused || isBeyondHelp) continue;
      const graceEnd = Math.min(
        realAt + lockTimeoutMs,
        this.#stirredAt + this.#settings.workWaitMs,
      );
      const isGraced = isHeld && majority.includes(process);
      restMs = Math.min(restMs, isGraced ? graceEnd - this.#real.now() : 0);
      if (restMs <= 0) return { limit: at + callMsMax, restMs: 0 };
    }
    return { limit: 0, restMs };
  }

  /** For how many more real milliseconds the clock waits for work. */
  #workLeftMs(): number {
    const { workWaitMs } = this.#settings;
    let leftMs = 0;
    for (const [work, waitedMs] of this.#works) {
      if (work.process.hasEnded) this.#works.delete(work);
      else if (!isOnItsOwn(work)) continue;
      else if (waitedMs >= workWaitMs) this.#giveUp(work);
      else leftMs = Math.max(leftMs, workWaitMs - waitedMs);
    }
    return leftMs;
  }

  /** Calls take no time, so a loop of them would stop the clock for good. Throws `deadline_exceeded`. */
  #checkBusy(): void {
    if (this.#goals.size === 0) return void (this.#busy = undefined);
    const busy = (this.#busy ??= { realAt: this.#real.now(), iterationCount: 0 });
    if (++busy.iterationCount % faultIterationCountMax === 0) this.#resolve(undefined);
    if (busy.iterationCount < busyIterationCountMax || this.#goals.size === 0) return;
    if (this.#real.now() - busy.realAt < this.#settings.workWaitMs) return;
    this.#busy = undefined;
    const message =
      "no time can pass, since calls of the group follow one another without a pause: await " +
      "group.sleep in a loop that does not end, and raise workWaitMs for one that does";
    throw new RaftError("deadline_exceeded", message);
  }

  #giveUp(work: Work): void {
    const { workWaitMs, warnsOfWork, warn } = this.#settings;
    this.#works.delete(work);
    if (!warnsOfWork || !this.#slowWork.note(work.subject)) return;
    const message =
      `${work.subject} still runs after ${workWaitMs} ms of real time, so the test clock now ` +
      "advances without waiting for it. If the function waits for a fake timer or is meant to keep " +
      "running, await group.sleep in it, or set workWaitMs to 0. If it is only slow, raise workWaitMs";
    warn(new RaftError("deadline_exceeded", message));
  }

  async #rest(ms: number): Promise<void> {
    const timer = ms === Infinity ? undefined : this.#real.setTimer(ms, this.wake);
    const awaited = ms < Infinity ? [...this.#works.keys()].filter(isOnItsOwn) : [];
    const realAt = this.#real.now();
    await new Promise<void>((resolve) => void (this.#resume = resolve));
    this.#resume = undefined;
    timer?.cancel();
    for (const work of awaited) {
      const waitedMs = this.#works.get(work);
      if (waitedMs !== undefined) this.#works.set(work, waitedMs + this.#real.now() - realAt);
    }
  }

  #fail(error: unknown): void {
    if (this.#goals.size === 0) this.#settings.warn(error);
    for (const goal of this.#goals) goal.reject(error);
    this.#goals.clear();
  }
}

function isOnItsOwn({ waitCount, process }: Work): boolean {
  return waitCount === 0 && !process.clock.isPaused;
}
