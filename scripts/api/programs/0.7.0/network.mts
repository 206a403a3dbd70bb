// The suite for networks, with a transport that takes only small frames.
import { setTimeout as sleep } from "node:timers/promises";
import { TcpNetwork } from "quorate";
import { freePorts, networkConformance, type NetworkHarness } from "quorate/testing";

async function newHarness(): Promise<NetworkHarness> {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, at) => [at + 1, address] as const);
  return {
    network: (id) =>
      new TcpNetwork({
        id,
        clusterId: "small",
        listen: addresses[id - 1],
        peers: new Map(members.filter(([peer]) => peer !== id)),
        frameBytesMax: 2 ** 21,
        reconnectMsMin: 5,
        reconnectMsMax: 50,
        lingerMs: 100,
      }),
    address: (id) => addresses[id - 1],
    async until(condition) {
      while (!condition()) await sleep(5);
    },
    frameBytesMax: 2 ** 20,
    async close() {},
  };
}

const tests: (() => Promise<void>)[] = [];
networkConformance((_, run) => void tests.push(run), newHarness);
for (const run of tests) await run();
