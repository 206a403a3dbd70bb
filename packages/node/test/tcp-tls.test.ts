import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import tls from "node:tls";
import type { NodeId } from "@quorate/core";
import { FrameReader } from "@quorate/wire";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { readRefusal } from "../src/network/handshake.ts";
import { peerName, urisOf } from "../src/tls/peer-certificate.ts";
import type { PeerTlsOptions } from "../src/tls/peers.ts";
import { startMember } from "../src/replica/start.ts";
import type { TlsChange } from "../src/tls/credentials.ts";
import { Authority, type Certified } from "./certificates.ts";
import { elect, steady } from "./elections.ts";
import { SecretFiles } from "./secret-files.ts";
import { withStoppedClock } from "./stopped-clock.ts";
import {
  connectStranger,
  freeAddresses,
  helloBytes,
  introduce,
  openNode,
  type TcpNode,
  textFrame,
  texts,
} from "./tcp-nodes.ts";
import { until } from "./until.ts";

const authority = await Authority.create();
const stranger = await Authority.create("stranger");

async function tlsOf(id: NodeId, own: Authority = authority): Promise<PeerTlsOptions> {
  return { ca: own.ca, ...(await own.node(id)) };
}

function reasons(node: TcpNode): string[] {
  return node.refusals.map(({ direction, error }) => `${direction} ${error.message}`);
}

/** Connects by TLS, trusting anybody, and sends `bytes`; resolves with what comes back until the end. */
async function greet(
  address: string,
  options: tls.ConnectionOptions,
  bytes: Uint8Array = helloBytes(),
): Promise<{ readonly certificate: string; readonly answer: string }> {
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  const socket = tls.connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ...options });
  onTestFinished(() => {
    socket.destroy();
  });
  let certificate = "";
  const reader = new FrameReader({ frameBytesMax: 4096 });
  const answer = await new Promise<string>((done) => {
    socket.on("secureConnect", () => {
      certificate = socket.getPeerX509Certificate()?.serialNumber ?? "";
      socket.write(bytes);
    });
    socket.on("data", (chunk: Buffer) => {
      const [frame] = reader.push(new Uint8Array(chunk));
      if (frame === undefined) return;
      done(frame.type === "refusal" ? readRefusal(frame.payload).message : frame.type);
    });
    socket.on("error", (error: Error) => done(error.message));
    socket.on("close", () => done("closed"));
  });
  return { certificate, answer };
}

test("nodes with certificates of one authority talk, and see who is there", async () => {
  const one = await openNode(1, { tls: await tlsOf(1) });
  const two = await openNode(2, { tls: await tlsOf(2) });
  introduce(one, two);
  await until("they are connected", () => one.connected.has(2) && two.connected.has(1));
  one.network.send(2, textFrame("secret"));
  await until("it arrives", () => texts(two).includes("secret"));
  expect([...one.refusals, ...two.refusals]).toEqual([]);
});

test("a node without TLS and one with it refuse each other, and both are told why", async () => {
  const plain = await openNode(1);
  const secure = await openNode(2, { tls: await tlsOf(2) });
  introduce(plain, secure);
  await until("both know", () => plain.refusals.length >= 2 && secure.refusals.length >= 2);
  const remedy = "give certificates or a secret to all nodes, or to none";
  const onlyTls = `the caller does not use TLS, but the called node accepts only TLS: ${remedy}`;
  expect(reasons(plain).sort()).toEqual([
    `incoming unauthenticated: the caller uses TLS, but the called node does not accept TLS: ${remedy}`,
    `outgoing unauthenticated: ${onlyTls}`,
  ]);
  expect(reasons(secure).sort()).toEqual([
    `incoming unauthenticated: ${onlyTls}`,
    `outgoing unauthenticated: this node uses TLS, but the other side does not seem to: ${remedy}`,
  ]);
  expect(plain.connected.size + secure.connected.size).toBe(0);
});

test("a node whose certificate is of another authority is refused, and both are told why", async () => {
  const one = await openNode(1, { tls: await tlsOf(1) });
  const two = await openNode(2, { tls: await tlsOf(2, stranger) });
  introduce(one, two);
  await until("both know", () => one.refusals.length >= 1 && two.refusals.length >= 1);
  for (const node of [one, two]) {
    expect(reasons(node).join()).toContain("unauthenticated: the certificate is not trusted");
    expect(reasons(node).join()).toMatch(/is from an authority that the call.* does not trust/);
    expect(node.connected.size).toBe(0);
  }
});

