import { hasCode } from "@quorate/core";
import { type GroupId, type Host, partsOf } from "@quorate/host";
import type { Clock, NewStateMachine, Replica } from "@quorate/runtime";
import { Violation } from "../../../src/checking/checker.ts";
import type { KvQuery } from "../../../src/whole/apps/kv-app.ts";
import { electionMsOf } from "../../../src/whole/plan/plan.ts";
import type { Life } from "../../../src/whole/ports/timeline.ts";
import type { ClusterContext } from "./context.ts";
import type { Group } from "./group.ts";
import type { NameChecker } from "./name-checker.ts";
import type { GroupSpec } from "./plan.ts";

/** What a program needs of its cluster. */
export interface ProgramWorld extends ClusterContext {
  /** What the program asks for now, by name. */
  readonly specs: ReadonlyMap<string, GroupSpec>;
  readonly names: NameChecker;
  group(id: GroupId): Group;
  /** What makes the state machines of the groups called `name` in a process. */
  machinesOf(name: string, life: Life): NewStateMachine<KvQuery, number>;
}

/** The program in one process. It asks for every group that is wanted, until it has it. */
export class Program {
  readonly #world: ProgramWorld;
  readonly #host: Host;
  readonly #life: Life;
  readonly #clock: Clock;
  /** The names that it has, or is asking for. */
  readonly #names = new Set<string>();
  #askingCount = 0;

  constructor(world: ProgramWorld, host: Host, { life, clock }: { life: Life; clock: Clock }) {
    this.#world = world;
    this.#host = host;
    this.#life = life;
    this.#clock = clock;
    this.review();
  }

  /** Whether it waits for a group. */
  get isAsking(): boolean {
    return this.#askingCount > 0;
  }

  /** What is wanted may have changed. */
  review(): void {
    for (const spec of this.#world.specs.values()) {
      if (this.#names.has(spec.name)) continue;
      this.#names.add(spec.name);
      this.#askingCount += 1;
      this.#claim(spec)
        .catch((error: unknown) => this.#onRefused(spec, error))
        .finally(() => (this.#askingCount -= 1));
    }
  }

  /** Opens `spec` with `create: false`, like a request for it, and closes the result. */
  lookUp(spec: GroupSpec): void {
    const world = this.#world;
    const checkDenial = world.names.lookingUp(spec.name, this.#host.id);
    this.#open(spec, false)
      .then(async (handles) => {
        world.count("groups-looked-up");
        await Promise.all(handles.map((handle) => handle.close()));
      })
      .catch((error: unknown) => {
        if (!hasCode(error, "group_not_found")) return this.#checkRefusal(spec, error);
        world.count("look-up-denied");
        world.check(() => checkDenial(partsOf(this.#host).catalog.state));
      });
  }

  async #open(
    { name, count, copies, hosts }: GroupSpec,
    create: boolean,
  ): Promise<readonly Replica<KvQuery, number>[]> {
    const world = this.#world;
    const timeoutMs = 10 * electionMsOf(world.plan);
    const options = { stateMachine: world.machinesOf(name, this.#life), copies, timeoutMs, create };
    if (create) world.names.mayCreate(name);
    const handles =
      count === 0
        ? [await this.#host.replica(name, { ...options, hosts })]
        : (await this.#host.shards(name, { ...options, count })).all;
    if (this.#life.isAlive && handles[0]?.status().state !== "removed") {
      world.check(() => world.names.resolved(name, partsOf(this.#host).catalog.state));
    }
    return handles;
  }

  async #claim(spec: GroupSpec): Promise<void> {
    const { name } = spec;
    const handles = await this.#open(spec, spec.isRestored !== true);
    const first = partsOf(this.#host).catalog.state.names.get(name)?.first;
    if (first === undefined || handles[0]?.status().state === "removed") {
      this.#askAgain(name);
      return;
    }
    for (const [shard, handle] of handles.entries()) {
      this.#world.group(first + shard).claimed(this.#life, handle);
    }
    handles[0]?.subscribe(({ kind }) => kind === "removed" && this.#askAgain(name));
  }

  #onRefused(spec: GroupSpec, error: unknown): void {
    const { name } = spec;
    if (!this.#life.isAlive || hasCode(error, "closed") || hasCode(error, "stopped")) return;
    if (this.#world.specs.get(name) === spec) this.#checkRefusal(spec, error);
    this.#askAgain(name);
  }

  #checkRefusal({ name }: GroupSpec, error: unknown): void {
    const passing = ["closed", "stopped", "unavailable", "deadline_exceeded"] as const;
    if (!this.#life.isAlive || passing.some((code) => hasCode(error, code))) return;
    const what = `host ${this.#host.id} does not get the group ${name}: ${String(error)}`;
    this.#world.broken(new Violation("contract", what));
  }

  #askAgain(name: string): void {
    this.#names.delete(name);
    this.#clock.setTimer(this.#world.plan.tickMs, () => this.review());
  }
}
