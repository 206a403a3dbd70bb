// Node.js for arm64 runs under QEMU. That shows what the architectures send, store and compute. It shows neither
// the speed of an arm64 processor, nor the weaker order in which its threads see one another's writes.
import { randomBytes } from "node:crypto";
import { Client } from "@quorate/client";
import { at } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { outputOf } from "../../../../scripts/child.ts";
import { nodeForArm64 } from "../../../../scripts/platforms/runtimes.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { until } from "../../../node/test/until.ts";
import { Cluster, type ClusterNode } from "../cluster.ts";
import { digestEveryCount, oftenSnapshots } from "../upgrading-group.ts";

/** On a busy machine, an emulated Node.js takes a minute to start, and can stand still for many seconds. */
const timeoutMs = 300_000;
const restored = /"message":"snapshot restored"/;

/** The setting with which a node runs on arm64. */
async function onArm64(): Promise<ClusterNode["setting"]> {
  needs("qemu-aarch64");
  const [qemu, flags] = ["qemu-aarch64", ["-cpu", "neoverse-n1", "-L", "/usr/aarch64-linux-gnu"]];
  const node = await nodeForArm64();
  const emulated = await outputOf(qemu, [...flags, node, "--print", "process.arch"]);
  expect([process.arch, emulated.trim()]).toEqual(["x64", "arm64"]);
  return { within: [qemu, ...flags], node };
}

async function start(node: ClusterNode, options: readonly string[] = []): Promise<void> {
  node.start(options);
  await node.process.printed(/"message":"node \d serves"/, timeoutMs);
}

function clientOf({ url }: ClusterNode): Client {
  const client = new Client({ endpoints: [url], timeoutMs });
  onTestFinished(() => client.close());
  return client;
}

/** Random values under new keys. Unlike `Load`, this waits for each answer, however slow a node is. */
class Values {
  readonly #all: Buffer[] = [];

  /** Writes `count` more through `node`, and resolves with the index of the last one. */
  async add(node: ClusterNode, count: number): Promise<number> {
    const client = clientOf(node);
    let last = 0;
    for (let done = 0; done < count; done++) {
      // Short and long values take different paths through the checksums.
      const value = randomBytes(1 + 3 ** (this.#all.length % 11));
      last = (await client.put(String(this.#all.length), value)).index;
      this.#all.push(value);
    }
    return last;
  }

  /** Writes until `leader` has dropped entries that only its running followers have. */
  async outgrowLog(leader: ClusterNode): Promise<void> {
    const index = await this.add(leader, 1);
    await this.add(leader, 60);
    const isDropped = async (): Promise<boolean> =>
      ((await leader.status())?.firstIndex ?? 0) > index;
    await until(`node ${leader.id} has dropped entry ${index}`, isDropped, timeoutMs);
  }

  async expectAt(node: ClusterNode): Promise<void> {
    const client = clientOf(node);
    for (const [key, value] of this.#all.entries()) {
      const found = (await client.get(String(key))).value ?? new Uint8Array(0);
      expect(value.equals(found), `key ${key} at node ${node.id}`).toBe(true);
    }
  }
}

test("a member on arm64 follows and leads two on x64, and snapshots pass both ways", async () => {
  const cluster = await Cluster.prepare(3, [
    ...oftenSnapshots,
    ...["--digest-every-count", String(digestEveryCount)],
    // An emulated leader is slow, and must stay the leader all the same.
    ...["--election-timeout-ticks", "6000", "--no-hand-over-when-slow"],
  ]);
  const [first, second, arm] = [at(cluster.nodes, 0), at(cluster.nodes, 1), at(cluster.nodes, 2)];
  arm.setting = await onArm64();
  const values = new Values();

  // Node 1 only spares the group the wait for its first election.
  await Promise.all([start(first, ["--election-timeout-ticks", "30"]), start(second)]);
  const client = clientOf(second);
  const handOver = (): Promise<unknown> => client.transferLeadership(second.id).catch(() => {});
  await until("node 2 leads", async () => (await handOver()) === second.id, timeoutMs);

  // A leader keeps its log for a follower that it has heard from, so neither leader meets its follower before.
  await values.outgrowLog(second);
  await first.kill();
  await start(arm);
  await arm.process.printed(restored, timeoutMs);
  await values.add(arm, 11);
  await client.transferLeadership(arm.id);
  await values.outgrowLog(arm);
  await start(first);
  await first.process.printed(restored, timeoutMs);
  expect(first.log).toMatch(/"event":"snapshot-received","peer":3\b/);

  const index = await values.add(first, 1);
  await values.add(first, 2 * digestEveryCount);
  for (const node of cluster.nodes) {
    const agrees = async (): Promise<boolean> => {
      const digest = (await node.status())?.digest;
      return digest !== undefined && digest.index > index && digest.agree.length === 2;
    };
    await until(`node ${node.id} has the state of the others`, agrees, timeoutMs);
  }
  await values.expectAt(first);
  expect((await client.status(second.url)).leader).toBe(arm.id);
});

test("a data directory moves from x64 to arm64 and back, with its snapshot and its log", async () => {
  const node = at((await Cluster.prepare(1, [])).nodes, 0);
  const values = new Values();
  for (const setting of [{}, await onArm64(), {}]) {
    node.setting = setting;
    await start(node);
    await values.expectAt(node);
    await values.add(node, 11);
    await clientOf(node).takeSnapshot(node.url);
    await values.add(node, 11);
    await node.kill();
  }
});
