import { lookup } from "node:dns";
import { once } from "node:events";
import net from "node:net";
import { assert, confStateOf } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { Contacts } from "../../runtime/src/network/contacts.ts";
import { ManualClock } from "../../runtime/src/testing/manual-clock.ts";
import { dial } from "../src/network/dial.ts";
import { withStoppedClock } from "./stopped-clock.ts";
import { freeAddresses, introduce, openNode, peer, type TcpNode } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** Passes on what it gets on a port of its own, to wherever it is told. */
interface Relay {
  readonly address: string;
  /** Where to pass it on; empty to hang up on everybody. */
  target: string;
  /** Stops listening, and ends all connections. */
  stop(): void;
  /** Ends all connections. Like the listener of a killed process, it then resets one more, and stops. */
  die(): void;
}

async function startRelay(): Promise<Relay> {
  const sockets = new Set<net.Socket>();
  let isDying = false;
  const keep = (socket: net.Socket): net.Socket => {
    sockets.add(socket);
    return socket.on("error", () => socket.destroy());
  };
  const server = net.createServer((from) => {
    keep(from);
    if (isDying) {
      server.close();
      from.resetAndDestroy();
      return;
    }
    if (relay.target === "") {
      from.destroy();
      return;
    }
    const to = keep(net.connect(Number(relay.target.split(":")[1]), "127.0.0.1"));
    from.pipe(to).pipe(from);
    from.on("close", () => to.destroy());
    to.on("close", () => from.destroy());
  });
  await new Promise<void>((done) => {
    server.listen(0, "127.0.0.1", done);
  });
  const bound = server.address();
  assert(typeof bound === "object" && bound !== null, "a TCP server has a port");
  const stop = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(stop);
  const die = (): void => {
    isDying = true;
    for (const socket of sockets) socket.destroy();
  };
  const relay: Relay = { address: `127.0.0.1:${bound.port}`, target: "", stop, die };
  return relay;
}

/** Node 1, and a node 2 that it reaches through `relay`, but that reaches it directly. */
async function throughRelay(relay: Relay): Promise<readonly [one: TcpNode, two: TcpNode]> {
  const one = await openNode(1);
  const two = await openNode(2, {
    advertise: relay.address,
    peers: new Map([[1, one.address]]),
  });
  relay.target = two.address;
  await until("both are connected", () => one.connected.has(2) && two.connected.has(1));
  return [one, two];
}

test("a peer that has ended is reported at the first attempt to reach it, and at every other", async () => {
  const [nowhere = ""] = await freeAddresses(1);
  const one = await openNode(1);
  const two = await openNode(2);
  introduce(one, two);
  one.network.setPeers([peer(2, two.address), peer(3, nowhere)]);
  await until("both are connected", () => one.connected.has(2) && two.connected.has(1));
  await two.network.close();
  await until("it is reported again and again", () => one.gone.length > 2);
  expect(one.gone.length).toBe(one.failures.filter((id) => id === 2).length);
  // Where nobody was ever met, nobody can have gone.
  expect(one.failures).toContain(3);
  expect(one.gone).not.toContain(3);
});

test("a peer that is still connected is not gone, whoever refuses the way to it", async () => {
  const relay = await startRelay();
  const [one, two] = await throughRelay(relay);
  relay.stop();
  await until("it is refused again and again", () => one.failures.length > 2);
  expect(two.connected).toContain(1);
  expect(one.gone).toEqual([]);
  await two.network.close();
  await until("it is gone", () => one.gone.length > 0);
});

test("a peer is not known to be gone while something else answers for it", async () => {
  const relay = await startRelay();
  const [one, two] = await throughRelay(relay);
  relay.target = "";
  await two.network.close();
  await until("it is hung up on again and again", () => one.failures.length > 2);
  expect(one.gone).toEqual([]);
});

test("a peer whose dying listener resets a connection is reported without any wait", async () => {
  await withStoppedClock(async (advance) => {
    const relay = await startRelay();
    const [one, two] = await throughRelay(relay);
    // The connections have lasted. From now on, no timer fires.
    advance(50);
    relay.die();
    await until("the reset is followed by a refusal", () => one.failures.length === 2);
    await two.network.close();
    await until("it is gone", () => one.gone.length > 0);
  });
});

test("a peer seems to run while its port accepts connections, even if nothing answers", async () => {
  const [address = ""] = await freeAddresses(1);
  const port = Number(address.split(":")[1]);
  const server = net.createServer((socket) => socket.on("error", () => {}).resume());
  onTestFinished(() => void server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  const contacts = new Contacts(new ManualClock());
  await withStoppedClock(async (advance) => {
    for (const isListening of [true, false]) {
      const { socket } = dial(
        { host: "127.0.0.1", port },
        { tls: undefined, lookup, timeoutMs: 5000 },
      );
      socket.once("connect", () => advance(5000));
      const error = await new Promise<Error>((resolve) => socket.once("error", resolve));
      contacts.onConnectFailed(2, error.message, confStateOf([1, 2]));
      expect(contacts.seemsRunning(2)).toBe(isListening);
      server.close();
    }
  });
});
