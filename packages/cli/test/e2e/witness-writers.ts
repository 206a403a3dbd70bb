import { expect, onTestFinished } from "vitest";
import { until } from "../../../node/test/until.ts";
import type { WitnessedGroup } from "./witnessed-group.ts";

/** Keeps adding names through every member that serves, and remembers those that were acknowledged. */
export class Writers {
  readonly #group: WitnessedGroup;
  readonly #acknowledged: string[] = [];
  readonly #busy = new Set<number>();
  #count = 0;

  constructor(group: WitnessedGroup) {
    this.#group = group;
    const timer = setInterval(() => {
      for (const id of group.serving) if (!this.#busy.has(id)) void this.#write(id);
    }, 20);
    onTestFinished(() => clearInterval(timer));
  }

  /** Waits until the group has acknowledged some more writes. */
  async progress(): Promise<void> {
    const count = this.#acknowledged.length + 10;
    await until("the group takes writes", () => this.#acknowledged.length >= count);
  }

  /** Writes more through node `id` than a snapshot and its tail cover, with default options. */
  outgrowSnapshot(id: number): Promise<void> {
    return this.writeLarge(id, 100);
  }

  /** Makes `count` writes of 1 MiB each through node `id`. */
  async writeLarge(id: number, count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const name = `large ${++this.#count}`;
      await this.#group.insist(id, "add", name, 2 ** 20);
      this.#acknowledged.push(name);
    }
  }

  /** Checks that the group takes writes, and that each member which serves has all acknowledged ones. */
  async check(): Promise<void> {
    await this.progress();
    const acknowledged = [...this.#acknowledged];
    for (const id of this.#group.serving) {
      const names = new Set(await this.#group.insist(id, "list"));
      expect(acknowledged.filter((name) => !names.has(name))).toEqual([]);
    }
  }

  async #write(id: number): Promise<void> {
    const name = `name ${++this.#count}`;
    this.#busy.add(id);
    try {
      await this.#group.call(id, "add", name, 0);
      this.#acknowledged.push(name);
    } catch {
      // The write may or may not have taken effect.
    } finally {
      this.#busy.delete(id);
    }
  }
}
