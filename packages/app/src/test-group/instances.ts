import { at } from "@quorate/core";
import { Alerts } from "@quorate/runtime";
import type { Warn } from "@quorate/node";
import { LoopbackHub } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { ProcessClock, type Timeline } from "./clock.ts";
import type { GroupSettings } from "./options.ts";
import type { ProcessPlan, TestProcess } from "./process.ts";
import { skip } from "./skip.ts";

/**
 * How long a group takes to notice a change, in milliseconds. By then, a leader without a majority
 * has stepped down, and a silent leader is missed.
 */
const unrestMs = 2500;
/** How long a process that has ended may go on with its timers, to finish closing. */
const windUpMs = 60_000;

/** What outlasts a process. */
interface Place {
  disk: MemoryDisk;
  runCount: number;
  isCutOff: boolean;
}

/** The processes of a group, the network between them, and what happens to both as time passes. */
export class Instances<Process extends TestProcess = TestProcess> {
  /** Hears when the process of an instance has ended. */
  onEnded: (process: TestProcess) => void = () => {};
  /** For what belongs to no process. */
  readonly ownClock: ProcessClock;
  readonly #timeline: Timeline;
  readonly #seed: number;
  readonly #warn: (instance: number) => Warn;
  readonly #hub: LoopbackHub;
  readonly #places: readonly Place[];
  /** The latest of each instance. */
  readonly #processes: Process[] = [];
  readonly #windingUp = new Set<ProcessClock>();
  readonly #lastingWarnings = new Alerts();
  /** When a process last began, ended, or had a fault or the end of one. */
  #disturbedAt = 0;
  /** Whether nothing would change if all ticks and heartbeats were left out. */
  #isCalm = false;

  constructor(timeline: Timeline, settings: GroupSettings, warn: (instance: number) => Warn) {
    this.#timeline = timeline;
    this.#seed = settings.seed;
    this.#warn = warn;
    this.ownClock = new ProcessClock(timeline);
    this.#hub = new LoopbackHub(this.ownClock);
    this.#places = Array.from({ length: settings.instanceCount }, () => ({
      disk: new MemoryDisk(),
      runCount: 0,
      isCutOff: false,
    }));
  }

  /**
   * The running processes that can reach each other, if they are a majority. Otherwise the list is
   * empty.
   */
  get majority(): readonly TestProcess[] {
    const count = this.#places.length;
    const joined = this.#running.filter(
      ({ instance }) => count === 1 || !at(this.#places, instance).isCutOff,
    );
    return joined.length > count / 2 ? joined : [];
  }

  processOf(instance: number): Process {
    return at(this.#processes, instance);
  }

  /** Starts a process on the disk of `instance`. Its predecessor must have ended. */
  async start(instance: number, newProcess: (plan: ProcessPlan) => Process): Promise<void> {
    const place = at(this.#places, instance);
    const process: Process = newProcess({
      instance,
      run: place.runCount++,
      voters: this.#places.map((_, other) => other + 1),
      seed: this.#seed,
      clock: new ProcessClock(this.#timeline),
      disk: place.disk,
      network: this.#hub.network(instance + 1),
      warn: (error, job) => {
        // Retries that become rarer would make a lasting trouble look new each time.
        const key = JSON.stringify([instance, job, String(error)]);
        if (process.clock.askingLateMs > 0 && !this.#lastingWarnings.note(key)) return;
        this.#warn(instance)(error, job);
      },
      onEnded: () => {
        this.#windingUp.add(process.clock);
        this.#disturb();
        this.onEnded(process);
      },
    });
    await process.open();
    this.#processes[instance] = process;
    this.#disturb();
  }

  crash(instance: number): void {
    const place = at(this.#places, instance);
    place.disk = place.disk.afterKill();
    this.#hub.kill(instance + 1);
    this.processOf(instance).crash();
  }

  setPaused(instance: number, isPaused: boolean): void {
    const { clock, hasEnded } = this.processOf(instance);
    if (isPaused && !hasEnded) clock.pause();
    else clock.resume();
    this.#disturb();
  }

  setCutOff(instance: number, isCutOff: boolean): void {
    at(this.#places, instance).isCutOff = isCutOff;
    for (const [other, place] of this.#places.entries()) {
      if (other === instance) continue;
      if (isCutOff || place.isCutOff) this.#hub.cut(instance + 1, other + 1);
      else this.#hub.join(instance + 1, other + 1);
    }
    this.#disturb();
  }

  /** Does some of what is due without any time passing, and returns whether there was any. */
  runDue(): boolean {
    if (this.#timeline.runDeferred()) return true;
    let hasFired = false;
    for (const clock of this.#clocks) hasFired = clock.fire() || hasFired;
    return hasFired || this.#windUp();
  }

  /** Moves the time to the next moment at which something happens, but not beyond `limit`. */
  move(limit: number): void {
    const [timeline, running, { majority }] = [this.#timeline, this.#running, this];
    const quietMs = timeline.now - this.#disturbedAt;
    this.#isCalm ||= quietMs >= unrestMs && agree(majority);
    for (const process of running) {
      // Each attempt would fail as the last did. They become rarer, but still come, with their warnings.
      const isInVain = this.#isCalm && !majority.includes(process);
      process.clock.askingLateMs = isInVain ? Math.floor(quietMs / 4) : 0;
    }
    const next = Math.min(limit, ...this.#clocks.map(({ nextAt }) => nextAt));
    const end = Math.min(limit, this.ownClock.nextAt);
    if (!this.#isCalm || !skip({ timeline, running, majority }, next, end)) timeline.now = next;
  }

  get #running(): TestProcess[] {
    return this.#processes.filter(({ hasEnded, clock }) => !hasEnded && !clock.isPaused);
  }

  get #clocks(): ProcessClock[] {
    return [this.ownClock, ...this.#running.map(({ clock }) => clock)];
  }

  #disturb(): void {
    this.#disturbedAt = this.#timeline.now;
    this.#isCalm = false;
    this.#lastingWarnings.clearAll();
    for (const { clock } of this.#processes) clock.askingLateMs = 0;
  }

  /** A process that has ended finishes closing on its own time, so that this takes none of the group's. */
  #windUp(): boolean {
    for (const clock of this.#windingUp) {
      clock.aheadMs = Math.max(clock.aheadMs, clock.nextAt - this.#timeline.now);
      if (clock.aheadMs <= windUpMs) return clock.fire();
      clock.aheadMs = windUpMs;
      this.#windingUp.delete(clock);
    }
    return false;
  }
}

/** Whether one of them leads, and all have applied its whole log. */
function agree(processes: readonly TestProcess[]): boolean {
  const all = processes.map(({ replica }) => replica.status());
  const leader = all.find((status) => status.role === "leader");
  return all.every(
    (one) =>
      leader !== undefined && one.leader === leader.id && one.appliedIndex === leader.last.index,
  );
}
