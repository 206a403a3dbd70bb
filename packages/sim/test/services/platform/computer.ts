import { ignoreError, type NodeId } from "@quorate/core";
import { type Boot, Computer } from "../../../src/whole/computers/computer.ts";
import type { ComputerWorld } from "../../../src/whole/computers/world.ts";
import type { CrashKind } from "../../../src/whole/decisions/decision.ts";
import type { Timeline } from "../../../src/whole/ports/timeline.ts";
import type { AppProcess } from "./process.ts";

/** A read of more than `shortReadBytes` gets a round of promise jobs for each `bytesPerRound`. */
const shortReadBytes = 16_384;
const bytesPerRound = 16;

/** A computer of the platform: a container with an address, in which one process runs at a time. */
export class AppComputer extends Computer {
  /** The process that runs here, or did so last. */
  latest: AppProcess | undefined;
  readonly #timeline: Timeline;
  readonly #restart: (ended: AppProcess) => void;

  /** `restart` starts the successor of a process on this computer, with the same directory. */
  constructor(id: NodeId, world: ComputerWorld, restart: (ended: AppProcess) => void) {
    super(id, world);
    this.#timeline = world.timeline;
    this.#restart = restart;
  }

  get process(): AppProcess | undefined {
    return this.latest?.life.isAlive === true ? this.latest : undefined;
  }

  /**
   * Opening a log takes a few promise jobs for each batch, and an event runs only a few dozen. A platform
   * without a leader has few events, so a long log would take seconds unless its reads got more rounds.
   */
  override boot(): Boot {
    const boot = super.boot();
    const reading = (_: string, read: () => Promise<Uint8Array>): Promise<Uint8Array> => {
      const result = read();
      result.then(({ length }) => {
        if (length > shortReadBytes) this.#timeline.prolong(Math.ceil(length / bytesPerRound));
      }, ignoreError);
      return result;
    };
    return { ...boot, diskDeps: { reading, ...boot.diskDeps } };
  }

  start(): void {
    if (this.latest !== undefined && !this.isUp) this.#restart(this.latest);
  }

  crash(how: CrashKind, survivePerMille: number): void {
    this.process?.end(how, survivePerMille);
  }

  close(done: () => void): void {
    this.process?.endings.add(done);
    this.process?.stop();
  }

  limitFreeSpace(isFull: boolean, freeBytes: number): void {
    const memory = this.latest?.setup.folder?.memory;
    if (memory !== undefined) memory.capacityBytes = isFull ? memory.bytes + freeBytes : Infinity;
  }

  grow(bytes: number): void {
    const memory = this.latest?.setup.folder?.memory;
    if (memory !== undefined) memory.capacityBytes += bytes;
  }
}
