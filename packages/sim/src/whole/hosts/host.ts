import { isError, type NodeId, RaftError, SeededRandom } from "@quorate/core";
import { openReplica, type Replica } from "@quorate/runtime";
import { type DiskFault, MemoryDisk, type UnsyncedPart } from "@quorate/wal/testing";
import { Violation } from "../../checking/checker.ts";
import type { CrashKind } from "../decisions/decision.ts";
import { DurableStore } from "./durable-store.ts";
import type { HostWorld } from "./world.ts";
import type { Process } from "./process.ts";
import { type Rot, turnBits } from "../ports/rot.ts";
import { RotCase } from "./rot-case.ts";
import { scatter } from "../ports/scatter.ts";
import { SkewedClock, usualRateOf } from "../ports/skewed-clock.ts";
import { type DiskCall, isSlowCall, TimedDisk } from "../ports/timed-disk.ts";
import { type Life, type Microseconds, usPerMs } from "../ports/timeline.ts";
import { takeSprung, type Trap } from "./trap.ts";
import { replicaOptionsOf } from "../plan/options.ts";
import { capacityOf, electionMsOf } from "../plan/plan.ts";

/** What is wrong with a disk: damage, the mark of a replica that diverged, or the log of another group. */
export type Damage = "none" | "rotten" | "wiped" | "marked" | "apart";

/** One node: a permanent disk, and the processes that use it one after the other. */
export class Host<Query, Answer> {
  readonly id: NodeId;
  readonly #world: HostWorld<Query, Answer>;
  #memory: MemoryDisk;
  #process: Process<Query, Answer> | undefined;
  #runCount = 0;
  #crashCount = 0;
  /** A trap that springs once the current call has taken effect. */
  #pending: Trap | undefined;
  /** What its state machine stores, if it is a durable one. */
  durable: DurableStore = new DurableStore();
  damage: Damage = "none";
  /** The history of the damaged disk, while it is rotten. */
  rotCase: RotCase | undefined;
  /** The disk was rightly refused: the node stays down. */
  isRefused = false;
  /** The group removed the node, and it stopped: it stays down. */
  isRemoved = false;
  /** Its replica diverged, and was closed in good order, so its disk must be refused from now on. */
  #mustBeRefused = false;
  // Temporary conditions. Whatever set one also undoes it, unless it has been set again meanwhile.
  diskFactor = 1;
  diskStuckUntil: Microseconds = 0;
  diskFullUntil: Microseconds = 0;
  wasFull = false;
  clockRatePerMille: number;
  pausedUntil: Microseconds = 0;
  readonly traps: Trap[] = [];

  constructor(id: NodeId, world: HostWorld<Query, Answer>) {
    this.id = id;
    this.#world = world;
    this.clockRatePerMille = usualRateOf(world.plan, id);
    this.#memory = this.#newDisk();
    this.wasFull = world.plan.diskBytes > 0;
  }

  /** Whether the node has started again without the log that it had. */
  get hasLostLog(): boolean {
    return this.damage === "wiped" || this.damage === "apart";
  }

  /** The disk, as seen by the current process or the last one. */
  get memory(): MemoryDisk {
    return this.#memory;
  }

  /** Whether any process has ever run. */
  get hasRun(): boolean {
    return this.#runCount > 0;
  }

  /** Whether a process is running. It may still be starting. */
  get isUp(): boolean {
    return this.#process !== undefined;
  }

