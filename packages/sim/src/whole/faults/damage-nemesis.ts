import type { NodeId } from "@quorate/core";
import { Draw } from "../../engine/draw.ts";
import { isQuorum } from "../checkers/group-shadow.ts";
import type { Chooser } from "./chooser.ts";
import { linksOf } from "./partition.ts";
import { usPerMs } from "../ports/timeline.ts";
import { electionMsOf, type Profile } from "../plan/plan.ts";
import type { WholeWorld } from "../world/world.ts";

/** How a `DamageNemesis` lets its choices happen. */
export interface DamageDeps extends Chooser {
  /** Draws how long a fault lasts, in milliseconds. */
  length(): number;
}

/** Damages one node, once: its disk is lost, or has the log of another group, or its state is altered. */
export class DamageNemesis<Query, Answer> {
  readonly #world: WholeWorld<Query, Answer>;
  readonly #deps: DamageDeps;
  readonly #draw: Draw;
  /** Whether it happens as early as the group can bear it. */
  readonly #isEarly: boolean;

  constructor(world: WholeWorld<Query, Answer>, draw: Draw, deps: DamageDeps) {
    this.#world = world;
    this.#draw = draw;
    this.#deps = deps;
    this.#isEarly = new Draw(world.plan.seed, 25).chance(500);
  }

  begin(profile: Profile): void {
    const node = this.#draw.pick(this.#world.founders);
    if (profile === "apart") this.#partLater(node);
    else if (profile === "wiped-disk" && this.#isEarly) this.#wipeEarly();
    else this.#damageLater(profile, node);
  }

  /** Waits until the node has any contents. */
  #damageLater(profile: Profile, node: NodeId): void {
    const { lengthMs } = this.#world.plan;
    const downMs = this.#deps.length();
    const delayMs = this.#draw.between(Math.floor(lengthMs / 4), lengthMs - 1);
    this.#deps.after(delayMs * usPerMs, () => {
      if (profile === "stray") this.#deps.perform({ kind: "stray", node });
      else this.#whenKnown(node, () => this.#deps.perform({ kind: "wipe", node, downMs }));
    });
  }

  /** As long as the others do not know a disk, they cannot know that it was replaced. */
  #whenKnown(node: NodeId, act: () => void): void {
    if (isKnown(this.#world, node)) act();
    else this.#deps.after(usPerMs, () => this.#whenKnown(node, act));
  }

  /**
   * Cuts off a node in the moment of the first election, and wipes another one. When the first returns, the
   * leader is down, and the two may be a majority.
   */
  #wipeEarly(): void {
    const { plan, founders, leaders } = this.#world;
    const [leader] = leaders;
    if (leader === undefined) {
      this.#deps.after(Math.ceil(plan.frameUsMax / 4), () => this.#wipeEarly());
      return;
    }
    const electionMs = electionMsOf(plan);
    const [cutOff = leader, wiped = leader] = this.#draw.some(
      founders.filter((id) => id !== leader),
      2,
    );
    const links = linksOf(founders).filter(({ from, to }) => from === cutOff || to === cutOff);
    this.#deps.perform({ kind: "cut", links, forMs: 4 * electionMs });
    const strike = (): void => {
      this.#deps.perform({ kind: "wipe", node: wiped, downMs: 1 });
      this.#deps.perform({ ...powerFailure, node: leader, downMs: 6 * electionMs });
    };
    this.#deps.after(2 * electionMs * usPerMs, () => this.#whenKnown(wiped, strike));
  }

  /** Lets a node begin a group of its own, which may be the first that the others hear of it. */
  #partLater(node: NodeId): void {
    const { lengthMs } = this.#world.plan;
    if (this.#isEarly) this.#deps.perform({ ...powerFailure, node, downMs: lengthMs });
    const part = (): void => {
      if (hasBegun(this.#world, node)) this.#deps.perform({ kind: "begin-alone", node });
      else this.#deps.after(usPerMs, part);
    };
    this.#deps.after(Math.floor(lengthMs / 4) * usPerMs, part);
  }
}

const powerFailure = { kind: "crash", how: "power", survivePerMille: 0 } as const;

/** Whether all other members run, and know the disk of `node`. */
export function isKnown<Query, Answer>(world: WholeWorld<Query, Answer>, node: NodeId): boolean {
  return world.born.every((id) => {
    const { replica } = world.host(id);
    const known = replica?.members.list().members.find((member) => member.id === node);
    return id === node || known?.incarnation !== undefined;
  });
}

/**
 * Whether the group can do without `node`, and all others run and know where it began: otherwise they would
 * wait for the group of `node`.
 */
function hasBegun<Query, Answer>(world: WholeWorld<Query, Answer>, node: NodeId): boolean {
  const others = world.born.filter((id) => id !== node);
  if (!isQuorum(world.group.newest, new Set(others))) return false;
  return others.every((id) => world.host(id).replica?.status().origin !== undefined);
}
