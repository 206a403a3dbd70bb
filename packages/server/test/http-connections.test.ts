import { once } from "node:events";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import type { RefusedClient } from "../src/http/admission/connections.ts";
import type { HttpServerOptions } from "../src/http/options.ts";
import { createHttpServer } from "../src/http/server.ts";
import { HttpFixture } from "./http-fixture.ts";
import { MemoryReplica } from "./memory-replica.ts";
import { until } from "../../node/test/until.ts";

const ask = "GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n";

async function start(options: HttpServerOptions): Promise<HttpFixture> {
  const http = await HttpFixture.start(options);
  onTestFinished(() => http.close());
  return http;
}

test.each([
  [{ connectionsPerClientMax: 1 }, "client"],
  [{ connectionCountMax: 1 }, "total"],
])("a connection beyond %j is closed, and the operator hears of it", async (limits, limit) => {
  const refused: RefusedClient[] = [];
  const http = await start({ ...limits, onRefusedClient: (each) => refused.push(each) });
  const first = http.connect();
  first.write(ask);
  await first.expect("200 OK");
  await http.connect().expectClosed();
  expect(refused).toEqual([{ client: "127.0.0.1", limit }]);
});

test.for([
  [{}, 16 * 1024],
  [{ headBytesMax: 1024 }, 1024],
  [{ headBytesMax: 32 * 1024 }, 32 * 1024],
] as const)("with %j, the head of a request may have %i bytes", async ([options, bytesMax]) => {
  const http = await start(options);
  const padded = (bytes: number): string => ask.replace("\r\n", `\r\nx: ${"x".repeat(bytes)}\r\n`);
  const connection = http.connect();
  connection.write(padded(bytesMax - 100));
  await connection.expect("200 OK");
  connection.write(padded(bytesMax));
  await connection.expect("HTTP/1.1 431");
});

const put = "PUT /v1/kv/late HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1\r\n\r\n1";

test.concurrent.for([
  ["a request", 0],
  ["the end of a body", put.length - 1],
] as const)("%s that follows a 408 has no effect", async ([, cut], { onTestFinished: atEnd }) => {
  const http = await HttpFixture.start({ headTimeoutMs: 50, requestTimeoutMs: 50 });
  atEnd(() => http.close());
  const socket = connect({ port: http.port, host: "127.0.0.1", allowHalfOpen: true });
  socket.write(put.slice(0, cut));
  expect(String(await once(socket, "data"))).toMatch(/^HTTP\/1.1 408 .*"not-applied"/s);
  await once(socket.end(put.slice(cut)), "close");
  expect((await http.send("GET", "/v1/kv/late")).status).toBe(404);
});

test("a write that does not wait for its malformed body is not said to have had no effect", async () => {
  const connection = (await start({})).connect();
  connection.write(
    "DELETE /v1/kv/a HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n\r\nx\r\n",
  );
  await connection.expectClosed();
  expect(connection.received).not.toContain("not-applied");
});

test("an idle connection outlives those of a load balancer, and the time that was announced", async () => {
  const usual = await start({});
  expect((await usual.send("GET", "/healthz")).headers.get("keep-alive")).toBe("timeout=75");

  const http = await start({ idleTimeoutMs: 1 });
  const connection = http.connect();
  const since = performance.now();
  connection.write(ask);
  await connection.expect("200 OK");
  await connection.expectClosed();
  expect(performance.now() - since).toBeGreaterThan(1_000);
});

test("localhost stands for all of its addresses that this machine has", async () => {
  const server = createHttpServer(new MemoryReplica());
  onTestFinished(() => server.close());
  const port = await server.listen("localhost", 0);
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const hosts = own
    .map(({ address }) => address)
    .filter((each) => /^(127\.0\.0\.1|::1)$/.test(each));
  expect(hosts).toContain("127.0.0.1");
  const answers = new Map<string, string>();
  for (const host of hosts) {
    const socket = connect(port, host, () => socket.write(ask));
    onTestFinished(() => void socket.destroy());
    socket.on("data", (data: Buffer) => answers.set(host, data.toString().slice(0, 15)));
  }
  await until("all answer", () => answers.size === hosts.length);
  expect([...answers.values()]).toEqual(hosts.map(() => "HTTP/1.1 200 OK"));

  await server.close();
  for (const host of hosts) {
    const error = await new Promise((resolve) => connect(port, host).once("error", resolve));
    expect(error).toMatchObject({ code: "ECONNREFUSED" });
  }
});
