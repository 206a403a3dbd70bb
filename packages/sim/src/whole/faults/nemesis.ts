import { Draw } from "../../engine/draw.ts";
import { CallNemesis } from "./call-nemesis.ts";
import type { Chooser } from "./chooser.ts";
import { DamageNemesis } from "./damage-nemesis.ts";
import type { WorldEvent } from "../decisions/decision.ts";
import { diskErrorDrawOf, drawDiskErrors, troublesDisks } from "./draw-disk-errors.ts";
import { drawFate } from "./draw-fate.ts";
import { drawWorkloads } from "./draw-workloads.ts";
import { drawOperation } from "./draw-operation.ts";
import { drawRot } from "./draw-rot.ts";
import { FaultNemesis } from "./fault-nemesis.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { FaultRates } from "../plan/plan.ts";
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
  readonly #operationDraw: Draw;
  readonly #rotDraw: Draw;
  readonly #damage: DamageNemesis<Query, Answer>;
  readonly #calls: CallNemesis<Query, Answer>;
  readonly #faults: FaultNemesis;
  #isOver = false;

  constructor(world: WholeWorld<Query, Answer>, faultRates: FaultRates) {
    this.#world = world;
    this.#faultRates = faultRates;
    this.#faultDraw = new Draw(world.plan.seed, 13);
    this.#frameDraw = new Draw(world.plan.seed, 14);
    this.#operationDraw = new Draw(world.plan.seed, 16);
    this.#rotDraw = new Draw(world.plan.seed, 18);
    const chooser: Chooser = {
      after: (delay, choose) => this.#after(delay, choose),
      perform: (what) => this.#perform(what),
    };
    this.#calls = new CallNemesis(world, faultRates, new Draw(world.plan.seed, 15), chooser);
    this.#faults = new FaultNemesis(world, faultRates.faultMs, this.#faultDraw, {
      ...chooser,
      callOnce: (node, timeoutMs, fits) => this.#calls.callOnce(node, timeoutMs, fits),
    });
    const length = (): number => this.#faults.length();
    this.#damage = new DamageNemesis(world, this.#faultDraw, { ...chooser, length });
  }

  begin(): void {
    const { faults, profile, operations } = this.#faultRates;
    this.#world.drawFate = () => drawFate(this.#faultRates, this.#frameDraw);
    this.#world.onCallEnded = (record) => {
      if (!this.#isOver) this.#calls.callEnded(record);
    };
    this.#calls.begin();
    if (faults.length > 0) this.#faultLater();
    const diskErrorDraw = diskErrorDrawOf(this.#world.plan.seed);
    if (diskErrorDraw !== undefined && troublesDisks(faults)) this.#failCallsLater(diskErrorDraw);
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
      this.#faults.strike(this.#faultDraw.pick(this.#faultRates.faults));
      this.#faultLater();
    });
  }

  /** Lets the system fail calls of disks, again and again. */
  #failCallsLater(draw: Draw): void {
    const { faultGapMs, faultMs } = this.#faultRates;
    this.#after(1 + draw.below(faultGapMs * usPerMs), () => {
      for (const each of drawDiskErrors(draw, this.#world.born, 2 * faultMs)) this.#perform(each);
      this.#failCallsLater(draw);
    });
  }

  /** Damages disks again and again. */
  #rotLater(): void {
    const { lengthMs } = this.#world.plan;
    const [least, most] = [Math.ceil(lengthMs / 12), Math.ceil(lengthMs / 4)];
    this.#after(this.#rotDraw.between(least, most) * usPerMs, () => {
      for (const each of drawRot(this.#world, this.#rotDraw, () => this.#faults.length())) {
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
