import { assert, at, type NodeId, RaftError } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import type { Frame } from "@quorate/wire";
import { Draw } from "../../engine/draw.ts";
import { WholeLivenessFailure } from "../checks/liveness.ts";
import { ScriptedWorld } from "../ports/scripted-world.ts";
import { outcomeOf } from "../store/clients/client.ts";
import { Growth } from "./checkers/growth.ts";
import { Origins } from "./checkers/origins.ts";
import { problemOf } from "./checkers/seats.ts";
import type { FormingCoverageKind, PlatformContext } from "./context.ts";
import type { PlatformPlan } from "./plan.ts";
import { Dns } from "./ports/dns.ts";
import type { SimulatedEndpoint } from "./ports/endpoint.ts";
import { Wires } from "./ports/wires.ts";
import { graceMs, InstanceProcess, type Setup } from "./process.ts";

type Processes = readonly InstanceProcess[];

/** How long a world that is left alone may take to heal, in milliseconds. */
const healMs = 120_000;

/** Runs the instances of a service, as Kubernetes or ECS would, and does to them what those do. */
export class Platform extends ScriptedWorld<FormingCoverageKind> implements PlatformContext {
  readonly plan: PlatformPlan;
  readonly draw: Draw;
  readonly wires: Wires<SimulatedEndpoint>;
  readonly dns: Dns;
  readonly origins: Origins = new Origins(this.now);
  readonly revisions: Growth = new Growth("revision", this.now);
  readonly fences: Growth = new Growth("fence", this.now);
  readonly slots: Growth = new Growth("slot", this.now);
  /** All that have ever started. */
  readonly processes: InstanceProcess[] = [];

  constructor(plan: PlatformPlan, writer?: (line: string) => void) {
    super(writer);
    this.plan = plan;
    this.draw = new Draw(plan.seed, 51);
    this.wires = new Wires(this.timeline, plan.delayUs);
    this.dns = new Dns(plan.dns, this.draw, this.now);
  }

  /** The processes that have not ended, oldest first. */
  get running(): Processes {
    return this.processes.filter(({ life }) => life.isAlive);
  }

  get voters(): Processes {
    return this.running.filter(({ isVoter }) => isVoter);
  }

  /** There must be one. */
  get leader(): InstanceProcess & { readonly status: ReplicaStatus } {
    const leader = this.running.find(
      (process): process is InstanceProcess & { readonly status: ReplicaStatus } =>
        process.status?.role === "leader",
    );
    assert(leader !== undefined, "the group has a leader");
    return leader;
  }

  /** Starts a process: by default with an empty folder, at any address. */
  startOne(chosen: Partial<Setup> = {}): InstanceProcess {
    const number = this.processes.length + 1;
    const process = new InstanceProcess(this, number, {
      zone: `zone-${this.draw.below(this.plan.zoneCount)}`,
      folder: new MemoryDisk(),
      ...chosen,
      address: chosen.address ?? this.#freeAddress(number),
    });
    this.tell(() => `${process.name} starts at ${process.address}`);
    this.processes.push(process);
    return process;
  }

  start(count: number, chosen: Partial<Setup> = {}): Processes {
    return Array.from({ length: count }, () => this.startOne(chosen));
  }

  /** Starts a process with the folder of one that has ended, at any address. */
  restart(ended: InstanceProcess, chosen: Partial<Setup> = {}): InstanceProcess {
    const { address: _, ...setup } = ended.setup;
    this.tell(() => `the folder of ${ended.name} is used again`);
    return this.startOne({ ...setup, folder: ended.folder, ...chosen });
  }

  /** Sends SIGTERM to `processes` within `skewMs`, and waits until they have ended. */
  async stop(processes: Processes, skewMs = 0): Promise<void> {
    for (const process of processes) {
      process.stop();
      if (skewMs > 0) await this.pass(skewMs / processes.length);
    }
    await this.pass(graceMs + 1, () => processes.every(({ life }) => !life.isAlive));
  }

  kill(processes: Processes, how: "kill" | "power" = "kill"): void {
    for (const process of processes) process.end(how);
  }

  /** Cuts `processes` off from all others, in place of those that were. */
  split(processes: Processes): void {
    this.tell(() => `cut off: ${processes.map(({ name }) => name).join() || "nobody"}`);
    this.wires.split(processes.map(({ address }) => address));
  }

  /** Waits until `processes` have joined and caught up. Throws `WholeLivenessFailure`. */
  async ready(processes: Processes): Promise<void> {
    const endMs = this.now() + healMs;
    for (const process of processes) {
      if (await this.pass(endMs - this.now(), () => process.replica !== undefined)) continue;
      const { waitsFor = "it does not say why" } = process.instance.status();
      throw new WholeLivenessFailure("not-joined", `${process.name} waits: ${waitsFor}`);
    }
  }

  /** Waits until `processes` are one group with the wanted seats, and checks what each of them reads. */
  async heal(processes: Processes = this.running): Promise<void> {
    const endMs = this.now() + healMs;
    for (
      let problem;
      (problem = problemOf(processes) ?? (await this.#read(processes))) !== undefined;
    ) {
      if (this.now() >= endMs) throw new WholeLivenessFailure("not-healed", problem);
      await this.pass(250);
    }
    this.tell(() => "healed");
  }

  /** Lets time pass until `call` has settled. */
  async done<Result>(call: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([call]).then(() => (isSettled = true));
    if (await this.pass(healMs, () => isSettled)) return call;
    throw new WholeLivenessFailure("call-not-settled", `after ${healMs} ms`);
  }

  // Called by processes.

  opened(origin: string, id: NodeId, incarnation: Uint8Array): void {
    this.check(() => this.origins.of(origin).opened(id, incarnation));
  }

  sent(origin: string, frame: Frame): void {
    this.trace.mix(frame.payload.length);
    this.check(() => this.origins.of(origin).frames.sent(frame));
  }

  tell(text: () => string): void {
    this.trace.line(() => `@${Math.floor(this.now())}ms ${text()}`);
  }

  check(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.broken(error);
    }
  }

  /** Returns why one of them cannot read. */
  async #read(processes: Processes): Promise<string | undefined> {
    for (const { name, workload, group } of processes) {
      assert(workload !== undefined, "a process that has joined runs its application");
      const count = group.keys.length;
      const keys = await this.done(outcomeOf(workload.keys()));
      if (keys instanceof RaftError) return `${name} cannot read: ${keys.message}`;
      group.read(keys, count);
    }
    return problemOf(processes);
  }

  #freeAddress(number: number): string {
    const taken = new Set(this.running.map(({ address }) => address));
    const free = this.processes.map(({ address }) => address).filter((one) => !taken.has(one));
    if (!this.plan.recyclesAddresses || free.length === 0) return `host-${number}:7001`;
    return at(free, this.draw.below(free.length));
  }
}
