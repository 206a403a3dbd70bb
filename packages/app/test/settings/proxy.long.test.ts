import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, request as send } from "node:http";
import { type AddressInfo, connect, type Server } from "node:net";
import { join } from "node:path";
import { type Duplex, pipeline } from "node:stream";
import { createServer as createTlsServer } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { installedClient, startMinio } from "../../../../scripts/processes/minio.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { Authority } from "../../../node/test/certificates.ts";

const host = "127.0.0.1";
const child = fileURLToPath(new URL("./proxy-child.mjs", import.meta.url));
const waitMs = 60_000;

async function listen(server: Server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, host), "listening");
  return (server.address() as AddressInfo).port;
}

function relay(socket: Duplex, port: number): void {
  pipeline(socket, connect(port, host), socket, () => {});
}

/** Starts a bucket, and a proxy that leads to that bucket whatever it is asked for. */
async function setUp() {
  const processes = testProcesses();
  const [{ bucket, variables }, cwd, authority] = await Promise.all([
    startMinio(processes),
    installedClient(),
    Authority.create(),
  ]);
  const port = Number(new URL(variables["AWS_ENDPOINT_URL_S3"] ?? "").port);
  const tlsPort = await listen(
    createTlsServer(await authority.issue("bucket"), (socket) => relay(socket, port)),
  );
  const asked = new Set<string | undefined>();
  const server = createServer((request, response) => {
    const { method, headers, url = "" } = request;
    asked.add(URL.parse(url)?.host);
    const path = url.replace(/^http:\/\/[^/]+/, "");
    const onward = send({ host, port, method, headers, path, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    );
    request.pipe(onward.on("error", () => response.destroy()));
  }).on("connect", ({ url }, socket) => {
    asked.add(url);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    relay(socket, tlsPort);
  });
  const proxy = `http://${host}:${await listen(server)}`;
  // As behind a firewall, no direct connection to this address gets anywhere.
  const blocked = `${host}:${await listen(createServer().on("connection", (socket) => socket.destroy()))}`;
  const NODE_EXTRA_CA_CERTS = join(processes.directory(), "ca.pem");
  writeFileSync(NODE_EXTRA_CA_CERTS, authority.ca);
  const start = (env: Record<string, string>, options: object = {}, flags: string[] = []) => {
    const all = { backup: `s3://${bucket}`, dataDir: processes.directory(), ...options };
    return processes.start(process.execPath, [...flags, child, JSON.stringify(all)], {
      cwd,
      inherits: (name) => name === "PATH",
      env: { NODE_EXTRA_CA_CERTS, ...variables, ...env },
    });
  };
  return { proxy, blocked, asked, start };
}

test.each([
  ["https", true],
  ["https", false],
  ["http", true],
  ["http", false],
])("backups over %s use the proxy of Node.js, with thread: %s", async (scheme, thread) => {
  const { proxy, blocked, asked, start } = await setUp();
  const env = { AWS_ENDPOINT_URL_S3: `${scheme}://${blocked}` };
  const proxyEnv = { [`${scheme.toUpperCase()}_PROXY`]: proxy };
  const ways = [
    () => start({ NODE_USE_ENV_PROXY: "1", ...env, ...proxyEnv }, { thread }),
    () => start({ [`${scheme}_proxy`]: proxy, ...env }, { thread }, ["--use-env-proxy"]),
    () => start(env, { thread, proxyEnv }),
  ];
  for (const [at, way] of ways.entries()) {
    const app = way();
    expect(await app.printed(/restored (\d+)\./, waitMs)).toBe(at === 0 ? "0" : "800000");
    await app.printed(/^(closed)$/m, waitMs);
  }
  expect([...asked]).toEqual([blocked]);
});

test("backups use no proxy where Node.js would use none", async () => {
  const { proxy, asked, start } = await setUp();
  for (const env of [
    { HTTP_PROXY: proxy },
    { NODE_USE_ENV_PROXY: "1", HTTP_PROXY: proxy, NO_PROXY: host },
    { NODE_USE_ENV_PROXY: "1", HTTPS_PROXY: proxy },
  ]) {
    await start(env).printed(/^(closed)$/m, waitMs);
  }
  expect([...asked]).toEqual([]);
});

test("the warning of a failing proxy names a remedy, and no password", async () => {
  const { blocked, start } = await setUp();
  const app = start({ NODE_USE_ENV_PROXY: "1", HTTP_PROXY: `http://user:hidden@${blocked}` });
  expect(await app.printed(/^(.*NO_PROXY.*)\n/m, waitMs)).not.toContain("hidden");
});
