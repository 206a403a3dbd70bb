import type { NodeId } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { FormatStatus } from "../api/status.ts";
import type { CommandRegistry } from "./registry.ts";
import { pauseAfter, propose } from "./reporter.ts";
import type { PeerVersions } from "./peer-versions.ts";

type UsedComponents = ComponentsWith<"calls" | "members">;

/**
 * Takes the group to the newest format that all members agree to, learners too. Only what a member has said
 * on its present connection counts, since one that is down may come back with an older version.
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

  /** Whether `command` is a switch that not all agree to. They may have, before it had to wait. */
  holdsBack(command: Uint8Array): boolean {
    const format = this.#registry.formatOf(command);
    return format > this.#registry.format && format > this.#agreed();
  }

  /** Proposes the switch, if this replica leads and all agree. Call this only once it has caught up. */
  run(): void {
    const { node, clock } = this.#components;
    const { format, formatMax } = this.#registry;
    if (format >= formatMax || node.role !== "leader" || clock.now() < this.#nextAt) return;
    const agreed = this.#agreed();
    if (agreed <= format) return;
    this.#nextAt = Number.POSITIVE_INFINITY;
    propose(this.#components, this.#registry.encodeSwitch(agreed), (result) => {
      this.#nextAt =
        clock.now() + pauseAfter(result, this.#components.background.task("upgrade-format"));
    });
  }

  #agreed(): number {
    // The log may have a member that was not asked.
    if (this.#components.node.status().hasUnappliedChange) return 0;
    return Math.min(this.#registry.formatMax, ...this.#members().map(({ newest }) => newest));
  }

  #members(): FormatStatus["waitsFor"] {
    const { id: own } = this.#components.node;
    const newestOf = (id: NodeId): number =>
      (id === own ? this.#registry : this.#versions.answerOf(id))?.formatMax ?? 0;
    return this.#components.members.withState().map((id) => ({ id, newest: newestOf(id) }));
  }
}
