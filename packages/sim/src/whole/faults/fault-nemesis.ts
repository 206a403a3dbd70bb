import type { NodeId } from "@quorate/core";
import type { Draw } from "../../engine/draw.ts";
import type { AppCall } from "../apps/call.ts";
import {
  type CrashKind,
  type TrapKind,
  trappedCalls,
  type WorldEvent,
} from "../decisions/decision.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import { electionMsOf, type FaultName, type WholePlan } from "../plan/plan.ts";
import { trueRatePerMille } from "../ports/skewed-clock.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { Chooser } from "./chooser.ts";
import { outdate } from "./outdated-leader.ts";
import { linksOf, partition } from "./partition.ts";

/** What faults are aimed at. */
export interface FaultTargets {
  readonly plan: WholePlan;
  readonly coverage: WholeCoverage;
  /** The nodes that have run at some time, and may run again. */
  readonly born: readonly NodeId[];
  /** The nodes that consider themselves leaders. */
  readonly leaders: readonly NodeId[];
}

/** Some faults come with calls that would show their effect. */
export interface FaultChooser extends Chooser {
  callOnce(node: NodeId, timeoutMs: number, fits: (call: AppCall<unknown>) => boolean): void;
}

/** Draws the events that make up a fault of processes, disks, clocks or links. */
export class FaultNemesis {
  readonly #world: FaultTargets;
  readonly #faultMs: number;
  readonly #draw: Draw;
  readonly #chooser: FaultChooser;

  /** Most faults last for up to `faultMs`. */
  constructor(world: FaultTargets, faultMs: number, draw: Draw, chooser: FaultChooser) {
    this.#world = world;
    this.#faultMs = faultMs;
    this.#draw = draw;
    this.#chooser = chooser;
  }

  /** Makes a fault of this kind happen, if it is possible now. */
  strike(name: FaultName): void {
    const what = this.#eventsOf(name);
    if (what.length > 0) this.#world.coverage.count(name);
    for (const each of what) this.#chooser.perform(each);
  }

  /** Draws how long a fault lasts, in milliseconds. */
  length(): number {
    return 1 + this.#draw.below(this.#faultMs);
  }

