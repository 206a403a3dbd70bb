import type { NodeId } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { spareVoters } from "../base/majority.ts";
import type { FormatStatus } from "../api/status.ts";
import type { CommandRegistry } from "./registry.ts";
import { pauseAfter, propose } from "./reporter.ts";
import type { PeerVersions } from "./peer-versions.ts";

type UsedComponents = ComponentsWith<"calls" | "members">;

/** The newest format that a member agrees to, or 0 if it has not answered. */
type Vote = FormatStatus["waitsFor"][number];

/**
 * Takes the group to the newest format that all members agree to, learners too. Only what a member has said
 * on its present connection counts, since one that is down may come back with an older version.
 *
 * A new group must work with a bare majority. So the switch does not wait for an absent member that the group has
 * never seen, nor for any absent member while the group has run no command.
 */
export class Upgrader {
  readonly #registry: CommandRegistry;
  readonly #versions: PeerVersions;
  readonly #components: UsedComponents;
  /** Nothing is proposed before this time. */
  #nextAt = Number.NEGATIVE_INFINITY;

  constructor(registry: CommandRegistry, versions: PeerVersions, components: UsedComponents) {
    this.#registry = registry;
    this.#versions = versions;
    this.#components = components;
  }

  get status(): FormatStatus {
    const { format: used, formatMax: newest } = this.#registry;
    const waitsFor = used < newest ? this.#members().filter((one) => one.newest < newest) : [];
    return { used, newest, waitsFor };
  }

  /** Whether a proposal is pending, or has failed a moment ago. */
  get isWaiting(): boolean {
    return this.#components.clock.now() < this.#nextAt;
  }

  /** Whether a switch is to come soon: no member has objected, and none is missing for it. */
  get isExpected(): boolean {
    const { format, formatMax } = this.#registry;
    const mayAgree = ({ id, newest }: Vote): boolean =>
      newest === 0 ? this.#versions.isRecent(id) || this.#isExcused(id) : newest > format;
    return format < formatMax && this.#members().every(mayAgree);
  }

  /** Whether `command` is a switch that not all agree to. They may have, before it had to wait. */
  holdsBack(command: Uint8Array): boolean {
    const format = this.#registry.formatOf(command);
    return format > this.#registry.format && format > this.#agreed();
  }

  /** Proposes the switch, if this replica leads and all agree. Call this only once it has caught up. */
  run(): void {
    const { node, clock, loop, calls } = this.#components;
    const { format, formatMax } = this.#registry;
    if (format >= formatMax || node.role !== "leader" || clock.now() < this.#nextAt) return;
    const agreed = this.#agreed();
    if (agreed <= format) return;
    this.#nextAt = Number.POSITIVE_INFINITY;
    propose(this.#components, this.#registry.encodeSwitch(agreed), (result) => {
      this.#nextAt =
        clock.now() + pauseAfter(result, this.#components.background.task("upgrade-format"));
      // A step may have waited for the switch.
      clock.defer(() => loop.resume(() => calls.proposals.retry()));
    });
  }

  #agreed(): number {
    const { node } = this.#components;
    // The log may have a member that was not asked.
    if (node.status().hasUnappliedChange) return 0;
    const members = this.#members();
    const absent = members.filter(({ id, newest }) => newest === 0 && this.#isExcused(id));
    if (spareVoters(node.confState, (id) => !absent.some((one) => one.id === id)) < 0) return 0;
    const present = members.filter((one) => !absent.includes(one));
    return Math.min(this.#registry.formatMax, ...present.map(({ newest }) => newest));
  }

  /** Whether the switch need not wait for `id`, which has not answered. */
  #isExcused(id: NodeId): boolean {
    if (this.#versions.isRecent(id)) return false;
    const { members } = this.#components.members.membership.table;
    const isSeen = members.some((one) => one.id === id && one.incarnation !== undefined);
    return !isSeen || this.#registry.uses.size === 0;
  }

  #members(): readonly Vote[] {
    const { id: own } = this.#components.node;
    const newestOf = (id: NodeId): number =>
      (id === own ? this.#registry : this.#versions.answerOf(id))?.formatMax ?? 0;
    return this.#components.members.withState().map((id) => ({ id, newest: newestOf(id) }));
  }
}
