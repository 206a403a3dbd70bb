import { type FormingEvent, shortOrigin } from "@quorate/runtime";
import { Violation } from "../../../../src/checking/checker.ts";
import { hasArbiter, hasTarget, type PlatformPlan } from "../plan.ts";
import type { Life } from "../../../../src/whole/ports/timeline.ts";
import type { Dns } from "../ports/dns.ts";
import type { CheckedTarget } from "./backups.ts";
import type { Group } from "./origins.ts";

/** A process, as far as the checker of rivals knows it. */
interface Process {
  readonly address: string;
  readonly life: Life;
  readonly group: Group;
  readonly setup: { readonly clusterId: string; readonly target: CheckedTarget };
  readonly isOfService: boolean;
}

/** The platform, as far as it decides whether two groups may serve at the same time. */
interface RivalWorld {
  readonly plan: PlatformPlan;
  readonly running: readonly Process[];
  readonly dns: Dns;
  now(): number;
  isApart(life: Life): boolean;
}

/** An exemption from I29: for how long a group may acknowledge beside a later one. */
type Exemption = "never" | "while-without-target" | "until-they-meet";

/** How long a group may take to read a target that is back: a call that hangs, and a renewal. */
const noticeMs = 25_000;

/**
 * I29: once a later group serves, an earlier one acknowledges nothing, and no lock has a holder in both. The
 * exceptions follow from the state of the platform when the later group began. No episode can grant one.
 */
export class RivalChecker {
  readonly #world: RivalWorld;
  /** For each group that has begun, the exemptions of those before it. They are dropped once it serves. */
  readonly #begun = new Map<Group, Map<Group, Exemption>>();
  readonly #replaced = new Map<Group, { readonly atMs: number; readonly exemption: Exemption }>();
  /** When a member of each group last could not write to the target. */
  readonly #withoutTargetMs = new Map<Group, number>();
  #hasOrder = false;

  constructor(world: RivalWorld) {
    this.#world = world;
  }

  /** Whether a person has accepted the risk of two groups, by the command or by the option. */
  get isOrdered(): boolean {
    return this.#hasOrder || this.#world.plan.options.onLoss === "continue";
  }

  isReplaced(group: Group): boolean {
    return this.#replaced.has(group);
  }

  /** A person gives the command. It counts until the service has healed. */
  ordered(): void {
    this.#hasOrder = true;
  }

  /** If only one group is left, and it had an exemption, then that group has prevailed. */
  healed(): void {
    const [group, other] = new Set(this.#world.running.map((process) => process.group));
    if (group === undefined || other !== undefined) return;
    this.#hasOrder = false;
    if (this.#replaced.get(group)?.exemption === "until-they-meet") this.#replaced.delete(group);
  }

  /** Call this about ten times a second. */
  review(): void {
    const world = this.#world;
    for (const { life, group, setup } of world.running) {
      if (!setup.target.worksFor(life)) this.#withoutTargetMs.set(group, world.now());
    }
  }

  onForming(process: Process, group: Group, event: FormingEvent): void {
    if (!process.isOfService) return;
    const exemptions =
      this.#begun.get(group) ??
      new Map([...this.#begun.keys()].map((one) => [one, this.#exemptionOf(one, process, event)]));
    this.#begun.set(group, exemptions);
    if (event.kind !== "joined") return;
    for (const [earlier, exemption] of exemptions) {
      if (this.isReplaced(earlier)) continue;
      this.#replaced.set(earlier, { atMs: this.#world.now(), exemption });
    }
    exemptions.clear();
  }

  /** `group` has acknowledged the write of `key`, which was asked for at `askedMs`. */
  acknowledged(group: Group, key: string, askedMs: number): void {
    if (this.#mayServe(group, askedMs)) return;
    const origin = shortOrigin(group.origin);
    throw new Violation("I29", `${key} is acknowledged by ${origin}, which has been replaced`);
  }

  /** A lock or the lead has a holder in each of `groups`. */
  held(what: string, groups: readonly Group[]): void {
    if (groups.length < 2 || groups.every((one) => this.#mayServe(one, this.#world.now()))) return;
    throw new Violation("I29", `${what} has holders in two groups`);
  }

  #mayServe(group: Group, atMs: number): boolean {
    const replaced = this.#replaced.get(group);
    if (replaced === undefined || atMs < replaced.atMs) return true;
    if (replaced.exemption !== "while-without-target") {
      return replaced.exemption === "until-they-meet";
    }
    return atMs <= (this.#withoutTargetMs.get(group) ?? -Infinity) + noticeMs;
  }

  #exemptionOf(earlier: Group, founder: Process, event: FormingEvent): Exemption {
    const world = this.#world;
    const { plan, running, dns } = world;
    if (this.isOrdered) return "until-they-meet";
    const listed = dns.listedFor(founder.address);
    const found = running.filter(
      ({ group, address, setup }) =>
        group === earlier &&
        listed.includes(address) &&
        setup.clusterId === founder.setup.clusterId,
    );
    if (!hasTarget(plan)) {
      return event.kind !== "continued" && found.length === 0 ? "until-they-meet" : "never";
    }
    const isProven =
      founder.setup.target.checker.hasReleased(earlier) ||
      (event.kind === "continued" && event.isProven === true);
    const isSilent = found.some(({ life }) => world.isApart(life) !== world.isApart(founder.life));
    return hasArbiter(plan) && !isProven && !isSilent ? "while-without-target" : "never";
  }
}
