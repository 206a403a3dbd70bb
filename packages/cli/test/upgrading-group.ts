import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { Client } from "@quorate/client";
import { expect, onTestFinished } from "vitest";
import { until } from "../../node/test/until.ts";
import { Cluster, type ClusterNode } from "./cluster.ts";
import { KeptKeys } from "./kept-keys.ts";
import { Load } from "./load.ts";
import { prepareRollBack } from "./roll-back.ts";

/** After how many entries the nodes of an upgrade compare their states. */
export const digestEveryCount = 16;
/** The flags with which a node that is a little behind needs a snapshot. */
export const oftenSnapshots: readonly string[] = [
  "--snapshot-every-count",
  "50",
  "--snapshot-tail-count",
  "5",
];

/** Three nodes under load, each of which runs either an earlier command or the present one. */
export class UpgradingGroup {
  readonly cluster: Cluster;
  readonly client: Client;
  readonly load: Load;
  /** The path of the earlier command. */
  readonly earlier: string;
  readonly kept: KeptKeys;

  private constructor(cluster: Cluster, earlier: string) {
    this.cluster = cluster;
    this.earlier = earlier;
    this.client = new Client({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    this.load = new Load(cluster.endpoints);
    this.kept = new KeptKeys(this.client);
    onTestFinished(() => this.client.close());
  }

  /** Starts all nodes with the command that `node scripts/upgrade.ts` has packed into the file at `packed`. */
  static async start(packed: string): Promise<UpgradingGroup> {
    const earlier = await unpack(packed);
    const cluster = await Cluster.prepare(3, oftenSnapshots);
    for (const node of cluster.nodes) node.start([], earlier);
    await cluster.settled();
    return new UpgradingGroup(cluster, earlier);
  }

  /** Runs `node` with the present command, and waits until all agree. */
  async upgrade(node: ClusterNode, options: readonly string[] = []): Promise<void> {
    await this.load.progress(3);
    await node.stop();
    node.start(["--digest-every-count", String(digestEveryCount), ...options]);
    await this.agreed();
  }

  /** Runs `node` with the earlier command, and waits until all agree. */
  async downgrade(node: ClusterNode): Promise<void> {
    await this.load.progress(3);
    await node.stop();
    prepareRollBack(node.dataDir);
    node.start([], this.earlier);
    await this.agreed();
  }

  /** Kills `node`, and waits until it can only catch up from a snapshot. */
  async leaveBehind(node: ClusterNode): Promise<void> {
    await this.load.progress(3);
    await node.kill();
    const index = await this.#mark();
    for (const other of this.cluster.nodes.filter(({ isRunning }) => isRunning)) {
      await until(`node ${other.id} has dropped entry ${index}`, async () => {
        await this.load.progress(3);
        return ((await other.status())?.firstIndex ?? 0) > index;
      });
    }
  }

  /** Waits until each node has found that both others have its state, after entries that are yet to come. */
  async agreed(): Promise<void> {
    for (const { url } of this.cluster.nodes) await this.load.readsAt(url, 1);
    const index = (await this.#mark()) + 2 * digestEveryCount;
    await this.load.progress(2 * digestEveryCount);
    for (const node of this.cluster.nodes) {
      await until(`node ${node.id} has the state of the others`, async () => {
        const digest = (await node.status())?.digest;
        return digest !== undefined && digest.index > index && digest.agree.length === 2;
      });
    }
  }

  /** The format that each running node uses. Release 0.1.0 does not say. */
  formats(): Promise<number[]> {
    const running = this.cluster.nodes.filter(({ isRunning }) => isRunning);
    return Promise.all(
      running.map(async ({ url }) => (await this.client.status(url)).store?.format.used ?? 1),
    );
  }

  async stopLoad(): Promise<void> {
    await Promise.all([this.load.stop(), this.kept.stop()]);
  }

  async #mark(): Promise<number> {
    return (await this.client.put("mark", "")).index;
  }
}

/** Writes the command into a temporary file, with frequent digests: 0.1.0 has no option for them. */
export async function unpack(packed: string): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "quorate-earlier-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const text = brotliDecompressSync(await readFile(packed)).toString();
  const parts = text.split(
    /4096(?<=(?:digestEveryCount \?\? |everyCountDefault\S* = |"--digest-every-count .*)4096)/,
  );
  expect(parts.length).toBeGreaterThan(1);
  const path = join(folder, "quorate.mjs");
  await writeFile(path, parts.join(String(digestEveryCount)));
  return path;
}
