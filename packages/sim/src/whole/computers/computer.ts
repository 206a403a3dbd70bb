import { type NodeId, SeededRandom } from "@quorate/core";
import type { MemoryDisk, UnsyncedPart } from "@quorate/wal/testing";
import type { CrashKind, TrapKind, TrappedCall } from "../decisions/decision.ts";
import { electionMsOf } from "../plan/plan.ts";
import { type Timing, timingOf } from "../plan/timing.ts";
import { scatter } from "../ports/scatter.ts";
import { transferUsOf } from "../ports/send-queue.ts";
import { SkewedClock, trueRatePerMille, usualRateOf } from "../ports/skewed-clock.ts";
import {
  type CallFault,
  changingCalls,
  type DiskCall,
  type DiskDeps,
  isSlowCall,
} from "../ports/timed-disk.ts";
import { type Life, type Microseconds, usPerMs } from "../ports/timeline.ts";
import { type DiskErrors, faultAmid, leavesLogInDoubt } from "./disk-errors.ts";
import type { DiskTroubles } from "./disk-troubles.ts";
import type { Running } from "./process.ts";
import type { ComputerWorld } from "./world.ts";

/** What a new process runs on. */
export interface Boot {
  readonly life: Life;
  readonly clock: SkewedClock;
  readonly random: SeededRandom;
  readonly diskDeps: DiskDeps;
  readonly timing: Timing;
}

/** What one crash leaves behind. */
export interface Crash {
  /** Whether a disk call that was in progress has its effect. */
  readonly takesEffect: (call: DiskCall) => boolean;
  /** Whether the unsynced data that these numbers name is kept. */
  readonly survives: (...part: readonly number[]) => boolean;
  /** What the next process finds on a disk. */
  readonly leftOf: (memory: MemoryDisk) => MemoryDisk;
}

/** What faults act on: a clock, a disk, and one process at a time, whatever that runs. */
export abstract class Computer {
  readonly id: NodeId;
  readonly #world: ComputerWorld;
  #runCount = 0;
  #crashCount = 0;
  /** The timing of the latest process. */
  #timing: Timing | undefined;
  /** When the latest process has crashed, if it has. */
  #crashedAt: Microseconds | undefined;
  /** How many calls of the disk were made amid `diskErrors`. */
  #exposedCount = 0;
  /** A trap that springs once the current call has taken effect. */
  #pending: Trap | undefined;
  /** When the disk will have done the writes that it has been given. */
  #diskBusyUntil: Microseconds = 0;
  /** The rate of the disk, which does the writes of all files one after the other. */
  diskBytesPerSecond: number = Infinity;
  /** How much longer than usual each sync takes. */
  syncUs: Microseconds = 0;
  // Temporary conditions. Whatever set one also undoes it, unless it has been set again meanwhile.
  diskFactor = 1;
  /** The least that a write or a sync takes, as a share of the most. */
  diskShareMin = 0;
  diskStuckUntil: Microseconds = 0;
  diskFullUntil: Microseconds = 0;
  diskErrors: DiskErrors | undefined;
  wasFull = false;
  /** Only a computer whose warnings are judged by its disk has this. */
  diskTroubles: DiskTroubles | undefined;
  clockRatePerMille: number;
  pausedUntil: Microseconds = 0;
  readonly traps: Trap[] = [];

  constructor(id: NodeId, world: ComputerWorld) {
    this.id = id;
    this.#world = world;
    this.clockRatePerMille = usualRateOf(world.plan, id);
  }

  abstract get process(): Running | undefined;
  /** Starts a process, unless one is running. */
  abstract start(): void;
  /** Ends the process abruptly, and leaves on its disk what survives this kind of crash. */
  abstract crash(how: CrashKind, survivePerMille: number): void;
  /** Stops the process cleanly; calls `done` when nothing is left of it. */
  abstract close(done: () => void): void;
  /** Gives a full disk this much more free space, up to its real capacity. */
  abstract grow(bytes: number): void;
  /** Does the work of `setFull` on this kind of disk. */
  abstract limitFreeSpace(isFull: boolean, freeBytes: number): void;

