import type { NodeId } from "@quorate/core";
import { Draw } from "../../../src/engine/draw.ts";
import { between } from "../../../src/whole/faults/partition.ts";
import { overloadFormat, type Speeds } from "../overload/plan.ts";
import { Throttle } from "../overload/throttle.ts";
import type { Link } from "../../../src/whole/ports/network-deps.ts";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Injector } from "../../../src/whole/state-machines/injector.ts";
import { performFault } from "../../../src/whole/world/perform-fault.ts";
import type { SlowEpisode, SlowFault, SlownessPlan } from "./plan.ts";
import type { SlowTestbed } from "./testbed.ts";

/** How long a disk, a process or a call of `apply` hangs. */
const hangMs = 20_000;

/** The share of the packets that are lost, and the least time after which Linux sends one again. */
const lossPerMille = 100;
const retransmissionMs = 200;

/** The rate of an overloaded link: 2 Mbit/s. */
const linkBytesPerSecond = 250_000;

/** Makes the computers and links of a world slow, and sound again. */
export class SlowFaults {
  readonly #world: SlowTestbed["world"];
  readonly #plan: SlownessPlan;
  readonly #sound: Speeds;
  readonly #throttle: Throttle;
  readonly #draw: Draw;
  readonly #cuts: Link[] = [];
  #endCount = 0;

  constructor(world: SlowTestbed["world"], injector: Injector, plan: SlownessPlan) {
    const { roundTripMs, syncMs } = plan;
    this.#world = world;
    this.#plan = plan;
    this.#sound = { ...overloadFormat().calmPlan, roundTripMs, syncMs };
    this.#throttle = injector.fault = new Throttle(world);
    this.#draw = new Draw(plan.seed, 103);
    this.end();
  }

  /** Gives `victims` the fault of an episode. For the fault of a link, they are its two ends. */
  begin({ fault, ms = 300 }: SlowEpisode, victims: readonly NodeId[]): void {
    const { network } = this.#world;
    const links = between(victims.slice(0, 1), victims.slice(1));
    if (fault === "slow-link") this.#setLinks(links, ms);
    else if (fault === "cut-link") {
      network.cut(links);
      this.#cuts.push(...links);
    } else {
      this.#throttle.set({ ...this.#sound, ...this.#speedsOf(fault, ms) }, victims);
      for (const node of victims) this.#strike(fault, node, ms);
    }
  }

  /** Ends all faults. What hangs goes on when its time is over. */
  end(): void {
    this.#endCount += 1;
    this.#world.network.uncut(this.#cuts.splice(0));
    this.#throttle.set(this.#sound);
  }

  /** The size of the commands that overload the links. */
  get overloadBytes(): number {
    return (linkBytesPerSecond * this.#overloadCommandMs) / 1000;
  }

  /** How long a bottleneck takes for each command, if it carries half of the writes. */
  get #overloadCommandMs(): number {
    return Math.ceil((2 * this.#plan.callEveryMs) / this.#world.born.length);
  }

  #speedsOf(fault: SlowFault, ms: number): Partial<Speeds> | undefined {
    const speeds: Partial<Record<SlowFault, Partial<Speeds>>> = {
      "slow-syncs": { syncMs: ms },
      "slow-election": { syncMs: ms },
      "slow-apply": { applyCallMs: ms },
      distance: { roundTripMs: ms },
      "overloaded-links": { linkBytesPerSecond },
      "overloaded-apply": { applyCommandMs: this.#overloadCommandMs },
      replay: { applyCommandMs: ms },
      "hung-apply": { applyCallMs: hangMs },
    };
    return speeds[fault];
  }

  #strike(fault: SlowFault, node: NodeId, ms: number): void {
    const [world, draw] = [this.#world, this.#draw];
    if (fault === "replay") performFault(world, { kind: "close", node, downMs: 100 });
    if (fault === "hung-disk") performFault(world, { kind: "stuck-disk", node, forMs: hangMs });
    if (fault === "hung-process") this.#block(node, hangMs);
    if (fault === "late-loop") this.#repeat(() => this.#block(node, ms) + draw.between(1, 30));
    if (fault === "noise") this.#addNoise(node);
    if (fault === "packet-loss") {
      const others = world.born.filter((other) => other !== node);
      this.#setLinks(between([node], others), this.#plan.roundTripMs, () => this.#drawLossUs());
    }
  }

  /** Imitates a busy machine: many short pauses, a few long ones, and a disk that is slow for moments. */
  #addNoise(node: NodeId): void {
    const draw = this.#draw;
    this.#repeat(
      () => this.#block(node, draw.between(1, draw.chance(10) ? 400 : 30)) + draw.between(1, 400),
    );
    let isSlow = true;
    this.#repeat(() => {
      isSlow = !isSlow;
      const syncMs = isSlow ? draw.between(50, 500) : this.#plan.syncMs;
      this.#throttle.set({ ...this.#sound, syncMs }, [node]);
      return isSlow ? draw.between(100, 3000) : draw.between(15_000, 40_000);
    });
  }

  /** TCP doubles its wait. No packet is lost three times, since that would rightly cause an election. */
  #drawLossUs(): Microseconds {
    if (!this.#draw.chance(lossPerMille)) return 0;
    return (this.#draw.chance(lossPerMille) ? 3 : 1) * retransmissionMs * usPerMs;
  }

  #setLinks(links: readonly Link[], roundTripMs: number, retransmissionUs?: () => number): void {
    const distanceUs = (roundTripMs * usPerMs) / 2;
    const speed = { bytesPerSecond: Infinity, distanceUs, retransmissionUs };
    for (const link of links) this.#world.network.setSpeed(link, speed);
  }

  /** Blocks the event loop of a member, and returns `forMs`. */
  #block(node: NodeId, forMs: number): number {
    performFault(this.#world, { kind: "pause", node, forMs });
    return forMs;
  }

  /** Calls `act` until the fault ends. It returns the milliseconds until its next call. */
  #repeat(act: () => number): void {
    const endCount = this.#endCount;
    this.#world.later(act(), () => endCount === this.#endCount && this.#repeat(act));
  }
}
