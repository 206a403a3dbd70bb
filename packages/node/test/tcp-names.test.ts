import { promises as dns } from "node:dns";
import { setTimeout as pause } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { freePorts } from "../src/addresses/free-ports.ts";
import { TcpNetwork } from "../src/network/tcp.ts";
import { deafReceiver, openNode, pointTo } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** Makes the system take `ms` to find out that a name stands for `addresses`. */
function resolveLate(ms: number, ...addresses: readonly string[]): void {
  const answer = addresses.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
  const spy = vi.spyOn(dns, "lookup").mockImplementation(async () => {
    await pause(ms);
    return answer as never;
  });
  onTestFinished(() => spy.mockRestore());
}

/** Why node 1 cannot connect to node 2 at `address`, as often as it tries. */
async function failuresAt(address: string, handshakeTimeoutMs: number): Promise<string[]> {
  const failures: string[] = [];
  const network = new TcpNetwork({
    id: 1,
    clusterId: "test",
    listen: "127.0.0.1:0",
    peers: new Map([[2, address]]),
    handshakeTimeoutMs,
    reconnectMsMax: 50,
  });
  onTestFinished(() => network.close());
  await network.open({ ...deafReceiver, onConnectFailed: (_, reason) => failures.push(reason) });
  await until("an attempt fails", () => failures.length > 0);
  return failures;
}

test("a connection is made although its name takes longer than a handshake may", async () => {
  const two = await openNode(2);
  resolveLate(700, "127.0.0.1");
  const one = await openNode(1, { handshakeTimeoutMs: 300 });
  const named = two.address.replace("127.0.0.1", "n2.example");
  pointTo(one, new Map([[2, named]]));
  await until("they are connected", () => one.connected.has(2));
});

test("an attempt that fails says what it was waiting for", async () => {
  resolveLate(700, "127.0.0.1");
  const [port] = await freePorts(1);
  expect((await failuresAt(`n2.example:${port}`, 100))[0]).toBe(
    "no address for n2.example within 100 ms; check the name servers of this machine, " +
      "and whether other work fills the thread pool of Node.js",
  );
});

test("a failure names every address that a name stands for", async () => {
  needs("more loopback addresses");
  const [port] = await freePorts(1);
  resolveLate(0, "127.0.0.1", "127.0.0.2");
  expect((await failuresAt(`n2.example:${port}`, 5000))[0]).toBe(
    `connect ECONNREFUSED 127.0.0.1:${port}; connect ECONNREFUSED 127.0.0.2:${port}`,
  );
});

test("a node that listens on localhost is reached at both addresses of its machine", async () => {
  const two = await openNode(2, { listen: "localhost:0" });
  const port = two.address.split(":")[1] ?? "";
  for (const host of ["127.0.0.1", "[::1]"]) {
    const one = await openNode(1);
    pointTo(one, new Map([[2, `${host}:${port}`]]));
    await until(`it is reached at ${host}`, () => one.connected.has(2));
    await one.network.close();
  }
});