  /**
   * Limits the free space on the disk to `freeBytes`, or removes the limit. That ends an earlier fault of
   * this kind, which would otherwise lift the new limit when its own time is over.
   */
  setFull(isFull: boolean, freeBytes = 0): void {
    this.diskFullUntil = 0;
    this.limitFreeSpace(isFull, freeBytes);
  }

  /** How many processes have started. */
  get runCount(): number {
    return this.#runCount;
  }

  /** Whether any process has ever run. */
  get hasRun(): boolean {
    return this.#runCount > 0;
  }

  /** Whether a process is running. It may still be starting. */
  get isUp(): boolean {
    return this.process !== undefined;
  }

  get life(): Life | undefined {
    return this.process?.life;
  }

  /** The clock of the current process. */
  get clock(): SkewedClock | undefined {
    return this.process?.clock;
  }

  /** How long the process is still blocked by synchronous work, which delays what it sends now. */
  get blockedUs(): Microseconds {
    return this.clock?.aheadUs ?? 0;
  }

  get isPaused(): boolean {
    return this.process?.life.isPaused ?? false;
  }

  pause(): void {
    if (this.life?.isPaused !== false) return;
    this.life.isPaused = true;
    this.process?.clock.onPause();
    this.diskTroubles?.onPause();
  }

  /** Stops the machine and its clock, except for the time of day. */
  suspend(): void {
    this.pause();
    this.process?.clock.suspend();
  }

  resume(): void {
    const { life, clock } = this.process ?? {};
    if (life?.isPaused !== true) return;
    clock?.resume();
    this.diskTroubles?.onResume();
    this.#world.timeline.resume(life);
  }

  /** Sets the rate of the clock; by default, its usual rate. */
  setClockRate(perMille: number = usualRateOf(this.#world.plan, this.id)): void {
    this.clockRatePerMille = perMille;
    this.process?.clock.setRate(perMille);
  }

  setWall(by: Microseconds): void {
    this.process?.clock.setWall(by);
  }

  jumpClock(by: Microseconds): void {
    this.process?.clock.jump(by);
  }

  /** Ends all temporary conditions, except for a pause and a full disk. */
  calm(): void {
    this.traps.length = 0;
    this.diskErrors = undefined;
    this.diskFactor = 1;
    this.diskStuckUntil = 0;
    if (this.clockRatePerMille !== trueRatePerMille) this.setClockRate(trueRatePerMille);
  }

  /** Makes what the next process runs on. */
  boot(): Boot {
    const { plan, timeline } = this.#world;
    const run = ++this.#runCount;
    const life: Life = { node: this.id, isAlive: true, isPaused: false };
    return {
      life,
      timing: this.#nextTiming(run),
      clock: new SkewedClock(timeline, life, plan.deferUs, this.clockRatePerMille),
      random: new SeededRandom(plan.seed, 1000 * this.id + run),
      diskDeps: {
        latency: (call, number, bytes) =>
          this.#latency(call, run, number) + this.#throttle(call, bytes),
        before: (call, name, isOfLog) => this.#beforeCall(call, name, isOfLog),
        after: (call) => this.#afterCall(call),
      },
    };
  }

  /** Decides what a crash leaves behind. */
  crashed(how: CrashKind, survivePerMille: number): Crash {
    const { plan, coverage, timeline } = this.#world;
    const keys = [plan.seed, this.id, ++this.#crashCount];
    this.#crashedAt = timeline.now;
    this.traps.length = 0;
    const survives = (...part: readonly number[]): boolean =>
      scatter(1000, ...keys, ...part) < survivePerMille;
    const isLeft = (part: UnsyncedPart): boolean => {
      const sector = part.kind === "sector" ? part.sector : part.kind === "size" ? -1 : -2;
      return survives(sector, part.name.codePointAt(part.name.length - 5) ?? 0);
    };
    let place = 0;
    return {
      takesEffect: (call) => {
        if (call !== "read") coverage.count("crash-with-disk-call-under-way");
        return scatter(2, ...keys, timeline.now, ++place) === 1;
      },
      survives,
      leftOf: (memory) => (how === "kill" ? memory.afterKill() : memory.afterPowerLoss(isLeft)),
    };
  }

  /** As the manual demands, a node gets other options only after it was down for its election timeout. */
  #nextTiming(run: number): Timing {
    const { plan, timeline } = this.#world;
    const downUs = timeline.now - (this.#crashedAt ?? timeline.now);
    this.#crashedAt = undefined;
    if (this.#timing === undefined || downUs >= electionMsOf(this.#timing) * usPerMs) {
      this.#timing = timingOf(plan, this.id, run);
    }
    return this.#timing;
  }

  #latency(call: DiskCall, run: number, number: number): Microseconds {
    const { plan, timeline } = this.#world;
    const most = isSlowCall(call) ? plan.diskUsMax : Math.ceil(plan.diskUsMax / 20);
    const least = isSlowCall(call) ? Math.floor(most * this.diskShareMin) : 0;
    const usual = 1 + least + scatter(most - least, plan.seed, 77, this.id, run, number);
    const latency = Math.max(usual * this.diskFactor, this.diskStuckUntil - timeline.now);
    if (latency > usual) this.diskTroubles?.onDelayed(timeline.now + latency);
    return latency;
  }

  /** Books a call on the disk, and returns the time that its rate and its slow syncs add. */
  #throttle(call: DiskCall, bytes: number): Microseconds {
    if (call !== "write") return isSlowCall(call) ? this.syncUs : 0;
    const { now } = this.#world.timeline;
    this.#diskBusyUntil =
      Math.max(now, this.#diskBusyUntil) + transferUsOf(bytes, this.diskBytesPerSecond);
    return this.#diskBusyUntil - now;
  }

  #beforeCall(call: DiskCall, name: string, isOfLog: boolean): CallFault | undefined {
    this.#world.diskCalled(this.id, call, name);
    const fault = this.#trapped(call) ?? this.#failed(call, isOfLog);
    const { process } = this;
    if (fault === undefined || process === undefined) return fault;
    process.diskFailed = true;
    this.diskTroubles?.onFailed();
    if (leavesLogInDoubt(call, isOfLog, fault)) process.isLogInDoubt = true;
    return fault;
  }

