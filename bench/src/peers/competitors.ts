import type { ReplicaGroup } from "../replica-group.ts";
import { type MissingPeer, reasonOf } from "./peer-figures.ts";

/** The running groups of systems that take turns. A peer that fails drops out; the product must not fail. */
export class Competitors<System extends { readonly name: string }> {
  readonly groups: Map<System, ReplicaGroup> = new Map();
  /** The peers that have dropped out. */
  readonly failed: MissingPeer[] = [];
  readonly #product: System;

  constructor(product: System) {
    this.#product = product;
  }

  /** Does `work` for `system`. If that fails, a peer's group is closed; the product's error is thrown. */
  async attempt(system: System, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (system === this.#product) throw error;
      this.failed.push({ name: system.name, reason: reasonOf(error) });
      await this.groups.get(system)?.close();
      this.groups.delete(system);
    }
  }

  /** Closes the groups that still run. */
  async close(): Promise<void> {
    await Promise.all([...this.groups.values()].map((group) => group.close()));
  }
}