  /** Whether a process is running, but still starting or already closing. */
  get isInTransit(): boolean {
    return this.isUp && (this.replica === undefined || this.#process?.isClosing === true);
  }

  get life(): Life | undefined {
    return this.#process?.life;
  }

  /** The clock of the current process. */
  get clock(): SkewedClock | undefined {
    return this.#process?.clock;
  }

  /** The replica, once it has started. */
  get replica(): Replica<Query, Answer> | undefined {
    return this.#process?.replica;
  }

  get isPaused(): boolean {
    return this.#process?.life.isPaused ?? false;
  }

  /** Starts a process, unless one is running. */
  start(): void {
    if (this.isUp || this.isRefused || this.isRemoved) return;
    if (this.rotCase !== undefined) this.rotCase.isRefused = false;
    const { plan, timeline, network, coverage } = this.#world;
    const { id } = this;
    const run = ++this.#runCount;
    const life: Life = { node: id, isAlive: true, isPaused: false };
    const clock = new SkewedClock(timeline, life, plan.deferUs, this.clockRatePerMille);
    const disk = new TimedDisk(this.#memory, timeline, life, {
      latency: (call, number) => this.#latency(call, run, number),
      before: (call, name) => this.#beforeCall(call, name),
      after: (call) => this.#afterCall(call),
    });
    const process: Process<Query, Answer> = {
      life,
      clock,
      disk,
      diskFailed: false,
      replica: undefined,
    };
    this.#process = process;
    coverage.count(this.#memory.bytes === 0 ? "start-on-empty-disk" : "start-on-log");
    openReplica<Query, Answer>({
      ...replicaOptionsOf(plan, id, this.damage === "apart" ? [id] : this.#world.founders),
      ...this.#world.newProgram(life, clock),
      disk,
      network: network.network(life),
      clock,
      random: new SeededRandom(plan.seed, 1000 * id + run),
      onMended: ({ lent }) => this.rotCase?.repaired(lent !== undefined),
    }).then(
      (replica) => this.#opened(process, replica),
      (error: unknown) => this.#failedToOpen(process, error),
    );
  }

  /** Ends the process abruptly, and leaves on its disk what survives this kind of crash. */
  crash(how: CrashKind, survivePerMille: number): void {
    const process = this.#process;
    if (process === undefined) return;
    const { plan, coverage, timeline } = this.#world;
    const crash = ++this.#crashCount;
    if (process.replica === undefined) coverage.count("crash-while-starting");
    this.#end(process, how === "kill" ? plan.connectMs : plan.deadConnectionMs);
    let place = 0;
    process.disk.finish((call) => {
      if (call !== "read") coverage.count("crash-with-disk-call-under-way");
      return scatter(2, plan.seed, this.id, crash, timeline.now, ++place) === 1;
    });
    this.traps.length = 0;
    this.durable.crash(how, scatter(1000, plan.seed, this.id, crash, 80) < survivePerMille);
    if (how === "kill") {
      this.#memory = this.#memory.afterKill();
      return;
    }
    const survives = (part: UnsyncedPart): boolean => {
      const sector = part.kind === "sector" ? part.sector : part.kind === "size" ? -1 : -2;
      const code = part.name.codePointAt(part.name.length - 5) ?? 0;
      return scatter(1000, plan.seed, this.id, crash, sector, code) < survivePerMille;
    };
    this.#memory = this.#memory.afterPowerLoss(survives);
  }

  /** Stops the process cleanly; calls `done` when nothing is left of it. */
  close(done: () => void): void {
    const process = this.#process;
    if (process?.replica === undefined) return;
    process.isClosing = true;
    const closed = (): void => {
      if (this.#process !== process) return;
      const { clock, disk } = process;
      const { pinCount } = this.durable;
      if (clock.timerCount + disk.callCount + disk.openCount + pinCount > 0) {
        const left =
          `${clock.timerCount} timers, ${disk.callCount} disk calls, ${disk.openCount} open files and ` +
          `${pinCount} pinned states`;
        this.#world.broken(new Violation("contract", `node ${this.id} closed, and left ${left}`));
      }
      this.#end(process, this.#world.plan.connectMs);
      this.#memory = this.#memory.afterKill();
      done();
    };
    process.replica.close().then(closed, (error: unknown) => {
      this.#world.broken(
        new Violation("contract", `close of node ${this.id} rejects: ${String(error)}`),
      );
    });
  }

  /** Damages some durable data; false if there is no such data. Only while the node is down. */
  async rot(rot: Rot): Promise<boolean> {
    if (this.damage === "wiped" || this.damage === "marked" || this.isRemoved) return false;
    if (!(await turnBits(this.#memory, rot))) return false;
    this.damage = "rotten";
    this.rotCase ??= new RotCase();
    return true;
  }

  /** Erases the disk, possibly to begin another group. Only while the node is down. */
  wipe(damage: "wiped" | "apart" = "wiped"): void {
    this.#memory = this.#newDisk();
    this.durable = new DurableStore();
    this.damage = damage;
  }

  pause(): void {
    if (this.life !== undefined) this.life.isPaused = true;
  }

  /** Stops the machine and its clock, except for the time of day. */
  suspend(): void {
    this.pause();
    this.#process?.clock.suspend();
  }

  resume(): void {
    const { life, clock } = this.#process ?? {};
    if (life?.isPaused !== true) return;
    clock?.resume();
    this.#world.timeline.resume(life);
  }

  /** Limits the free space on the disk to `roomBytes`, or removes the limit. */
  setFull(isFull: boolean, roomBytes = 0): void {
    this.wasFull ||= isFull;
    const usable = isFull ? this.#memory.bytes + roomBytes : this.#capacityBytes;
    this.#memory.capacityBytes = Math.min(usable, this.#capacityBytes);
  }

  /** Gives a full disk this much more room, up to its real capacity. */
  grow(bytes: number): void {
    const { capacityBytes } = this.#memory;
    this.#memory.capacityBytes = Math.min(capacityBytes + bytes, this.#capacityBytes);
  }

  /** Sets the rate of the clock; by default, its usual rate. */
  setClockRate(perMille: number = usualRateOf(this.#world.plan, this.id)): void {
    this.clockRatePerMille = perMille;
    this.#process?.clock.setRate(perMille);
  }

  setWall(by: Microseconds): void {
    this.#process?.clock.setWall(by);
  }

  jumpClock(by: Microseconds): void {
    this.#process?.clock.jump(by);
  }

  #newDisk(): MemoryDisk {
    const kind = { copiesOnWrite: this.#world.plan.copiesOnWrite === 1, delaysRemovals: true };
    return new MemoryDisk({ capacityBytes: this.#capacityBytes, ...kind });
  }

  /** The capacity of the disk, without faults. */
  get #capacityBytes(): number {
    return capacityOf(this.#world.plan, this.#world.isHealed);
  }

  #end(process: Process<Query, Answer>, noticeMs: number): void {
    process.life.isAlive = false;
    this.#process = undefined;
    this.#world.network.end(this.id, noticeMs * usPerMs);
    this.#world.ended(this.id);
  }

  #opened(process: Process<Query, Answer>, replica: Replica<Query, Answer>): void {
    if (!process.life.isAlive) return;
    process.replica = replica;
    if (this.#mustBeRefused) {
      const what = `node ${this.id} starts again, with a state that differs from the group's`;
      this.#world.broken(new Violation("contract", what));
    }
    // The process ended before its mark was durable.
    if (this.damage === "marked") this.damage = "none";
    replica.subscribe((event) => {
      if (!process.life.isAlive) return;
      if (event.kind === "failed") this.#failed(process, event.error);
      if (event.kind === "removed") this.#removed();
      this.#world.replicaEvent(this.id, event);
    });
    this.#world.started(this.id, replica.status());
    if (this.rotCase === undefined) return;
    // The disk was read completely, and is now as good as any other.
    this.#world.coverage.count(this.rotCase.outcome);
    this.rotCase = undefined;
    this.damage = "none";
  }

  #failedToOpen(process: Process<Query, Answer>, error: unknown): void {
    if (!process.life.isAlive) return;
    const { coverage } = this.#world;
    const code = error instanceof RaftError ? error.code : "";
    coverage.count("start-failed");
    if (isError(error)) this.#world.refused(this.id, error);
    if (this.rotCase !== undefined && code === "corrupt") {
      this.rotCase.refused();
      this.#end(process, 0);
      // A supervisor would do this, too: by then, a node that can help may be back.
      this.#world.later(electionMsOf(this.#world.plan), () => this.start());
      return;
    }
    if (this.damage === "marked" && code === "diverged") {
      coverage.count("diverged-refused");
      this.isRefused = true;
      this.#end(process, 0);
      return;
    }
    const isExcused =
      (code === "storage_failed" && process.diskFailed) || (code === "disk_full" && this.wasFull);
    if (!isExcused) {
      this.#world.broken(
        new Violation("contract", `node ${this.id} does not start: ${String(error)}`),
      );
      return;
    }
    this.#startAnew(process);
  }

  #failed(process: Process<Query, Answer>, error: Error): void {
    const code = error instanceof RaftError ? error.code : "";
    if (code === "log_lost" && this.damage === "wiped") {
      this.#startAnew(process);
      return;
    }
    const hasDiverged = code === "diverged" && this.#world.mayDiffer(this.id);
    if (!hasDiverged && !(code === "storage_failed" && process.diskFailed)) {
      this.#world.broken(new Violation("contract", `node ${this.id} fails: ${error.message}`));
      return;
    }
    if (hasDiverged) this.damage = "marked";
    this.#world.coverage.count(hasDiverged ? "diverged-stopped" : "disk-error-stopped-replica");
    this.#startAnew(process);
  }

  /** The process should end by itself, and leave nothing behind. */
  #removed(): void {
    this.isRemoved = true;
    this.close(() => this.#world.coverage.count("removed-and-stopped"));
  }

  /**
   * Acts as a supervisor: ends the rest of the process a little later, and starts another one. Some close a
   * replica that has failed, as they should; others kill the process, whatever it still has to write.
   */
  #startAnew(process: Process<Query, Answer>): void {
    const { timeline, plan } = this.#world;
    const delay = plan.tickMs * usPerMs;
    const again = (): void => timeline.add(delay, "world", () => this.start());
    timeline.add(delay, "world", () => {
      if (this.#process !== process) return;
      if (
        process.replica !== undefined &&
        scatter(2, plan.seed, 82, this.id, this.#runCount) === 0
      ) {
        this.close(() => {
          this.#mustBeRefused = this.damage === "marked" && !process.diskFailed;
          again();
        });
        return;
      }
      this.crash("kill", 0);
      again();
    });
  }

  #latency(call: DiskCall, run: number, number: number): Microseconds {
    const { plan, timeline } = this.#world;
    const most = isSlowCall(call) ? plan.diskUsMax : Math.ceil(plan.diskUsMax / 20);
    const usual = 1 + scatter(most, plan.seed, 77, this.id, run, number);
    return Math.max(usual * this.diskFactor, this.diskStuckUntil - timeline.now);
  }

  #beforeCall(call: DiskCall, name: string): DiskFault | undefined {
    this.#world.diskCalled(this.id, call, name);
    const trap = takeSprung(this.traps, call);
    if (trap === undefined) return undefined;
    if (trap.trap === "fail") {
      if (this.#process !== undefined) this.#process.diskFailed = true;
      return "fail";
    }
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
