import net from "node:net";
import { at, RaftError } from "@quorate/core";
import { decodeHello, decodeWelcome, FrameReader, type Hello } from "@quorate/wire";
import { version } from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { readRefusal, refusalFrame, welcomeFrame } from "../src/network/handshake.ts";
import { withStoppedClock } from "./stopped-clock.ts";
import {
  connectStranger,
  helloBytes,
  introduce,
  listen,
  openNode,
  pointTo,
  type RawSocket,
  textFrame,
  texts,
} from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** The code of the refusal that `stranger` was sent, or the type of what it was sent instead. */
function refusalCode(stranger: RawSocket): string {
  const [frame] = new FrameReader({ frameBytesMax: 4096 }).push(stranger.received());
  if (frame === undefined) return "nothing";
  return frame.type === "refusal" ? readRefusal(frame.payload).code : frame.type;
}

const wrongHellos = [
  ["unsupported_version", helloBytes({ protocolVersion: 99 })],
  ["wrong_identity", helloBytes({ clusterId: "other" })],
  ["wrong_recipient", helloBytes({ to: 3 })],
  ["stranger", helloBytes({ from: 7 })],
  ["stranger", helloBytes({ from: 1 })],
  ["malformed", Buffer.concat([helloBytes(), ...textFrame("too early")])],
  ["malformed", Buffer.concat(textFrame("no hello"))],
  ["malformed", Buffer.from("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")],
  ["too_large", Buffer.concat(textFrame("x".repeat(10_000)))],
] as const;

test("what is no proper hello is refused with the reason, and hurts nobody", async () => {
  const [one, two] = await Promise.all([openNode(1, { guestCountMax: 0 }), openNode(2)]);
  introduce(one, two);
  await until("they are connected", () => one.connected.has(2) && two.connected.has(1));
  for (const [code, bytes] of wrongHellos) {
    const stranger = connectStranger(one.address, bytes);
    await until(`it is refused as ${code}`, () => stranger.closed());
    expect(refusalCode(stranger)).toBe(code);
  }
  // Those who name themselves are told apart.
  expect(one.refusals.map(({ peer, error }) => `${peer} ${error.code}`)).toEqual([
    "2 unsupported_version",
    "2 wrong_identity",
    "2 wrong_recipient",
    "7 stranger",
    "1 stranger",
    "0 malformed",
    "0 too_large",
  ]);
  two.network.send(1, textFrame("undisturbed"));
  await until("a frame arrives", () => texts(one).includes("undisturbed"));
  expect([...one.disconnections, ...two.disconnections]).toEqual([]);
});

test("a hello may come byte by byte", async () => {
  const one = await openNode(1);
  const stranger = connectStranger(one.address);
  stranger.socket.setNoDelay(true);
  for (const byte of helloBytes()) stranger.socket.write(Uint8Array.of(byte));
  await until("it is welcomed", () => stranger.received().length > 0);
  expect(refusalCode(stranger)).toBe("welcome");
});

test("a node of another cluster is told so, reported once on both sides, and let in later", async () => {
  const one = await openNode(1);
  const wrong = await openNode(2, { clusterId: "other" });
  introduce(one, wrong);
  await until("both report it", () => one.refusals.length === 2 && wrong.refusals.length === 2);
  const outgoing = one.refusals.find((refusal) => refusal.direction === "outgoing");
  expect(outgoing).toMatchObject({ peer: 2, address: wrong.address });
  expect(outgoing?.error.message).toBe(
    'wrong_identity: node 2 belongs to cluster "other", not to "test"',
  );
  const incoming = one.refusals.find((refusal) => refusal.direction === "incoming");
  expect(incoming?.error.message).toBe(
    'wrong_identity: node 1 belongs to cluster "test", not to "other"',
  );
  expect(one.connected.size + wrong.connected.size).toBe(0);

  await wrong.network.close();
  const right = await openNode(2, { listen: wrong.address });
  introduce(one, right);
  await until("they are connected", () => one.connected.has(2) && right.connected.has(1));
});

test("a refusal is reported once, however often it is met", async () => {
  const one = await openNode(1);
  let attempts = 0;
  const address = await listen((socket) => {
    attempts++;
    socket.end(refusalFrame(new RaftError("stranger", `attempt ${attempts}`)));
  });
  pointTo(one, new Map([[2, address]]));
  await until("several attempts were made", () => attempts >= 5);
  expect(one.refusals.map((refusal) => refusal.error.message)).toEqual(["stranger: attempt 1"]);
});

test("an address that leads to another node is reported", async () => {
  const [one, three] = await Promise.all([openNode(1), openNode(3)]);
  pointTo(one, new Map([[2, three.address]]));
  await until("it is reported", () => one.refusals.length === 1);
  expect(one.refusals[0]?.error.message).toBe("wrong_recipient: this is node 3, not node 2");
  expect(one.connected.size).toBe(0);
});

test("a handshake that dawdles is ended, and too many end the oldest", async () => {
  const one = await openNode(1, { handshakeTimeoutMs: 1500, handshakeCountMax: 3 });
  const two = await openNode(2);
  await withStoppedClock(async (advance) => {
    const dawdlers: RawSocket[] = [];
    for (let i = 0; i < 5; i++) {
      const dawdler = connectStranger(one.address, helloBytes().subarray(0, 10));
      await new Promise((done) => dawdler.socket.once("connect", done));
      dawdlers.push(dawdler);
    }
    await until("the two oldest are ended", () => dawdlers.slice(0, 2).every((it) => it.closed()));
    expect(dawdlers.slice(2).map((it) => it.closed())).toEqual([false, false, false]);
    introduce(one, two);
    await until("a peer gets in", () => two.connected.has(1));
    advance(1500);
    await until("all are ended", () => dawdlers.every((it) => it.closed()));
  });
  expect(one.refusals).toEqual([]);
});

