import type { NodeId } from "@quorate/core";
import { Draw } from "../../engine/draw.ts";
import { callOf } from "../apps/app.ts";
import type { AppCall, CallRecord } from "../apps/call.ts";
import { DamageNemesis } from "./damage-nemesis.ts";
import {
  type CrashKind,
  type WorldEvent,
  type TrapKind,
  trappedCalls,
} from "../decisions/decision.ts";
import { drawWorkloads } from "./draw-workloads.ts";
import { drawOperation } from "./draw-operation.ts";
import { drawRot } from "./draw-rot.ts";
import type { FrameFate } from "../ports/network-host.ts";
import { outdate } from "./outdated-leader.ts";
import { linksOf, partition } from "./partition.ts";
import { trueRatePerMille } from "../ports/skewed-clock.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { WholeCoverageKind } from "../plan/coverage.ts";
import type { FaultName, FaultRates } from "../plan/plan.ts";
import type { WholeWorld } from "../world/world.ts";

/**
 * Makes the decisions of a recorded run: faults, the fates of frames, and the calls of clients. Each of these
 * has its own random stream. This class only observes and chooses: everything that it decides is recorded,
 * and happens through `WholeWorld.perform`, in steps.
 */
export class Nemesis<Query, Answer> {
  readonly #world: WholeWorld<Query, Answer>;
  readonly #faultRates: FaultRates;
  readonly #faultDraw: Draw;
  readonly #frameDraw: Draw;
  readonly #callDraw: Draw;
  readonly #operationDraw: Draw;
  readonly #rotDraw: Draw;
  readonly #damage: DamageNemesis<Query, Answer>;
  #callCount = 0;
  #isOver = false;

