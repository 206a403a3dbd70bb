// @module-tag long
import { type Network, openReplica } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Ledger } from "../../runtime/test/ledger.ts";
import { lockDirectory } from "../src/disk/directory-lock.ts";
import { openNodeDisk } from "../src/disk/disk.ts";
import { inspectDataDir } from "../src/recovery/inspect-data-dir.ts";
import { NodeClock } from "../src/system/clock.ts";
import { NodeRandom } from "../src/system/random.ts";
import { temporaryDirectory } from "./processes.ts";
import { smallBuffers } from "./small-buffers.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const network: Network = {
  async open() {},
  send: () => false,
  setPeers() {},
  setRemoved() {},
  async close() {},
};

async function open(directory: string, options: object = {}) {
  const replica = await openReplica({
    ...smallBuffers,
    id: 1,
    voters: [1],
    clusterId: "test",
    leadsAlone: true,
    callTimeoutMs: 60_000,
    stateMachine: new Ledger(),
    disk: await openNodeDisk(directory),
    network,
    clock: new NodeClock(),
    random: new NodeRandom(),
    ...options,
  });
  onTestFinished(() => replica.close());
  return replica;
}

test("a second replica on a directory is refused until the first is closed", async () => {
  const directory = await temporaryDirectory();
  const first = await open(directory);
  await expect(open(directory)).rejects.toMatchObject({ code: "locked" });
  await first.propose("a");
  expect((await inspectDataDir(directory)).holder).toBeDefined();
  await first.close();
  const second = await open(directory);
  expect((await second.read(null)).answer).toHaveLength(1);
});

test("a start that fails releases the directory", async () => {
  const directory = await temporaryDirectory();
  const failing = { ...network, open: () => Promise.reject(new Error("no port")) };
  await expect(open(directory, { network: failing })).rejects.toThrow("no port");
  await expect(open(directory, { clusterId: "other" })).rejects.toThrow("wrong_identity");
  await expect(open(directory)).resolves.toMatchObject({ id: 1 });
});

test("a replica with lockDisk takes only that lock, which keeps others away", async () => {
  const directory = await temporaryDirectory();
  await open(directory, { lockDisk: () => lockDirectory(directory) });
  await expect(open(directory)).rejects.toMatchObject({ code: "locked" });
});

longTest("a replica of another process keeps its directory until it is killed", async () => {
  const [dataDir, addresses] = [await temporaryDirectory(), await freeAddresses(1)];
  const script = new URL("own-network-child.mjs", import.meta.url);
  const child = testProcesses().fork([script, JSON.stringify({ id: 1, addresses, dataDir })]);
  await child.nextMessage();
  await expect(open(dataDir)).rejects.toMatchObject({ code: "locked" });
  await child.kill();
  await expect(open(dataDir)).resolves.toMatchObject({ id: 1 });
});
