import { type NodeId, RaftError, type SeededRandom, type Term } from "@quorate/core";
import type {
  FormingEvent,
  FormingStatus,
  Replica,
  ReplicaEvent,
  ReplicaStatus,
} from "@quorate/runtime";
import type { KvAnswer, KvQuery } from "@quorate/store";
import { Violation } from "../../checking/checker.ts";
import { Draw } from "../../engine/draw.ts";
import { WholeLivenessFailure } from "../checks/liveness.ts";
import type { Computer } from "../computers/computer.ts";
import type { Running } from "../computers/process.ts";
import type { CrashKind } from "../decisions/decision.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import { TimedDisk } from "../ports/timed-disk.ts";
import { type Life, type Microseconds, usPerMs } from "../ports/timeline.ts";
import { Application, WorkFailure } from "./application.ts";
import type { Group } from "./checkers/origins.ts";
import type { PlatformContext, Setup } from "./context.ts";
import { type OpenStore, ProcessStore } from "./process-store.ts";
import type { Server } from "./relay.ts";

/** How long a connection outlasts the silence of its other end. */
export const deadConnectionUs: Microseconds = 5000 * usPerMs;

/** Matches the warnings of a job that account for slots which did not run. */
const slotsLeftOut = /were missed|was lost/;

/**
 * One process of a service: a member or a client of the store, and the application that uses it.
 *
 * - *Starting*: the process opens its store, and becomes ready when that has resolved.
 * - *Ready*: the application runs.
 * - *Stopping*: `stop` was called, in either of these states. The process ends by itself.
 * - *Ended*: the process has stopped, or `end` was called in any state. None of its events happen.
 */
export class AppProcess implements Running {
  readonly number: number;
  readonly name: string;
  readonly setup: Setup;
  readonly computer: Computer;
  readonly life: Life;
  readonly clock: SkewedClock;
  readonly random: SeededRandom;
  readonly draw: Draw;
  readonly disk: TimedDisk | undefined;
  /** The boot of the machine in which the process started. */
  readonly boot: number;
  readonly events: FormingEvent[] = [];
  readonly warnings: RaftError[] = [];
  /** Each of these functions is called when the process ends. */
  readonly endings: Set<() => void> = new Set();
  /** The node id of the latest replica. */
  id: NodeId;
  /** The origin of the latest replica of an instance. It is empty before that, and with fixed members. */
  origin = "";
  /** When the process became ready, or `Infinity` while it is starting. */
  readyMs: number = Infinity;
  /** Undefined until the process is ready, and in a client. */
  replica: Replica<KvQuery, KvAnswer> | undefined;
  /** Undefined until the process is ready. */
  application: Application | undefined;
  isStopping = false;
  /** Whether the process is in a pause that counts as an outage. */
  isFrozen = false;
  diskFailed = false;
  snapshotMs: number;
  failureToldMs: number = -Infinity;
  readonly #world: PlatformContext;
  readonly #store: ProcessStore;
  #blockedUntil: Microseconds = 0;
  /** When the latest pause of more than a second ends. Only such a pause excuses a late exit. */
  #longPauseEnd: Microseconds = 0;