test("who shows no certificate, an expired one, or one of a stranger is told so", async () => {
  const one = await openNode(1, { tls: await tlsOf(1) });
  const expired = await authority.node(2, { notAfter: new Date(Date.now() - 86_400_000) });
  const cases: [Partial<Certified>, string][] = [
    [{}, "unauthenticated: the other side presented no certificate"],
    [expired, "unauthenticated: the certificate is not trusted: CERT_HAS_EXPIRED"],
    [await stranger.node(2), "unauthenticated: the certificate is not trusted: "],
  ];
  for (const [certified, message] of cases) {
    const { answer } = await greet(one.address, certified);
    expect(answer).toContain(message);
  }
  expect((await greet(one.address, await authority.node(2))).answer).toBe("welcome");
  expect(one.connected.size).toBe(0);
});

test("the certificate of one node does not speak for another, unless it is said to", async () => {
  const one = await openNode(1, { tls: await tlsOf(1) });
  const cases: [Certified, string][] = [
    [await authority.node(3), "to speak for node 2, but names quorate://test/3"],
    [await authority.node(2, { clusterId: "other" }), "but names quorate://other/2"],
    [await authority.node(2, { uris: [] }), "but names no node"],
    [await authority.node(2, { uris: ["http://a/,quorate://test/2"] }), "but names no node"],
    [await authority.node(2, { uris: ["http://a/, URI:quorate://test/2, b"] }), "no node"],
  ];
  for (const [certified, message] of cases) {
    const { answer } = await greet(one.address, certified);
    expect(answer).toContain(message);
  }
  const lax = await openNode(1, { tls: { ...(await tlsOf(1)), verifyNode: false } });
  const { answer } = await greet(lax.address, await authority.node(3));
  expect(answer).toBe("welcome");
});

test("a certificate names a node whatever its cluster is called", async () => {
  const clusterId = String.fromCharCode(...Array.from({ length: 95 }, (_, place) => 32 + place));
  const { cert } = await authority.node(1, { clusterId });
  expect(urisOf(new X509Certificate(cert))).toEqual([peerName(clusterId, 1)]);
});

test("a node that finds another than it looks for says nothing to it", async () => {
  const one = await openNode(1, { tls: await tlsOf(1) });
  const impostor = await openNode(2, {
    tls: { ...(await tlsOf(3)), verifyNode: false },
    peers: new Map(),
  });
  one.network.setPeers([{ id: 2, address: impostor.address, incarnation: undefined }]);
  await until("it is reported", () => one.refusals.length > 0);
  expect(reasons(one)[0]).toContain("outgoing unauthenticated: the certificate must name");
  expect(impostor.seen).toEqual([]);
  expect(one.connected.size).toBe(0);
});

test("TLS 1.2 is spoken only if that is allowed", async () => {
  const certified = await authority.node(2);
  const old = { ...certified, maxVersion: "TLSv1.2" as const };
  const one = await openNode(1, { tls: await tlsOf(1) });
  expect((await greet(one.address, old)).answer).toMatch(/protocol version/);
  const lax = await openNode(1, { tls: { ...(await tlsOf(1)), versionMin: "TLSv1.2" } });
  expect((await greet(lax.address, old)).answer).toBe("welcome");
});

test("nobody shows another certificate once the first one was looked at", async () => {
  const one = await openNode(1, { tls: { ...(await tlsOf(1)), versionMin: "TLSv1.2" } });
  const port = Number(one.address.slice(one.address.lastIndexOf(":") + 1));
  const shown = { ...(await authority.node(2)), maxVersion: "TLSv1.2" as const };
  const socket = tls.connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ...shown });
  onTestFinished(() => {
    socket.destroy();
  });
  const outcome = await new Promise<string>((done) => {
    socket.once("secureConnect", () => socket.renegotiate({}, () => done("negotiated anew")));
    socket.on("error", (error: Error) => done(error.message));
  });
  expect(outcome).toMatch(/no renegotiation/i);
});

