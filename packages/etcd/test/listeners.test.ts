import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { connect as connectSecurely, type TLSSocket } from "node:tls";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { reloadFiles } from "../../node/src/system/watched-files.ts";
import { Authority } from "../../node/test/certificates.ts";
import { startProgram } from "../../node/test/processes.ts";
import { KV } from "../src/proto/rpc_pb.ts";
import { bytes, text } from "./client.ts";
import { openStage, type Stage } from "./stub-server.ts";

/** All that comes back for `sent`, until the server hangs up. */
async function talk(socket: ReturnType<typeof connect>, sent: string): Promise<string> {
  let heard = "";
  socket.on("error", () => {}).on("data", (chunk: Buffer) => (heard += chunk.toString("latin1")));
  socket.write(sent, "latin1");
  await new Promise((resolve) => socket.on("close", resolve));
  return heard;
}

const getVersion = "GET /version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
const whoAmI: Stage["range"] = async (_, { commonName = "nobody" }) => ({
  kvs: [{ key: bytes(commonName) }],
});

longTest(
  "a server listens at several places, and replaces the socket of a killed process",
  async () => {
    const path = join(testProcesses().directory(), "s");
    const listening = `net.createServer().listen(process.argv[1], () => console.log("listens"))`;
    const killed = startProgram(listening, [path], ["-e"]);
    expect(await killed.firstLine()).toBe("listens");
    await killed.kill();
    const stage = await openStage({
      listen: ["http://localhost:0/", `unix://${path}`],
      listenMetrics: ["127.0.0.1:0"],
    });
    expect(stage.listeners.urls).toEqual([`http://localhost:${stage.port}`, `unix://${path}`]);
    await stage
      .connect("http://x", { createConnection: () => connect(path) })
      .client(KV)
      .put();
    expect(await talk(connect(path), getVersion)).toContain("etcdserver");
    await expect(openStage({ listen: `unix://${path}` })).rejects.toThrow("EADDRINUSE");

    const [metrics = ""] = stage.listeners.metricsUrls;
    expect(await (await fetch(`${metrics}/metrics`)).text()).toBe("up 1\n");
    expect((await fetch(`${metrics}/v3/kv/put`, { method: "POST" })).status).toBe(404);
    await expect(stage.connect(metrics).client(KV).put()).rejects.toThrow();
  },
);

test.for<[Stage, string]>([
  [{ listen: "ftp://127.0.0.1:0" }, "cannot listen at"],
  [{ listen: "http://127.0.0.1" }, "is not an address"],
  [{ listen: "https://127.0.0.1:0" }, "needs tls"],
  [{ tls: { cert: "", key: "", commonNameIsUser: true } }, "needs tls.ca"],
  [{ limits: { idleMs: 0 } }, "limits.idleMs must be"],
])("%j is refused", async ([stage, words]) => {
  await expect(openStage(stage)).rejects.toThrow(new RegExp(`^invalid_options.*${words}`));
});

test("connections beyond the limit are closed", async () => {
  const stage = await openStage({ limits: { connectionCountMax: 1 } });
  await stage.connect().client(KV).put();
  expect(await talk(connect(stage.port, "127.0.0.1"), getVersion)).toBe("");
});

test("a client that falls silent is closed, at any stage", async () => {
  const { port } = await openStage({ limits: { handshakeMs: 20, idleMs: 20 } });
  const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  const endless = "POST /version HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\n";
  const starts = [
    "",
    "PR",
    preface,
    `${preface}\0\0\0\x04\0\0\0\0\0`,
    "GET / HTTP/1.1\r\n",
    endless,
  ];
  const heard = await Promise.all(starts.map((sent) => talk(connect(port, "127.0.0.1"), sent)));
  expect(heard.slice(0, 2)).toEqual(["", ""]);
});

test("with TLS, clients need a certificate, which names their user; new files are used", async () => {
  const [ours, theirs] = await Promise.all([Authority.create("ours"), Authority.create("theirs")]);
  const file = join(testProcesses().directory(), "server.pem");
  const renew = async (name: string): Promise<void> => {
    const { cert, key } = await ours.issue(name);
    await writeFile(file, `${cert}\n${key}`);
  };
  await renew("first");
  const reloaded = Promise.withResolvers<void>();
  const tls = { ca: ours.ca, cert: { file }, key: { file }, commonNameIsUser: true };
  const stage = await openStage({
    range: whoAmI,
    listen: "https://127.0.0.1:0",
    tls: { ...tls, onChange: ({ kind }) => kind === "reloaded" && reloaded.resolve() },
  });
  const trust = { ca: ours.ca, servername: "localhost" };
  const alice = { ...trust, ...(await ours.issue("alice")) };
  const first = stage.connect(stage.url, { ...alice, maxVersion: "TLSv1.2" });
  expect(text((await first.client(KV).range()).kvs[0]?.key)).toBe("alice");
  expect(first.session.alpnProtocol).toBe("h2");
  for (const other of [{}, await theirs.issue("alice")]) {
    await expect(
      stage
        .connect(stage.url, { ...trust, ...other })
        .client(KV)
        .range(),
    ).rejects.toThrow();
  }
  expect(await talk(connect(stage.port, "127.0.0.1"), getVersion)).not.toContain("etcdserver");

  await renew("second");
  await Promise.all([reloadFiles(), reloaded.promise]);
  const socket: TLSSocket = connectSecurely({ ...alice, host: "127.0.0.1", port: stage.port });
  await once(socket, "secureConnect");
  expect(socket.getPeerCertificate().subject.CN).toBe("second");
  expect(await talk(socket, getVersion)).toContain("etcdserver");
  await first.client(KV).put();

  const plain = await openStage({
    range: whoAmI,
    listen: "https://127.0.0.1:0",
    tls: { ...tls, commonNameIsUser: false },
  });
  expect(text((await plain.connect(plain.url, alice).client(KV).range()).kvs[0]?.key)).toBe(
    "nobody",
  );
});

test("a client that has agreed on HTTP/2 in TLS, and says something else, is told so in HTTP/2", async () => {
  const authority = await Authority.create();
  const { port } = await openStage({
    listen: "https://127.0.0.1:0",
    tls: await authority.issue("node"),
  });
  const trust = { ca: authority.ca, servername: "localhost", ALPNProtocols: ["h2"] };
  const socket = connectSecurely({ ...trust, host: "127.0.0.1", port });
  expect(await talk(socket, getVersion)).toMatch(/this is not HTTP\/2$/);
});

test("of several common names, the last one is the user, as in etcd", async () => {
  const authority = await Authority.create();
  const { ca } = authority;
  const tls = { ca, ...(await authority.issue("node")), commonNameIsUser: true };
  const stage = await openStage({ range: whoAmI, listen: "https://127.0.0.1:0", tls });
  const shown = { ca, servername: "localhost", ...(await authority.issue(["root", "bob", "ann"])) };
  const { kvs } = await stage.connect(stage.url, shown).client(KV).range();
  expect(text(kvs[0]?.key)).toBe("ann");
});
