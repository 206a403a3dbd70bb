import net from "node:net";
import { encodeFrame } from "@quorate/wire";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { listen, openNode, pointTo, type TcpNode, textFrame, texts } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** A way to a node on which large packets can get lost. */
interface LossyPath {
  readonly address: string;
  /** The largest packet that arrives, in bytes. */
  packetBytesMax: number;
  /** How many connections were made. */
  connectionCount: number;
}

/**
 * Node 2, and the way on which others reach it. That passes everything on, packet by packet. What follows a
 * packet that gets lost waits for it in vain, while the other direction goes on.
 */
async function remoteNode(
  packetBytesMax: number,
): Promise<{ readonly two: TcpNode; readonly way: LossyPath }> {
  const address = await listen((from) => {
    way.connectionCount++;
    const onward = net.connect(Number(two.address.split(":")[1]), "127.0.0.1");
    onward.on("error", () => from.destroy());
    onward.on("close", () => from.destroy());
    from.on("close", () => onward.destroy());
    onward.pipe(from);
    from.on("data", (packet: Buffer) => {
      if (packet.length > way.packetBytesMax) from.pause();
      else onward.write(packet);
    });
  });
  const way: LossyPath = { address, packetBytesMax, connectionCount: 0 };
  const two = await openNode(2, { advertise: address });
  return { two, way };
}

test("where large packets get lost, large frames arrive all the same, and small ones go on", async () => {
  const one = await openNode(1);
  const { two, way } = await remoteNode(1400);
  pointTo(one, new Map([[2, way.address]]));
  await until("the loss is noticed", () => one.network.isNarrow(2) && one.connected.has(2));
  expect(one.disconnections).toEqual([
    "2: large packets do not reach the peer, so only small ones are sent",
  ]);
  const large = Buffer.alloc(100_000, 7);
  expect(one.network.send(2, textFrame("before"))).toBe(true);
  expect(one.network.send(2, encodeFrame("raft", [large]))).toBe(true);
  expect(one.network.send(2, textFrame("after"))).toBe(true);
  await until("all has arrived", () => two.frames.length === 3);
  expect(texts(two).filter((text) => text.length < 10)).toEqual(["before", "after"]);
  expect(large.equals(two.frames[1]?.frame.payload ?? new Uint8Array(0))).toBe(true);
  expect(way.connectionCount).toBe(2);
});

longTest(
  "a connection on which nothing arrives any more is replaced, though the kernel takes all",
  async () => {
    const one = await openNode(1, { deadConnectionMs: 1000 });
    const { two, way } = await remoteNode(Number.POSITIVE_INFINITY);
    pointTo(one, new Map([[2, way.address]]));
    await until("they are connected", () => one.connected.has(2));
    one.network.send(2, textFrame("first"));
    await until("a frame arrives", () => texts(two).includes("first"));
    // From now on, another way is taken.
    way.packetBytesMax = 1400;
    one.network.send(2, encodeFrame("raft", [Buffer.alloc(6000)]));
    await until("it is replaced", () =>
      one.disconnections.includes("2: the peer received nothing of what was sent for 1000 ms"),
    );
    await until("small packets are sent", () => one.network.isNarrow(2) && one.connected.has(2));
    one.network.send(2, encodeFrame("raft", [Buffer.alloc(6000)]));
    await until("a large frame arrives", () => two.frames.length === 2);
  },
);
