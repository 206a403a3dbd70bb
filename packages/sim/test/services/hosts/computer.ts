import { decodeUtf8, encodeUtf8 } from "@quorate/wire";
import { assert, hasCode, type NodeId, RaftError } from "@quorate/core";
import { type Host, openHost, partsOf, type ValueBytes } from "@quorate/host";
import { Violation } from "../../../src/checking/checker.ts";
import { Deadline } from "../../../src/whole/checkers/settlement.ts";
import { isComplete } from "../../../src/whole/checks/explanations.ts";
import type { CrashKind } from "../../../src/whole/decisions/decision.ts";
import { Computer } from "../../../src/whole/computers/computer.ts";
import { DiskTroubles } from "../../../src/whole/computers/disk-troubles.ts";
import type { Running } from "../../../src/whole/computers/process.ts";
import { hasDefaults } from "../../../src/whole/plan/defaults.ts";
import { limitsOf } from "../../../src/whole/plan/options.ts";
import { addressOf } from "../../../src/whole/plan/wish-text.ts";
import type { FrameNetwork } from "../../../src/whole/ports/frame-network.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import { Directories, TimedDisks } from "./directories.ts";
import { Machines } from "./machines.ts";
import { Program, type ProgramWorld } from "./program.ts";

/** What a computer with a host needs of its cluster. */
export interface HostComputerWorld extends ProgramWorld {
  readonly founders: readonly NodeId[];
  readonly network: FrameNetwork;
  /** Whether a fault explains that a copy on `host` has failed with `code`. */
  mayFail(host: NodeId, code: string): boolean;
  /** A process ended, and will not be heard from again. */
  ended(host: NodeId): void;
}

/** What the processes of a computer have done. */
export interface Work {
  /** All that it has sent, and how much of that carried anything for a group other than the catalog's. */
  frames: number;
  bytes: number;
  groupFrames: number;
  groupBytes: number;
  syncs: number;
  appliedEntries: number;
}

const noWork: Work = {
  frames: 0,
  bytes: 0,
  groupFrames: 0,
  groupBytes: 0,
  syncs: 0,
  appliedEntries: 0,
};

interface HostProcess extends Running {
  readonly disks: TimedDisks;
  // These two are undefined until it has started.
  host: Host | undefined;
  program: Program | undefined;
  isClosing: boolean;
}

/** The queries and answers of the simulated groups are small, and all JSON. */
const values: ValueBytes = {
  encode: (value) => encodeUtf8(JSON.stringify(value), Number.POSITIVE_INFINITY),
  decode: (bytes): unknown => JSON.parse(decodeUtf8(bytes)),
};

/** A computer on which a host runs, with the program that uses it. */
export class HostComputer extends Computer {
  readonly directories: Directories;
  readonly machines: Machines;
  override readonly diskTroubles: DiskTroubles;
  work: Work = { ...noWork };
  /** Whether it stays down, whatever would start it. */
  isHeldDown = false;
  /** Whether it was removed from the cluster, or is lost for good. */
  isGone = false;
  readonly #world: HostComputerWorld;
  #process: HostProcess | undefined;

  constructor(id: NodeId, world: HostComputerWorld) {
    super(id, world);
    this.#world = world;
    this.directories = new Directories(world.plan.copiesOnWrite === 1);
    this.machines = new Machines(id, world);
    this.diskTroubles = new DiskTroubles(world.timeline, world.plan);
  }

  get process(): Running | undefined {
    return this.#process;
  }

  /** The host, once it has started. */
  get host(): Host | undefined {
    return this.#process?.host;
  }

  get program(): Program | undefined {
    return this.#process?.program;
  }

  get isClosing(): boolean {
    return this.#process?.isClosing === true;
  }

  /** Whether an error of the disk has left a log of this process in doubt. The remedy is to restart it. */
  get isLogInDoubt(): boolean {
    return this.#process?.isLogInDoubt === true;
  }

