import { type NodeId, SeededRandom } from "@quorate/core";
import type { Warn } from "@quorate/node";
import {
  type Companion,
  type Network,
  openReplica,
  type Receiver,
  type Replica,
  type StateMachine,
} from "@quorate/runtime";
import type { Activities, StoreMember } from "@quorate/store";
import type { MemoryDisk } from "@quorate/wal/testing";
import type { ProcessClock } from "./clock.ts";

/** What a process is started with. */
export interface ProcessPlan {
  /** The number of its instance, from 0. */
  readonly instance: number;
  /** How many processes that instance has had before. */
  readonly run: number;
  readonly voters: readonly NodeId[];
  readonly seed: number;
  readonly clock: ProcessClock;
  readonly disk: MemoryDisk;
  readonly network: Network;
  readonly warn: Warn;
  /** Called once, when its replica has closed or it has crashed. */
  readonly onEnded: () => void;
}

/** One run of an instance: a replica on ports in memory, and what its program has around that. */
export abstract class TestProcess {
  readonly instance: number;
  readonly clock: ProcessClock;
  abstract readonly replica: Replica<never, unknown>;
  abstract readonly hasEnded: boolean;
  protected readonly plan: ProcessPlan;
  protected readonly random: SeededRandom;
  #hasCrashed = false;

  constructor(plan: ProcessPlan) {
    this.plan = plan;
    this.instance = plan.instance;
    this.clock = plan.clock;
    this.random = new SeededRandom(plan.seed, 16 * plan.run + plan.instance);
  }

  /** Undefined unless the process has a store. */
  get member(): StoreMember | undefined {
    return undefined;
  }

  get activities(): Activities | undefined {
    return undefined;
  }

  get hasCrashed(): boolean {
    return this.#hasCrashed;
  }

  abstract open(): Promise<void>;

  /** Ends the process as a deploy does, and resolves once it holds nothing. Safe to call after a crash. */
  abstract close(): Promise<void>;

  /**
   * Imitates a crash. Call this once the process can reach neither the others nor the disk of its
   * successor. Running code cannot be killed, so everything is closed, which tells that code to end.
   */
  crash(): void {
    if (this.hasEnded) return;
    this.#hasCrashed = true;
    this.abort();
    this.plan.onEnded();
    void this.replica.close();
    this.clock.resume();
  }

  /** Tells the program around the replica that its process has crashed. */
  protected abstract abort(): void;

  protected async openReplica<Query, Answer>(program: {
    readonly stateMachine: StateMachine<Query, Answer>;
    readonly companion: Companion<Query, Answer>;
  }): Promise<Replica<Query, Answer>> {
    const { random } = this;
    const { instance, voters, clock, disk, network, onEnded } = this.plan;
    const stop = (): void => {
      program.companion.stop();
      if (!this.#hasCrashed) onEnded();
    };
    const replica = await openReplica({
      ...program,
      companion: { ...program.companion, stop },
      id: instance + 1,
      voters,
      clusterId: "test",
      disk,
      network: { ...network, open: (to, ...rest) => network.open(behind(clock, to), ...rest) },
      clock,
      random,
      segmentBytes: 256 * 1024,
      reserveBytes: 0,
      flightRecorderBytes: 0,
    });
    replica.subscribe((event) => event.kind === "failed" && this.warn(event.error));
    return replica;
  }

  protected readonly warn: Warn = (error, job) => {
    if (!this.#hasCrashed) this.plan.warn(error, job);
  };
}

/** A `receiver` that hears nothing while its process is paused. */
function behind(clock: ProcessClock, receiver: Receiver): Receiver {
  const late = { ...receiver };
  for (const name of Object.keys(receiver)) {
    const hear: unknown = Reflect.get(receiver, name);
    if (typeof hear !== "function") continue;
    Reflect.set(late, name, (...given: unknown[]) =>
      clock.reach(() => void Reflect.apply(hear, receiver, given)),
    );
  }
  return late;
}