test("who floods a node with handshakes is in its own way, not in that of others", async () => {
  needs("more loopback addresses");
  const one = await openNode(1, { handshakeCountMax: 4 });
  const early = connectStranger(one.address, helloBytes().subarray(0, 10));
  await new Promise((done) => early.socket.once("connect", done));
  const port = Number(one.address.slice(one.address.lastIndexOf(":") + 1));
  let endedCount = 0;
  for (let count = 0; count < 20; count++) {
    const socket = net.connect({ host: "127.0.0.1", localAddress: "127.0.0.2", port });
    onTestFinished(() => {
      socket.destroy();
    });
    socket.on("error", () => {});
    socket.on("close", () => endedCount++);
    await new Promise((done) => socket.once("connect", done));
  }
  await until("all but three are ended", () => endedCount === 17);
  expect(early.closed()).toBe(false);
  early.socket.write(helloBytes().subarray(10));
  await until("it is welcomed", () => early.received().length > 0);
});

test("a newer connection of a peer replaces the older", async () => {
  const one = await openNode(1);
  const older = connectStranger(one.address, helloBytes());
  await until("it is welcomed", () => older.received().length > 0);
  older.socket.write(Buffer.concat(textFrame("older")));
  await until("its frame arrives", () => one.frames.length === 1);
  const newer = connectStranger(one.address, helloBytes());
  await until("the older is ended", () => older.closed());
  newer.socket.write(Buffer.concat(textFrame("newer")));
  await until("a frame arrives by the newer", () => one.frames.length === 2);
  expect(texts(one)).toEqual(["older", "newer"]);
  expect(newer.closed()).toBe(false);
});

test("a node with the id of another is refused as long as that one is connected", async () => {
  const one = await openNode(1);
  const hello = (byte: number): Uint8Array =>
    helloBytes({ incarnation: new Uint8Array(16).fill(byte) });
  const first = connectStranger(one.address, hello(1));
  await until("the first is let in", () => first.received().length > 0);
  const second = connectStranger(one.address, hello(2));
  await until("the second is answered", () => second.received().length > 0);
  expect([refusalCode(first), refusalCode(second)]).toEqual(["welcome", "wrong_identity"]);
  expect(one.refusals.map((refusal) => refusal.error.message)).toEqual([
    expect.stringContaining("two nodes with different logs claim the id 2"),
  ]);
  first.socket.destroy();
  let again = connectStranger(one.address, hello(2));
  await until("the mistake is corrected", () => {
    if (refusalCode(again) === "wrong_identity") again = connectStranger(one.address, hello(2));
    return refusalCode(again) === "welcome";
  });
});

test("bad bytes and oversized frames end a connection, and only that", async () => {
  const one = await openNode(1, { frameBytesMax: 2048 });
  const two = await openNode(2);
  introduce(one, two);
  await until("they are connected", () => one.connected.has(2) && two.connected.has(1));
  const altered = Buffer.concat(textFrame("altered"));
  altered[altered.length - 1] = 0;
  const faults: [string, Uint8Array][] = [
    ["malformed", altered],
    ["malformed", helloBytes({ from: 3 })],
    ["too_large", Buffer.concat(textFrame("x".repeat(3000)))],
  ];
  for (const [code, bytes] of faults) {
    const peer = connectStranger(one.address, helloBytes({ from: 3 }));
    await until("it is welcomed", () => peer.received().length > 0);
    peer.socket.write(bytes);
    await until("it is ended", () => peer.closed());
    expect(one.refusals.at(-1)).toMatchObject({ direction: "incoming", peer: 3, error: { code } });
  }
  two.network.send(1, textFrame("undisturbed"));
  await until("a frame arrives", () => texts(one).includes("undisturbed"));
  expect(one.frames.length).toBe(1);
});

test("hosts connect with each other, and with no plain replica of the same name", async () => {
  const [one, two] = [await openNode(1, { isHost: true }), await openNode(2, { isHost: true })];
  const plain = await openNode(3);
  introduce(one, two, plain);
  const reasonAt = (node: typeof one, peer: number): string | undefined =>
    node.refusals.find((refusal) => refusal.peer === peer && refusal.direction === "outgoing")
      ?.error.message;
  await until(
    "all have been heard",
    () => one.connected.has(2) && Boolean(reasonAt(one, 3) && reasonAt(plain, 1)),
  );
  const reason = /^wrong_identity: .*node 1 is a host of many groups, and node 3 the replica of a/;
  expect(reasonAt(one, 3)).toMatch(reason);
  expect(reasonAt(plain, 1)).toMatch(reason);
  expect([one.connected.has(3), plain.connected.size]).toEqual([false, 0]);
});

test("both sides of a handshake name their release, and a peer that names none is accepted", async () => {
  const one = await openNode(1);
  const caller = connectStranger(one.address, helloBytes());
  await until("it is welcomed", () => caller.received().length > 0);
  expect(decodeWelcome(payloadOf(caller.received())).release).toBe(version);

  let hello: Hello | undefined;
  const called = await listen((socket) => {
    socket.once("data", (bytes: Buffer) => {
      hello = decodeHello(payloadOf(bytes));
      socket.write(welcomeFrame());
    });
  });
  pointTo(one, new Map([[3, called]]));
  await until("it is connected", () => one.connected.has(3));
  expect(hello?.release).toBe(version);
});

function payloadOf(bytes: Uint8Array): Uint8Array {
  return at(new FrameReader({ frameBytesMax: 4096 }).push(bytes), 0).payload;
}
