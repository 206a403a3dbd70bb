import type { NodeId } from "@quorate/core";
import { Computer } from "../computers/computer.ts";
import type { ComputerWorld } from "../computers/world.ts";
import type { CrashKind } from "../decisions/decision.ts";
import type { AppProcess } from "./process.ts";

/** A computer of the platform: a container with an address, in which one process runs at a time. */
export class AppComputer extends Computer {
  /** The process that runs here, or did so last. */
  latest: AppProcess | undefined;
  readonly #restart: (ended: AppProcess) => void;

  /** `restart` starts the successor of a process on this computer, with the same directory. */
  constructor(id: NodeId, world: ComputerWorld, restart: (ended: AppProcess) => void) {
    super(id, world);
    this.#restart = restart;
  }

  get process(): AppProcess | undefined {
    return this.latest?.life.isAlive === true ? this.latest : undefined;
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

  setFull(isFull: boolean, roomBytes = 0): void {
    const memory = this.latest?.setup.folder?.memory;
    if (memory !== undefined) memory.capacityBytes = isFull ? memory.bytes + roomBytes : Infinity;
  }

  grow(bytes: number): void {
    const memory = this.latest?.setup.folder?.memory;
    if (memory !== undefined) memory.capacityBytes += bytes;
  }
}
