import type { ExitStage, MemberConnection } from "@quorate/coordinate";
import { assert, type NodeId, RaftError, type SeededRandom, type Term } from "@quorate/core";
import type {
  FormingEvent,
  FormingStatus,
  Replica,
  ReplicaEvent,
  ReplicaStatus,
} from "@quorate/runtime";
import type { KvAnswer, KvQuery, Operation } from "@quorate/store";
import { Violation } from "../../../src/checking/checker.ts";
import { Draw } from "../../../src/engine/draw.ts";
import type { Computer } from "../../../src/whole/computers/computer.ts";
import type { Running } from "../../../src/whole/computers/process.ts";
import type { CrashKind } from "../../../src/whole/decisions/decision.ts";
import type { SkewedClock } from "../../../src/whole/ports/skewed-clock.ts";
import { TimedDisk } from "../../../src/whole/ports/timed-disk.ts";
import { type Life, type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import { Application, type Hang, WorkFailure } from "./application.ts";
import type { Group } from "./checkers/origins.ts";
import { claimsFor } from "./checkers/slots.ts";
import { hasBackups, type PlatformContext, type Setup } from "./context.ts";
import { beginGracePeriod } from "./grace.ts";
import { type OpenStore, ProcessStore } from "./process-store.ts";
import type { Server } from "./relay.ts";
import { EventLoop } from "./thread/event-loop.ts";
import { runExitStage } from "./thread/exit.ts";
import type { Sides } from "./thread/links.ts";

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
 * - *Exiting*: the member has a thread of its own and does its last work, while the application's is blocked.
 * - *Ended*: the process has stopped, or `end` was called in any state. None of its events happen.
 *
 * `life`, `clock` and `replica` are those of the member's thread.
 */
export class AppProcess implements Running {
  readonly number: number;
  readonly name: string;
  readonly setup: Setup;
  readonly computer: Computer;
  readonly life: Life;
  readonly clock: SkewedClock;
  /** The two are the same unless the member has a thread of its own. */
  readonly loops: Sides<EventLoop>;
  /** Whether it exits at once when it is stopped, and closes nothing. */
  readonly exitsAtOnce: boolean;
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
  isExiting = false;
  /** Whether it has come to the end of its exit, and was not killed before. */
  hasExited = false;
  /** The latest time for which the application's thread was hung. */
  hang: Hang | undefined;
  /** Whether the process is in a pause that counts as an outage. */
  isFrozen = false;
  diskFailed = false;
  snapshotMs: number;
  failureToldMs: number = -Infinity;
  /** When it last sent a write that gives it a run of a job. */
  claimedMs: number = -Infinity;
  readonly #world: PlatformContext;
  readonly #store: ProcessStore;
  /** When the latest pause of more than a second ends. Only such a pause justifies a late exit. */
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
    const member = new EventLoop(world.timeline, life, clock);
    const hasThread = world.plan.hasThread && this.isMember;
    this.loops = { member, application: hasThread ? member.fork() : member };
    this.exitsAtOnce = hasThread && this.draw.chance(world.plan.exitPerMille);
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

  /** False in a process of another service, or of a trial. */
  get isOfService(): boolean {
    return this.setup.names?.includes("other") !== true && this.setup.isTrial !== true;
  }

  get hasThread(): boolean {
    return this.loops.application !== this.loops.member;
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

  /** Undefined unless the group forms itself. */
  get instance(): ProcessStore["instance"] {
    return this.#store.instance;
  }

  /** Whether the instance runs a replica now. */
  get hasReplica(): boolean {
    return (this.forming?.phase ?? "seeking") !== "seeking";
  }

  /** Whether the process is a voter, as far as it knows. */
  get isVoter(): boolean {
    return this.status?.voters.includes(this.id) === true;
  }

  has(kind: FormingEvent["kind"]): boolean {
    return this.events.some((event) => event.kind === kind);
  }

  /** Blocks the application's event loop for `ms` more. Applications do that, so it is no outage. */
  block(ms: number): void {
    if (!this.hasThread) return this.stall(ms);
    this.#world.tell(() => `the application of ${this.name} blocks for ${ms} ms`);
    this.#world.count("application-blocked");
    this.#noteBlock(this.loops.application, ms);
    this.loops.application.block(ms);
  }

  /** Blocks the member's event loop for `ms` more. */
  stall(ms: number): void {
    const { timeline, network } = this.#world;
    const { member } = this.loops;
    if (member.blockedUntil === Infinity) return;
    this.#world.tell(() => `${this.name} blocks for ${ms} ms`);
    if (this.#noteBlock(member, ms) - timeline.now > deadConnectionUs) {
      timeline.add(
        deadConnectionUs,
        "world",
        () => this.life.isAlive && network.stall(this.life.node),
      );
    }
    member.block(ms, () => (this.isFrozen = false));
  }

  /** Blocks the member's event loop for `ms` more, as an outage. */
  freeze(ms: number): void {
    this.stall(ms);
    this.isFrozen = true;
    this.#world.changed();
  }

  /** Lets nothing happen in the process for `ms` more, while its clock goes on. This is an outage. */
  pause(ms: number): void {
    if (this.hasThread) this.loops.application.block(ms);
    this.freeze(ms);
  }

  /** Ends the member's thread, which must be its own, and lets the application hear of that. */
  killThread(): void {
    const { timeline } = this.#world;
    this.#world.tell(() => `the thread of ${this.name} dies`);
    this.endThread();
    this.isFrozen = true;
    this.#world.changed();
    const fail = (): void => {
      this.application?.onFailed();
      this.#connection.fail(new RaftError("stopped", "the thread of the store has ended"));
    };
    timeline.add(usPerMs, "call", fail, this.loops.application.life);
  }

  /** Lets the application throw an uncaught exception. The member must have a thread of its own. */
  throwUncaught(): void {
    this.isStopping = true;
    this.#world.changed();
    this.#world.timeline.reach(this.loops.application.life, "call", () => {
      this.#exit(["work", "leases"]).catch((error: unknown) => this.#world.broken(error));
    });
  }

  /** Sends SIGTERM, and SIGKILL when the grace period is over. */
  stop(): void {
    const world = this.#world;
    const { timeline } = world;
    if (this.isStopping || !this.life.isAlive) return;
    this.isStopping = true;
    world.tell(() => `${this.name} is told to stop`);
    world.changed();
    const sentAt = timeline.now;
    beginGracePeriod(world, this, () => {
      // A voter that nobody has replaced rightly tries its last backup until it is killed.
      const isSaving =
        this.setup.target.isFaultyFor(this.life) &&
        this.warnings.some(({ reason }) => reason.includes("leaves without a replacement"));
      return isSaving || this.#longPauseEnd > sentAt + deadConnectionUs;
    });
    timeline.reach(this.loops.application.life, "call", () => {
      this.#shutDown().catch((error: unknown) => world.broken(error));
    });
  }

  /** Ends the process at once. Its peers learn of a kill, but have to notice a loss of power. */
  end(how: CrashKind, survivePerMille = 500): void {
    const { network, addresses, plan } = this.#world;
    const { life, setup } = this;
    if (!life.isAlive) return;
    this.#world.tell(() => `${this.name} ends${how === "power" ? ", without power" : ""}`);
    life.isAlive = this.loops.application.life.isAlive = false;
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
  checkReplica(when: "always" | "if-changed"): ReplicaStatus | undefined {
    return this.#store.checked?.checkReplica(when);
  }

  // The store and the application call the following methods.

  endThread(): void {
    const { network, addresses, plan } = this.#world;
    if (!this.life.isAlive) return;
    this.loops.member.halt();
    network.end(this.life.node, 3 * plan.delayUs);
    addresses.unlisten(this.life.node, "refused");
  }

  onRunning(replica: Replica<KvQuery, KvAnswer>): void {
    this.replica = replica;
    replica.subscribe((event) => this.life.isAlive && this.#onEvent(event));
  }

  onWrite(operation: Operation): void {
    if (claimsFor(this.name, operation)) this.claimedMs = this.#world.conditions.now();
  }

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
    world.check(() => this.#checkForming(event));
  }

  onWarning(error: unknown, job?: string, slot?: number): void {
    const world = this.#world;
    if (error instanceof WorkFailure) this.failureToldMs = world.conditions.now();
    if (!this.life.isAlive || error instanceof WorkFailure) return;
    if (error instanceof RaftError) this.warnings.push(error);
    world.tell(() => `${this.name} is told: ${String(error)}`);
    if (String(error).includes("has not responded")) world.count("member-silent");
    world.count(job === undefined ? "warned" : "job-reported");
    for (const [{ name }, checker] of world.checkers.jobs) {
      if (name === job && slotsLeftOut.test(String(error))) checker.reported();
    }
    const isJoining = world.plan.membership === "forming" && !this.isReady;
    world.check(() => world.checkers.reports.heard({ name: this.name, isJoining }, error, slot));
  }

  get #connection(): MemberConnection<undefined> {
    const { connection } = this.#store;
    assert(connection !== undefined, "the member has a thread of its own");
    return connection;
  }

  #checkForming(event: FormingEvent): void {
    const { plan, checkers, rivals } = this.#world;
    const [{ origins }, backups] = [checkers, this.setup.target.checker];
    const group = origins.of(event.origin);
    if (event.kind === "founded") {
      if (event.backup === undefined) group.founded();
      if (hasBackups(plan, this.setup)) backups.founded(group, event.backup?.name);
    } else if (event.kind === "continued") {
      origins.continued(event);
      backups.continued(group, origins.of(event.other), rivals.isOrdered);
    } else if (event.kind === "yielded") group.yieldedTo(origins.of(event.other));
    else if (event.kind === "joined") origins.joined(event.origin);
    rivals.onForming(this, group, event);
  }

  /** Records that `loop` is about to be blocked for `ms` more, and returns until when. */
  #noteBlock(loop: EventLoop, ms: number): Microseconds {
    const { timeline, conditions } = this.#world;
    if (loop.blockedUntil === Infinity) return Infinity;
    const until = Math.max(timeline.now, loop.blockedUntil) + ms * usPerMs;
    conditions.blockEndMs = Math.max(conditions.blockEndMs, until / usPerMs);
    if (ms > 1000) this.#longPauseEnd = until;
    return until;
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
    if (replica !== undefined) this.onRunning(replica);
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
    const draining = plan.drains ? this.application : undefined;
    void this.#depart("evict");
    if (this.exitsAtOnce) return this.#exitAtSignal();
    if (draining !== undefined) await Promise.all([this.#depart("leave"), draining.stop()]);
    else {
      await this.#depart("finish");
      if (this.hasThread && plan.membership === "forming") return this.#exit(["leases"]);
    }
    const exit = (): void => {
      if (draining !== undefined) this.#checkLeftovers();
      this.end("kill");
    };
    // Each event gives the promises that closing has rejected more rounds to settle.
    const { life } = this.loops.application;
    for (let count = 0; count < 4; count++) timeline.add(1, "call", () => {}, life);
    timeline.add(usPerMs, "call", exit, life);
  }

  /** Calls a method of the instance, if there is one, from the application's thread. */
  async #depart(how: "evict" | "leave" | "finish"): Promise<void> {
    const { instance, connection } = this.#store;
    if (this.#world.plan.membership === "fixed") return;
    await (connection?.depart(how) ?? instance?.[how]());
  }

  /** Imitates a handler that calls `process.exit`, at once or when its server has closed. */
  async #exitAtSignal(): Promise<void> {
    const { timeline } = this.#world;
    const delayUs = this.draw.pick([0, this.draw.below(20_000), this.draw.below(500_000)]);
    void this.#depart("leave");
    if (delayUs > 0) {
      const { life } = this.loops.application;
      await new Promise<void>((resolve) => timeline.add(delayUs, "timer", resolve, life));
    }
    this.#world.count("exited-after-signal");
    await this.#exit(["work", "leases"]);
  }

  /** Runs no more code of the application, and ends the process once its member has done `stages`. */
  async #exit(stages: readonly ExitStage[]): Promise<void> {
    const world = this.#world;
    const { application, member } = this.loops;
    const [{ timeline }, { leaveWaitMs }] = [world, world.plan.options];
    if (this.isExiting || !this.life.isAlive) return;
    world.tell(() => `${this.name} exits`);
    this.isExiting = true;
    application.halt();
    this.application?.onExit();
    world.exiting(this.name);
    for (const stage of stages) {
      // Until the last stage, the application's own listeners for the exit may rely on its locks.
      if (stage === "leases") application.life.isAlive = false;
      await runExitStage({ timeline, connection: this.#connection, member, leaveWaitMs }, stage);
    }
    world.count("process-exited");
    this.hasExited = true;
    this.end("kill");
  }

  /** An application that has closed its store calls no `exit`, so nothing may keep its process alive. */
  #checkLeftovers(): void {
    const { timerCount } = this.loops.application.clock;
    const { size } = this.#store.activities;
    if (timerCount + size === 0) return;
    const left = `${timerCount} timers and ${size} activities`;
    this.#world.broken(
      new Violation("contract", `${this.name} has closed its store, and left ${left}`),
    );
  }
}
