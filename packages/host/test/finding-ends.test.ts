// @module-tag long
// A finding ends when its cause has, although the group is idle by then: no tick and no write follows.
import type { Entry } from "@quorate/core";
import { explain, type FindingCode, type Replica } from "@quorate/runtime";
import { expect, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import { Cluster, found, Words } from "./cluster.ts";

/** Three hosts with one group, which host 1 leads, and the switches for its troubles. */
class Scene {
  readonly cluster: Cluster;
  readonly replicas: Replica<undefined, string[]>[] = [];
  isMemoryFull = false;
  /** While this is pending, the state machines apply nothing. */
  applyGate: Promise<void> = Promise.resolve();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async begin(): Promise<Scene> {
    const cluster = await Cluster.start(3);
    const scene = new Scene(cluster);
    const stateMachine = () => {
      const words = new Words();
      const apply = (entries: readonly Entry[]) => scene.applyGate.then(() => words.apply(entries));
      return { apply, query: () => words.query(), snapshots: words.snapshots };
    };
    const options = { stateMachine, proposalCountMax: 2, isMemoryFull: () => scene.isMemoryFull };
    const opening = cluster.nodes.map((host) => host.replica("a", { ...options, create: true }));
    scene.replicas.push(...(await cluster.done(Promise.all(opening))));
    await cluster.done(scene.leader.transferLeadership(1));
    await cluster.run(1000);
    return scene;
  }

  get leader(): Replica<undefined, string[]> {
    return found(this.replicas[0]);
  }

  /** What the hosts say, and what each copy says by itself. */
  get codes(): FindingCode[] {
    const ofHosts = this.cluster.nodes.flatMap((host) => host.explain());
    const ofCopies = this.replicas.flatMap((replica) => explain(replica.status()));
    return [...ofHosts, ...ofCopies].map(({ code }) => code);
  }

  /** Makes the group tick, whatever becomes of the command. */
  write(): void {
    void this.leader.propose("a", { timeoutMs: 8000 }).catch(() => {});
  }

  /** Loses all frames from and to `hosts`, until the returned function is called. */
  silence(...hosts: number[]): () => void {
    const { hub } = this.cluster;
    hub.meddle(({ from, to }) => (hosts.includes(from) || hosts.includes(to) ? 0 : 1));
    return () => hub.meddle(() => 1);
  }
}

/** The findings of a trouble, and what begins it. That resolves with what ends it. */
type Trouble = readonly [FindingCode[], (scene: Scene) => Promise<() => void>];

const troubles: readonly Trouble[] = [
  [
    ["loop_late"],
    async (scene) => {
      await scene.cluster.done(scene.leader.propose("a"));
      scene.cluster.clock.pause(3000);
      return () => {};
    },
  ],
  [
    ["memory_low"],
    async (scene) => {
      scene.isMemoryFull = true;
      scene.write();
      return () => (scene.isMemoryFull = false);
    },
  ],
  [
    ["apply_stalled", "reads_stalled", "writes_busy"],
    async (scene) => {
      let open = (): void => {};
      scene.applyGate = new Promise((resolve) => (open = resolve));
      scene.write();
      scene.write();
      await scene.cluster.run(200);
      void scene.leader.read(undefined, { timeoutMs: 8000 }).catch(() => {});
      return open;
    },
  ],
  [["host_down", "peer_silent", "peer_unreachable"], async (scene) => scene.silence(3)],
  [
    ["catalog_unavailable", "commit_stalled", "no_majority"],
    async (scene) => {
      scene.write();
      return scene.silence(2, 3);
    },
  ],
];

test.each(sampled(troubles, 1))("%j ends with its cause", async (codes, begin) => {
  const scene = await Scene.begin();
  const { cluster } = scene;
  const end = await begin(scene);
  const unseen = new Set(codes);
  await cluster.within(10_000, () => {
    for (const code of scene.codes) unseen.delete(code);
    return unseen.size === 0;
  });
  end();
  await cluster.run(11_000);
  expect(scene.codes).toEqual([]);
});
