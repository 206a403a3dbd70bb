import { at, type NodeId } from "@quorate/core";
import { explain, innerOf } from "@quorate/runtime";
import { newestSnapshotName, openSnapshot } from "@quorate/wal";
import { expect } from "vitest";
import { Cluster, type Member, type Watched } from "../cluster.ts";
import { DeletableDisk } from "../deletable-disk.ts";
import { Ledger } from "../ledger.ts";

/** A cluster of ledgers on disks that can be deleted. Node 1 leads. */
export class Scene {
  readonly cluster: Cluster;
  readonly #disks = new Map<NodeId, DeletableDisk>();
  readonly #ledgers = new Map<NodeId, Ledger>();

  private constructor(size: number) {
    this.cluster = new Cluster(size);
  }

  static async of(size: number, own: (id: NodeId) => object = () => ({})): Promise<Scene> {
    const scene = new Scene(size);
    const { cluster } = scene;
    for (const id of cluster.voters) {
      const options = { disk: scene.disk(id), stateMachine: scene.ledger(id), ...own(id) };
      const first = { leadsFirst: id === 1, leadsAlone: true };
      await cluster.start(id, undefined, { ...first, ...options });
    }
    await cluster.untilLed();
    await cluster.write(cluster.node(1), "before");
    await cluster.run(3000);
    return scene;
  }

  disk(id: NodeId): DeletableDisk {
    return this.#disks.getOrInsertComputed(id, () => new DeletableDisk());
  }

  ledger(id: NodeId): Ledger {
    return this.#ledgers.getOrInsertComputed(id, () => new Ledger());
  }

  /** Writes through node `id` five times a second for `ms`, and returns what was acknowledged. */
  async writeFor(ms: number, id: NodeId = 1, length = 0): Promise<string[]> {
    const calls = new Map<string, Watched<unknown>>();
    for (let passedMs = 0; passedMs < ms; passedMs += 200) {
      const text = `at ${this.cluster.clock.now()}`.padEnd(length);
      calls.set(text, this.cluster.propose(this.cluster.node(id), text));
      await this.cluster.run(200);
    }
    return [...calls].flatMap(([text, { code }]) => (code === "resolved" ? [text] : []));
  }

  /** Writes once, and lets time pass until node `id` has the proof. */
  async untilProof(id: NodeId, writer: NodeId = id): Promise<void> {
    await this.cluster.write(this.cluster.node(writer), "after");
    const { fileWatch } = innerOf(this.cluster.node(id).replica);
    await this.cluster.within(2500, () => fileWatch?.trouble?.isDeleted === true, 1);
  }

  untilFailed(...ids: readonly NodeId[]): Promise<void> {
    const hasFailed = (id: NodeId): boolean => stateOf(this.cluster.node(id)) === "failed";
    return this.cluster.within(6000, () => ids.every(hasFailed));
  }

  /** Starts node `id` again on its disk, with an empty ledger, and returns the commands that it then has. */
  async restart(id: NodeId): Promise<readonly string[]> {
    await this.cluster.stop(id);
    const own = { disk: this.disk(id), stateMachine: new Ledger(), leadsAlone: true };
    return this.cluster.read(await this.cluster.start(id, undefined, own));
  }

  /** The commands in the one state that node `id` has saved. */
  async saved(id: NodeId): Promise<readonly string[]> {
    const { saved } = this.disk(id);
    expect(saved).toHaveLength(1);
    const disk = at(saved, 0);
    const { reader } = await openSnapshot(disk, (await newestSnapshotName(disk)) ?? "none");
    const ledger = new Ledger();
    await ledger.snapshots.restore(reader.chunks());
    return ledger.commands;
  }
}

/** Whether the member runs, has failed or is closed. */
export const stateOf = ({ replica }: Member): string => replica.status().state;

/** The member's findings, each as its severity and its code. */
export const findingsOf = ({ replica }: Member): string[] =>
  explain(replica.status()).map(({ severity, code }) => `${severity} ${code}`);

/** The name of the newest snapshot on the disk. */
export const snapshotOf = ({ names }: DeletableDisk): string =>
  names.findLast((name) => name.endsWith(".qsnap")) ?? "none";

/** The names of the segments on the disk. */
export const segmentsOf = ({ names }: DeletableDisk): string[] =>
  names.filter((name) => name.endsWith(".wal"));
