// The service `deploys` has one, three or five fixed members and up to two clients, and `forming` has three
// to six instances. Each member gets its store from the same assembly as in `openStore`. Pauses and splits
// last up to 150 s, also while DNS is stale or fails. A simulated operator runs `quorate continue` only where
// no recovery is promised (L12).
import type { Processes as ProcessesPort } from "@quorate/coordinate";
import { assert, type NodeId, RaftError } from "@quorate/core";
import { allEnded, type ReplicaStatus } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { missBound, missCount, waitWithin } from "../../../src/engine/patience.ts";
import { Draw } from "../../../src/engine/draw.ts";
import { WholeLivenessFailure, type WholeStall } from "../../../src/whole/checks/liveness.ts";
import type { ComputerWorld } from "../../../src/whole/computers/world.ts";
import type { CrashKind } from "../../../src/whole/decisions/decision.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import { calmWholePlan } from "../../../src/whole/plan/plan.ts";
import type { PlatformPlan } from "./plan.ts";
import { FrameNetwork } from "../../../src/whole/ports/frame-network.ts";
import type { Link } from "../../../src/whole/ports/network-deps.ts";
import { scatter } from "../../../src/whole/ports/scatter.ts";
import { type Life, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Writer } from "../../../src/whole/scripted/report.ts";
import { ScriptedWorld } from "../scripted/world.ts";
import { outcomeOf } from "../../../src/whole/store/clients/client.ts";
import type { FaultWorld } from "../../../src/whole/world/perform-fault.ts";
import { PlatformCheckers } from "./checkers/all.ts";
import { BackupChecker, type CheckedTarget } from "./checkers/backups.ts";
import { Conditions } from "./checkers/conditions.ts";
import type { MemberState } from "./checkers/leadership.ts";
import { MajorityChecker } from "./checkers/majority.ts";
import { checkIdsUnshared, checkWarned, type Origins } from "./checkers/origins.ts";
import { RivalChecker } from "./checkers/rivals.ts";
import { problemOf } from "./checkers/voters.ts";
import { AppComputer } from "./computer.ts";
import type { PlatformContext, PlatformCoverageKind, Setup } from "./context.ts";
import { Deaths } from "./deaths.ts";
import { Outages } from "./outages.ts";
import { Addresses } from "./ports/addresses.ts";
import { SimulatedTarget, type TargetFault } from "./ports/backup-target.ts";
import { Dns } from "./ports/dns.ts";
import type { SimulatedEndpoint } from "./ports/endpoint.ts";
import { Machine } from "./ports/machine.ts";
import { AppProcess, deadConnectionUs } from "./process.ts";
import type { Server } from "./relay.ts";

type Processes = readonly AppProcess[];
type Leader = AppProcess & { readonly status: ReplicaStatus };

const clusterId = "simulated";
/** How often the checkers of progress run, in milliseconds. */
const checkMs = 100;
/** The longest that a replica waits between two attempts to connect, in milliseconds. */
const backoffMsMax = 2000;

/**
 * Runs the processes of a service as Kubernetes or ECS would: it starts, stops, kills and separates
 * them. Their group has fixed members or forms itself, and all checkers watch it either way.
 */
