import {
  asError,
  assert,
  at,
  confStateOf,
  type Entry,
  type Message,
  type NodeId,
  none,
} from "@quorate/core";
import { isMaker, refuse, type ReplicaEvent, type ReplicaStatus } from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import { messageKinds } from "../../engine/message-kind.ts";
import { Trace } from "../../engine/trace.ts";
import type { App } from "../apps/app.ts";
import type { CallRecord } from "../apps/call.ts";
import { intercepted, type Interceptor } from "../apps/intercepted-machine.ts";
import { Callers } from "./callers.ts";
import { type Decision, formatDecision, type WorldEvent } from "../decisions/decision.ts";
import { Decisions } from "../decisions/decisions.ts";
import { asPlanned, withChecksOf } from "../computers/planned-machine.ts";
import type { Program } from "../computers/process.ts";
import type { HostWorld } from "../computers/world.ts";
import { FrameChecker } from "../checkers/frame-checker.ts";
import { FrameNetwork } from "../ports/frame-network.ts";
import type { FrameFate, Link, NetworkEvent } from "../ports/network-deps.ts";
import { countDiskCall, countEnding, countEvent, checkEvent } from "./events.ts";
import { GroupShadow } from "../checkers/group-shadow.ts";
import { Host } from "../computers/host.ts";
import { OneLog } from "../checkers/one-log.ts";
import { describeCall, describeEvent, describeOperation } from "./describe.ts";
import { mayDiffer } from "./divergence.ts";
import { type OperationRecord, Operators } from "./operators.ts";
import { perform } from "./perform.ts";
import { scatter } from "../ports/scatter.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";
import type { Service } from "./service.ts";
import { type DiskCall, diskCalls } from "../ports/timed-disk.ts";
import { type Life, type Microseconds, Timeline, usPerMs } from "../ports/timeline.ts";
import { WholeCoverage } from "../plan/coverage.ts";
import { spareIdBase, type WholePlan } from "../plan/plan.ts";
import { ObserverFeed, type WholeObserver } from "./observer-feed.ts";
import type { Frame } from "@quorate/wire";

/** How to observe a world, and what it replays. */
export interface WholeWorldOptions<Query, Answer> {
  /** Creates the service, before any process starts. */
  readonly service?: ((world: WholeWorld<Query, Answer>) => Service<Query, Answer>) | undefined;
  /** The decisions to replay. Without them, the world's owner makes decisions, which are recorded. */
  readonly script?: readonly Decision[] | undefined;
  /** Receives every line of the trace. */
  readonly writer?: ((line: string) => void) | undefined;
  readonly observer?: WholeObserver | undefined;
  /** Returns what runs before each call of the state machine of a process. */
  readonly interceptorOf?: ((life: Life) => Interceptor) | undefined;
  readonly releaseOf?: HostWorld<Query, Answer>["releaseOf"];
}

/**
 * A group of whole replicas in one thread: production code with simulated disks, network, clocks and
 * randomness. `advance` makes one event happen, and checks it. Faults come from `perform` and `drawFate`;
 * without these the world is calm. The same plan and decisions give the same run.
 */
export class WholeWorld<Query, Answer> {
  readonly plan: WholePlan;
  readonly app: App<Query, Answer>;
  /** All possible nodes: the founders, from 1 on, and those that may join, from 11 on. */
  readonly ids: readonly NodeId[];
  readonly founders: readonly NodeId[];
  readonly trace: Trace;
  readonly timeline: Timeline;
  readonly coverage: WholeCoverage = new WholeCoverage();
  readonly decisions: Decisions;
  readonly network: FrameNetwork;
  readonly hosts: readonly Host<Query, Answer>[];
  readonly log: OneLog<Query, Answer>;
  /** The log of a node that is apart from the others. */
  readonly otherLog: OneLog<Query, Answer>;
  readonly frameChecker: FrameChecker = new FrameChecker();
  readonly group: GroupShadow;
  readonly callers: Callers<Query, Answer>;
  readonly operators: Operators<Query, Answer>;
  readonly service: Service<Query, Answer> | undefined;
  /** Only if there is an observer. */
  readonly observerFeed: ObserverFeed | undefined;
  readonly deadConnectionUs: Microseconds;
  readonly connectUs: Microseconds;
  readonly lookupUs: Microseconds;
  readonly seed: number;
  readonly releaseOf: HostWorld<Query, Answer>["releaseOf"];
  /** Draws the fate of a frame, while recording. */
  drawFate: (link: Link, number: number) => FrameFate | undefined = () => undefined;
  /** Called for every call that has ended. */
  onCallEnded: (record: CallRecord<Query, Answer>) => void = () => {};
  readonly #hostOf: ReadonlyMap<NodeId, Host<Query, Answer>>;
  readonly #statuses = new Map<NodeId, ReplicaStatus>();
  /** The index of the last command that each node has applied, in any of its lives. */
  readonly #appliedIndexes = new Map<NodeId, number>();
  readonly #interceptorOf: ((life: Life) => Interceptor) | undefined;
  #broken: Error | undefined;
  #isHealed = false;