  /** The possible clock rates: any, or the extremes that leases allow. */
  #clockRates(): readonly number[] {
    const { leaseReads, clockDriftPerMille } = this.#world.plan;
    if (leaseReads === 0) return [250, 800, 1200, 4000];
    return [trueRatePerMille - clockDriftPerMille, trueRatePerMille + clockDriftPerMille];
  }

  /** Blocks an event loop repeatedly, each time for longer than other nodes wait. */
  #lag(node: NodeId): void {
    const draw = this.#draw;
    this.#world.coverage.count("event-loop-lag");
    const forMs = Math.ceil(electionMsOf(this.#world.plan) * draw.pick([0.9, 1.2, 2]));
    for (let round = 0; round < 5; round++) {
      this.#chooser.after(1 + round * Math.ceil(forMs * 1.2) * usPerMs, () => {
        this.#chooser.perform({ kind: "pause", node, forMs });
      });
    }
  }

  /** Makes a leader outdated, and keeps sending it requests while the others have newer data. */
  #outdate(leader: NodeId): void {
    const draw = this.#draw;
    const { plan, born } = this.#world;
    const others = born.filter((id) => id !== leader);
    if (others.length === 0) return;
    const { delayed, forMs } = outdate(plan, draw, leader, others);
    this.#world.coverage.count("outdated-leader");
    for (const { afterMs, what } of delayed) {
      this.#chooser.after(afterMs * usPerMs, () => this.#chooser.perform(what));
    }
    const isFresh = (call: AppCall<unknown>): boolean =>
      call.kind === "read" && (call.consistency ?? "linearizable") === "linearizable";
    this.#chooser.after(0, () => this.#chooser.callOnce(leader, forMs, isFresh));
    const isLease = (call: AppCall<unknown>): boolean =>
      call.kind === "read" && call.consistency === "lease";
    const gapUs = Math.ceil((electionMsOf(this.#world.plan) * usPerMs) / 16);
    for (let afterUs = gapUs; afterUs < forMs * usPerMs; afterUs += gapUs) {
      this.#chooser.after(afterUs, () => {
        this.#chooser.callOnce(draw.pick(others), plan.tickMs, ({ kind }) => kind === "write");
      });
      this.#chooser.after(afterUs, () => this.#chooser.callOnce(leader, plan.tickMs, isLease));
    }
  }

  /** Restarts the nodes one after the other, as in an upgrade. */
  #roll(nodes: readonly NodeId[], gapMs: number): void {
    const draw = this.#draw;
    this.#world.coverage.count("rolling-restart");
    const downMs = draw.between(1, electionMsOf(this.#world.plan));
    for (const [place, node] of nodes.entries()) {
      this.#chooser.after(1 + place * (downMs + gapMs) * usPerMs, () => {
        this.#chooser.perform({ kind: "close", node, downMs });
      });
    }
  }

  #eventsOf(name: FaultName): readonly WorldEvent[] {
    const draw = this.#draw;
    const { born: ids, leaders } = this.#world;
    const leader = leaders[0];
    if (ids.length === 0) return [];
    const node = draw.pick(ids);
    const forMs = this.length();
    switch (name) {
      case "kill":
        return [this.#crash(node, "kill")];
      case "power-failure":
        return [this.#crash(node, "power")];
      case "power-failure-of-leader":
        return leader === undefined ? [] : [this.#crash(leader, "power")];
      case "power-failure-of-some":
        return draw
          .some(ids, draw.between(1, ids.length))
          .map((each) => this.#crash(each, draw.pick(["power", "kill"])));
      case "power-failure-of-all":
        return ids.map((each) => this.#crash(each, "power"));
      case "close":
        return [{ kind: "close", node, downMs: forMs }];
      case "pause":
        return [{ kind: "pause", node, forMs }];
      case "pause-leader":
        return leader === undefined ? [] : [{ kind: "pause", node: leader, forMs }];
      case "suspend":
        return [{ kind: "suspend", node: draw.pick([node, leader ?? node]), forMs }];
      case "event-loop-lag":
        this.#lag(draw.pick([node, leader ?? node]));
        return [];
      case "outdated-leader":
        if (leader !== undefined) this.#outdate(leader);
        return [];
      case "rolling-restart":
        this.#roll(ids, forMs);
        return [];
      case "set-wall":
        return [{ kind: "set-wall", node, ahead: draw.below(2) }];
      case "clock-rate":
        return [{ kind: "clock-rate", node, perMille: draw.pick(this.#clockRates()), forMs }];
      case "hanging-disk":
        return [this.#hang(draw.pick([node, leader ?? node]))];
      case "clock-jump":
        return [{ kind: "clock-jump", node, byMs: forMs }];
      case "slow-disk":
        return [{ kind: "slow-disk", node, factor: draw.pick([3, 20]), forMs }];
      case "stuck-disk":
        return [{ kind: "stuck-disk", node, forMs }];
      case "full-disk":
        return this.#fill(node, forMs);
      case "disk-error":
        return [this.#trap(node, ["fail"])];
      case "crash-at-disk-call":
        return [this.#trap(node, ["kill-before", "kill-after", "power-before", "power-after"])];
      case "clog":
      case "reset": {
        const links = draw.some(linksOf(ids), draw.between(1, 4));
        if (links.length === 0) return [];
        return [name === "clog" ? { kind: name, links, forMs } : { kind: name, links }];
      }
      default: {
        const links = partition(name, ids, leader ?? node, draw);
        return links.length === 0 ? [] : [{ kind: "cut", links, forMs }];
      }
    }
  }

  #crash(node: NodeId, how: CrashKind): WorldEvent {
    const survivePerMille = this.#draw.pick([0, 0, 500, 500, 1000]);
    return { kind: "crash", node, how, survivePerMille, downMs: this.length() };
  }

  /** A disk that hangs for longer than is acceptable. */
  #hang(node: NodeId): WorldEvent {
    return {
      kind: "stuck-disk",
      node,
      forMs: this.#draw.between(5, 12) * electionMsOf(this.#world.plan),
    };
  }

  /** One disk gets full, or all of them at once. The free space comes back all at once, or slowly. */
  #fill(node: NodeId, forMs: number): readonly WorldEvent[] {
    const draw = this.#draw;
    const nodes = draw.chance(250) ? this.#world.born : [node];
    if (nodes.length > 1) this.#world.coverage.count("full-disk-of-all");
    const [roomBytes, stepBytes] = [draw.pick([0, 0, 1500, 5000]), draw.pick([0, 0, 700, 3000])];
    return nodes.map((each) => ({ kind: "full-disk", node: each, forMs, roomBytes, stepBytes }));
  }

  #trap(node: NodeId, traps: readonly TrapKind[]): WorldEvent {
    const draw = this.#draw;
    const call = draw.pick(trappedCalls);
    const trap = draw.pick(traps);
    return { kind: "trap", node, call, skip: draw.below(4), trap, downMs: this.length() };
  }
}
