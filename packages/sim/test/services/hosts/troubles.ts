import type { NodeId } from "@quorate/core";
import { directoryOf, type GroupId, hostOf } from "@quorate/host";
import type { StateMachine } from "@quorate/runtime";
import type { Draw } from "../../../src/engine/draw.ts";
import { failOnPurpose, intercepted } from "../../../src/whole/apps/intercepted-machine.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import type { FrameNetwork } from "../../../src/whole/ports/frame-network.ts";
import { rotParts, turnBits } from "../../../src/whole/ports/rot.ts";
import type { Life } from "../../../src/whole/ports/timeline.ts";
import type { HostComputer } from "./computer.ts";
import type { ClusterContext } from "./context.ts";
import type { Group } from "./group.ts";
import type { TroubleName } from "./plan.ts";

/** What a trouble can affect. */
export interface TroubleWorld extends ClusterContext {
  readonly network: FrameNetwork;
  readonly computers: readonly HostComputer[];
  host(node: NodeId): HostComputer;
  group(id: GroupId): Group;
}

/** What is wrong with the copy `node` of a group, or with its whole host. */
export interface Trouble {
  readonly name: TroubleName;
  readonly group: GroupId;
  readonly node: NodeId;
}

/** The codes with which a host may report each trouble. */
const codes: Partial<Record<TroubleName, readonly string[]>> = {
  "directory-lost": ["log_lost"],
  "directory-rotten": ["corrupt", "log_lost"],
  "machine-fails": ["state_machine_failed"],
};

/** Causes one trouble at a time, keeps it up while other faults end, and then applies its remedy. */
export class Troubles {
  readonly #world: TroubleWorld;
  #current: Trouble | undefined;
  /** All that there have been. */
  readonly #past: Trouble[] = [];
  /** The applies that hang. */
  readonly #hanging: (() => void)[] = [];

  constructor(world: TroubleWorld) {
    this.#world = world;
  }

  get current(): Trouble | undefined {
    return this.#current;
  }

  begin(trouble: Trouble, draw: Draw): void {
    const { name, group, node } = trouble;
    const computer = this.#world.host(hostOf(node));
    this.#world.tell(() => `${name}: n${node} of g${group}`);
    this.#world.count(name);
    this.#current = trouble;
    this.#past.push(trouble);
    if (name === "host-down" || name === "host-lost") {
      computer.isHeldDown = true;
      computer.isGone ||= name === "host-lost";
      computer.crash(draw.pick(["kill", "power"]), 500);
    } else if (name === "directory-lost") {
      this.#damage(trouble, async (directory) => {
        if (draw.chance(500)) computer.directories.empty(directory);
        else await computer.directories.lose(directory);
      });
    } else if (name === "directory-rotten") {
      const rot = { part: draw.pick(rotParts), perMillion: draw.below(1e6), bit: 0, bytes: 1 };
      this.#damage(trouble, (directory) =>
        turnBits(computer.directories.contentsOf(directory), rot),
      );
    }
    this.renew();
  }

  /** Brings back what healing has ended. */
  renew(): void {
    if (this.#current === undefined) return;
    const { network, computers } = this.#world;
    const { name, node } = this.#current;
    const host = hostOf(node);
    const others = computers.flatMap(({ id }) => (id === host ? [] : [id]));
    if (name === "host-cut-off") network.cut(between([host], others));
    if (name === "host-paused") this.#world.host(host).pause();
  }

  /** Does what the trouble needs, beyond healing. */
  end(): void {
    const trouble = this.#current;
    this.#current = undefined;
    if (trouble === undefined) return;
    const computer = this.#world.host(hostOf(trouble.node));
    computer.isHeldDown = false;
    for (const goOn of this.#hanging.splice(0)) goOn();
    if (trouble.name !== "machine-fails") return;
    computer.crash("kill", 0);
  }

  /** Whether nothing can be expected of a host now. */
  isAway(host: NodeId): boolean {
    const trouble = this.#current;
    if (trouble === undefined || hostOf(trouble.node) !== host) return false;
    // A host does not close while one of its state machines hangs.
    if (trouble.name === "machine-hangs") return this.#world.host(host).isClosing;
    return trouble.name.startsWith("host");
  }

  /**
   * Whether nothing can be expected now of the copy of `group` on `host`. A copy that has lost its
   * directory is not exempt, because it must be replaced at once.
   */
  isAfflicted(group: GroupId, host: NodeId): boolean {
    const trouble = this.#current;
    const isThere = trouble?.group === group && hostOf(trouble.node) === host;
    if (isThere && trouble.name !== "directory-lost") return true;
    return this.isAway(host) || this.#isHeldBack(group, host);
  }

  /** Whether `group` cannot begin on `host`, since a removed group of its name hangs there. */
  #isHeldBack(group: GroupId, host: NodeId): boolean {
    const world = this.#world;
    const trouble = this.#current;
    if (trouble?.name !== "machine-hangs" || hostOf(trouble.node) !== host) return false;
    const old = world.group(trouble.group);
    const isSuccessor =
      old.isRemoved && !world.group(group).isRemoved && world.group(group).name === old.name;
    return isSuccessor && world.host(host).machines.busyGroups.includes(old.id);
  }

  /** Whether the log of this copy may have been damaged. */
  isDamaged(group: GroupId, node: NodeId): boolean {
    return this.#past.some((one) => {
      return one.name.startsWith("directory") && one.group === group && one.node === node;
    });
  }

  /** Whether a trouble explains that `host` reports an error with `code`. */
  explain(host: NodeId, code: string): boolean {
    return this.#past.some(
      ({ name, node }) => hostOf(node) === host && codes[name]?.includes(code),
    );
  }

  /** `machine`, which fails or hangs while that is the trouble of its copy. */
  afflicted<Query, Answer>(
    machine: StateMachine<Query, Answer>,
    group: GroupId,
    life: Life,
  ): StateMachine<Query, Answer> {
    const { timeline } = this.#world;
    return intercepted(machine, (method, entries) => {
      if (method !== "apply" || !this.isAfflicted(group, life.node)) return undefined;
      if (this.#current?.name === "machine-fails") failOnPurpose(entries);
      if (this.#current?.name !== "machine-hangs") return undefined;
      return new Promise((resolve) => {
        this.#hanging.push(() => timeline.add(0, "apply", resolve, life));
      });
    });
  }

  /** Kills the host, does something to the directory of the copy, and starts the host again. */
  #damage({ group, node }: Trouble, damage: (directory: string) => Promise<unknown>): void {
    const computer = this.#world.host(hostOf(node));
    computer.crash("power", 500);
    damage(directoryOf(group, node)).then(
      () => this.#world.timeline.add(1, "world", () => computer.start()),
      (error: unknown) => this.#world.broken(error),
    );
  }
}