  #failed(call: DiskCall, isOfLog: boolean): CallFault | undefined {
    const { plan, timeline, coverage } = this.#world;
    const errors = this.diskErrors;
    if (errors === undefined || timeline.now >= errors.until) return undefined;
    const fault = faultAmid(errors, call, isOfLog, [plan.seed, 85, this.id, ++this.#exposedCount]);
    if (fault === undefined) return undefined;
    coverage.count(errors.isOfDescriptors ? "no-descriptor" : "disk-call-failed");
    return fault;
  }

  #trapped(call: DiskCall): "fail" | undefined {
    const trap = takeSprung(this.traps, call);
    if (trap === undefined) return undefined;
    if (trap.trap === "fail") return "fail";
    if (trap.trap.endsWith("before")) this.#spring(trap);
    else this.#pending = trap;
    return undefined;
  }

  #afterCall(_: DiskCall): void {
    const trap = this.#pending;
    this.#pending = undefined;
    if (trap !== undefined) this.#spring(trap);
  }

  #spring({ trap, downMs }: Trap): void {
    this.crash(trap.startsWith("kill") ? "kill" : "power", 500);
    this.#world.timeline.add(downMs * usPerMs, "world", () => this.start());
  }
}

/** A trap that waits for a disk call. */
interface Trap {
  readonly call: TrappedCall;
  skip: number;
  readonly trap: TrapKind;
  readonly downMs: number;
}

/** Removes the trap that `call` springs from `traps`, and returns it, if there is one. */
function takeSprung(traps: Trap[], call: DiskCall): Trap | undefined {
  if (traps.length === 0 || !changingCalls.has(call)) return undefined;
  const place = traps.findIndex((trap) => trap.call === "any" || trap.call === call);
  const trap = traps[place];
  if (trap === undefined) return undefined;
  if (trap.skip > 0) {
    trap.skip -= 1;
    return undefined;
  }
  traps.splice(place, 1);
  return trap;
}
