import type { Processes } from "@quorate/coordinate";
import { assert, at, type NodeId, quorum } from "@quorate/core";
import { MemoryDisk } from "@quorate/wal/testing";
import { Draw } from "../../engine/draw.ts";
import { WholeLivenessFailure, type WholeStall } from "../checks/liveness.ts";
import { FrameNetwork } from "../ports/frame-network.ts";
import { ScriptedWorld } from "../ports/scripted-world.ts";
import { usPerMs } from "../ports/timeline.ts";
import { DeployCheckers } from "./checkers/all.ts";
import { Conditions } from "./checkers/conditions.ts";
import type { ExpiryChecker } from "./checkers/expiry.ts";
import type { DeployContext, DeployCoverageKind } from "./context.ts";
import { Machine } from "./machine.ts";
import type { DeployPlan } from "../plan/deploy-plan.ts";
import { AppProcess, type Instance } from "./process.ts";
import type { Server } from "./relay.ts";

/** How often the checkers look, in milliseconds. */
const checkMs = 100;
/** How long a process may take to act on the proof that another is gone, in milliseconds. */
const proofMs = 1500;

/** The instances of a service on their machines, and what can be done to them. */
export class DeployWorld extends ScriptedWorld<DeployCoverageKind> implements DeployContext {
  readonly plan: DeployPlan;
  readonly draw: Draw;
  readonly network: FrameNetwork;
  readonly conditions: Conditions;
  readonly checkers: DeployCheckers;
  readonly expiry: ExpiryChecker;
  /** The members, and then the clients. */
  readonly instances: readonly Instance[];
  readonly members: readonly Instance[];
  /** That of the processes that start from now on. */
  version = 1;
  answerMs = 0;
  diskMs = 1;
  taskBlockMs: number;
  /** All that have ever started, by name. */
  readonly #processes = new Map<string, AppProcess>();
  readonly #running = new Map<Instance, AppProcess>();
  /** Ends the outage, while no majority runs. */
  #endOutage: ((hasSurvivors: boolean) => void) | undefined;

  constructor(plan: DeployPlan, writer: ((line: string) => void) | undefined) {
    super(writer);
    const draw = new Draw(plan.seed, 41);
    const { now } = this;
    this.plan = plan;
    this.draw = draw;
    this.taskBlockMs = plan.taskBlockMs ?? 0;
    this.conditions = new Conditions(now);
    this.checkers = new DeployCheckers(plan, this.conditions);
    this.expiry = this.checkers.expiry;
    const machineOf = (id: NodeId): Machine => new Machine(id, now, draw.below(100_000));
    const shared = plan.sharesMachine ? machineOf(0) : undefined;
    this.instances = Array.from({ length: plan.memberCount + plan.clientCount }, (_, offset) => {
      const id = offset + 1;
      if (id > plan.memberCount) return { id, machine: machineOf(id), disk: undefined };
      return { id, machine: shared ?? machineOf(id), disk: new MemoryDisk() };
    });
    this.members = this.instances.slice(0, plan.memberCount);
    this.network = new FrameNetwork(this.timeline, {
      ids: this.members.map(({ id }) => id),
      delay: () => 200,
      fate: () => undefined,
      deadConnectionUs: 5000 * usPerMs,
      connectUs: 10 * usPerMs,
      lookupUs: 0,
      isNarrow: () => false,
      sent: (_, frame) => this.trace.mix(frame.payload.length),
      happened() {},
    });
    this.#check();
  }

