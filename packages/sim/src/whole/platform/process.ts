import { storeOn, type StorePlatform } from "@quorate/coordinate";
import { type NodeId, SeededRandom } from "@quorate/core";
import { openReplica, type Replica, type StateMachine } from "@quorate/runtime";
import { Activities, type KvAnswer, type KvQuery, StoreMember } from "@quorate/store";
import type { MemoryDisk } from "@quorate/wal/testing";
import { Violation } from "../../checking/checker.ts";
import { digestOf } from "../checkers/one-log.ts";
import { isSlowCall, TimedDisk } from "../ports/timed-disk.ts";
import { type Life, usPerMs } from "../ports/timeline.ts";
import { textOf } from "../store/checkers/call.ts";
import { newAbortController, platformOf } from "../store/clients/platform.ts";
import { Application, WorkFailure } from "./application.ts";
import { ProcessClock } from "./clock.ts";
import type { DeployContext } from "./context.ts";
import type { Machine } from "./machine.ts";
import { Relay, type Server } from "./relay.ts";

/** Tells the reports of a job that account for slots from those of other trouble. */
const slotsLeftOut = /were missed|was lost/;

/** The place of a process, which outlasts it. */
export interface Instance {
  readonly id: NodeId;
  readonly machine: Machine;
  /** Only a member has one. */
  disk: MemoryDisk | undefined;
}

/** One process of a service: a member or a client of the store, and the application that uses it. */
export class AppProcess {
  readonly name: string;
  readonly life: Life;
  readonly version: number;
  readonly instance: Instance;
  /** That of its machine when it started. */
  readonly boot: number;
  readonly startMs: number;
  /** Each is called when it ends. */
  readonly endings: Set<() => void> = new Set();
  // These are undefined until it has started, and all but the last in a client.
  replica: Replica<KvQuery, KvAnswer> | undefined;
  server: Server | undefined;
  application: Application | undefined;
  isStopping = false;
  failureToldMs: number = -Infinity;
  readonly #world: DeployContext;
  readonly #clock: ProcessClock;
  readonly #stopping = newAbortController();
  #disk: TimedDisk | undefined;
  readonly #activities: Activities;
  /** The activities that have not ended. */
  readonly #held = new Set<object>();

  constructor(world: DeployContext, instance: Instance, number: number, version: number) {
    const { id, machine } = instance;
    this.name = `p${id}.${number}`;
    this.life = { node: id, isAlive: true, isPaused: false };
    this.version = version;
    this.instance = instance;
    this.boot = machine.uptime.boot;
    this.startMs = world.conditions.now();
    this.#world = world;
    this.#clock = new ProcessClock(world.timeline, this.life, machine);
    this.#activities = new Activities(this.#clock);
    this.#open(number).catch((error: unknown) => this.life.isAlive && world.broken(error));
  }

  /** Whether it can tell when `other` has ended: on its own machine, or as the same member. */
  canSee(other: AppProcess): boolean {
    return other.boot === this.boot || (other.instance === this.instance && this.isMember);
  }

  get isMember(): boolean {
    return this.instance.disk !== undefined;
  }

  block(ms: number): void {
    const { timeline } = this.#world;
    this.#world.tell(() => `${this.name} blocks for ${ms} ms`);
    this.life.isPaused = true;
    timeline.add(ms * usPerMs, "world", () => timeline.resume(this.life));
  }

  /** SIGTERM, once it has started. It calls no `exit`, so nothing may be left that keeps it alive. */
  stop(): void {
    const world = this.#world;
    this.isStopping = true;
    world.tell(() => `${this.name} is told to stop`);
    const exit = (): void => {
      const { timerCount } = this.#clock;
      if (timerCount + this.#held.size > 0) {
        const left = `${timerCount} timers and ${this.#held.size} activities`;
        world.broken(
          new Violation("contract", `${this.name} has closed its store, and left ${left}`),
        );
      }
      this.end("kill");
    };
    const closed = (): void => {
      // Each event gives the promises that closing has rejected more rounds to settle.
      for (let count = 0; count < 4; count++) world.timeline.add(1, "call", () => {}, this.life);
      world.timeline.add(usPerMs, "call", exit, this.life);
    };
    world.timeline.reach(this.life, "call", () => {
      this.application?.stop().then(closed, (error: unknown) => world.broken(error));
    });
  }

