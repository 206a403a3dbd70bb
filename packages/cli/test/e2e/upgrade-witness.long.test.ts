import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { until } from "../../../node/test/until.ts";
import { earlierPrograms, programsOfSecondTier } from "../releases.ts";
import { unpack } from "../upgrading-group.ts";
import { Writers } from "./witness-writers.ts";
import { WitnessedGroup } from "./witnessed-group.ts";

const witness = 3;

/** The two members differ only in their ids, and each version gets to lead, so these are all orders. */
const orders = [
  ["first", [witness, 1, 2]],
  ["second", [1, witness, 2]],
  ["last", [1, 2, witness]],
] as const;

const cases = orders.flatMap(([place, order]) => {
  // The first tier has time for one order. In this one, a present leader meets an earlier witness.
  const programs = (place === "last" ? earlierPrograms : programsOfSecondTier)("runs as a witness");
  return programs.map(([commit, packed]) => [commit, place, order, packed] as const);
});

test.for(cases)(
  "a group of %s is upgraded node by node under load, with its witness %s",
  async ([, , order, packed]) => {
    const upgrade = await Upgrade.begin(pathToFileURL(await unpack(packed)).href);
    for (const id of order) {
      await upgrade.replaceProgram(id);
      for (const leader of upgrade.mixedLeaders) await upgrade.relyOnWitness(leader);
    }
  },
);

/** Two members and a witness under load, each of which runs either an earlier program or the present one. */
class Upgrade {
  readonly #group: WitnessedGroup;
  readonly #writers: Writers;
  /** The nodes that still run the earlier program, and its URL. */
  readonly #earlier: Map<number, string>;
  #outputs = "";

  private constructor(group: WitnessedGroup, earlier: string) {
    this.#group = group;
    this.#writers = new Writers(group);
    this.#earlier = new Map([1, 2, witness].map((id) => [id, earlier]));
  }

  static async begin(earlier: string): Promise<Upgrade> {
    const group = await WitnessedGroup.prepare();
    await group.startAll(earlier);
    const upgrade = new Upgrade(group, earlier);
    await upgrade.check();
    return upgrade;
  }

  /** A member of each version, while the group has both. */
  get mixedLeaders(): readonly number[] {
    if (this.#earlier.size === 0) return [];
    return this.#earlier.has(1) === this.#earlier.has(2) ? [1] : [1, 2];
  }

  /** Restarts node `id` with the present program. The other two must serve meanwhile. */
  async replaceProgram(id: number): Promise<void> {
    await this.#kill(id);
    await this.#writers.progress();
    this.#earlier.delete(id);
    await this.#start(id);
    await this.check();
  }

  /**
   * Under `leader`, the witness misses writes, which a leader of the present version lets it skip. It must
   * then commit others without the second member, and give them to that member after the leader has died.
   */
  async relyOnWitness(leader: number): Promise<void> {
    const [group, other] = [this.#group, leader === 1 ? 2 : 1];
    await until(`node ${leader} leads`, async () => {
      await group.call(leader, "transfer", leader).catch(() => {});
      return (await group.leader()) === leader;
    });
    await this.#kill(witness);
    await this.#writers.writeLarge(leader, 2);
    await this.#kill(other);
    await this.#start(witness);
    await this.#writers.progress();
    await this.#kill(leader);
    await this.#start(other);
    await this.#writers.check();
    await this.#start(leader);
    await this.check();
  }

  /** Both members must have every acknowledged write, and no node may have misread another. */
  async check(): Promise<void> {
    await this.#writers.check();
    const outputs = [1, 2, witness].map((id) => this.#group.processOf(id).output);
    const misread = /diverged|states_differ|unsupported_version|malformed|corrupt|wrong_identity/;
    expect(this.#outputs + outputs.join("")).not.toMatch(misread);
  }

  #start(id: number): Promise<void> {
    return this.#group.start(id, this.#earlier.get(id));
  }

  async #kill(id: number): Promise<void> {
    const child = this.#group.processOf(id);
    await child.kill();
    this.#outputs += child.output;
  }
}
