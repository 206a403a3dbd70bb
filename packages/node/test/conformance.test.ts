import { AssertionError, at, type NodeId } from "@quorate/core";
import { instanceFileName, watchFileName } from "@quorate/forming";
import { type Disk, frameBytesMaxDefault } from "@quorate/runtime";
import {
  clockConformance,
  networkConformance,
  type NetworkHarness,
  randomConformance,
} from "@quorate/runtime/testing";
import { frameHeaderBytes } from "@quorate/wire";
import { describe, expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { frameOf, Group } from "../../runtime/src/testing/network-group.ts";
import { MemoryDisks } from "../../runtime/test/memory-disks.ts";
import { MemoryGroup } from "../../runtime/test/memory-group.ts";
import { simulatedDisk, simulatedNetworks } from "../../sim/test/running-ports.ts";
import { openNodeDisk } from "../src/disk/disk.ts";
import { openHostDisks } from "../src/host/disks.ts";
import { NodeClock } from "../src/system/clock.ts";
import { NodeRandom } from "../src/system/random.ts";
import { TcpNetwork } from "../src/network/tcp.ts";
import type { PeerTlsOptions } from "../src/tls/peers.ts";
import { Authority } from "./certificates.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

const waitUntil = (condition: () => boolean): Promise<void> => until("it holds", condition);

clockConformance(test, () => ({ clock: new NodeClock(), until: waitUntil }));

randomConformance(test, () => new NodeRandom());

networkConformance(test, () => harness(() => undefined));

// `tcp-tls.test.ts` has the quick tests of TLS.
const authority = await Authority.create();
const certified = await Promise.all([1, 2, 3, 4, 5].map((id) => authority.node(id)));

networkConformance(
  (name, run) => longTest(`over TLS, ${name}`, run),
  () => harness((id) => ({ ca: authority.ca, ...at(certified, id - 1) })),
);

// The published suites say what a port must accept. The tests below say what our own ports must refuse, so
// that no code passes its tests on a stand-in, and then fails on the real port.

const wrongNames = ["", ".hidden", "-a", "a/b", "a\\b", "a b", "a:b", "ä", "a".repeat(201)];
const hostDisks = async () => openHostDisks(await temporaryDirectory(), 1024);

describe.for<[string, () => Promise<Disk>]>([
  ["a real disk", async () => openNodeDisk(await temporaryDirectory())],
  ["a real disk of a host", async () => (await hostDisks()).open("a")],
  ["a disk in memory", async () => new MemoryDisks().main],
  ["a disk in memory after a restart", async () => new MemoryDisks().main.afterKill()],
  ["a simulated disk", async () => simulatedDisk()],
])("%s", ([, open]) => {
  test("takes plain names, and no others", async () => {
    const disk = await open();
    const names = ["0_A-b.c", "a".repeat(200), instanceFileName, watchFileName];
    for (const name of names) await (await disk.create(name)).close();
    for (const name of wrongNames) {
      await expect(disk.create(name)).rejects.toThrow(AssertionError);
      await expect(disk.open(name)).rejects.toThrow(AssertionError);
      await expect(disk.remove(name)).rejects.toThrow(AssertionError);
      await expect(disk.rename(instanceFileName, name)).rejects.toThrow(AssertionError);
    }
    expect((await disk.list()).toSorted()).toEqual(names);
  });

  test("refuses impossible sizes, and any use of a closed file", async () => {
    const file = await (await open()).create("a");
    await file.write(0, [Uint8Array.of(1, 2, 3)]);
    await expect(async () => file.read(1, -1)).rejects.toThrow(Error);
    await expect(async () => file.read(1, 2, new Uint8Array(1))).rejects.toThrow(Error);
    await expect(async () => file.truncate(0.5)).rejects.toThrow(Error);
    await file.close();
    await expect(async () => file.read(0, 1)).rejects.toThrow(AssertionError);
    await expect(async () => file.write(0, [Uint8Array.of(1)])).rejects.toThrow(AssertionError);
    await expect(async () => file.sync()).rejects.toThrow(AssertionError);
    await expect(async () => file.close()).rejects.toThrow(AssertionError);
  });
});

test("the directories of a host have plain names, also in memory", async () => {
  for (const disks of [await hostDisks(), new MemoryDisks()]) {
    for (const name of wrongNames) await expect(disks.open(name)).rejects.toThrow(AssertionError);
  }
});

test.for<[string, () => Promise<NetworkHarness>]>([
  ["over TCP", () => harness(() => undefined)],
  ["in memory", memoryNetworks],
  ["in the simulator", simulatedNetworks],
])("%s, a frame beyond the limit ends its connection", async ([, open]) => {
  const group = new Group(await open());
  onTestFinished(() => group.close());
  const [one, two] = await group.pair();
  const send = (bytes: number) =>
    one.network.send(2, frameOf(new Uint8Array(bytes - frameHeaderBytes)));
  expect(send(frameBytesMaxDefault)).toBe(true);
  await group.until(() => two.recorder.frames.length === 1);
  expect(send(frameBytesMaxDefault + 1)).toBe(true);
  await group.until(() => one.recorder.disconnectCount > 0);
  await group.connected(one, two);
  expect(two.recorder.frames.length).toBe(1);
});

async function memoryNetworks(): Promise<NetworkHarness> {
  const group = new MemoryGroup(() => {});
  return {
    network: (id) => group.hub.network(id),
    address: () => "",
    until: (condition) => group.until(condition),
    close: async () => {},
  };
}

async function harness(tlsOf: (id: NodeId) => PeerTlsOptions | undefined): Promise<NetworkHarness> {
  const addresses = await freeAddresses(3);
  return {
    network: (id) =>
      new TcpNetwork({
        id,
        clusterId: "test",
        tls: tlsOf(id),
        listen: addresses[id - 1] ?? "",
        peers: new Map(
          addresses
            .map((address, position): [number, string] => [position + 1, address])
            .filter(([peer]) => peer !== id),
        ),
        reconnectMsMin: 5,
        reconnectMsMax: 50,
        lingerMs: 100,
      }),
    address: (id) => addresses[id - 1] ?? "",
    until: waitUntil,
    close: async () => {},
  };
}