  /** The processes that run, or are starting or stopping. */
  get running(): readonly AppProcess[] {
    return this.instances.flatMap((instance) => this.#running.get(instance) ?? []);
  }

  /** Starts a process of each of these instances that has none, and waits until their applications run. */
  async start(instances: readonly Instance[], version: number = this.version): Promise<void> {
    for (const instance of instances) {
      if (this.#running.has(instance)) continue;
      const process = new AppProcess(this, instance, this.#processes.size + 1, version);
      this.tell(() => `${process.name} starts, with version ${version}`);
      this.#processes.set(process.name, process);
      this.#running.set(instance, process);
      process.endings.add(() => this.#ended(process));
    }
    const isUp = (): boolean => this.running.every(({ application }) => application !== undefined);
    await this.demand("not-started", 30_000, isUp);
    this.#noteMajority();
  }

  /** Sends SIGTERM to the processes of these instances within `skewMs`, and waits until they have ended. */
  async stop(instances: readonly Instance[], skewMs = 0): Promise<void> {
    const processes = instances.flatMap((instance) => this.#running.get(instance) ?? []);
    for (const process of processes) {
      process.stop();
      this.#noteMajority();
      await this.pass(skewMs / processes.length);
    }
    const runMs = Math.max(0, ...this.plan.jobs.map((job) => job.runMs));
    const boundMs = runMs + 15_000 + 20 * this.conditions.callMs;
    await this.demand("not-stopped", boundMs, () => processes.every(({ life }) => !life.isAlive));
  }

  kill(instances: readonly Instance[], how: "kill" | "power" = "kill"): void {
    for (const instance of instances) this.#running.get(instance)?.end(how);
  }

  /** The same for what must be done within `ms`. Throws `WholeLivenessFailure`. */
  async demand(stall: WholeStall, ms: number, isDone: () => boolean): Promise<void> {
    if (!(await this.pass(ms, isDone))) throw new WholeLivenessFailure(stall, `after ${ms} ms`);
  }

  // Called by processes.

  anyServer(): Server | undefined {
    const servers = this.running.flatMap(({ server }) => server ?? []);
    return servers.length === 0 ? undefined : at(servers, this.draw.below(servers.length));
  }

  processesOf(self: string): Processes {
    const own = this.#named(self);
    const isGone = (name: string): boolean => {
      const other = this.#named(name);
      if (other.life.isAlive || !own.canSee(other)) return false;
      this.count("process-proven-gone");
      return true;
    };
    const isVisible = (name: string): boolean => this.#named(name).boot === own.boot;
    return { self, isGone, isVisible, knowsEarlierRuns: own.isMember };
  }

  tell(text: () => string): void {
    this.trace.line(() => `@${this.conditions.now()}ms ${text()}`);
  }

  #named(name: string): AppProcess {
    const process = this.#processes.get(name);
    assert(process !== undefined, `there has been a process ${name}`);
    return process;
  }

  #ended({ name, instance, isStopping }: AppProcess): void {
    const { conditions } = this;
    const atMs = conditions.now();
    this.#running.delete(instance);
    this.count(isStopping ? "process-stopped" : "process-killed");
    // One that stops gives its leases back, if the group hears it in time.
    if (!isStopping || conditions.hadOutage(atMs - 5000) || conditions.callMs > 0) {
      conditions.deaths.push({ process: name, atMs, provenMs: Infinity });
    }
    this.#noteMajority();
  }

  #noteMajority(): void {
    const { running, conditions } = this;
    const serving = running.filter(({ server, isStopping }) => server !== undefined && !isStopping);
    if (serving.length < quorum(this.members.length)) {
      this.#endOutage ??= conditions.beginOutage();
      return;
    }
    this.#endOutage?.(running.some(({ startMs }) => startMs < conditions.now() - 1000));
    this.#endOutage = undefined;
  }

  #check(): void {
    const { conditions } = this;
    const nowMs = conditions.now();
    const sinceMs = nowMs - proofMs - 10 * conditions.callMs;
    for (const death of this.plan.hasProcesses ? conditions.deaths : []) {
      const isFresh = Math.max(death.atMs, conditions.outageEndMs) > sinceMs;
      if (isFresh || death.provenMs <= nowMs) continue;
      const dead = this.#named(death.process);
      const knows = (process: AppProcess): boolean =>
        process.canSee(dead) && process.startMs <= sinceMs && !process.isStopping;
      if (this.running.some(knows)) death.provenMs = nowMs;
    }
    this.checkers.check();
    this.timeline.add(checkMs * usPerMs, "world", () => this.#check());
  }
}
