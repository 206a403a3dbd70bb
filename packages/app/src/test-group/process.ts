import {
  type Processes,
  runMember,
  type Store,
  storeOverMember,
  type StoreProgram,
} from "@quorate/coordinate";
import { assert, ignoreError, type NodeId, SeededRandom } from "@quorate/core";
import { jobPlatform, storePlatform, type Warn } from "@quorate/node";
import { type Network, openReplica, type Receiver, type Replica } from "@quorate/runtime";
import type { Activities, KvAnswer, KvQuery, StoreMember } from "@quorate/store";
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
  /** Called once, when its store has closed or it has crashed. */
  readonly onEnded: () => void;
}

/** The member of an instance, and the `Store` over it. */
type Opened = Awaited<ReturnType<typeof runMember>> & { readonly store: Store };

/** One run of an instance: what `openStore` makes, on ports in memory. */
export class TestProcess {
  readonly instance: number;
  readonly clock: ProcessClock;
  readonly #plan: ProcessPlan;
  #opened: Opened | undefined;
  #hasCrashed = false;

  constructor(plan: ProcessPlan) {
    this.#plan = plan;
    this.instance = plan.instance;
    this.clock = plan.clock;
  }

  get member(): StoreMember {
    return this.#parts.member;
  }

  get activities(): Activities {
    return this.#parts.activities;
  }

  get store(): Store {
    return this.#parts.store;
  }

  get replica(): Replica<KvQuery, KvAnswer> {
    return this.#parts.replica;
  }

  get hasEnded(): boolean {
    return this.#opened?.stopped.aborted === true;
  }

  get hasCrashed(): boolean {
    return this.#hasCrashed;
  }

  async open(): Promise<void> {
    const { instance, run, seed, clock } = this.#plan;
    const random = new SeededRandom(seed, 16 * run + instance);
    const warn = this.#warn;
    const jobs = { ...jobPlatform(), process: `instance-${instance}`, print: warn };
    const ports = {
      platform: storePlatform({ clock, random, warn, jobs, processes: processesOf(instance, run) }),
      uptime: { boot: instance + 1, ms: () => clock.now() },
      // Members with the same application close without waiting for each other's signals.
      applicationId: 1,
      // The timer of that watch would keep the clock from skipping more than 30 s at once.
      watchesJobs: false,
    };
    const running = await runMember(ports, (program) => this.#start(program, random));
    this.#opened = { ...running, store: await storeOverMember(ports, running) };
  }

  /**
   * Imitates a crash. Call this once the process can reach neither the others nor the disk of its
   * successor. Running code cannot be killed, so the store is closed, which tells that code to end.
   */
  crash(): void {
    if (this.hasEnded) return;
    this.#hasCrashed = true;
    void this.store.close().catch(ignoreError);
    this.#parts.abort();
    this.#plan.onEnded();
    void this.replica.close();
    this.clock.resume();
  }

  async #start(program: StoreProgram, random: SeededRandom): Promise<Pick<Opened, "replica">> {
    const { instance, voters, clock, disk, network, onEnded } = this.#plan;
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
    replica.subscribe((event) => event.kind === "failed" && this.#warn(event.error));
    return { replica };
  }

  get #parts(): Opened {
    assert(this.#opened !== undefined, "a process is used only once it is open");
    return this.#opened;
  }

  readonly #warn: Warn = (error, job) => {
    if (!this.#hasCrashed) this.#plan.warn(error, job);
  };
}

/** Each instance has a machine of its own, so it can prove the end only of its own earlier runs. */
function processesOf(instance: number, run: number): Processes {
  const self = `${instance}:${run}`;
  return {
    self,
    isGone: (other) => other !== self && other.startsWith(`${instance}:`),
    isVisible: () => false,
    knowsEarlierRuns: true,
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
