import { assert, type NodeId } from "@quorate/core";
import { Reassembly, decodeBundle, type GroupId, type Host, partsOf } from "@quorate/host";
import type { NewStateMachine, StateMachine } from "@quorate/runtime";
import type { Frame } from "@quorate/wire";
import type { KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { FrameChecker } from "../../../src/whole/checkers/frame-checker.ts";
import { electionMsOf, spareIdBase, type WholePlan } from "../../../src/whole/plan/plan.ts";
import { FrameNetwork } from "../../../src/whole/ports/frame-network.ts";
import type { FrameFate, Link } from "../../../src/whole/ports/network-deps.ts";
import { scatter } from "../../../src/whole/ports/scatter.ts";
import type { Writer } from "../../../src/whole/scripted/report.ts";
import { ScriptedWorld } from "../scripted/world.ts";
import { type DiskCall, diskCalls } from "../../../src/whole/ports/timed-disk.ts";
import { type Life, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { FaultWorld } from "../../../src/whole/world/perform-fault.ts";
import { HostComputer, type HostComputerWorld } from "./computer.ts";
import type { HostsCoverageKind } from "./context.ts";
import { Group } from "./group.ts";
import { NameChecker } from "./name-checker.ts";
import { OverlapCoverage } from "./overlap-coverage.ts";
import type { ClusterPlan, GroupSpec } from "./plan.ts";
import { Troubles } from "./troubles.ts";

/** Hosts with many groups in one thread, on the computers and the network of whole replicas. */
export class Cluster
  extends ScriptedWorld<HostsCoverageKind>
  implements HostComputerWorld, FaultWorld
{
  readonly clusterPlan: ClusterPlan;
  readonly plan: WholePlan;
  readonly electionMs: number;
  readonly founders: readonly NodeId[];
  /** The founders, and then those that may join. */
  readonly computers: readonly HostComputer[];
  readonly network: FrameNetwork;
  /** The groups that the programs ask for now, by name. */
  readonly specs: Map<string, GroupSpec>;
  /** The last spec for each name that was ever wanted. */
  readonly lastSpecs: Map<string, GroupSpec>;
  /** All groups that there have been. */
  readonly groups: Map<GroupId, Group> = new Map();
  readonly givenUp: Set<NodeId> = new Set();
  readonly names: NameChecker = new NameChecker((id) => this.group(id));
  readonly troubles: Troubles = new Troubles(this);
  /** Draws the fate of a frame. Undefined while there are no faults. */
  drawFate: (() => FrameFate | undefined) | undefined;
  /** When a copy last sent another host a new *card*, which is what it tells that host about itself. */
  cardMs = 0;
  readonly #catalogFrames = new FrameChecker();
  /** For each link, the frame that it is sending in fragments. */
  readonly #assemblies = new Map<string, Reassembly>();
  readonly #overlaps: OverlapCoverage = new OverlapCoverage(this);
  readonly #watchers = new Set<() => void>();
  #healedCount = 0;

  constructor(clusterPlan: ClusterPlan, writer: Writer) {
    super(writer);
    const { whole: plan, wishes: specs } = clusterPlan;
    this.clusterPlan = clusterPlan;
    this.plan = plan;
    this.electionMs = electionMsOf(plan);
    this.specs = new Map(specs.map((spec) => [spec.name, spec]));
    this.lastSpecs = new Map(this.specs);
    this.founders = Array.from({ length: plan.nodes }, (_, offset) => offset + 1);
    const spares = Array.from({ length: plan.spares }, (_, offset) => spareIdBase + 1 + offset);
    const ids = [...this.founders, ...spares];
    this.computers = ids.map((id) => new HostComputer(id, this));
    this.network = new FrameNetwork(this.timeline, {
      ids,
      delay: ({ from, to }, number) =>
        this.host(from).blockedUs + 1 + scatter(plan.frameUsMax, plan.seed, from, to, number),
      fate: () => this.drawFate?.(),
      deadConnectionUs: plan.deadConnectionMs * usPerMs,
      connectUs: plan.connectMs * usPerMs,
      lookupUs: plan.lookupMs * usPerMs,
      isNarrow: ({ from, to }) => scatter(1000, plan.seed, 80, from, to) < plan.narrowPerMille,
      sent: (link, frame) => this.check(() => this.#sent(link, frame)),
      happened: (what) => this.count(what),
    });
    for (const id of this.founders) this.host(id).start();
  }

  get isHealed(): boolean {
    return this.drawFate === undefined;
  }

  get born(): readonly NodeId[] {
    return this.computers.flatMap(({ id, hasRun, isGone }) => (hasRun && !isGone ? [id] : []));
  }

  /** The hosts that have started, and are not paused or closing. */
  get running(): readonly Host[] {
    return this.computers.flatMap(({ host, isPaused, isClosing, isGone }) => {
      return host === undefined || isPaused || isClosing || isGone ? [] : [host];
    });
  }

  host(node: NodeId): HostComputer {
    const computer = this.computers.find(({ id }) => id === node);
    assert(computer !== undefined, `there is a host ${node}`);
    return computer;
  }

  group(id: GroupId): Group {
    return this.groups.getOrInsertComputed(id, () => new Group(id, this));
  }

  /** Lets the programs ask for `spec` from now on. */
  want(spec: GroupSpec): void {
    this.specs.set(spec.name, spec);
    this.lastSpecs.set(spec.name, spec);
    for (const { life, program } of this.computers) {
      if (life !== undefined) this.timeline.reach(life, "call", () => program?.review());
    }
  }

  /** Calls `watcher` whenever a host has worked, until the returned function is called. */
  watch(watcher: () => void): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  later(forMs: number, undo: () => void): void {
    const healedCount = this.#healedCount;
    this.timeline.add(forMs * usPerMs, "world", () => healedCount === this.#healedCount && undo());
  }

  /** Ends all faults, and starts the hosts that are not held down. */
  heal(): void {
    this.tell(() => "heal");
    this.#healedCount += 1;
    this.drawFate = undefined;
    this.network.heal();
    for (const computer of this.computers) {
      computer.calm();
      computer.setFull(false);
      computer.resume();
      if (computer.hasRun) computer.start();
    }
  }

  // Called by its parts.

  machinesOf(name: string, life: Life): NewStateMachine<KvQuery, number> {
    return (shard, { group, isNew, dir }) =>
      this.host(life.node).machines.make({ name, shard, group, isNew, dir }, life, (store) =>
        this.wrapped(this.group(group).newMachine(life, store), group, life),
      );
  }

  /** Returns `machine` with the faults that its copy may get. */
  wrapped(
    machine: StateMachine<KvQuery, number>,
    group: GroupId,
    life: Life,
  ): StateMachine<KvQuery, number> {
    return this.troubles.afflicted(machine, group, life);
  }

  mayFail(host: NodeId, code: string): boolean {
    // A host warns with `busy` of a state machine that is too slow.
    return (code === "busy" && this.plan.applyUsMax > 0) || this.troubles.explain(host, code);
  }

  ended(host: NodeId): void {
    for (const group of this.groups.values()) group.callers.lose(host);
  }

  applied(host: NodeId, count: number): void {
    this.trace.mix(host + 256 * count);
    this.host(host).work.appliedEntries += count;
  }

  diskCalled(host: NodeId, call: DiskCall): void {
    this.trace.mix(diskCalls.indexOf(call) + 32 * host);
    if (call === "sync" || call === "sync-directory") this.host(host).work.syncs += 1;
  }

  override worked(life: Life): void {
    const { host, machines } = this.host(life.node);
    if (host === undefined) return;
    const { catalog, copies } = partsOf(host);
    for (const { id, named } of catalog.state.groups.values()) this.group(id).name = named.name;
    for (const group of this.groups.values()) group.found(life, copies.find(group.id)?.copy);
    this.#overlaps.look(host, machines.busyGroups);
    for (const watcher of this.#watchers) watcher();
  }

  #sent({ from, to }: Link, frame: Frame): void {
    this.trace.mix(from * 16 + to);
    this.trace.mix(frame.payload.length);
    const { work } = this.host(from);
    work.frames += 1;
    work.bytes += frame.payload.length;
    if (frame.type !== "groups") {
      this.#catalogFrames.sent(frame);
      return;
    }
    const { parcels, cards } = decodeBundle(frame.payload);
    if (cards !== undefined) this.cardMs = this.now();
    if (parcels.length === 0) return;
    work.groupFrames += 1;
    work.groupBytes += frame.payload.length;
    for (const parcel of parcels) {
      const { group, type, fragment } = parcel;
      if (group === 0) continue;
      if (fragment === undefined) {
        this.group(group).sent(parcel);
        continue;
      }
      const link = `${from}>${to}`;
      if (fragment.index === 0) this.#assemblies.set(link, new Reassembly());
      const payload = this.#assemblies.get(link)?.add(fragment, parcel.payload);
      if (payload !== undefined) this.group(group).checker.frames.sentInPieces({ type, payload });
    }
  }
}
