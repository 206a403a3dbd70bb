import { isError, type NodeId, RaftError } from "@quorate/core";
import { openReplica, type Replica, type WitnessOptions } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { Violation } from "../../checking/checker.ts";
import { InjectedFailure } from "../apps/intercepted-machine.ts";
import type { CrashKind } from "../decisions/decision.ts";
import type { WholeCoverageKind } from "../plan/coverage.ts";
import { replicaOptionsOf } from "../plan/options.ts";
import { capacityOf, electionMsOf } from "../plan/plan.ts";
import { type Rot, turnBits } from "../ports/rot.ts";
import { scatter } from "../ports/scatter.ts";
import { TimedDisk } from "../ports/timed-disk.ts";
import { usPerMs } from "../ports/timeline.ts";
import { Computer } from "./computer.ts";
import { DurableStore } from "./durable-store.ts";
import { LogReads } from "./log-reads.ts";
import type { Process } from "./process.ts";
import type { HostWorld } from "./world.ts";

/** What is wrong with a disk: damage, the mark of a replica that diverged, or the log of another group. */
export type Damage = "none" | "rotten" | "wiped" | "marked" | "apart";

/** One node: a permanent disk, and the processes that use it one after the other. */
export class Host<Query, Answer> extends Computer {
  readonly #world: HostWorld<Query, Answer>;
  readonly #reads: LogReads;
  #memory: MemoryDisk;
  #process: Process<Query, Answer> | undefined;
  /** What its state machine stores, if it is a durable one. */
  durable: DurableStore = new DurableStore();
  damage: Damage = "none";
  /** The history of the damaged disk, while it is rotten. */
  rotCase: RotCase | undefined;
  /** The disk was rightly refused: the node stays down. */
  isRefused = false;
  /** The group removed the node, and it stopped: it stays down. */
  isRemoved = false;
  /**
   * Whether the node's replica diverged and was closed in good order, so that its disk must be
   * refused from now on.
   */
  #mustBeRefused = false;
  #diskBytes = Infinity;