  constructor(
    plan: WholePlan,
    app: App<Query, Answer>,
    {
      script,
      writer,
      service,
      observer,
      interceptorOf,
      releaseOf,
    }: WholeWorldOptions<Query, Answer> = {},
  ) {
    this.plan = plan;
    this.seed = plan.seed;
    this.app = app;
    this.#interceptorOf = interceptorOf;
    this.releaseOf = releaseOf;
    this.founders = Array.from({ length: plan.nodes }, (_, offset) => offset + 1);
    this.ids = [
      ...this.founders,
      ...Array.from({ length: plan.spares }, (_, place) => spareIdBase + 1 + place),
    ];
    this.group = new GroupShadow(confStateOf(this.founders));
    this.trace = new Trace(writer);
    this.timeline = new Timeline(this.trace);
    this.decisions = new Decisions(script);
    this.deadConnectionUs = plan.deadConnectionMs * usPerMs;
    this.connectUs = plan.connectMs * usPerMs;
    this.lookupUs = plan.lookupMs * usPerMs;
    this.network = new FrameNetwork(this.timeline, this);
    if (plan.keepsOrder === 1) keepOrder(this.network, this.ids);
    this.network.buffers.detaches = plan.seed % 2 === 0;
    this.log = new OneLog(app, (error) => this.broken(error));
    this.otherLog = new OneLog(app, (error) => this.broken(error));
    this.callers = new Callers({
      app,
      plan,
      timeline: this.timeline,
      coverage: this.coverage,
      host: (node) => (this.isWitness(node) ? nobody : this.host(node)),
      ended: (record) => this.#callEnded(record),
      broken: (error) => this.broken(error),
    });
    this.operators = new Operators(this);
    this.hosts = this.ids.map((id) => new Host(id, this));
    this.#hostOf = new Map(this.hosts.map((host) => [host.id, host]));
    this.observerFeed = observer && new ObserverFeed(this, observer);
    this.service = service?.(this);
    for (const id of this.founders) this.host(id).start();
    if (script !== undefined) this.#schedule(script);
  }

  host(id: NodeId): Host<Query, Answer> {
    const host = this.#hostOf.get(id);
    assert(host !== undefined, `there is a node ${id}`);
    return host;
  }

  /** The last known status of each replica, including those that have ended. */
  get statuses(): ReadonlyMap<NodeId, ReplicaStatus> {
    return this.#statuses;
  }

  /** The running nodes that considered themselves leaders when they were last examined. */
  get leaders(): readonly NodeId[] {
    return this.ids.filter((id) => {
      return this.host(id).replica !== undefined && this.#statuses.get(id)?.role === "leader";
    });
  }

  /** The nodes that have run at some time, and were not removed, nor began another group. */
  get born(): readonly NodeId[] {
    return this.hosts.flatMap(({ id, hasRun, isRemoved, damage }) => {
      return hasRun && !isRemoved && damage !== "apart" ? [id] : [];
    });
  }

  /** Whether all faults are over. */
  get isHealed(): boolean {
    return this.#isHealed;
  }