  /** Ends it at once. Its peers hear of a kill, but have to notice a loss of power. */
  end(how: "kill" | "power"): void {
    const { instance } = this;
    const { network, draw } = this.#world;
    this.#world.tell(() => `${this.name} ends`);
    this.life.isAlive = false;
    this.#disk?.finish(() => draw.chance(500));
    if (this.isMember) network.end(instance.id, (how === "kill" ? 1 : 5000) * usPerMs);
    instance.disk =
      how === "kill"
        ? instance.disk?.afterKill()
        : instance.disk?.afterPowerLoss(() => draw.chance(500));
    for (const ending of this.endings) ending();
  }

  heard(error: unknown, job?: string, slot?: number): void {
    const world = this.#world;
    if (error instanceof WorkFailure) this.failureToldMs = world.conditions.now();
    if (!this.life.isAlive || error instanceof WorkFailure) return;
    world.tell(() => `${this.name} is told: ${String(error)}`);
    world.count(job === undefined ? "warned" : "job-reported");
    for (const [{ name }, checker] of world.checkers.jobs) {
      if (name === job && slotsLeftOut.test(String(error))) checker.reported();
    }
    try {
      world.checkers.reports.heard(this.name, error, slot);
    } catch (failure) {
      world.broken(failure);
    }
  }

  async #open(number: number): Promise<void> {
    const { name, life, instance } = this;
    const own = await (instance.disk && this.#openMember(instance.disk, number));
    if (!life.isAlive) return;
    this.server = own;
    const relay = new Relay(this.#world, { name, life, clock: this.#clock, own });
    this.application = new Application(this.#world, this, storeOn(this.#platform(), relay));
  }

  async #openMember(memory: MemoryDisk, number: number): Promise<Server> {
    const world = this.#world;
    const { plan, draw } = world;
    const { life, endings } = this;
    const clock = this.#clock;
    const uptime = plan.hasUptime ? this.instance.machine.uptime : undefined;
    const warn = (error: unknown): void => this.heard(error);
    const application = { id: number, activities: this.#activities };
    const member = new StoreMember({ clock, uptime, application, warn });
    const stop = (): void => {
      member.companion.stop();
      this.#stopping.abort(undefined);
    };
    this.#disk = new TimedDisk(memory, world.timeline, life, {
      latency: (call) =>
        isSlowCall(call) ? draw.between(world.diskMs * 800, world.diskMs * 1000) : 20,
      before: () => undefined,
      after() {},
    });
    this.replica = await openReplica({
      id: life.node,
      voters: Array.from({ length: plan.memberCount }, (_, offset) => offset + 1),
      clusterId: "simulated",
      leadsAlone: true,
      stateMachine: this.#machineOf(member),
      companion: { ...member.companion, stop },
      disk: this.#disk,
      network: world.network.network(life),
      clock,
      random: new SeededRandom(plan.seed, 1000 * life.node + number),
      snapshotEveryCount: plan.snapshotEveryCount,
      snapshotTailCount: 10,
      segmentBytes: 65_536,
      reserveBytes: 0,
      flightRecorderBytes: 0,
    });
    this.replica.subscribe((event) => {
      if (event.kind === "failed" && life.isAlive) world.broken(event.error);
      if (event.kind !== "role-changed") return;
      world.tell(() => `${this.name} is ${event.role} in term ${event.term}`);
      if (event.role === "pre-candidate") world.conditions.electionMs = world.conditions.now();
    });
    return { life, raw: member, endings };
  }

  /** The machine of `member`, which shows each entry to the checkers first. */
  #machineOf({ stateMachine }: StoreMember): StateMachine<KvQuery, KvAnswer> {
    const world = this.#world;
    return {
      ...digestOf(stateMachine),
      snapshots: stateMachine.snapshots,
      query: (query) => stateMachine.query(query),
      apply(entries) {
        try {
          for (const { command } of entries.flatMap((entry) => world.checkers.take(entry))) {
            world.tell(() => `applied: ${textOf(command)}`);
            if (command.kind === "expire") world.count("store-expire");
          }
        } catch (error) {
          world.broken(error);
        }
        return stateMachine.apply(entries);
      },
    };
  }

  #platform(): StorePlatform {
    const world = this.#world;
    const { name } = this;
    return {
      ...platformOf(this.#clock, world.draw),
      ...(world.plan.hasProcesses && { processes: world.processesOf(name) }),
      jobs: {
        process: name,
        slotsOf: (period) => (time) => time - (time % Number(period)) + Number(period),
        print: (error, job) => this.heard(error, job.name),
      },
      stopped: this.#stopping.signal,
      warn: (error) => this.heard(error),
      hold: (activity) => this.#hold(activity),
    };
  }

  #hold(activity: Parameters<Activities["hold"]>[0]): () => void {
    const end = this.#activities.hold(activity);
    const held = {};
    this.#held.add(held);
    return () => {
      this.#held.delete(held);
      end();
    };
  }
}
