import { RaftError } from "@quorate/core";
import { nextTurn, UnfakedClock } from "@quorate/node";
import type { Timeline } from "./clock.ts";
import type { Instances } from "./instances.ts";
import type { GroupSettings } from "./options.ts";
import type { TestProcess } from "./process.ts";

/** How far one call may move the time by itself. */
const callMsMax = 3_600_000;

/** More turns than the group itself ever takes at one moment. */
const busyTurnCountMax = 20_000;

/** Code of the user's that takes none of the group's time, so that the clock waits for it. */
export interface Work {
  /** For people: `job "report"`. */
  readonly subject: string;
  readonly process: TestProcess;
  /** For how many calls and sleeps it waits. Then it is the clock's turn. */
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
  readonly at: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** When something began: in the group's time, and in real time. */
interface Since {
  readonly at: number;
  readonly realAt: number;
}

/**
 * Runs a group. What is due happens at once, with a turn of the event loop after each step. Time moves only
 * when nothing is: towards the end of an `advance`, or else for a call that cannot end without it.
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
  readonly #warnedOf = new Set<string>();
  /** Called whenever the time has moved. */
  onMoved: () => void = () => {};
  /** Since when, and for how many turns, there has always been something to do while time was to pass. */
  #busy: { readonly realAt: number; turnCount: number } | undefined;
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
    return new Promise((resolve, reject) => {
      this.#goals.add({ at: this.#timeline.now + ms, resolve, reject });
      this.wake();
    });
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

  #note<Item, Value>(all: Map<Item, Value>, item: Item, value: Value): () => void {
    all.set(item, value);
    this.wake();
    return () => {
      all.delete(item);
      this.wake();
    };
  }

  async #run(): Promise<never> {
    for (;;) {
      await nextTurn();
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
    const goals = [...this.#goals];
    const wanted =
      goals.length > 0
        ? { limit: Math.min(...goals.map(({ at }) => at)), restMs: 0 }
        : this.#want();
    const restMs = wanted.restMs > 0 ? wanted.restMs : this.#patienceMs();
    if (restMs > 0) return restMs;
    if (wanted.limit > now) {
      this.#instances.move(wanted.limit);
      this.onMoved();
    }
    for (const goal of goals) if (goal.at <= now && this.#goals.delete(goal)) goal.resolve();
    return 0;
  }

  /** How far the calls may move the time, or how long they wait before that. */
  #want(): { readonly limit: number; readonly restMs: number } {
    const { majority } = this.#instances;
    const isHeld = majority.some(({ activities }) => activities.workingSince !== undefined);
    let restMs = Infinity;
    for (const [{ process, lockTimeoutMs = 0, onStuck }, { at, realAt }] of this.#calls) {
      if (process.clock.isPaused) onStuck?.();
      const isBeyondHelp = process.hasEnded || at + callMsMax <= this.#timeline.now;
      if (process.clock.isPaused || isBeyondHelp) continue;
      const graceMs =
        isHeld && majority.includes(process)
          ? Math.min(lockTimeoutMs, this.#settings.workWaitMs)
          : 0;
      restMs = Math.min(restMs, realAt + graceMs - this.#real.now());
      if (restMs <= 0) return { limit: at + callMsMax, restMs: 0 };
    }
    return { limit: 0, restMs };
  }

  /** For how many more real milliseconds the clock waits for work. */
  #patienceMs(): number {
    const { workWaitMs } = this.#settings;
    let patienceMs = 0;
    for (const [work, waitedMs] of this.#works) {
      if (work.process.hasEnded) this.#works.delete(work);
      else if (!isOnItsOwn(work)) continue;
      else if (waitedMs >= workWaitMs) this.#giveUp(work);
      else patienceMs = Math.max(patienceMs, workWaitMs - waitedMs);
    }
    return patienceMs;
  }

  /** Calls take no time, so a loop of them would stop the clock for good. Throws `deadline_exceeded`. */
  #checkBusy(): void {
    if (this.#goals.size === 0) return void (this.#busy = undefined);
    const busy = (this.#busy ??= { realAt: this.#real.now(), turnCount: 0 });
    if (++busy.turnCount < busyTurnCountMax) return;
    if (this.#real.now() - busy.realAt < this.#settings.workWaitMs) return;
    const message =
      "no time can pass, since calls of the stores follow one another without a pause: await " +
      "group.sleep in a loop that does not end, and raise workWaitMs for one that does";
    throw new RaftError("deadline_exceeded", message);
  }

  #giveUp(work: Work): void {
    const { workWaitMs, warnsOfWork, warn } = this.#settings;
    this.#works.delete(work);
    if (!warnsOfWork || this.#warnedOf.has(work.subject)) return;
    this.#warnedOf.add(work.subject);
    const message =
      `${work.subject} still runs after ${workWaitMs} ms of real time, so the group's time goes on ` +
      "beside it. For work that is meant to last, await group.sleep in it, or set workWaitMs to 0; " +
      "for slow work, raise workWaitMs";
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