export class Platform
  extends ScriptedWorld<PlatformCoverageKind>
  implements PlatformContext, FaultWorld
{
  readonly plan: PlatformPlan;
  readonly network: FrameNetwork;
  readonly addresses: Addresses<SimulatedEndpoint>;
  readonly dns: Dns;
  readonly conditions: Conditions;
  readonly checkers: PlatformCheckers;
  readonly origins: Origins;
  readonly rivals: RivalChecker = new RivalChecker(this);
  /** All processes that have ever started. */
  readonly processes: AppProcess[] = [];
  /** Each fault of a computer lasts for its planned time, since nothing here ends all faults at once. */
  readonly isHealed = false;
  /** The processes that have not ended, oldest first. */
  running: Processes = [];
  /** Makes the choices of the current episode. */
  draw: Draw;
  /** The version of the processes that start from now on. */
  version = 1;
  /** The backup target of the processes that start from now on. */
  backupTarget: CheckedTarget;
  answerMs = 0;
  taskBlockMs: number;
  readonly #computers = new Map<NodeId, AppComputer>();
  readonly #outages: Outages = new Outages(this);
  readonly #deaths: Deaths = new Deaths(this);
  readonly #majority: MajorityChecker = new MajorityChecker(this);
  #sharedMachine: Machine | undefined;
  #diskFactor = 1;
  #targetCount = 0;
  /** The computers that are cut off, and the links that were cut for that. */
  #apart: readonly NodeId[] = [];
  readonly #cuts: Link[] = [];

  constructor(plan: PlatformPlan, writer?: Writer) {
    super(writer);
    this.plan = plan;
    this.draw = new Draw(plan.seed, 51);
    this.taskBlockMs = plan.taskBlockMs ?? 0;
    this.conditions = new Conditions(this.now, plan.skewMs);
    this.checkers = new PlatformCheckers(plan, this.conditions);
    this.origins = this.checkers.origins;
    this.network = this.#newNetwork();
    this.network.buffers.detaches = plan.seed % 2 === 0;
    this.addresses = new Addresses(this.timeline, this.network, plan.delayUs);
    this.dns = new Dns(plan.dns, new Draw(plan.seed, 52), this.now);
    this.backupTarget = this.newTarget();
    this.#checkProgress();
  }

  /** The running processes that are not clients. */
  get members(): Processes {
    return this.running.filter(({ isMember }) => isMember);
  }

  get voters(): Processes {
    return this.running.filter(({ isVoter }) => isVoter);
  }

  /** The leader of the group, which must have one. */
  get leader(): Leader {
    const leader = this.running.find(
      (process): process is Leader => process.status?.role === "leader",
    );
    assert(leader !== undefined, "the group has a leader");
    return leader;
  }

  get isSplit(): boolean {
    return this.#apart.length > 0;
  }

  /** Starts a process: by default a member with an empty directory, at any address. */
  startOne(chosen: Partial<Setup> = {}): AppProcess {
    const number = this.processes.length + 1;
    const { address = this.#freeAddress(number), machine = this.#machineFor(number) } = chosen;
    const computer = this.#computerAt(address);
    const process = new AppProcess(this, computer, number, {
      zone: `zone-${this.draw.below(this.plan.zoneCount)}`,
      folder: { memory: new MemoryDisk() },
      version: this.version,
      clusterId,
      target: this.backupTarget,
      names: ["app"],
      ...chosen,
      address,
      machine,
    });
    const { version, target } = process.setup;
    this.tell(
      () => `${process.name} starts at ${address}, with version ${version} and ${target.setting}`,
    );
    this.conditions.hadStrangers ||= process.setup.clusterId !== clusterId;
    computer.latest = process;
    this.processes.push(process);
    this.running = [...this.running, process];
    process.endings.add(this.dns.add(address)).add(() => {
      this.running = this.running.filter((other) => other !== process);
      this.#deaths.ended(process);
      this.changed();
    });
    return process;
  }

  start(count: number, chosen: Partial<Setup> = {}): Processes {
    return Array.from({ length: count }, () => this.startOne(chosen));
  }

  /** Starts a client of the group, on a machine of its own. */
  startClient(): AppProcess {
    return this.startOne({
      folder: undefined,
      machine: this.#newMachine(this.processes.length + 1),
    });
  }

  /**
   * Starts a process on the machine and directory of one that has ended. Only fixed members keep
   * their address.
   */
  restart(ended: AppProcess, chosen: Partial<Setup> = {}): AppProcess {
    const { address, ...setup } = ended.setup;
    const place = this.plan.membership === "fixed" && { address };
    this.tell(() => `${ended.name} is restarted`);
    return this.startOne({
      ...setup,
      ...place,
      version: this.version,
      target: this.backupTarget,
      ...chosen,
    });
  }

  /** Sends SIGTERM to `processes` within `skewMs`, and waits until they have ended. */
  async stop(processes: Processes, skewMs = 0): Promise<void> {
    for (const process of processes) {
      process.stop();
      if (skewMs > 0) await this.pass(skewMs / processes.length);
    }
    await this.demand("not-stopped", 120_000, () => processes.every(({ life }) => !life.isAlive));
  }

  kill(processes: Processes, how: CrashKind = "kill"): void {
    for (const process of processes) process.end(how);
  }

  /** Cuts `processes` off from all others, in place of those that were cut off. */
  split(processes: Processes): void {
    this.tell(() => `cut off: ${processes.map(({ name }) => name).join() || "nobody"}`);
    this.network.uncut(this.#cuts.splice(0));
    this.#apart = processes.map(({ computer }) => computer.id);
    this.#cutOff([...this.#computers.keys()].filter((id) => !this.#apart.includes(id)));
    this.changed();
  }

  /** Whether the process with `life` is among those that are cut off. */
  isApart({ node }: Life): boolean {
    return this.#apart.includes(node);
  }

  /** Makes an empty backup target, by default with a setting of its own. */
  newTarget(setting?: string): CheckedTarget {
    const name = `target-${++this.#targetCount}`;
    const checker = new BackupChecker(this.origins, {
      check: (check) => this.check(check),
      tell: (text) => this.tell(() => `${name} ${text()}`),
    });
    this.checkers.reports.hadFaultyTarget ||= this.#targetCount > 1;
    return new SimulatedTarget(
      this.timeline,
      new Draw(this.plan.seed, 59),
      checker,
      setting ?? name,
    );
  }

  /** Gives `backupTarget` a fault, or none. Only the computers of `affected` meet with it, or else all. */
  setTargetFault(fault: TargetFault | undefined, affected?: Processes): void {
    const names = affected?.map(({ name }) => name).join();
    this.tell(() => `the target is ${fault ?? "in order"} for ${names ?? "all"}`);
    this.checkers.reports.hadFaultyTarget ||= fault !== undefined;
    this.backupTarget.setFault(
      fault,
      affected?.map(({ computer }) => computer.id),
    );
  }

  /** Makes the disks of all present and future computers take `factor` times as long as usual. */
  slowDownDisks(factor: number): void {
    this.#diskFactor = factor;
    for (const computer of this.#computers.values()) computer.diskFactor = factor;
  }

  /** Waits until the applications of `processes` run. Throws `WholeLivenessFailure`. */
  async ready(processes: Processes): Promise<void> {
    const endMs = this.now() + this.#healMs;
    for (const process of processes) {
      const isReady = (): boolean => process.isReady;
      if (await this.pass(Math.max(0, endMs - this.now()), isReady)) continue;
      const { name, forming } = process;
      const waitsFor = forming?.waitsFor ?? "it does not say why";
      const failure = (): Error =>
        forming === undefined
          ? new WholeLivenessFailure("not-started", name)
          : new WholeLivenessFailure("not-joined", `${name} waits: ${waitsFor}`);
      missBound(failure);
      await waitWithin(() => this.pass(this.#healMs, isReady), failure);
    }
  }

  /** Waits until `members` are one group with the wanted voters, and checks what each of them reads. */
  async heal(members: Processes = this.members): Promise<void> {
    const startMs = this.now();
    for (;;) {
      const problem = problemOf(members) ?? (await this.#read(members));
      if (problem === undefined) break;
      const ms = this.now() - startMs;
      if (ms >= this.#healMs) {
        missBound(() => new WholeLivenessFailure("not-healed", problem), ms, this.#healMs);
      }
      await this.pass(250);
    }
    for (const member of members) checkWarned(member);
    this.rivals.healed();
    this.tell(() => "healed");
  }

  /** Lets time pass until `call` has settled. */
  async done<Result>(call: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void allEnded([call]).then(() => (isSettled = true));
    await this.demand("call-not-settled", this.#healMs, () => isSettled);
    return call;
  }

  /** Lets time pass until something `isDone`. Throws `WholeLivenessFailure` after `ms`. */
  async demand(stall: WholeStall, ms: number, isDone: () => boolean): Promise<void> {
    await waitWithin(
      () => this.pass(ms, isDone),
      () => new WholeLivenessFailure(stall, `after ${ms} ms`),
    );
  }

  // Processes and faults call the following methods.

  override worked(life: Life): void {
    this.#computers.get(life.node)?.process?.checkReplica("if-changed");
  }

  host(id: NodeId): AppComputer {
    const computer = this.#computers.get(id);
    assert(computer !== undefined, `there is a computer ${id}`);
    return computer;
  }

  later(forMs: number, undo: () => void): void {
    this.timeline.add(forMs * usPerMs, "world", undo);
  }

  anyServer(draw: Draw): Server | undefined {
    const servers = this.running.flatMap(({ server }) => server ?? []);
    return servers.length === 0 ? undefined : draw.pick(servers);
  }

  processesOf(name: string, isMember: boolean): ProcessesPort {
    return this.#deaths.processesOf(name, isMember);
  }

  exiting(name: string): void {
    this.#deaths.exiting(name);
  }

  changed(): void {
    this.#outages.review();
  }

  /** How long a group that is left alone may take to heal, in milliseconds. */
  get #healMs(): number {
    return this.plan.membership === "fixed" ? 30_000 : 120_000;
  }

  /** Checks what `processes` read, and returns why one of them cannot. */
  async #read(processes: Processes): Promise<string | undefined> {
    for (const { name, application, group } of processes) {
      if (application === undefined) return `${name} has yet to hear that its member has joined`;
      const count = group.keys.length;
      const keys = await this.done(outcomeOf(application.keys()));
      if (keys instanceof RaftError) return `${name} cannot read: ${keys.message}`;
      group.read(keys, count);
    }
    return problemOf(processes);
  }

  #checkProgress(): void {
    this.#outages.review();
    this.#deaths.review();
    this.rivals.review();
    const earlierCount = missCount();
    this.#majority.check();
    this.checkers.check(this.running.flatMap((process) => this.#checkMember(process) ?? []));
    this.isBehind = missCount() > earlierCount;
    this.check(() => checkIdsUnshared(this.running));
    this.later(checkMs, () => this.#checkProgress());
  }

  /** Checks the replica of `process`, and returns its state if it belongs to the service's group. */
  #checkMember(process: AppProcess): MemberState | undefined {
    const { name, life, group, isStopping, isExiting } = process;
    const status = process.checkReplica("always");
    if (status === undefined || group !== this.checkers.group) return undefined;
    const isBlocked = life.isPaused || process.isFrozen;
    const isHindered = isBlocked || isStopping || isExiting || this.conditions.hasFaultyDisks;
    const isWorking =
      status.state === "running" && status.forming?.phase !== "stranded" && !isHindered;
    const hasRightTime = process.setup.machine.shiftedMs === 0;
    return { name, status, isApart: this.isApart(life), hasRightTime, isBlocked, isWorking };
  }

  #newNetwork(): FrameNetwork {
    const { delayUs, seed } = this.plan;
    const ids = (): NodeId[] => this.members.map(({ computer }) => computer.id);
    return new FrameNetwork(this.timeline, {
      get ids() {
        return ids();
      },
      delay: ({ to }, _, { type }) =>
        delayUs +
        (type === "snapshot-chunk" ? (this.host(to).process?.snapshotMs ?? 0) * usPerMs : 0),
      fate: () => undefined,
      deadConnectionUs,
      // TCP, TLS and the handshake of the replicas each take a round trip.
      connectUs: 6 * delayUs,
      backoffUs: ({ from, to }) =>
        scatter(backoffMsMax * usPerMs, seed, from, to, this.timeline.now),
      refuses: (link) => this.addresses.refuses(link),
      lookupUs: 0,
      isNarrow: () => false,
      sent: ({ from }, frame) => {
        this.trace.mix(frame.payload.length);
        this.check(() => this.host(from).process?.group.replicas.frames.sent(frame));
      },
      happened() {},
    });
  }

  #computerAt(address: string): AppComputer {
    const id = this.addresses.computerAt(address);
    if (this.#computers.has(id)) return this.host(id);
    const { seed, diskUsMax } = this.plan;
    const world: ComputerWorld = {
      plan: { ...calmWholePlan, seed, diskUsMax },
      timeline: this.timeline,
      coverage: this.coverage,
      diskCalled() {},
    };
    const computer = new AppComputer(id, world, (ended) => this.restart(ended, { address }));
    computer.diskFactor = this.#diskFactor;
    computer.diskShareMin = 0.5;
    this.#computers.set(id, computer);
    this.#cutOff([id]);
    return computer;
  }

  /** Cuts the links between `others` and the computers that are apart. */
  #cutOff(others: readonly NodeId[]): void {
    const links = between(this.#apart, others);
    this.network.cut(links);
    this.#cuts.push(...links);
  }

  #machineFor(number: number): Machine {
    return this.plan.sharesMachine
      ? (this.#sharedMachine ??= this.#newMachine(0))
      : this.#newMachine(number);
  }

  #newMachine(number: number): Machine {
    const { draw, plan } = this;
    return new Machine(
      number,
      this.now,
      draw.below(100_000),
      draw.between(-plan.skewMs, plan.skewMs),
    );
  }

  #freeAddress(number: number): string {
    const free = this.processes.filter(({ computer }) => !computer.isUp);
    return this.plan.recyclesAddresses && free.length > 0
      ? this.draw.pick(free).address
      : `host-${number}:7001`;
  }
}
