import { type NodeId, quorum, RaftError } from "@quorate/core";
import { hostOf, partsOf } from "@quorate/host";
import { Draw } from "../../../src/engine/draw.ts";
import type { KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { refusalDefect } from "../../../src/whole/checkers/settlement.ts";
import { formatDecision, type WorldEvent } from "../../../src/whole/decisions/decision.ts";
import { CallNemesis } from "../../../src/whole/faults/call-nemesis.ts";
import type { Chooser } from "../../../src/whole/faults/chooser.ts";
import {
  diskErrorDrawOf,
  drawDiskErrors,
  troublesDisks,
} from "../../../src/whole/faults/draw-disk-errors.ts";
import { drawFate } from "../../../src/whole/faults/draw-fate.ts";
import { FaultNemesis } from "../../../src/whole/faults/fault-nemesis.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import { isFault, performFault } from "../../../src/whole/world/perform-fault.ts";
import { probeClient } from "../../../src/whole/world/probe-call.ts";
import type { Cluster } from "./cluster.ts";
import type { Group } from "./group.ts";
import type { HostOperator } from "./operator.ts";
import type { BackupOperationName, Episode, OverlapName, TroubleName } from "./plan.ts";
import { Restorer } from "./restorer.ts";

/** What draws the calls to one group, and the faults that are aimed at its leader. */
interface Aimed {
  readonly calls: CallNemesis<KvQuery, number>;
  readonly faults: FaultNemesis;
}

/** Makes the faults, calls and operations of each episode, with the means of the nemesis of one group. */
export class HostsNemesis {
  readonly #cluster: Cluster;
  readonly #operator: HostOperator;
  readonly #draw: Draw;
  readonly #restorer: Restorer;
  readonly #frameDraw: Draw;
  readonly #backupDraw: Draw;
  readonly #diskErrorDraw: Draw | undefined;
  readonly #aimed = new Map<Group, Aimed>();
  /** The episode that is going on. */
  #episode: Episode | undefined;

  constructor(cluster: Cluster, operator: HostOperator) {
    this.#cluster = cluster;
    this.#operator = operator;
    this.#draw = new Draw(cluster.plan.seed, 63);
    this.#frameDraw = new Draw(cluster.plan.seed, 64);
    this.#backupDraw = new Draw(cluster.plan.seed, 68);
    this.#restorer = new Restorer(cluster, operator);
    this.#diskErrorDraw = diskErrorDrawOf(cluster.plan.seed);
  }

  /** Lets the time of an episode pass. Its faults go on until the cluster is healed. */
  async run(episode: Episode): Promise<void> {
    const cluster = this.#cluster;
    const draw = this.#draw;
    const { rates } = cluster.clusterPlan;
    const { hasFaults, trouble, calledCount, overlap } = episode;
    const lengthMs = episode.timeouts * cluster.electionMs;
    const sometime = (choose: () => void): void => this.#after(draw.below(lengthMs * 700), choose);
    this.#episode = episode;
    cluster.drawFate = () => (hasFaults ? drawFate(rates, this.#frameDraw) : undefined);
    for (const group of draw.some(this.#groups, calledCount)) this.#aimAt(group).calls.begin();
    if (calledCount > 0) this.#callNewGroups(cluster.groups.size);
    if (hasFaults && rates.faults.length > 0) this.#strikeLater();
    if (hasFaults && troublesDisks(rates.faults)) this.#failCallsLater();
    if (trouble !== undefined) sometime(() => this.#beginTrouble(trouble));
    for (const kind of episode.operations) {
      sometime(() => {
        if (kind === "leadership-transferred") this.#transferAny();
        else this.#operator.begin(kind);
      });
    }
    if (overlap !== undefined) {
      this.#after(draw.below(lengthMs * 300), () => this.#beginOverlap(overlap));
    }
    for (const kind of episode.backups ?? []) {
      this.#after(this.#backupDraw.below(lengthMs * 200), () => this.#beginBackup(kind));
    }
    await cluster.pass(lengthMs);
    this.#episode = undefined;
  }

  /** The groups that are wanted, and have a copy that is open. */
  get #groups(): readonly Group[] {
    const { groups, specs } = this.#cluster;
    return [...groups.values()].filter(({ name, copies }) => specs.has(name) && copies.length > 0);
  }

  /** A group that is created gets its first calls while its copies are still being made. */
  #callNewGroups(knownCount: number): void {
    const { groups, plan } = this.#cluster;
    this.#after(plan.tickMs * usPerMs, () => {
      const [group] = [...groups.values()].slice(knownCount);
      if (group !== undefined) this.#aimAt(group).calls.begin();
      this.#callNewGroups(groups.size);
    });
  }

  #strikeLater(): void {
    const { faults, faultGapMs } = this.#cluster.clusterPlan.rates;
    this.#after(1 + this.#draw.below(faultGapMs * usPerMs), () => {
      const groups = this.#groups.length > 0 ? this.#groups : [this.#cluster.group(1)];
      this.#aimAt(this.#draw.pick(groups)).faults.strike(this.#draw.pick(faults));
      this.#strikeLater();
    });
  }

  /** Lets the system fail calls of disks, again and again. */
  #failCallsLater(): void {
    const [cluster, draw] = [this.#cluster, this.#diskErrorDraw];
    if (draw === undefined) return;
    const { faultGapMs, faultMs } = cluster.clusterPlan.rates;
    this.#after(1 + draw.below(faultGapMs * usPerMs), () => {
      for (const each of drawDiskErrors(draw, cluster.born, 2 * faultMs)) {
        this.#perform(cluster.group(1), each);
      }
      this.#failCallsLater();
    });
  }

  /** Chooses a copy, most often a leader, of a group that can do without it. */
  #beginTrouble(name: TroubleName): void {
    const cluster = this.#cluster;
    const draw = this.#draw;
    const whole = this.#groups.filter((group) => this.#isWhole(group));
    if (whole.length === 0) return;
    const group = draw.pick(whole);
    const leaders = group.copies.filter((copy) => copy.status().role === "leader");
    const { id: node } = draw.pick(leaders.length > 0 && draw.chance(600) ? leaders : group.copies);
    const isLost = name === "host-lost" && this.#operator.mayLose(hostOf(node));
    const possible = name === "host-lost" && !isLost ? "host-down" : name;
    cluster.troubles.begin({ name: possible, group: group.id, node }, draw);
    if (isLost) this.#operator.removeLost(hostOf(node));
    // Only a command makes a state machine fail or hang.
    if (name.startsWith("machine")) this.#writeEverywhere(group);
  }

  /** Begins an operation that ends copies, and a fault that keeps some of these from ending. */
  #beginOverlap(name: OverlapName): void {
    const cluster = this.#cluster;
    const draw = this.#draw;
    if (this.#groups.length === 0) return;
    const group = draw.pick(this.#groups);
    const forMs = draw.pick([4, 12, 24]) * cluster.electionMs;
    if (name === "group-replaced-in-partition") {
      this.#operator.replace(name, group.name, this.#cutOff(group, forMs));
      return;
    }
    const host = hostOf(draw.pick(group.copies).id);
    cluster.tell(() => `the applies on host ${host} stall for ${forMs} ms`);
    cluster.host(host).machines.stall(forMs);
    if (name === "host-refilled-during-apply") {
      // Any of the groups may be the one that returns.
      for (const each of this.#groups) this.#writeEverywhere(each);
      this.#duringApply(group, host, () => this.#operator.refill(name, host));
    } else this.#duringApply(group, host, () => this.#operator.replace(name, group.name, [host]));
  }

  /** Writes to a name from now on, whichever groups it has, and soon saves it. */
  #beginBackup(kind: BackupOperationName): void {
    const { specs, electionMs } = this.#cluster;
    const draw = this.#backupDraw;
    if (kind === "groups-looked-up") return this.#lookUpOnAndOn();
    if (specs.size === 0) return;
    const name = draw.pick([...specs.keys()]);
    this.#writeOnAndOn(name);
    this.#after(draw.below(3 * electionMs * usPerMs), () => {
      this.#restorer.begin(kind, name, this.#restorer.drawDisturbance());
    });
  }

  /** Writes twice in an election timeout or so to each group that is called `name`, or is restored. */
  #writeOnAndOn(name: string): void {
    const draw = this.#backupDraw;
    for (const group of this.#groups) {
      if (group.name !== name && group.inheritance === undefined) continue;
      this.#aimAt(group).calls.callOnce(draw.pick(group.born), 0, ({ kind }) => kind === "write");
    }
    this.#after(1 + draw.below(this.#cluster.electionMs * usPerMs), () => this.#writeOnAndOn(name));
  }

  /** Lets every program look up a name: one that exists, that has existed, or that never will. */
  #lookUpOnAndOn(): void {
    const cluster = this.#cluster;
    const draw = this.#backupDraw;
    const spec = draw.pick([...cluster.lastSpecs.values(), { name: "none", count: 0, copies: 3 }]);
    for (const { id } of cluster.running) cluster.host(id).program?.lookUp(spec);
    this.#after(1 + draw.below(2 * cluster.electionMs * usPerMs), () => this.#lookUpOnAndOn());
  }

  /** Writes to `group` until its state machine on `host` is in a call, and then does `act`. */
  #duringApply(group: Group, host: NodeId, act: () => void): void {
    const cluster = this.#cluster;
    this.#writeEverywhere(group);
    this.#after(1 + this.#draw.below(cluster.electionMs * usPerMs), () => {
      if (cluster.host(host).machines.busyGroups.includes(group.id)) act();
      else this.#duringApply(group, host, act);
    });
  }

  /** Cuts off the leader of `group`, alone or with a majority of the copies. Returns those hosts. */
  #cutOff(group: Group, forMs: number): NodeId[] {
    const { copies, leaders } = group;
    const draw = this.#draw;
    const holders = draw.some(copies, copies.length).map(({ id }) => hostOf(id));
    const count = draw.pick([1, quorum(holders.length)]);
    const far = [...new Set([...leaders, ...holders])].slice(0, count);
    const near = this.#cluster.computers.flatMap(({ id }) => (far.includes(id) ? [] : [id]));
    this.#perform(group, { kind: "cut", links: between(far, near), forMs });
    this.#callOnAndOn(group, far);
    return far;
  }

  /** Calls `group` at each of `hosts` about twice in an election timeout, however the calls end. */
  #callOnAndOn(group: Group, hosts: readonly NodeId[]): void {
    const { electionMs } = this.#cluster;
    const { calls } = this.#aimAt(group);
    for (const host of hosts) calls.callOnce(host, 0, () => true);
    this.#after(1 + this.#draw.below(electionMs * usPerMs), () => this.#callOnAndOn(group, hosts));
  }

  #writeEverywhere(group: Group): void {
    const { calls } = this.#aimAt(group);
    for (const host of group.born) calls.callOnce(host, 0, ({ kind }) => kind === "write");
  }

  /** Whether `group` has three voters or more, and no host knows of a move. */
  #isWhole({ id, checker, copies }: Group): boolean {
    const { voters = [], votersOutgoing = [] } = checker.confState ?? {};
    const isSettled = this.#cluster.running.every((host) => {
      const record = partsOf(host).catalog.state.groups.get(id);
      return (
        record?.move === undefined && record?.copies.some(({ state }) => state !== "ready") !== true
      );
    });
    const areVoters = copies.every((copy) => voters.includes(copy.id));
    return isSettled && areVoters && voters.length >= 3 && votersOutgoing.length === 0;
  }

  #transferAny(): void {
    if (this.#groups.length === 0) return;
    const group = this.#draw.pick(this.#groups);
    const to = hostOf(this.#draw.pick(group.copies).id);
    this.#transfer(group, this.#draw.pick(group.born), to);
  }

  #transfer(group: Group, node: NodeId, to: NodeId): void {
    const cluster = this.#cluster;
    const { life, replica } = group.host(node);
    if (life === undefined || replica === undefined) return;
    group.hasChosenLeader = true;
    cluster.timeline.reach(life, "call", () => {
      replica.transferLeadership(to).then(
        () => cluster.count("leadership-transferred"),
        (error: unknown) => {
          const defect = error instanceof RaftError ? refusalDefect("transfer", error) : error;
          if (defect !== undefined) cluster.broken(defect);
        },
      );
    });
  }

  #aimAt(group: Group): Aimed {
    const known = this.#aimed.get(group);
    if (known !== undefined) return known;
    const { rates } = this.#cluster.clusterPlan;
    const chooser: Chooser = {
      after: (delay, choose) => this.#after(delay, choose),
      perform: (what) => this.#after(0, () => this.#perform(group, what)),
    };
    const calls = new CallNemesis(group, rates, new Draw(group.plan.seed, 15), chooser);
    const faults = new FaultNemesis(group, rates.faultMs, this.#draw, {
      ...chooser,
      callOnce: (node, timeoutMs, fits) => calls.callOnce(node, timeoutMs, fits),
    });
    group.onCallEnded = (record) => record.client !== probeClient && calls.callEnded(record);
    this.#aimed.set(group, { calls, faults });
    return { calls, faults };
  }

  #perform(group: Group, what: WorldEvent): void {
    const cluster = this.#cluster;
    cluster.trace.line(
      () => `${formatDecision({ kind: "at", at: cluster.timeline.now, what })} (g${group.id})`,
    );
    if (what.kind === "call") group.call(what);
    else if (what.kind === "transfer") this.#transfer(group, what.node, what.to);
    else if (isFault(what)) performFault(cluster, what);
  }

  /** Does something later, unless the episode is over by then. */
  #after(delay: Microseconds, act: () => void): void {
    const episode = this.#episode;
    if (episode === undefined) return;
    this.#cluster.timeline.add(delay, "step", () => this.#episode === episode && act());
  }
}