  /** Makes a call in the process that runs, and requires it to end within `timeoutMs`. */
  async timed<T>(timeoutMs: number, call: () => Promise<T>): Promise<T> {
    assert(this.#process !== undefined, "a call is made in a process");
    const { life, clock } = this.#process;
    const deadline = new Deadline(clock, timeoutMs);
    try {
      return await call();
    } finally {
      const defect = life.isAlive && !life.isPaused ? deadline.defect : undefined;
      if (defect !== undefined) this.#world.broken(defect);
    }
  }

  forgetWork(): void {
    this.work = { ...noWork };
  }

  restart(): void {
    this.close(() => this.start());
  }

  start(): void {
    if (this.isUp || this.isHeldDown || this.isGone) return;
    const world = this.#world;
    const { plan, timeline, founders } = world;
    const boot = this.boot();
    const { life, clock, random, timing } = boot;
    const disks = new TimedDisks(this.directories, timeline, boot, (error) => world.broken(error));
    disks.onRemove = (name) =>
      life.isAlive && this.machines.checkDisposed("removes a directory", name);
    const waiting = { host: undefined, program: undefined, isClosing: false };
    const process: HostProcess = { life, clock, disks, diskFailed: false, ...waiting };
    this.#process = process;
    world.tell(() => `host ${this.id} starts`);
    const join = !founders.includes(this.id);
    openHost({
      id: this.id,
      clusterId: "simulated",
      join,
      voters: join ? [] : founders,
      addresses: new Map(join ? [] : founders.map((id) => [id, addressOf(id)])),
      address: addressOf(this.id),
      ...(!hasDefaults(plan) && {
        tickMs: timing.tickMs,
        limits: { ...limitsOf({ ...plan, ...timing }), flightRecorderBytes: 0 },
      }),
      groups: (name) =>
        world.clusterPlan.knowsAllNames || world.names.isRestorable(name)
          ? { stateMachine: world.machinesOf(name, life) }
          : undefined,
      onError: (error) => life.isAlive && this.#onError(process, error),
      network: world.network.network(life),
      disks,
      clock,
      random,
      values,
    }).then(
      (host) => life.isAlive && this.#opened(process, host),
      (error: unknown) => life.isAlive && this.#failedToOpen(process, error),
    );
  }

  crash(how: CrashKind, survivePerMille: number): void {
    const process = this.#process;
    if (process === undefined) return;
    const { plan } = this.#world;
    this.#end(process, how === "kill" ? plan.connectMs : plan.deadConnectionMs);
    const crash = this.crashed(how, survivePerMille);
    process.disks.finish(crash.takesEffect);
    this.directories.end(crash.leftOf);
    this.machines.crash(how, crash);
  }

  close(done: () => void): void {
    const process = this.#process;
    if (process?.host === undefined || process.isClosing) return;
    const { timeline, plan } = this.#world;
    const closed = (timerCount: number): void => {
      const { useCount } = process.disks;
      if (timerCount + useCount > 0) {
        this.#blame(`closed, and left ${timerCount} timers, and ${useCount} files or disk calls`);
      }
      this.#end(process, plan.connectMs);
      this.directories.end((memory) => memory.afterKill());
      done();
    };
    process.isClosing = true;
    process.host.close().then(
      () => {
        const [busy] = process.life.isAlive ? this.machines.busyGroups : [];
        if (busy !== undefined) {
          this.#blame(`closed during a call of the state machine of group ${busy}`);
        }
        if (process.life.isAlive) this.machines.checkDisposed("closes");
        // The calls that closing has rejected need a moment to settle.
        timeline.add(1, "call", () => process.clock.countLeftTimers(closed), process.life);
      },
      (error: unknown) => this.#blame(`does not close: ${String(error)}`),
    );
  }

  limitFreeSpace(isFull: boolean, freeBytes: number): void {
    this.wasFull ||= isFull;
    this.diskTroubles.setFull(isFull);
    this.directories.setFreeSpace(isFull ? freeBytes : Number.POSITIVE_INFINITY);
  }

  grow(bytes: number): void {
    this.directories.grow(bytes);
  }

  #opened(process: HostProcess, host: Host): void {
    const { life, clock } = process;
    process.host = host;
    process.program = new Program(this.#world, host, { life, clock: clock.beside });
    const { catalog } = partsOf(host);
    catalog.onChange(() => {
      if (life.isAlive) this.#world.check(() => this.#world.names.look(catalog.state));
    });
    catalog.replica.subscribe((event) => {
      if (!life.isAlive || (event.kind !== "failed" && event.kind !== "removed")) return;
      if (
        event.kind === "failed" &&
        hasCode(event.error, "storage_failed") &&
        process.isLogInDoubt !== true
      ) {
        this.#blame(`stops its catalog, whose log is intact: ${event.error.message}`);
      }
      this.isGone ||= event.kind === "removed";
      this.#world.count(this.isGone ? "host-stopped-when-removed" : "host-failed");
      this.restart();
    });
  }

  #failedToOpen(process: HostProcess, error: unknown): void {
    const { timeline, plan } = this.#world;
    if (!this.#isOfDisk(process, error)) this.#blame(`does not start: ${String(error)}`);
    this.crash("kill", 0);
    timeline.add(plan.tickMs * usPerMs, "world", () => this.start());
  }

  /** A host may report what it waits for, and what faults have done to it, but nothing else. */
  #onError(process: HostProcess, error: Error): void {
    this.#world.tell(() => `host ${this.id} reports ${error.message}`);
    const code = error instanceof RaftError ? error.code : "";
    const isPossible =
      ["unavailable", "catch_up_failed", "removed"].includes(code) ||
      this.#isOfDisk(process, error) ||
      (code === "snapshot_failed" && this.diskTroubles.explains(error.message)) ||
      this.#world.mayFail(this.id, code);
    if (!isPossible || !isComplete(error.message)) this.#blame(`reports ${String(error)}`);
  }

  #isOfDisk({ diskFailed }: HostProcess, error: unknown): boolean {
    const code = error instanceof RaftError ? error.code : "";
    return (code === "storage_failed" && diskFailed) || (code === "disk_full" && this.wasFull);
  }

  #end({ life }: HostProcess, noticeMs: number): void {
    life.isAlive = false;
    this.#process = undefined;
    this.#world.tell(() => `host ${this.id} ends`);
    this.#world.network.end(this.id, noticeMs * usPerMs);
    this.#world.ended(this.id);
  }

  #blame(what: string): void {
    this.#world.broken(new Violation("contract", `host ${this.id} ${what}`));
  }
}
