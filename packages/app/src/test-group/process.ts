import type { Processes, Store } from "@quorate/coordinate";
import { assert, type NodeId, SeededRandom } from "@quorate/core";
import { jobPlatform, storeWith, type Warn } from "@quorate/node";
import { type Network, openReplica, type Receiver, type Replica } from "@quorate/runtime";
import { Activities, type KvAnswer, type KvQuery, StoreMember } from "@quorate/store";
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

interface Opened {
  readonly replica: Replica<KvQuery, KvAnswer>;
  readonly store: Store;
}

/** One run of an instance: what `openStore` makes, on ports in memory. */
export class TestProcess {
  readonly instance: number;
  readonly clock: ProcessClock;
  readonly member: StoreMember;
  readonly activities: Activities;
  readonly #plan: ProcessPlan;
  readonly #stopping = new AbortController();
  #opened: Opened | undefined;
  #hasCrashed = false;

  constructor(plan: ProcessPlan) {
    const { clock, instance } = plan;
    this.#plan = plan;
    this.instance = instance;
    this.clock = clock;
    this.activities = new Activities(clock);
    this.member = new StoreMember({
      clock,
      uptime: { boot: instance + 1, ms: () => clock.now() },
      // As members of one program, they close without waiting for each other's signals.
      application: { id: 1, activities: this.activities },
      warn: this.#warn,
    });
  }

  get store(): Store {
    return this.#parts.store;
  }

  get replica(): Replica<KvQuery, KvAnswer> {
    return this.#parts.replica;
  }

  get hasEnded(): boolean {
    return this.#stopping.signal.aborted;
  }

  get hasCrashed(): boolean {
    return this.#hasCrashed;
  }

  async open(): Promise<void> {
    const { instance, run, voters, seed, clock, disk, network } = this.#plan;
    const { member } = this;
    const random = new SeededRandom(seed, 16 * run + instance);
    const stop = (): void => {
      member.companion.stop();
      this.#end();
    };
    const replica = await openReplica({
      id: instance + 1,
      voters,
      clusterId: "test",
      leadsAlone: true,
      stateMachine: member.stateMachine,
      companion: { ...member.companion, stop },
      disk,
      network: { ...network, open: (to, ...rest) => network.open(behind(clock, to), ...rest) },
      clock,
      random,
      segmentBytes: 256 * 1024,
      reserveBytes: 0,
      flightRecorderBytes: 0,
    });
    replica.subscribe((event) => event.kind === "failed" && this.#warn(event.error));
    const store = storeWith(member, {
      clock,
      random,
      hold: this.activities.hold,
      warn: this.#warn,
      stopped: this.#stopping.signal,
      jobs: { ...jobPlatform(), process: `instance-${instance}`, print: this.#warn },
      processes: processesOf(instance, run),
    });
    this.#opened = { replica, store };
  }

  /**
   * Call this once it can reach neither the others nor the disk of its successor. Code cannot be killed, so
   * its store is closed, which tells that code to end.
   */
  crash(): void {
    if (this.hasEnded) return;
    this.#hasCrashed = true;
    void this.store.close().catch(() => {});
    this.#end();
    void this.replica.close();
    this.clock.resume();
  }

  get #parts(): Opened {
    assert(this.#opened !== undefined, "a process is used only once it is open");
    return this.#opened;
  }

  readonly #warn: Warn = (error, job) => {
    if (!this.#hasCrashed) this.#plan.warn(error, job);
  };

  #end(): void {
    if (this.hasEnded) return;
    this.#stopping.abort();
    this.#plan.onEnded();
  }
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
