import { once } from "node:events";
import net from "node:net";
import type { NodeId } from "@quorate/core";
import { confirmMs } from "@quorate/runtime";
import { decodeProbe, decodeWelcome, type Frame, FrameReader } from "@quorate/wire";
import { expect, test } from "vitest";
import { freePorts } from "../src/addresses/free-ports.ts";
import { spareFrame, welcomeFrame } from "../src/network/handshake.ts";
import { TcpListener } from "../src/network/listener.ts";
import { validateTcpOptions } from "../src/network/options.ts";
import { TcpNetwork } from "../src/network/tcp.ts";
import { withStoppedClock } from "./stopped-clock.ts";
import { connectStranger, deafReceiver, helloBytes, textFrame } from "./tcp-nodes.ts";
import { until } from "./until.ts";

test("an instance confirms an idle connection seldom, and one that is new or busy at once", async () => {
  await withStoppedClock(async (advance) => {
    const { network, frameCount } = await openInstanceNetwork(new Map());
    const peer = connectStranger(network.address ?? "", helloBytes());
    const confirmed = (): (number | undefined)[] =>
      framesIn(peer.received()).map(({ payload }) => decodeWelcome(payload).received);
    await until("it is welcome", () => confirmed().length === 1);
    advance(24 * confirmMs);
    const bytes = Buffer.concat(textFrame("x".repeat(2000)));
    peer.socket.write(bytes);
    await until("the frame arrives", () => frameCount() === 1);
    advance(confirmMs);
    await until("it is confirmed", () => confirmed().at(-1) === bytes.length);
    // The welcome, the first eight rounds, every sixth of the next sixteen, and that of the frame.
    expect(confirmed().length).toBe(1 + 8 + 3 + 1);
    await network.close();
  });
});

test("an instance confirms a spare connection six times less often", async () => {
  await withStoppedClock(async (advance) => {
    const { network, frameCount } = await openInstanceNetwork(new Map());
    const peer = connectStranger(network.address ?? "", helloBytes());
    await until("it is welcome", () => framesIn(peer.received()).length === 1);
    const send = async (frames: readonly Uint8Array[]): Promise<void> => {
      const count = frameCount();
      peer.socket.write(Buffer.concat(frames));
      await until("the frame arrives", () => frameCount() > count);
    };
    await send([...spareFrame(true), ...textFrame("x")]);
    advance(72 * confirmMs);
    await send(textFrame("x".repeat(2000)));
    advance(confirmMs);
    const confirmed = (): number[] =>
      framesIn(peer.received()).map(({ payload }) => decodeWelcome(payload).received ?? 0);
    await until("it is confirmed", () => confirmed().some((bytes) => bytes > 2000));
    expect(confirmed().length).toBe(1 + 8 + 2 + 1);
    await network.close();
  });
});

test("an instance bears with the silence of a connection only while that is spare, and says so", async () => {
  const chunks: Buffer[] = [];
  const server = net.createServer((socket) => {
    socket.on("error", () => {});
    socket.on("data", (bytes: Buffer) => chunks.push(bytes) === 1 && socket.write(welcomeFrame(0)));
  });
  const [port = 0] = await freePorts(1);
  await once(server.listen(port, "127.0.0.1"), "listening");
  const told = (): boolean[] =>
    framesIn(Buffer.concat(chunks))
      .flatMap(({ type, payload }) => (type === "probe" ? decodeProbe(payload) : []))
      .flatMap(({ padding, spare = false }) => (padding.length === 0 ? spare : []));
  await withStoppedClock(async (advance) => {
    let isSpare = true;
    const { network, isConnected } = await openInstanceNetwork(
      new Map([[2, `127.0.0.1:${port}`]]),
      () => isSpare,
    );
    await until("it is connected", isConnected);
    // It has now been silent for as long as another connection may be.
    advance(23 * confirmMs);
    await until("it is spare", () => told().length === 1);
    isSpare = false;
    advance(confirmMs);
    await until("it is needed", () => told().length === 2);
    expect(told()).toEqual([true, false]);
    advance(4 * confirmMs);
    await until("it is given up", () => !isConnected());
    await network.close();
  });
  server.close();
});

function framesIn(bytes: Uint8Array): readonly Frame[] {
  return new FrameReader({ frameBytesMax: 1024 }).push(bytes);
}

async function openInstanceNetwork(peers: ReadonlyMap<NodeId, string>, isSpare?: () => boolean) {
  const options = { id: 1, clusterId: "test", listen: "127.0.0.1:0", peers };
  const { limits } = validateTcpOptions(options);
  const tls = undefined;
  const listener = new TcpListener({ limits, tls, onRefused: () => {}, frameBytesMax: 1024 });
  const network = new TcpNetwork(options, { listener, tls, isSpare });
  let frameCount = 0;
  let isConnected = false;
  await network.open({
    ...deafReceiver,
    onFrame: () => (frameCount += 1),
    onConnected: () => (isConnected = true),
    onDisconnected: () => (isConnected = false),
  });
  return { network, frameCount: () => frameCount, isConnected: () => isConnected };
}
