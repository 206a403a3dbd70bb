import type { LogIndex, NodeId } from "@quorate/core";
import { type GroupId, hostOf } from "@quorate/host";
import type { Replica, ReplicaEvent, StateMachine } from "@quorate/runtime";
import type { Frame } from "@quorate/wire";
import { Violation } from "../../../src/checking/checker.ts";
import type { App } from "../../../src/whole/apps/app.ts";
import type { CallRecord } from "../../../src/whole/apps/call.ts";
import { checkKvHistory, kvApp, type KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { type Committed, OneLog } from "../../../src/whole/checkers/one-log.ts";
import { checkCalls } from "../../../src/whole/checkers/verdict.ts";
import type { CallTargets } from "../../../src/whole/faults/call-nemesis.ts";
import type { DurableStore } from "../../../src/whole/computers/durable-store.ts";
import { asPlanned } from "../../../src/whole/computers/planned-machine.ts";
import type { WholeCoverage } from "../../../src/whole/plan/coverage.ts";
import type { WholePlan } from "../../../src/whole/plan/plan.ts";
import { scatter } from "../../../src/whole/ports/scatter.ts";
import type { Life } from "../../../src/whole/ports/timeline.ts";
import {
  type Callee,
  type CallRequest,
  Callers,
  type GivenCall,
} from "../../../src/whole/world/callers.ts";
import { describeCall, describeEvent } from "../../../src/whole/world/describe.ts";
import { countEnding, countEvent } from "../../../src/whole/world/events.ts";
import { probeClient, probeNumberWhere } from "../../../src/whole/world/probe-call.ts";
import type { ClusterContext } from "./context.ts";
import { GroupChecker } from "../group-checker.ts";
import { RemovalChecker } from "./removal-checker.ts";

/** A copy of a group, as its host has it open. */
export type Copy = Replica<unknown, unknown>;

/** One call to a group, and how it ended. */
export type GroupCall = CallRecord<KvQuery, number>;

/** What a restored group has from the one that was saved. */
export interface Inheritance {
  /** The last entry that the backup covers. */
  readonly index: LogIndex;
  /** The seed that has drawn the calls. */
  readonly seed: number;
  readonly commands: readonly Committed[];
  /** For each of the commands, a call that has asked for it. */
  readonly calls: readonly GroupCall[];
}

/** More than the calls that one group gets in a run. */
const callCountMax = 10_000;

/** Something that a process has, for as long as it lives. */
interface Held<T> {
  readonly life: Life;
  readonly value: T;
}

/** One group, from its creation to its removal: a few registers, their callers, and their checkers. */
export class Group implements CallTargets<KvQuery, number> {
  readonly id: GroupId;
  readonly app: App<KvQuery, number> = kvApp;
  /** With a seed of its own, so that no other group gets the same commands. A restored one has other numbers. */
  readonly plan: WholePlan & { seed: number };
  numberBase = 0;
  /** What it begins with, if it is restored. */
  inheritance: Inheritance | undefined;
  readonly coverage: WholeCoverage;
  readonly checker: GroupChecker = new GroupChecker();
  readonly log: OneLog<KvQuery, number>;
  readonly callers: Callers<KvQuery, number>;
  /** What it was created as; empty until a host has it in its catalog. */
  name = "";
  /** When a copy last sent a frame. */
  sentMs = 0;
  /** Whether a leader has made way for a reason that placement respects for a long time. */
  hasChosenLeader = false;
  /** Called for every call that has ended. */
  onCallEnded: (record: GroupCall) => void = () => {};
  readonly #world: ClusterContext;
  readonly #handles = new Map<NodeId, Held<Replica<KvQuery, number>>>();
  readonly #copies = new Map<NodeId, Held<Copy>>();
  /** The hosts on which a copy has ever been open. */
  readonly #openedOn = new Set<NodeId>();
  /** Set once a call of `remove` has resolved for it. */
  #removal: RemovalChecker | undefined;

  constructor(id: GroupId, world: ClusterContext) {
    const { plan, timeline, coverage } = world;
    const broken = (error: unknown): void => world.broken(error);
    this.id = id;
    this.#world = world;
    this.plan = { ...plan, seed: scatter(2 ** 32, plan.seed, 61, id) };
    this.coverage = coverage;
    this.log = new OneLog(kvApp, broken);
    this.callers = new Callers({
      app: kvApp,
      plan: this.plan,
      timeline,
      coverage,
      host: (node) => this.host(node),
      ended: (record) => this.#callEnded(record),
      broken,
    });
  }

  get born(): readonly NodeId[] {
    return this.#world.born;
  }

  /** The copies that are open, though some may have failed. */
  get copies(): readonly Copy[] {
    return [...this.#copies.values()].flatMap(({ life, value }) => (life.isAlive ? [value] : []));
  }

  /** Whether a call of `remove` has resolved for it. */
  get isRemoved(): boolean {
    return this.#removal !== undefined;
  }

  /** The hosts whose copies consider themselves leaders. */
  get leaders(): readonly NodeId[] {
    const statuses = this.copies.map((copy) => copy.status());
    return statuses.flatMap(({ id, role }) => (role === "leader" ? [hostOf(id)] : []));
  }

  /** The catalog has created it for a restore. Its checkers go on from the history of the saved group. */
  inherit(name: string, inheritance: Inheritance): void {
    this.name = name;
    this.inheritance = inheritance;
    this.plan.seed = inheritance.seed;
    this.numberBase = this.id * callCountMax;
    this.log.beginWith(inheritance.commands);
    this.callers.inherit(inheritance.calls);
    this.#tell(() => `is to be restored at ${inheritance.index}`);
  }

  /** What the program on a host calls, once it has asked for the group. */
  host(node: NodeId): Callee<KvQuery, number> {
    const { life, clock, isPaused } = this.#world.host(node);
    const handle = this.#handles.get(node);
    return { life, clock, isPaused, replica: handle?.life === life ? handle?.value : undefined };
  }

  /** The program of a process has got its replica. */
  claimed(life: Life, handle: Replica<KvQuery, number>): void {
    this.#handles.set(life.node, { life, value: handle });
  }

  /** A state machine for a copy, which the checkers watch. */
  newMachine(life: Life, store: DurableStore): StateMachine<KvQuery, number> {
    const machine = this.log.machine(life.node, (entries) => {
      this.#world.applied(life.node, entries.length);
    });
    return asPlanned(this.#world, machine, life, store);
  }

  call(request: CallRequest, given?: GivenCall<KvQuery>): GroupCall {
    const state = this.host(request.node).replica?.status().state;
    const hasCopy = this.copies.some(({ id }) => hostOf(id) === request.node);
    if (state === "removed") this.#world.count("call-to-removed-group");
    else if (state !== undefined && !hasCopy) this.#world.count("call-without-copy");
    const record = this.callers.make(request, given);
    this.#removal?.begun(record);
    if (this.#removal !== undefined && hasCopy) this.#world.count("call-to-copy-after-removal");
    return record;
  }

  /** A call of `remove` has just resolved. Every host that has not heard of that is called at once. */
  removed(): void {
    if (this.#removal !== undefined) return;
    this.#tell(() => "is removed");
    this.#removal = new RemovalChecker(this.id, this.#world.givenUp);
    for (const { id } of this.copies) this.#removal.open(hostOf(id));
    if (this.copies.length > 0) this.#world.count("removal-beside-open-copy");
    this.callAtOnce(
      this.born.filter((node) => this.host(node).replica?.status().state === "running"),
    );
  }

  /** Makes a write, a linearizable read and a lease read at each of `hosts`. */
  callAtOnce(hosts: readonly NodeId[]): void {
    for (const kind of ["write", "linearizable", "lease"]) {
      const number = probeNumberWhere(
        { app: this.app, seed: this.plan.seed },
        (call) => kind === (call.kind === "write" ? call.kind : call.consistency),
      );
      if (number === undefined) continue;
      for (const node of hosts) {
        this.call({ client: probeClient, node, number, timeoutMs: 0, abortMs: 0 });
      }
    }
  }

  /** Whether `host` has had a copy open at any time. */
  hasOpenedOn(host: NodeId): boolean {
    return this.#openedOn.has(host);
  }

  /** A process has `copy` open now, or none. */
  found(life: Life, copy: Copy | undefined): void {
    if (copy === this.#copies.get(life.node)?.value) return;
    if (copy === undefined) {
      this.#copies.delete(life.node);
      return;
    }
    this.#copies.set(life.node, { life, value: copy });
    this.#openedOn.add(life.node);
    this.#removal?.open(life.node);
    this.#tell(() => `n${copy.id} opens`);
    this.#check(() => this.checker.started(copy.status()));
    this.#checkInherited(copy);
    if (this.inheritance !== undefined && copy.status().last.index === 0) {
      this.#world.count("copy-joins-restored-group");
    }
    copy.subscribe((event) => life.isAlive && this.#onEvent(copy, event));
  }

  /** A copy has sent a frame. */
  sent(frame: Frame): void {
    this.sentMs = this.#world.now();
    const messages = this.checker.frames.sent(frame);
    for (const { from, to, kind, term } of messages) {
      this.#tell(() => `n${from} to n${to}: ${kind} of term ${term}`);
    }
  }

  /** Shows the state of all copies to the checkers. */
  look(): void {
    for (const copy of this.copies) this.#check(() => this.checker.stepped(copy.status()));
  }

  /** Compares what all callers were told with the log, and searches for an order without it. */
  async checkHistory(): Promise<void> {
    await checkCalls(kvApp, this.log.commands, this.callers.records);
    checkKvHistory(this.callers.records);
  }

  #onEvent(copy: Copy, event: ReplicaEvent): void {
    const world = this.#world;
    this.#tell(() => {
      const detail = "role" in event ? ` ${event.role} ${event.term} ${event.reason ?? ""}` : "";
      return describeEvent(copy.id, event) + detail;
    });
    countEvent(this.coverage, event);
    this.#check(() => this.checker.stepped(copy.status()));
    this.#checkInherited(copy);
    if (event.kind === "failed") world.count("copy-failed");
    if (event.kind === "members-changed") world.count("copy-moved");
    if (event.kind !== "role-changed") return;
    if (event.reason?.startsWith("disk") === true || event.reason === "event-loop-lag") {
      this.hasChosenLeader = true;
    }
    if (event.reason === "transferred") {
      const { strain, electionTimeoutMs, appliedIndex, commitIndex } = copy.status();
      const isBehind =
        strain.applyStalledMs > electionTimeoutMs ||
        (appliedIndex < commitIndex &&
          (strain.isCongested === true || strain.readStalledMs > electionTimeoutMs));
      this.hasChosenLeader ||= isBehind;
    }
    const isIdle = this.callers.records.length === 0;
    if (isIdle && event.role === "leader" && event.term > 1) world.count("idle-leader-replaced");
  }

  /** A copy of a restored group is either one that joins and has nothing yet, or has the restored state. */
  #checkInherited(copy: Copy): void {
    if (this.inheritance === undefined) return;
    const { id, last, confState } = copy.status();
    const isJoining = last.index === 0 && confState.voters.length === 0;
    if (isJoining || last.index >= this.inheritance.index) return;
    const what = `node ${id} of group ${this.id} has a log up to ${last.index}`;
    this.#world.broken(
      new Violation("I12", `${what}, and the group was restored at ${this.inheritance.index}`),
    );
  }

  #callEnded(record: GroupCall): void {
    this.#tell(() => describeCall(record));
    countEnding(this.coverage, record);
    this.#check(() => this.#removal?.ended(record));
    this.onCallEnded(record);
  }

  #check(check: () => void): void {
    this.#world.check(check);
  }

  #tell(text: () => string): void {
    this.#world.tell(() => `g${this.id} ${text()}`);
  }
}