test("credentials that cannot be used are refused at once", async () => {
  const good = await tlsOf(1);
  const expired = await authority.node(1, { notAfter: new Date(Date.now() - 86_400_000) });
  const { privateKey } = generateKeyPairSync("ed25519");
  const otherType = privateKey.export({ type: "pkcs8", format: "pem" });
  const cases: [PeerTlsOptions, RegExp][] = [
    [{ ...good, key: otherType }, /cannot be used with this key: key type mismatch/],
    [
      { ...good, key: (await authority.node(1)).key },
      /certificate of CN=.* cannot be used with this key: /,
    ],
    [{ ...good, key: "none" }, /key holds no private key/],
    [{ ...good, cert: "none" }, /cert holds no certificate/],
    [{ ...good, ca: "none" }, /ca holds no certificate/],
    [
      { ...good, ca: `${authority.ca}${stranger.ca.slice(0, 300)}` },
      /ca holds a certificate that cannot be read/,
    ],
    [{ ...good, ca: { file: "/nowhere/ca.pem" } }, /cannot read \/nowhere\/ca.pem/],
    [{ ...good, ...expired }, /expired on/],
    [await tlsOf(2), /must name quorate:\/\/test\/1 to speak for node 1/],
  ];
  for (const [options, message] of cases) {
    const refused = openNode(1, { tls: options });
    await expect(refused).rejects.toMatchObject({ code: "invalid_options" });
    await expect(refused).rejects.toThrow(message);
  }
});

test("authorities count although no line break separates them", async () => {
  const one = await openNode(1, {
    tls: { ...(await tlsOf(1)), ca: authority.ca.trim() + stranger.ca.trim() },
  });
  for (const { answer } of [
    await greet(one.address, await authority.node(2)),
    await greet(one.address, await stranger.node(2)),
  ]) {
    expect(answer).toBe("welcome");
  }
});

longTest(
  "files that change count for new connections, broken ones do not, and both are told",
  async () => {
    const files = await SecretFiles.create();
    const write = async ({ cert, key }: Certified): Promise<void> => {
      await files.write("key.pem", key);
      await files.write("cert.pem", cert);
    };
    await files.write("ca.pem", authority.ca);
    await write(await authority.node(1));
    const changes: TlsChange[] = [];
    const one = await openNode(1, {
      tls: {
        ca: { file: files.path("ca.pem") },
        cert: { file: files.path("cert.pem") },
        key: { file: files.path("key.pem") },
        checkMs: 20,
        onChange: (change) => changes.push(change),
      },
    });
    const two = await openNode(2, { tls: await tlsOf(2) });
    introduce(one, two);
    await until("they are connected", () => one.connected.has(2) && two.connected.has(1));
    const mine = await authority.node(3);
    const hello = helloBytes({ from: 3 });
    const before = await greet(one.address, mine, hello);
    expect(before.answer).toBe("welcome");

    await files.write("cert.pem", "no certificate");
    await until("it is told", () => changes.length > 0);
    expect(changes).toMatchObject([{ kind: "kept", error: { code: "invalid_options" } }]);
    expect(await greet(one.address, mine, hello)).toEqual(before);

    await write(await authority.node(2));
    // The new key may be found before its certificate, which is told as well.
    await until("it is told that the certificate is another node's", () => {
      const last = changes.at(-1);
      return last?.kind === "kept" && last.error.message.includes("must name quorate://test/1");
    });

    await write(await authority.node(1));
    await until("it is told", () => changes.at(-1)?.kind === "reloaded");
    const after = await greet(one.address, mine, hello);
    expect(after.certificate).not.toBe(before.certificate);

    // Another authority: the old certificates count no more, and connections that exist stay.
    await files.write("ca.pem", `${stranger.ca}\n${authority.ca}`);
    await until("both authorities count", async () => {
      return (await greet(one.address, await stranger.node(3), hello)).answer === "welcome";
    });
    await files.write("ca.pem", stranger.ca);
    await until("the old one does not", async () => {
      return (await greet(one.address, mine, hello)).answer.includes("not trusted");
    });
    two.network.send(1, textFrame("still here"));
    await until("it arrives", () => texts(one).includes("still here"));
    expect([...one.disconnections, ...two.disconnections]).toEqual([]);
  },
);

