// @module-tag long
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { DurableLedger, type DurableLedgerDisk, Ledger } from "../ledger.ts";
import type { Member } from "../cluster.ts";
import { type Machine, propose, toldBy, Trio, turn, voters } from "./trio.ts";

/** What a seed decides. */
class Choices {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** A whole number from 0 to less than `count`. */
  below(count: number): number {
    return this.#random.uint32() % count;
  }

  one<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)] ?? expect.unreachable();
  }
}

/** One run: faults as the dice fall, then none; in the end all must have the same. */
class Swarm {
  readonly #choices: Choices;
  readonly #trio: Trio<Machine>;
  #commandCount = 0;

  private constructor(choices: Choices, trio: Trio<Machine>) {
    this.#choices = choices;
    this.#trio = trio;
  }

  static async run(seed: number): Promise<{ installCount: number }> {
    const choices = new Choices(seed);
    const disks = new Map<number, DurableLedgerDisk>();
    const isDurable = choices.below(3) === 0;
    const newMachine = (id: number): Machine => {
      if (!isDurable) return new Ledger();
      const disk = disks.getOrInsertComputed(id, () => ({ commands: [], index: 0 }));
      return new DurableLedger(disk);
    };
    const chunkBytes = choices.one([1, 7, 64]);
    const trio = await Trio.led(newMachine, {
      snapshotEveryCount: choices.one([3, 10, 25]),
      snapshotTailCount: choices.one([0, 2, 30]),
      snapshotTailBytes: choices.one([0, 100]),
      snapshotKeepBytesMax: choices.one([100, 100, 1000]),
      snapshotChunkBytes: chunkBytes,
      snapshotWindowBytes: chunkBytes * choices.one([1, 4]),
      snapshotBytesPerSecond: choices.one([500, 5000, Infinity]),
    });
    const swarm = new Swarm(choices, trio);
    for (let round = 0; round < 40; round++) await swarm.#round();
    return swarm.#settle();
  }

  async #round(): Promise<void> {
    const trio = this.#trio;
    const id = this.#choices.one(voters);
    switch (this.#choices.below(10)) {
      case 0:
      case 5:
        trio.hub.isolate(id);
        break;
      case 1:
      case 6:
        trio.hub.rejoin(id);
        break;
      case 2:
        await this.#restart(id);
        break;
      case 3: {
        const odds = this.#choices.below(20);
        trio.hub.meddle(() => [0, 2][this.#choices.below(20 + odds)] ?? 1);
        break;
      }
      case 4: {
        const isFull = this.#choices.below(2) === 0;
        this.#trio.node(id).memory.intercept = ({ kind, name }) =>
          isFull && kind === "write" && name.includes("snap") ? "full" : undefined;
        break;
      }
      default:
        this.#propose();
    }
    await trio.run(this.#choices.below(20) * 10);
  }

  #propose(): void {
    const leader = this.#leader();
    const count = 1 + this.#choices.below(30);
    if (leader === undefined) return;
    propose(this.#trio, leader, this.#commandCount + 1, this.#commandCount + count);
    this.#commandCount += count;
  }

  #leader(): Member | undefined {
    return this.#trio.nodes.find(({ raft }) => raft.role === "leader");
  }

  /** Ends a node at any moment, and starts it with what its disk holds. */
  async #restart(id: number): Promise<void> {
    const trio = this.#trio;
    for (let turns = this.#choices.below(5); turns > 0; turns--) await turn(trio);
    const left = await this.#trio.crash(id, () => this.#choices.below(2) === 0);
    await trio.run(this.#choices.below(30) * 10);
    await this.#trio.start(id, left);
  }

  async #settle(): Promise<{ installCount: number }> {
    const trio = this.#trio;
    trio.hub.meddle(() => 1);
    for (const id of voters) trio.hub.rejoin(id);
    for (const { memory } of trio.nodes) memory.intercept = undefined;
    await trio.until(() => this.#leader() !== undefined);
    this.#propose();
    const isEqual = (): boolean => {
      const indexes = trio.nodes.map(({ raft }) => raft.appliedIndex);
      return new Set(indexes).size === 1 && indexes[0] === this.#leader()?.raft.lastIndex;
    };
    await trio.until(isEqual);
    const [first, ...others] = voters.map((id) => this.#trio.machine(id).commands);
    for (const commands of others) expect(commands).toEqual(first);
    // No command was applied twice.
    expect(new Set(first).size).toBe(first?.length);
    for (const id of voters) expect(trio.status(id).failure).toBeUndefined();
    const told = trio.nodes.flatMap(toldBy);
    await this.#trio.close();
    return { installCount: told.filter((text) => text.startsWith("restored")).length };
  }
}

const seeds = Array.from({ length: sized(2, 10) }, (_, offset) => offset + 1);

test("nodes that fail in any way and moment end up with the same state", async () => {
  let installCount = 0;
  for (const seed of seeds) {
    try {
      installCount += (await Swarm.run(seed)).installCount;
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  // Snapshots were what most of it was about.
  expect(installCount).toBeGreaterThan(sized(0, 4));
});
