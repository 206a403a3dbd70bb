import { storeOn } from "@quorate/coordinate";
import { type RaftError, SeededRandom } from "@quorate/core";
import { Instance } from "@quorate/forming";
import {
  type FormingEvent,
  type FormingOptions,
  lifeOf,
  type Replica,
  type ReplicaStatus,
  type StateMachine,
} from "@quorate/runtime";
import { type KvAnswer, type KvQuery, StoreMember } from "@quorate/store";
import type { MemoryDisk } from "@quorate/wal/testing";
import { Violation } from "../../checking/checker.ts";
import { digestOf } from "../checkers/one-log.ts";
import { ProcessClock } from "../platform/clock.ts";
import { Machine } from "../platform/machine.ts";
import { isSlowCall, TimedDisk } from "../ports/timed-disk.ts";
import { type Life, type Microseconds, usPerMs } from "../ports/timeline.ts";
import { newAbortController, platformOf } from "../store/clients/platform.ts";
import type { Group } from "./checkers/origins.ts";
import type { PlatformContext } from "./context.ts";
import { SimulatedEndpoint } from "./ports/endpoint.ts";
import { Workload } from "./workload.ts";

/** What a platform gives a process. */
export interface Setup extends FormingOptions {
  readonly address: string;
  readonly folder: MemoryDisk;
  readonly clusterId?: string;
  /** The newest format of the store that it says it can read, as an older version would. */
  readonly newestFormat?: number;
  /** How much longer each piece of a snapshot takes to reach it, in milliseconds. */
  readonly snapshotMs?: number;
}

/** The time from SIGTERM to SIGKILL, and by how much a clock may be wrong, in milliseconds. */
export const graceMs = 30_000;
const skewMsMax = 100;

/** One process of a service: an instance with its store, and from when that is ready, the application. */
export class InstanceProcess {
  readonly name: string;
  readonly life: Life;
  readonly setup: Setup;
  readonly endpoint: SimulatedEndpoint;
  readonly instance: Instance<KvQuery, KvAnswer>;
  readonly events: FormingEvent[] = [];
  readonly warnings: RaftError[] = [];
  /** Once the process has ended, what it has left behind. */
  folder: MemoryDisk;
  /** Undefined until it is ready. */
  replica: Replica<KvQuery, KvAnswer> | undefined;
  workload: Workload | undefined;
  isStopping = false;
  readonly #world: PlatformContext;
  readonly #clock: ProcessClock;
  readonly #disk: TimedDisk;
  readonly #member: StoreMember;
  readonly #stopped = newAbortController();
  readonly #startMs: number;
  readonly #unlist: () => void;
  #blockedUntil: Microseconds = 0;