  constructor(id: NodeId, world: HostWorld<Query, Answer>) {
    super(id, world);
    this.#world = world;
    this.#reads = new LogReads(world);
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

  /** The size of this node's disk, if it is smaller than those of the plan. */
  get diskBytes(): number {
    return this.#diskBytes;
  }

  set diskBytes(bytes: number) {
    this.#diskBytes = bytes;
    this.#memory.capacityBytes = this.#capacityBytes;
  }

  /** Whether a process is running, but still starting or already closing. */
  get isInTransit(): boolean {
    return this.isUp && (this.replica === undefined || this.#process?.isClosing === true);
  }

  get process(): Process<Query, Answer> | undefined {
    return this.#process;
  }

  /** The replica, once it has started. */
  get replica(): Replica<Query, Answer> | undefined {
    return this.#process?.replica;
  }

  start(): void {
    if (this.isUp || this.isRefused || this.isRemoved) return;
    if (this.rotCase !== undefined) this.rotCase.isRefused = false;
    const { plan, timeline, network, coverage } = this.#world;
    const { id } = this;
    const { life, clock, random, diskDeps, timing } = this.boot();
    const disk = new TimedDisk(this.#memory, timeline, life, {
      ...diskDeps,
      reading: (name, read) => this.#reads.read(process, name, read),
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
    const program = this.#world.isWitness(id) ? undefined : this.#world.newProgram(life, clock);
    const founders = this.damage === "apart" ? [id] : this.#world.founders;
    const options: Omit<WitnessOptions, "witness"> = {
      ...replicaOptionsOf({ ...plan, ...timing }, id, founders),
      disk,
      network: network.network(life),
      buffers: network.buffers,
      clock,
      random,
      onMended: ({ lent }) => this.rotCase?.repaired(lent !== undefined),
    };
    const open = this.#world.releaseOf?.(id, this.runCount) ?? openReplica;
    const opening: Promise<Replica<Query, Answer>> =
      program === undefined
        ? open({ ...options, witness: true })
        : open<Query, Answer>({ ...options, ...program });
    opening.then(
      (replica) => this.#opened(process, replica),
      (error: unknown) => this.#failedToOpen(process, error),
    );
  }

  crash(how: CrashKind, survivePerMille: number): void {
    const process = this.#process;
    if (process === undefined) return;
    const { plan, coverage } = this.#world;
    if (process.replica === undefined) coverage.count("crash-while-starting");
    this.#end(process, how === "kill" ? plan.connectMs : plan.deadConnectionMs);
    const crash = this.crashed(how, survivePerMille);
    process.disk.finish(crash.takesEffect);
    this.durable.crash(how, crash.survives(80));
    this.#memory = crash.leftOf(this.#memory);
  }

  close(done: () => void): void {
    const process = this.#process;
    if (process?.replica === undefined) return;
    process.isClosing = true;
    const closed = (): void => {
      if (this.#process !== process) return;
      const { clock, disk } = process;
      const { pinCount } = this.durable;
      const { callCount, openCount } = disk;
      clock.countLeftTimers((timerCount) => {
        if (timerCount + callCount + openCount + pinCount > 0) {
          const left =
            `${timerCount} timers, ${callCount} disk calls, ${openCount} open files and ` +
            `${pinCount} pinned states`;
          this.#world.broken(new Violation("contract", `node ${this.id} closed, and left ${left}`));
        }
        this.#end(process, this.#world.plan.connectMs);
        this.#memory = this.#memory.afterKill();
        done();
      });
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

  limitFreeSpace(isFull: boolean, freeBytes: number): void {
    this.wasFull ||= isFull;
    const usable = isFull ? this.#memory.bytes + freeBytes : this.#capacityBytes;
    this.#memory.capacityBytes = Math.min(usable, this.#capacityBytes);
  }

  grow(bytes: number): void {
    const { capacityBytes } = this.#memory;
    this.#memory.capacityBytes = Math.min(capacityBytes + bytes, this.#capacityBytes);
  }

  #newDisk(): MemoryDisk {
    const kind = { copiesOnWrite: this.#world.plan.copiesOnWrite === 1, delaysRemovals: true };
    return new MemoryDisk({ capacityBytes: this.#capacityBytes, ...kind });
  }

  /** The capacity of the disk, without faults. */
  get #capacityBytes(): number {
    return Math.min(this.#diskBytes, capacityOf(this.#world.plan, this.#world.isHealed));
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
    const isExempt =
      error instanceof InjectedFailure ||
      (code === "storage_failed" && process.diskFailed) ||
      (code === "disk_full" && this.wasFull);
    if (!isExempt) {
      this.#world.broken(
        new Violation("contract", `node ${this.id} does not start: ${String(error)}`),
      );
      return;
    }
    this.#startAnew(process);
  }

  #failed(process: Process<Query, Answer>, error: Error): void {
    const code = error instanceof RaftError ? error.code : "";
    if (
      (code === "log_lost" && this.damage === "wiped") ||
      error.cause instanceof InjectedFailure
    ) {
      this.#startAnew(process);
      return;
    }
    const hasDiverged = code === "diverged" && this.#world.mayDiffer(this.id);
    if (!hasDiverged && !(code === "storage_failed" && process.isLogInDoubt === true)) {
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
        scatter(2, plan.seed, 82, this.id, this.runCount) === 0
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
}

/** The history of a damaged disk, until a replica runs on it again. */
class RotCase {
  /** Whether the last process that was started refused the disk. */
  isRefused = false;
  #isRepaired = false;
  #isFetched = false;
  #wasRefused = false;

  /** Damage was repaired: with entries that another member provided, or without any. */
  repaired(isFetched: boolean): void {
    this.#isRepaired = true;
    this.#isFetched ||= isFetched;
  }

  /** A process refused the disk in its current state. */
  refused(): void {
    this.isRefused = true;
    this.#wasRefused = true;
  }

  /** The outcome, once a replica is running. */
  get outcome(): WholeCoverageKind {
    if (this.#isFetched) return this.#wasRefused ? "rot-mended-later" : "rot-mended-by-others";
    return this.#isRepaired ? "rot-mended-alone" : "rot-harmless";
  }
}