  constructor(world: PlatformContext, computer: Computer, number: number, setup: Setup) {
    const { life, clock, random, diskDeps } = computer.boot();
    const { folder, machine } = setup;
    const startMs = world.conditions.now();
    this.number = number;
    this.name = `p${number}`;
    this.setup = setup;
    this.computer = computer;
    this.life = life;
    this.clock = clock;
    this.random = random;
    this.draw = new Draw(world.plan.seed, 1_000_000 + number);
    this.disk = folder && new TimedDisk(folder.memory, world.timeline, life, diskDeps);
    this.boot = machine.uptime.boot;
    this.id = computer.id;
    this.snapshotMs = setup.snapshotMs ?? 0;
    this.#world = world;
    this.endings.add(machine.keepTimeOf(clock));
    this.#store = new ProcessStore(world, this);
    this.#store.opened
      .then((opened) => life.isAlive && this.#onReady(opened, startMs))
      .catch((error: unknown) => life.isAlive && world.broken(error));
  }

  get address(): string {
    return this.setup.address;
  }

  get isMember(): boolean {
    return this.disk !== undefined;
  }

  get isReady(): boolean {
    return this.application !== undefined;
  }

  get group(): Group {
    return this.#world.checkers.origins.of(this.origin);
  }

  get server(): Server | undefined {
    return this.#store.server;
  }

  get status(): ReplicaStatus | undefined {
    return this.replica?.status();
  }

  /** Undefined unless the group forms itself. */
  get forming(): FormingStatus | undefined {
    return this.#store.instance?.status();
  }

  /** Whether the process is a voter, as far as it knows. */
  get isVoter(): boolean {
    return this.status?.voters.includes(this.id) === true;
  }

  has(kind: FormingEvent["kind"]): boolean {
    return this.events.some((event) => event.kind === kind);
  }

  /** Blocks the event loop for `ms` more. Applications do that, so it is no outage. */
  block(ms: number): void {
    const { timeline, network, conditions } = this.#world;
    const until = (this.#blockedUntil = Math.max(timeline.now, this.#blockedUntil) + ms * usPerMs);
    this.#world.tell(() => `${this.name} blocks for ${ms} ms`);
    this.life.isPaused = true;
    conditions.blockEndMs = Math.max(conditions.blockEndMs, until / usPerMs);
    if (ms > 1000) this.#longPauseEnd = until;
    if (until - timeline.now > deadConnectionUs) {
      timeline.add(
        deadConnectionUs,
        "world",
        () => this.life.isAlive && network.stall(this.life.node),
      );
    }
    timeline.add(until - timeline.now, "world", () => {
      if (this.#blockedUntil !== until) return;
      this.isFrozen = false;
      this.clock.resume();
      timeline.resume(this.life);
    });
  }

  /** Lets nothing happen in the process for `ms` more, while its clock goes on. This is an outage. */
  pause(ms: number): void {
    this.block(ms);
    this.isFrozen = true;
    this.#world.changed();
  }

  /** Sends SIGTERM, and SIGKILL when the grace period is over. */
  stop(): void {
    const world = this.#world;
    const { plan, conditions, timeline } = world;
    if (this.isStopping || !this.life.isAlive) return;
    this.isStopping = true;
    world.tell(() => `${this.name} is told to stop`);
    world.changed();
    const runMs = Math.max(0, ...plan.jobs.map((job) => job.runMs));
    // An instance waits for up to 25 s for another to take over its vote.
    const graceMs =
      (plan.membership === "forming" ? 30_000 : 15_000) + runMs + 20 * conditions.callMs;
    const sentAt = timeline.now;
    timeline.add(graceMs * usPerMs, "world", () => {
      if (!this.life.isAlive) return;
      if (this.#longPauseEnd > sentAt + deadConnectionUs) this.end("kill");
      else {
        world.broken(new WholeLivenessFailure("not-stopped", `${this.name}, after ${graceMs} ms`));
      }
    });
    timeline.reach(this.life, "call", () => {
      this.#shutDown().catch((error: unknown) => world.broken(error));
    });
  }

  /** Ends the process at once. Its peers learn of a kill, but have to notice a loss of power. */
  end(how: CrashKind, survivePerMille = 500): void {
    const { network, addresses, plan } = this.#world;
    const { life, setup } = this;
    if (!life.isAlive) return;
    this.#world.tell(() => `${this.name} ends${how === "power" ? ", without power" : ""}`);
    life.isAlive = false;
    network.end(life.node, how === "kill" ? 3 * plan.delayUs : deadConnectionUs);
    addresses.unlisten(
      life.node,
      how === "power" || plan.hasSilentAddresses ? "silent" : "refused",
    );
    const crash = this.computer.crashed(how, survivePerMille);
    this.disk?.finish(crash.takesEffect);
    if (setup.folder !== undefined) setup.folder.memory = crash.leftOf(setup.folder.memory);
    for (const ending of this.endings) ending();
  }

  /** Shows the status of the replica to the checkers of its group. */
  checkReplica(when: "always" | "if-changed"): void {
    this.#store.checked?.checkReplica(when);
  }

  // The store and the application call the following methods.

  onQuestion(): void {
    const { questionMs } = this.#world.plan;
    if (questionMs > 0) this.pause(questionMs);
  }

  onOpened(origin: string, id: NodeId, incarnation: Uint8Array): void {
    const { folder } = this.setup;
    this.origin = origin;
    this.id = id;
    this.#world.check(() => this.group.opened(id, incarnation, folder?.group));
    if (folder !== undefined) folder.group = this.group;
    this.#world.changed();
  }

  onForming(event: FormingEvent): void {
    const world = this.#world;
    const { kind, origin, id } = event;
    if (!this.life.isAlive) return;
    this.events.push(event);
    world.count(kind);
    world.tell(() => `${this.name} has ${kind}, as node ${id} of ${origin.slice(0, 8)}`);
    if (kind === "founded") world.checkers.origins.of(origin).founded();
    if (kind === "joined") world.check(() => world.checkers.origins.joined(origin));
  }

  onWarning(error: unknown, job?: string, slot?: number): void {
    const world = this.#world;
    if (error instanceof WorkFailure) this.failureToldMs = world.conditions.now();
    if (!this.life.isAlive || error instanceof WorkFailure) return;
    if (error instanceof RaftError) this.warnings.push(error);
    world.tell(() => `${this.name} is told: ${String(error)}`);
    world.count(job === undefined ? "warned" : "job-reported");
    for (const [{ name }, checker] of world.checkers.jobs) {
      if (name === job && slotsLeftOut.test(String(error))) checker.reported();
    }
    const isJoining = world.plan.membership === "forming" && !this.isReady;
    world.check(() => world.checkers.reports.heard({ name: this.name, isJoining }, error, slot));
  }

  #onReady({ store, member, replica }: OpenStore, startMs: number): void {
    const world = this.#world;
    // A fixed member is ready as soon as its log is open, but an instance must have caught up.
    const owed =
      this.forming === undefined ? 0 : world.checkers.revisions.highest(this.group, startMs);
    if (member !== undefined && member.revision < owed) {
      throw new Violation(
        "I27",
        `${this.name} is ready at revision ${member.revision}, and not ${owed}`,
      );
    }
    this.replica = replica;
    replica?.subscribe((event) => this.life.isAlive && this.#onEvent(event));
    if (this.isStopping) return;
    this.readyMs = world.conditions.now();
    this.application = new Application(world, this, store);
    this.#noteMembers();
  }

  #onEvent(event: ReplicaEvent): void {
    const world = this.#world;
    if (event.kind === "failed") world.broken(event.error);
    if (event.kind === "members-changed") this.#noteMembers();
    if (event.kind !== "role-changed") return;
    world.tell(() => `${this.name} is ${event.role} in term ${event.term}`);
    if (event.role === "pre-candidate") this.#noteElection(event.term);
    if (event.role === "leader") this.#noteMembers();
  }

  #noteElection(term: Term): void {
    const { conditions } = this.#world;
    conditions.electionMs = conditions.now();
    if (term > this.group.replicas.frames.leaderTerms.newest) {
      conditions.secondElectionMs = conditions.now();
    }
  }

  #noteMembers(): void {
    const { status, group } = this;
    if (status !== undefined && (status.role === "leader" || group.confState === undefined)) {
      group.confState = status.confState;
      this.#world.tell(() => `${this.name} has the members ${JSON.stringify(status.confState)}`);
    }
    this.#world.changed();
  }

  /** Does what a process does at SIGTERM, with or without a handler of the application's. */
  async #shutDown(): Promise<void> {
    const { plan, timeline } = this.#world;
    const { instance } = this.#store;
    const draining = plan.drains ? this.application : undefined;
    if (draining === undefined) await instance?.finish();
    else await Promise.all([instance?.leave(), draining.stop()]);
    const exit = (): void => {
      if (draining !== undefined) this.#checkLeftovers();
      this.end("kill");
    };
    // Each event gives the promises that closing has rejected more rounds to settle.
    for (let count = 0; count < 4; count++) timeline.add(1, "call", () => {}, this.life);
    timeline.add(usPerMs, "call", exit, this.life);
  }

  /** An application that has closed its store calls no `exit`, so nothing may keep its process alive. */
  #checkLeftovers(): void {
    const { timerCount } = this.clock;
    const { size } = this.#store.activities;
    if (timerCount + size === 0) return;
    const left = `${timerCount} timers and ${size} activities`;
    this.#world.broken(
      new Violation("contract", `${this.name} has closed its store, and left ${left}`),
    );
  }
}