  constructor(world: PlatformContext, number: number, setup: Setup) {
    const { plan, draw, timeline } = world;
    const { address, folder, clusterId = "simulated", newestFormat, snapshotMs = 0 } = setup;
    const life = (this.life = { node: number, isAlive: true, isPaused: false });
    const machine = new Machine(number, world.now, 0);
    machine.aheadMs = draw.between(-skewMsMax, skewMsMax);
    const clock = (this.#clock = new ProcessClock(timeline, life, machine));
    const member = (this.#member = new StoreMember({ clock, warn() {} }));
    this.name = `p${number}`;
    this.setup = setup;
    this.folder = folder;
    this.#world = world;
    this.#startMs = world.now();
    this.#unlist = world.dns.add(address);
    this.endpoint = new SimulatedEndpoint(world, { address, life, clusterId });
    this.endpoint.snapshotMs = snapshotMs;
    if (plan.questionMs > 0) this.endpoint.onQuestion = () => this.#block(plan.questionMs);
    this.#disk = new TimedDisk(folder, timeline, life, {
      latency: (call) => (isSlowCall(call) ? draw.between(plan.diskUs / 2, plan.diskUs) : 20),
      before: () => undefined,
      after() {},
    });
    const stop = (): void => {
      member.companion.stop();
      this.#stopped.abort(undefined);
    };
    const older = newestFormat && { format: () => ({ used: 1, newest: newestFormat }) };
    this.instance = new Instance({
      ...plan.options,
      ...setup,
      clusterId,
      host: this.name,
      stateMachine: this.#checked(member.stateMachine),
      companion: { ...member.companion, ...older, stop },
      disk: this.#disk,
      endpoint: this.endpoint,
      clock,
      random: new SeededRandom(plan.seed, 1000 + number),
      // The default election timeout, in half as many events.
      tickMs: 200,
      raft: { electionTimeoutTicks: 5 },
      snapshotEveryCount: plan.snapshotEveryCount,
      snapshotTailCount: 5,
      segmentBytes: 16_384,
      reserveBytes: 0,
      flightRecorderBytes: 0,
      onForming: (event) => this.#onForming(event),
      warn: (error) => this.#onWarning(error),
    });
    this.instance.joined
      .then((replica) => this.#onReady(replica))
      .catch((error: unknown) => life.isAlive && world.broken(error));
  }

  get address(): string {
    return this.setup.address;
  }

  /** That of its latest replica; empty if it has had none. */
  get origin(): string {
    return this.endpoint.current?.origin ?? "";
  }

  get group(): Group {
    return this.#world.origins.of(this.origin);
  }

  get status(): ReplicaStatus | undefined {
    return this.replica?.status();
  }

  /** Whether it votes, as far as it knows. */
  get isVoter(): boolean {
    const { status } = this;
    return status?.voters.includes(status.id) === true;
  }

  has(kind: FormingEvent["kind"]): boolean {
    return this.events.some((event) => event.kind === kind);
  }

  /** Nothing happens in it for `ms`, though its clock goes on. */
  pause(ms: number): void {
    if (this.life.isPaused) return;
    this.#world.tell(() => `${this.name} is paused for ${ms} ms`);
    this.#block(ms);
  }

  /** SIGTERM, and SIGKILL when the grace is over. */
  stop(): void {
    const world = this.#world;
    if (this.isStopping) return;
    this.isStopping = true;
    world.tell(() => `${this.name} is told to stop`);
    const leave = async (): Promise<void> => {
      if (world.plan.drains) await Promise.all([this.instance.leave(), this.workload?.stop()]);
      else await this.instance.finish();
      world.timeline.add(1, "call", () => this.end("kill"), this.life);
    };
    world.timeline.add(graceMs * usPerMs, "world", () => this.end("kill"));
    world.timeline.reach(this.life, "call", () => {
      leave().catch((error: unknown) => world.broken(error));
    });
  }

  /** Ends it at once. Its peers hear of a kill, but have to notice a loss of power. */
  end(how: "kill" | "power"): void {
    const { wires, draw, plan } = this.#world;
    if (!this.life.isAlive) return;
    this.#world.tell(() => `${this.name} ends${how === "power" ? ", without power" : ""}`);
    this.life.isAlive = false;
    this.#unlist();
    if (how === "kill") void this.endpoint.current?.close();
    wires.unlisten(this.endpoint, how === "power" || plan.hasSilentAddresses);
    this.#disk.finish(() => draw.chance(500));
    this.folder =
      how === "kill" ? this.folder.afterKill() : this.folder.afterPowerLoss(() => draw.chance(500));
  }

  /** Its events wait for `ms` more. */
  #block(ms: number): void {
    const { timeline } = this.#world;
    const until = (this.#blockedUntil = Math.max(timeline.now, this.#blockedUntil) + ms * usPerMs);
    this.life.isPaused = true;
    timeline.add(until - timeline.now, "world", () => {
      if (this.#blockedUntil === until) timeline.resume(this.life);
    });
  }

  #onReady(replica: Replica<KvQuery, KvAnswer>): void {
    const world = this.#world;
    if (!this.life.isAlive) return;
    const [has, owed] = [this.#member.revision, world.revisions.highest(this.group, this.#startMs)];
    if (has < owed) {
      throw new Violation("I27", `${this.name} is ready at revision ${has}, and not ${owed}`);
    }
    this.replica = replica;
    replica.subscribe((event) => {
      if (event.kind === "failed" && this.life.isAlive) world.broken(event.error);
      if (event.kind === "role-changed" && event.role === "leader") {
        world.tell(() => `${this.name} leads in term ${event.term}`);
      }
      if (event.kind === "members-changed" && replica.status().role === "leader") {
        world.tell(
          () => `${this.name} has changed the members: ${JSON.stringify(event.confState)}`,
        );
      }
    });
    const platform = {
      ...platformOf(this.#clock, world.draw),
      jobs: {
        process: this.name,
        slotsOf: (period: string) => (time: number) =>
          time - (time % Number(period)) + Number(period),
        print() {},
      },
      instance: lifeOf(replica),
      stopped: this.#stopped.signal,
      warn() {},
    };
    this.workload = new Workload(world, this, storeOn(platform, this.#member));
  }

  #onForming(event: FormingEvent): void {
    const world = this.#world;
    const { kind, origin, id } = event;
    if (!this.life.isAlive) return;
    this.events.push(event);
    world.count(kind);
    world.tell(() => `${this.name} has ${kind}, as node ${id} of ${origin.slice(0, 8)}`);
    if (kind === "joined") world.check(() => world.origins.joined(origin));
  }

  #onWarning(error: RaftError): void {
    this.warnings.push(error);
    this.#world.tell(() => `${this.name} warns: ${error.reason.slice(0, 100)}`);
  }

  /** The same machine, which shows each entry to the checkers first. */
  #checked(machine: StateMachine<KvQuery, KvAnswer>): StateMachine<KvQuery, KvAnswer> {
    return {
      ...digestOf(machine),
      snapshots: machine.snapshots,
      query: (query) => machine.query(query),
      apply: (entries) => {
        this.#world.check(() => entries.forEach((entry) => this.group.applied(entry)));
        return machine.apply(entries);
      },
    };
  }
}
