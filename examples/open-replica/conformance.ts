// Runs the conformance suites on the disk and the network of this folder.
import { deepStrictEqual, ok } from "node:assert";
import { mkdtemp } from "node:fs/promises";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { NodeClock, NodeRandom } from "quorate";
import {
  clockConformance,
  diskConformance,
  networkConformance,
  randomConformance,
} from "quorate/testing";
import { folderDisk } from "./disk.ts";
import { SocketNetwork } from "./network.ts";

const addresses = new Map([
  [1, "127.0.0.1:7001"],
  [2, "127.0.0.1:7002"],
  [3, "127.0.0.1:7003"],
]);

const test = (name: string, run: () => void | Promise<void>) => void it(name, run);

async function until(condition: () => boolean): Promise<void> {
  const deadline = Date.now() + 30_000;
  while (!condition()) {
    ok(Date.now() < deadline, `timed out: ${String(condition)}`);
    await sleep(5);
  }
}

networkConformance(test, async () => ({
  network: (id) => new SocketNetwork(id, "test", addresses),
  address: (id) => addresses.get(id) ?? "",
  until,
  close: async () => {},
}));
diskConformance(async () => folderDisk(await mkdtemp("disk-")), { test, equal: deepStrictEqual });
clockConformance(test, () => ({ clock: new NodeClock(), until }));
randomConformance(test, () => new NodeRandom());
// => fail 0