  /** Makes the next event happen. Throws the first violation. */
  async advance(): Promise<void> {
    const life = await this.timeline.advance();
    if (life !== undefined) this.#look(life.node);
    this.service?.advanced();
    this.observerFeed?.report(life?.node);
    if (this.#broken !== undefined) throw this.#broken;
  }

  /** Makes something happen now. Only until the world is healed. */
  perform(what: WorldEvent): void {
    if (this.#isHealed) return;
    this.decisions.record(this.timeline.now, what);
    this.trace.line(() => formatDecision({ kind: "at", at: this.timeline.now, what }));
    this.observerFeed?.performs(what);
    perform(this, what);
    this.service?.performed(what);
  }

  /** Undoes something later, unless the world was healed meanwhile, which undoes everything. */
  later(forMs: number, undo: () => void): void {
    this.timeline.add(forMs * usPerMs, "world", () => {
      if (!this.#isHealed) undo();
    });
  }

  /**
   * Ends all faults. Only `members` continue; as the plan says, the others either stand still and are not
   * heard from, or are left with full disks.
   */
  heal(members: readonly NodeId[]): void {
    this.tell(none, () => `heal for ${members.join(" ")}`);
    this.#isHealed = true;
    this.decisions.end();
    const others = this.ids.filter((id) => !members.includes(id));
    for (const host of this.hosts) {
      host.calm();
      const isMember = members.includes(host.id);
      const isFull = !isMember && this.plan.othersAreFull === 1;
      host.setFull(isFull);
      if (isMember || isFull) {
        host.resume();
        if (host.hasRun) host.start();
      } else host.pause();
    }
    this.network.heal();
    if (this.plan.othersAreFull === 1) return;
    this.network.cut(members.flatMap((a) => others.flatMap((b) => [link(a, b), link(b, a)])));
  }

  // Called by hosts.

  /** A world with witnesses overrides this. It is already called by the constructor. */
  isWitness(_: NodeId): boolean {
    return false;
  }

  newProgram(life: Life, clock: SkewedClock): Program<Query, Answer> {
    const { node } = life;
    const host = this.host(node);
    const log = host.damage === "apart" ? this.otherLog : this.log;
    const onApplied = (entries: readonly Entry[]): void => {
      const lastIndex = at(entries, entries.length - 1).index;
      if (lastIndex <= (this.#appliedIndexes.get(node) ?? 0)) this.coverage.count("log-replayed");
      this.#appliedIndexes.set(node, lastIndex);
      for (const { index, term } of entries) this.trace.mix(index + 4096 * term + (node << 24));
      this.trace.line(() => `${this.#clock()} n${node} applies ${entries.length}`);
    };
    const program = this.service?.open(life, clock);
    const own = program?.stateMachine ?? this.app.stateMachine();
    if (isMaker(own)) refuse("for typed state, give its newStateMachine as stateMachine");
    const planned = asPlanned(this, log.machine(node, onApplied, own), life, host.durable);
    const intercept = this.#interceptorOf?.(life);
    const machine = intercept === undefined ? planned : intercepted(planned, intercept);
    const { keepsCommands } = own;
    return { ...program, stateMachine: withChecksOf(own, { keepsCommands, ...machine }) };
  }

  started(id: NodeId, status: ReplicaStatus): void {
    const host = this.host(id);
    const before = this.#statuses.get(id);
    if (host.damage === "apart") this.#statuses.delete(id);
    else this.#statuses.set(id, status);
    this.trace.line(() => `${this.#clock()} n${id} starts at ${status.term}/${status.last.index}`);
    this.observerFeed?.started(id);
    if (status.state === "full") this.coverage.count("start-on-full-disk");
    if (host.hasLostLog) return;
    if (before !== undefined) {
      if (status.last.index < before.last.index) this.coverage.count("unsynced-entries-lost");
      if (status.last.index > before.persistedIndex) {
        this.coverage.count("unacknowledged-entries-kept");
      }
    }
    this.#check(() => {
      this.group.report(id, status.confIndex, status.confState);
      this.frameChecker.started(status);
    });
  }

  refused(node: NodeId, error: Error): void {
    this.tell(node, () => `n${node} does not start: ${error.message}`);
  }

  ended(node: NodeId): void {
    this.observerFeed?.ended(node);
    this.callers.lose(node);
    this.operators.lose(node);
  }

  mayDiffer(node: NodeId): boolean {
    return mayDiffer(this, node);
  }

  replicaEvent(node: NodeId, event: ReplicaEvent): void {
    this.tell(node, () => describeEvent(node, event));
    countEvent(this.coverage, event);
    this.#check(() => checkEvent(this, node, event));
  }

  diskCalled(node: NodeId, call: DiskCall, name: string): void {
    this.trace.mix(diskCalls.indexOf(call) + 32 * node);
    countDiskCall(this.coverage, call, name);
    // Nothing else cuts a file.
    if (call === "truncate") this.coverage.count("torn-tail-cut");
  }

  /** Something happened that must never happen; `advance` throws the first of these errors. */
  broken(error: unknown): void {
    this.#broken ??= asError(error);
  }

  // Called by the network.

  delay({ from, to }: Link, number: number): Microseconds {
    return (
      this.host(from).blockedUs + 1 + scatter(this.plan.frameUsMax, this.seed, from, to, number)
    );
  }

  isNarrow({ from, to }: Link): boolean {
    return scatter(1000, this.seed, 80, from, to) < this.plan.narrowPerMille;
  }

  fate(where: Link, number: number): FrameFate | undefined {
    return this.decisions.fate(where, number, () => this.drawFate(where, number));
  }

  sent({ from, to }: Link, frame: Frame, number: number): void {
    this.observerFeed?.sent({ from, to }, frame, number);
    this.trace.mix(from * 16 + to);
    this.trace.mix(frame.payload.length);
    try {
      for (const message of this.frameChecker.sent(frame)) this.#mix(message);
    } catch (error) {
      this.broken(error);
    }
    if (frame.type === "forward") this.coverage.count("write-forwarded");
  }

  arrived(where: Link, number: number): void {
    this.observerFeed?.arrived(where, number);
  }

  happened(what: NetworkEvent, { from, to }: Link): void {
    this.coverage.count(what);
    const { hasLostLog } = this.host(from);
    if (what === "connected" && hasLostLog && this.#knowsDisk(to, from)) {
      const which = "which lost the disk that it is known by";
      this.broken(new Violation("contract", `node ${to} lets node ${from} in, ${which}`));
    }
    if (what === "connection-refused" && !hasLostLog) {
      this.broken(
        new Violation("contract", `node ${to} refuses node ${from}, which kept its disk`),
      );
    }
  }

  /** Whether `node` has applied the entry that says which disk `other` has. */
  #knowsDisk(node: NodeId, other: NodeId): boolean {
    const { members } = this.host(node).replica?.members.list() ?? { members: [] };
    return members.some(({ id, incarnation }) => id === other && incarnation !== undefined);
  }

  #schedule(script: readonly Decision[]): void {
    for (const decision of script) {
      if (decision.kind !== "at") continue;
      this.timeline.add(decision.at, "step", () => this.perform(decision.what));
    }
  }

  #look(node: NodeId): void {
    const replica = this.host(node).replica;
    if (replica === undefined || this.host(node).damage === "apart") return;
    const before = this.#statuses.get(node);
    const status = replica.status();
    this.#statuses.set(node, status);
    this.#check(() => {
      this.group.report(node, status.confIndex, status.confState);
      this.group.reportCommit(node, status.commitIndex);
      if (before !== undefined) this.frameChecker.stepped(before, status);
    });
  }

  #check(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.broken(error);
    }
  }

  #callEnded(record: CallRecord<Query, Answer>): void {
    const { ending } = record;
    this.trace.mix(record.number + 16_384 * endings.indexOf(ending.kind));
    if ("index" in ending) this.trace.mix(ending.index);
    this.tell(record.node, () => describeCall(record));
    countEnding(this.coverage, record);
    this.onCallEnded(record);
  }

  operationEnded(record: OperationRecord): void {
    this.tell(record.operation.node, () => describeOperation(record));
  }

  /** A line for the trace and for the observer. */
  tell(node: NodeId, text: () => string): void {
    this.trace.line(() => `${this.#clock()} ${text()}`);
    this.observerFeed?.note(node, text());
  }

  #mix({ kind, from, to, term }: Message): void {
    this.trace.mix(messageKinds.indexOf(kind) + 16 * from + 256 * to + 4096 * term);
    this.trace.line(() => `${this.#clock()} n${from} to n${to}: ${kind} of term ${term}`);
  }

  #clock(): string {
    return `@${this.timeline.now / usPerMs}ms`;
  }
}

/** A witness runs no program that clients could connect to. */
const nobody = { replica: undefined, life: undefined, clock: undefined, isPaused: false } as const;

function link(from: NodeId, to: NodeId): Link {
  return { from, to };
}

const endings: readonly CallRecord<unknown, unknown>["ending"]["kind"][] = [
  "pending",
  "applied",
  "answered",
  "failed",
  "unknown",
];

/** Gives every link a speed, with which its frames arrive in their order. */
function keepOrder(network: FrameNetwork, ids: readonly NodeId[]): void {
  for (const from of ids) {
    for (const to of ids.filter((id) => id !== from)) {
      network.setSpeed({ from, to }, { bytesPerSecond: Infinity, distanceUs: 0 });
    }
  }
}