test("a network tells when the certificates expire on which it depends, each once", async () => {
  const soon = new Date(Math.ceil(Date.now() / 1000 + 86_400) * 1000);
  const [own, other] = await Promise.all([authority.node(1, { notAfter: soon }), stranger.node(1)]);
  const { network } = await openNode(1, {
    tls: {
      ca: authority.ca + stranger.ca + authority.ca,
      ...own,
      cert: `${own.cert}\n${other.cert}`,
    },
  });
  const told = network.certificates();
  expect(told.map(({ use, part, subject }) => `${use} ${part} ${subject}`)).toEqual([
    "peers own CN=node 1",
    "peers intermediate CN=node 1",
    "peers authority CN=authority",
    "peers authority CN=stranger",
  ]);
  expect(told[0]).toMatchObject({
    serial: new X509Certificate(own.cert).serialNumber,
    validTo: soon.toISOString(),
    lifeMs: soon.getTime() - Date.parse(new X509Certificate(own.cert).validFrom),
  });
  expect(told[0]?.leftMs).toBeGreaterThan(86_000_000);
  expect(told[0]?.leftMs).toBeLessThan(86_402_000);
});

test("a new certificate is used once it is valid", async () => {
  const files = await SecretFiles.create();
  const write = ({ cert, key }: Certified) => files.write("node.pem", `${cert}\n${key}`);
  const file = await write(await authority.node(1));
  const changes: TlsChange[] = [];
  const one = await openNode(1, {
    tls: {
      ca: authority.ca,
      cert: { file },
      key: { file },
      checkMs: 20,
      onChange: (change) => changes.push(change),
    },
  });
  const others = await authority.node(2);
  const before = await greet(one.address, others);
  const tomorrow = Date.now() + 86_400_000;
  await write(await authority.node(1, { notBefore: new Date(tomorrow) }));
  await until("it is told", () => changes.length > 0);
  expect(changes).toMatchObject([
    { kind: "kept", error: { reason: expect.stringContaining("valid only from") as string } },
  ]);
  expect(await greet(one.address, others)).toEqual(before);
  using _now = vi.spyOn(Date, "now").mockReturnValue(tomorrow);
  await until("it is used", () => changes.length > 1);
  expect(changes).toMatchObject([{ kind: "kept" }, { kind: "reloaded" }]);
  expect((await greet(one.address, others)).certificate).not.toBe(before.certificate);
});

test("a TLS handshake that dawdles is ended, and bytes that are none are refused", async () => {
  const one = await openNode(1, { tls: await tlsOf(1), handshakeTimeoutMs: 300 });
  await withStoppedClock(async (advance) => {
    const silent = connectStranger(one.address);
    const begun = connectStranger(one.address, Uint8Array.of(0x16, 3, 1, 2, 0));
    const noise = connectStranger(one.address, Buffer.alloc(600, 0x16));
    await until("the noise is reported", () => one.refusals.length > 0);
    const port = Number(one.address.split(":")[1]);
    const shown = { ca: authority.ca, ...(await authority.node(2)) };
    const secure = tls.connect({ host: "127.0.0.1", port, ...shown }).on("error", () => {});
    await once(secure.resume(), "secureConnect");
    secure.write(Uint8Array.of(0x51));
    advance(300);
    await until("all are ended", () => [silent, begun, noise].every((it) => it.closed()));
    await until("so is the one that was secured", () => secure.closed);
    expect(secure.bytesRead).toBe(0);
  });
  expect(reasons(one).join()).toContain("the other side does not seem to");
});

longTest("replicas commit over TLS", async () => {
  const addresses = await freeAddresses(3);
  const cluster = new Map(addresses.map((address, at) => [at + 1, address]));
  const replicas = await Promise.all(
    [1, 2, 3].map(async (id) => {
      const dataDir = await mkdtemp(join(tmpdir(), "quorate-tls-"));
      const replica = await startMember({
        id,
        cluster,
        dataDir,
        clusterId: "test",
        ...steady,
        tls: await tlsOf(id),
        stateMachine: { apply: (entries) => entries.map(() => Uint8Array.of(1)), query: () => 0 },
      });
      onTestFinished(async () => {
        await replica.close();
        await rm(dataDir, { recursive: true });
      });
      return replica;
    }),
  );
  await elect(replicas);
  const results = await Promise.all(replicas.map((it) => it.propose(Uint8Array.of(1))));
  expect(results.map(({ result }) => [...result])).toEqual([[1], [1], [1]]);
});
