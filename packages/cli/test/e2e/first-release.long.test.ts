import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { Cluster, type ClusterNode } from "../cluster.ts";
import { unpack } from "../upgrading-group.ts";

test("members of 0.1.0 are refused with the remedy, and the group goes on once it is followed", async () => {
  const earlier = await unpack(
    fileURLToPath(new URL("../released/2c6eb60.mjs.br", import.meta.url)),
  );
  const cluster = await Cluster.prepare(3, []);
  const [one, two, three] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  for (const node of [two, three]) node.start([], earlier);
  await cluster.leader();
  await fetch(`${two.url}/v1/kv/kept`, { method: "PUT", body: "value" });
  one.start();
  await expect
    .poll(async () => JSON.stringify(await one.status()), { timeout: 60_000 })
    .toMatch(/the peer runs Quorate 0\.1\.0, .* stop it, and start it with this version/);
  for (const node of [two, three]) {
    await node.stop();
    node.start();
  }
  await cluster.settled();
  expect(await (await fetch(`${one.url}/v1/kv/kept`)).text()).toBe("value");
});
