import { connect as connectSecurely } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import type { HttpServerOptions } from "../src/http/options.ts";
import { Authority } from "../../node/test/certificates.ts";
import { errorOf, HttpFixture } from "./http-fixture.ts";
import { until } from "../../node/test/until.ts";

async function start(options: HttpServerOptions): Promise<HttpFixture> {
  const http = await HttpFixture.start(options);
  onTestFinished(() => http.close());
  return http;
}

test("an address that asks too often is refused until it has waited", async () => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  const http = await start({ requestsPerSecondMax: 1, requestBurstMax: 3 });
  // This runs before the server is closed, whose grace period would never end on a clock that stands still.
  onTestFinished(() => now.mockRestore());
  for (let count = 0; count < 3; count++) {
    expect((await http.send("GET", "/healthz")).status).toBe(200);
  }
  const refused = await http.send("PUT", "/v1/kv/a", { body: "x" });
  expect(refused.headers.get("retry-after")).toBe("1");
  expect(await errorOf(refused)).toMatchObject({
    status: 429,
    code: "rate_limited",
    outcome: "not-applied",
  });
  expect(http.replica.callCount).toBe(0);
  now.mockReturnValue(1000);
  expect((await http.send("GET", "/readyz")).status).toBe(200);
});

test("one address may have so many connections, and gets the place of one that ended", async () => {
  const http = await start({ connectionsPerClientMax: 2 });
  const ask = "GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n";
  const [first, second] = [http.connect(), http.connect()];
  for (const connection of [first, second]) {
    connection.write(ask);
    await connection.expect("200 OK");
  }
  await http.connect().expectClosed();
  first.destroy();
  await until("a new one is let in", async () => {
    const connection = http.connect();
    connection.write(ask);
    await until("it is decided", () => connection.closed || connection.received !== "");
    return !connection.closed;
  });
  second.write(ask);
  await until("the other is undisturbed", () => second.received.split("200 OK").length === 3);
});

test("requests beyond those that may be in progress are refused as busy, pipelined ones too", async () => {
  const http = await start({ requestCountMax: 3 });
  http.replica.hold();
  const connection = http.connect();
  connection.write("GET /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n\r\n".repeat(50));
  await until("the first is asked", () => http.replica.callCount === 1);
  const refused = await errorOf(await http.send("PUT", "/v1/kv/a", { body: "x" }));
  expect(refused).toMatchObject({ status: 429, code: "busy", outcome: "not-applied" });
  expect((await http.send("GET", "/healthz")).status).toBe(200);
  http.replica.release();
  await until("all are answered", () => connection.received.split("HTTP/1.1 ").length === 51);
  expect(http.replica.callCount).toBe(3);
});

test("requests of one connection take effect in the order in which they came", async () => {
  const http = await start({});
  http.replica.hold();
  const connection = http.connect();
  connection.write(
    "PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1\r\n\r\nx" +
      "DELETE /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n\r\n" +
      "GET /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n\r\n",
  );
  await until("the first is asked", () => http.replica.callCount === 1);
  http.replica.release();
  await until("all are answered", () => connection.received.split("HTTP/1.1 ").length === 4);
  const statuses = Array.from(
    connection.received.matchAll(/HTTP\/1\.1 (\d+)/g),
    ([, status]) => status,
  );
  expect(statuses).toEqual(["200", "200", "404"]);
});

test("without a token, nobody comes in by the name of another host", async () => {
  const http = await start({});
  const ask = async (host: string): Promise<string> => {
    const connection = http.connect();
    connection.write(`GET /v1/status HTTP/1.1\r\nhost: ${host}\r\n\r\n`);
    await connection.expect("\r\n\r\n");
    return connection.received.slice(9, 12);
  };
  for (const host of [
    "127.0.0.1:8001",
    "[::1]:8001",
    "localhost",
    "LOCALHOST:1",
    "a.localhost",
    "db1:8001",
    "",
  ]) {
    expect([host, await ask(host)]).toEqual([host, "200"]);
  }
  for (const host of [
    "example.org",
    "example.org:8001",
    "127.0.0.1.example.org",
    "localhost.org",
  ]) {
    expect([host, await ask(host)]).toEqual([host, "403"]);
  }
});

test("many requests in one connection pass for no leak, with TLS either", async () => {
  const warnings: string[] = [];
  const onWarning = ({ message }: Error): void => void warnings.push(message);
  process.on("warning", onWarning);
  onTestFinished(() => void process.off("warning", onWarning));
  const authority = await Authority.create();
  const http = await start({ tls: await authority.issue("server") });
  http.replica.hold();
  const socket = connectSecurely({ port: http.port, rejectUnauthorized: false });
  onTestFinished(() => void socket.destroy());
  socket.write("GET /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n\r\n".repeat(20));
  let received = "";
  socket.on("data", (bytes: Buffer) => (received += bytes.toString("latin1")));
  await until("the first is asked", () => http.replica.callCount === 1);
  http.replica.release();
  await until("all are answered", () => received.split("HTTP/1.1 ").length === 21);
  expect(warnings).toEqual([]);
});

test("a client that never asks is given up, with TLS and without", async () => {
  const plain = await start({ headTimeoutMs: 50, requestTimeoutMs: 100 });
  await plain.connect().expectClosed();
  const authority = await Authority.create();
  const tls = await authority.issue("server");
  const secure = await start({ headTimeoutMs: 50, requestTimeoutMs: 100, tls });
  // It never begins the handshake, or begins and never ends it.
  await secure.connect().expectClosed();
  const begun = secure.connect();
  begun.write(Uint8Array.of(0x16, 3, 1, 2, 0, 1));
  await begun.expectClosed();
  const noise = secure.connect();
  noise.write("GET /healthz HTTP/1.1\r\n\r\n");
  await noise.expectClosed();
});

test("a server closes although handshakes of TLS are not over", async () => {
  const authority = await Authority.create();
  const http = await start({ tls: await authority.issue("server") });
  const silent = http.connect();
  const socket = connectSecurely({ port: http.port, host: "127.0.0.1", ca: authority.ca });
  onTestFinished(() => {
    socket.destroy();
  });
  await new Promise((done) => socket.once("secureConnect", done));
  await http.server.close();
  await silent.expectClosed();
});

test.each([
  ["PUT /v1/kv/a", "rate_limited"],
  ["PUT /healthz", "method_not_allowed"],
  ["PUT /v1/kv/%", "invalid_argument"],
])("a refused request whose body goes on and on is cut off: %s, %s", async (line, code) => {
  const isLimited = code === "rate_limited";
  const http = await start(isLimited ? { requestsPerSecondMax: 0.0001, requestBurstMax: 1 } : {});
  await http.send("GET", "/healthz");
  const connection = http.connect();
  connection.write(`${line} HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1000000000\r\n\r\n`);
  await connection.expect(`"code":"${code}"`);
  await until("it is cut off", () => {
    if (!connection.closed) connection.write(Buffer.alloc(256 * 1024));
    return connection.closed;
  });
});
