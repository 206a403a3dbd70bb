import { explain, type Network, type ReplicaStatus } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";

test("a way on which large packets get lost is told while it is in use, even without a leader", async () => {
  const cluster = new Cluster(5);
  const inner = cluster.hub.network(1);
  const network: Network = {
    open: (receiver, incarnation) => inner.open(receiver, incarnation),
    send: (to, chunks) => inner.send(to, chunks),
    isNarrow: (peer) => peer === 3,
    setPeers: (peers) => inner.setPeers(peers),
    setRemoved: (ids) => inner.setRemoved(ids),
    close: () => inner.close(),
  };
  const { replica } = await cluster.start(1, new MemoryDisk(), { network });
  await cluster.start(3);
  const finding = () => explain(replica.status()).find(({ code }) => code === "packets_lost");
  await cluster.until(() => replica.status().connected.includes(3));
  const lost = finding();
  expect([lost?.severity, lost?.peers]).toEqual(["warning", [3]]);
  expect(lost?.message).toContain("Large packets from node 1 do not seem to reach node 3.");
  expect(lost?.remedy).toContain("Check the MTU of every network on the way from node 1 to node 3");
  cluster.hub.isolate(3);
  await cluster.until(() => !replica.status().connected.includes(3));
  expect(finding()).toBeUndefined();
  await cluster.close();
});

test("the status of a node of an earlier version can be explained", async () => {
  const cluster = new Cluster(1);
  const { replica } = await cluster.start(1);
  const status = replica.status();
  const { apart: _apart, certificates: _certificates, memory: _memory, ...earlier } = status;
  expect(explain(earlier as ReplicaStatus)).toEqual(explain(status));
  await cluster.close();
});