  constructor(world: WholeWorld<Query, Answer>, faultRates: FaultRates) {
    this.#world = world;
    this.#faultRates = faultRates;
    this.#faultDraw = new Draw(world.plan.seed, 13);
    this.#frameDraw = new Draw(world.plan.seed, 14);
    this.#callDraw = new Draw(world.plan.seed, 15);
    this.#operationDraw = new Draw(world.plan.seed, 16);
    this.#rotDraw = new Draw(world.plan.seed, 18);
    this.#damage = new DamageNemesis(world, this.#faultDraw, {
      after: (delay, choose) => this.#after(delay, choose),
      perform: (what) => this.#perform(what),
      length: () => this.#length(),
    });
  }

  begin(): void {
    const { faults, clients, profile, operations } = this.#faultRates;
    this.#world.drawFate = () => this.#fate();
    this.#world.onCallEnded = (record) => this.#callEnded(record);
    for (let client = 1; client <= clients; client++) this.#callLater(client);
    if (faults.length > 0) this.#faultLater();
    if (operations.length > 0) this.#operateLater();
    if (profile === "bit-rot") this.#rotLater();
    else if (profile !== "honest") this.#damage.begin(profile);
    if (this.#world.plan.othersAreFull === 1) this.#fillLater();
    if (this.#world.plan.store === 0) return;
    drawWorkloads(this.#world, (delay, choose) =>
      this.#after(delay, () => this.#perform(choose())),
    );
  }

  /** Makes no more decisions. */
  end(): void {
    this.#isOver = true;
  }

  // Frames.

  #fate(): FrameFate | undefined {
    const { lossPerMille, latePerMille, duplicatePerMille, lateMs } = this.#faultRates;
    const draw = this.#frameDraw;
    if (draw.chance(lossPerMille)) return { kind: "lost" };
    const late = (): number => 1 + draw.below(lateMs * usPerMs);
    if (draw.chance(latePerMille)) return { kind: "late", late: late() };
    if (draw.chance(duplicatePerMille)) return { kind: "twice", late: late() };
    return undefined;
  }

  // Clients: each makes one call at a time.

  #callLater(client: number): void {
    const { callGapMs } = this.#faultRates;
    const delay = 1 + this.#callDraw.below(callGapMs * usPerMs);
    this.#after(delay, () => this.#call(client, ++this.#callCount));
  }

  #call(client: number, number: number): void {
    const { born: ids, leaders } = this.#world;
    const draw = this.#callDraw;
    const up = ids.filter((id) => this.#world.host(id).replica !== undefined);
    // Most clients know which nodes they cannot reach.
    const reachable = up.length > 0 && draw.chance(900) ? up : ids;
    // Leases matter only if the leader gets many requests.
    const toLeader = this.#world.plan.leaseReads === 1 ? 700 : 400;
    const isToLeader = leaders.length > 0 && draw.chance(toLeader);
    const node = draw.pick(isToLeader ? leaders : reachable);
    const timeoutMs = draw.chance(800) ? 0 : draw.between(1, 20) * this.#world.plan.tickMs;
    const abortMs = draw.chance(50) ? draw.between(1, 20) * this.#world.plan.tickMs : 0;
    this.#perform({ kind: "call", client, node, number, timeoutMs, abortMs });
  }

  #callEnded(record: CallRecord<Query, Answer>): void {
    const { client, number } = record;
    const { callGapMs, clients } = this.#faultRates;
    // Additional clients make only one call.
    if (this.#isOver || client > clients) return;
    const kind = this.#retryOf(record);
    if (kind === undefined) {
      this.#callLater(client);
      return;
    }
    this.#after(1 + this.#callDraw.below(callGapMs * usPerMs), () => {
      this.#world.coverage.count(kind);
      this.#call(client, number);
    });
  }

  /** Whether to repeat the call; if so, returns what that is called in coverage. */
  #retryOf({ call, ending }: CallRecord<Query, Answer>): WholeCoverageKind | undefined {
    const draw = this.#callDraw;
    if (ending.kind === "failed") {
      return draw.chance(this.#faultRates.retryPerMille) ? "write-retried" : undefined;
    }
    if (call.kind !== "write" || call.repeats !== true) return undefined;
    // A client that got its answer may have lost it again.
    const perMille = ending.kind === "unknown" ? 800 : 100;
    return draw.chance(perMille) ? "write-repeated" : undefined;
  }

  // Operators.

  #operateLater(): void {
    const { operations, operationGapMs } = this.#faultRates;
    const draw = this.#operationDraw;
    this.#after(1 + draw.below(operationGapMs * usPerMs), () => {
      const name = draw.pick(operations);
      const what = drawOperation(this.#world, draw, name);
      if (what.length > 0) this.#world.coverage.count(name);
      for (const each of what) this.#perform(each);
      this.#operateLater();
    });
  }

  // Faults.

  #faultLater(): void {
    const delay = 1 + this.#faultDraw.below(this.#faultRates.faultGapMs * usPerMs);
    this.#after(delay, () => {
      this.#fault(this.#faultDraw.pick(this.#faultRates.faults));
      this.#faultLater();
    });
  }

  /** Damages disks again and again. */
  #rotLater(): void {
    const { lengthMs } = this.#world.plan;
    const [least, most] = [Math.ceil(lengthMs / 12), Math.ceil(lengthMs / 4)];
    this.#after(this.#rotDraw.between(least, most) * usPerMs, () => {
      for (const each of drawRot(this.#world, this.#rotDraw, () => this.#length())) {
        this.#perform(each);
      }
      this.#rotLater();
    });
  }

  /** Fills the disks that must be full at the end well in advance, so that they are full by then. */
  #fillLater(): void {
    const { lengthMs, memberBits } = this.#world.plan;
    this.#after(Math.floor(lengthMs / 2) * usPerMs, () => {
      for (const node of this.#world.founders) {
        if ((memberBits >> (node - 1)) % 2 === 1) continue;
        const none = { roomBytes: 0, stepBytes: 0 };
        this.#perform({ kind: "full-disk", node, forMs: lengthMs, ...none });
      }
    });
  }

  #fault(name: FaultName): void {
    const what = this.#eventsOf(name);
    if (what.length > 0) this.#world.coverage.count(name);
    for (const each of what) this.#perform(each);
  }

  get #electionMs(): number {
    return this.#world.plan.tickMs * this.#world.plan.electionTimeoutTicks;
  }

  /** The possible clock rates: any, or the extremes that leases allow. */
  #clockRates(): readonly number[] {
    const { leaseReads, clockDriftPerMille } = this.#world.plan;
    if (leaseReads === 0) return [250, 800, 1200, 4000];
    return [trueRatePerMille - clockDriftPerMille, trueRatePerMille + clockDriftPerMille];
  }

  /** Blocks an event loop repeatedly, each time for longer than other nodes wait. */
  #lag(node: NodeId): void {
    const draw = this.#faultDraw;
    this.#world.coverage.count("event-loop-lag");
    const forMs = Math.ceil(this.#electionMs * draw.pick([0.9, 1.2, 2]));
    for (let round = 0; round < 5; round++) {
      this.#after(1 + round * Math.ceil(forMs * 1.2) * usPerMs, () => {
        this.#perform({ kind: "pause", node, forMs });
      });
    }
  }

  /** Makes a leader outdated, and keeps sending it requests while the others have newer data. */
  #outdate(leader: NodeId): void {
    const draw = this.#faultDraw;
    const { plan, born } = this.#world;
    const others = born.filter((id) => id !== leader);
    if (others.length === 0) return;
    const { delayed, forMs } = outdate(plan, draw, leader, others);
    this.#world.coverage.count("outdated-leader");
    for (const { afterMs, what } of delayed) {
      this.#after(afterMs * usPerMs, () => this.#perform(what));
    }
    const isFresh = (call: AppCall<Query>): boolean =>
      call.kind === "read" && (call.consistency ?? "linearizable") === "linearizable";
    this.#after(0, () => this.#callOnce(leader, forMs, isFresh));
    const isLease = (call: AppCall<Query>): boolean =>
      call.kind === "read" && call.consistency === "lease";
    const gapUs = Math.ceil((this.#electionMs * usPerMs) / 16);
    for (let afterUs = gapUs; afterUs < forMs * usPerMs; afterUs += gapUs) {
      this.#after(afterUs, () => {
        this.#callOnce(draw.pick(others), plan.tickMs, ({ kind }) => kind === "write");
      });
      this.#after(afterUs, () => this.#callOnce(leader, plan.tickMs, isLease));
    }
  }

  /** A call by a client that makes no other, of a kind that `fits`, if there is one. */
  #callOnce(node: NodeId, timeoutMs: number, fits: (call: AppCall<Query>) => boolean): void {
    const { app, plan } = this.#world;
    let number = ++this.#callCount;
    for (let more = 1; more < 50 && !fits(callOf(app, plan.seed, number)); more++) {
      number = ++this.#callCount;
    }
    const client = this.#faultRates.clients + number;
    this.#perform({ kind: "call", client, node, number, timeoutMs, abortMs: 0 });
  }

  /** Restarts the nodes one after the other, as in an upgrade. */
  #roll(nodes: readonly NodeId[], gapMs: number): void {
    const draw = this.#faultDraw;
    this.#world.coverage.count("rolling-restart");
    const downMs = draw.between(1, this.#electionMs);
    for (const [place, node] of nodes.entries()) {
      this.#after(1 + place * (downMs + gapMs) * usPerMs, () => {
        this.#perform({ kind: "close", node, downMs });
      });
    }
  }

  #eventsOf(name: FaultName): readonly WorldEvent[] {
    const draw = this.#faultDraw;
    const { born: ids, leaders } = this.#world;
    const leader = leaders[0];
    if (ids.length === 0) return [];
    const node = draw.pick(ids);
    const forMs = this.#length();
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
    const survivePerMille = this.#faultDraw.pick([0, 0, 500, 500, 1000]);
    return { kind: "crash", node, how, survivePerMille, downMs: this.#length() };
  }

  /** A disk that hangs for longer than is acceptable. */
  #hang(node: NodeId): WorldEvent {
    return { kind: "stuck-disk", node, forMs: this.#faultDraw.between(5, 12) * this.#electionMs };
  }

  /** One disk gets full, or all of them at once. The room comes back all at once, or slowly. */
  #fill(node: NodeId, forMs: number): readonly WorldEvent[] {
    const draw = this.#faultDraw;
    const nodes = draw.chance(250) ? this.#world.born : [node];
    if (nodes.length > 1) this.#world.coverage.count("full-disk-of-all");
    const [roomBytes, stepBytes] = [draw.pick([0, 0, 1500, 5000]), draw.pick([0, 0, 700, 3000])];
    return nodes.map((each) => ({ kind: "full-disk", node: each, forMs, roomBytes, stepBytes }));
  }

  #trap(node: NodeId, traps: readonly TrapKind[]): WorldEvent {
    const draw = this.#faultDraw;
    const call = draw.pick(trappedCalls);
    const trap = draw.pick(traps);
    return { kind: "trap", node, call, skip: draw.below(4), trap, downMs: this.#length() };
  }

  #length(): number {
    return 1 + this.#faultDraw.below(this.#faultRates.faultMs);
  }

  /** Makes something happen now, as a separate event, just as when it is replayed. */
  #perform(what: WorldEvent): void {
    this.#world.timeline.add(0, "step", () => this.#world.perform(what));
  }

  #after(delay: number, choose: () => void): void {
    const { timeline, plan } = this.#world;
    timeline.choose(delay, () => {
      if (!this.#isOver && timeline.now < plan.lengthMs * usPerMs) choose();
    });
  }
}
