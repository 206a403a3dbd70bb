import type { IncomingMessage } from "node:http";
import { brotliDecompressSync, gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Authority } from "../../node/test/certificates.ts";
import { loadPageFiles } from "../src/page/files.ts";
import { bytesOf } from "../src/http/answer.ts";
import { HttpPage } from "../src/http/page.ts";
import type { HttpServerOptions } from "../src/http/options.ts";
import { HttpFixture } from "./http-fixture.ts";
import { plainRequest } from "./plain-request.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import { until } from "../../node/test/until.ts";

/** Starts a server, and returns its origin. */
async function start(options: HttpServerOptions = {}): Promise<string> {
  const http = await HttpFixture.start(options);
  onTestFinished(() => http.close());
  return `http${options.tls === undefined ? "" : "s"}://127.0.0.1:${http.port}`;
}

const worker = "/assets/dashboard-worker.js";

test("a node serves the page, which says that a group is here, under a strict policy", async () => {
  const { status, headers, body } = await plainRequest(`${await start()}/?from=a-link`);
  const html = body.toString();
  expect([status, headers["content-type"]]).toEqual([200, "text/html; charset=utf-8"]);
  expect(html).toContain('<meta name="quorate-group" content="here"');
  const [, policy] = /"content-security-policy"\s+content="([^"]+)"/.exec(html) ?? [];
  expect(policy).toMatch(/^default-src 'none'(; [a-z-]+ '(self|none)')+$/);
  expect(headers["content-security-policy"]).toBe(`${policy}; frame-ancestors 'none'`);
  expect(html).not.toMatch(/<style|style=|<script(?![^>]* src=)|(src|href)="(?!\.\/assets\/)/);
});

test("every file of the page is served with its type, which browsers must not guess", async () => {
  const origin = await start();
  const types = new Set<string>();
  for (const [path, bytes] of await loadPageFiles("here")) {
    const { headers, body } = await plainRequest(`${origin}/${path.replace("index.html", "")}`);
    expect(body.equals(bytes), path).toBe(true);
    expect(headers["x-content-type-options"]).toBe("nosniff");
    // A worker obeys the policy of its own script.
    expect(headers["content-security-policy"]).toContain("default-src 'none'");
    types.add(`${path.split(".").at(-1)} ${headers["content-type"]}`);
  }
  expect([...types].toSorted()).toEqual([
    "css text/css; charset=utf-8",
    "html text/html; charset=utf-8",
    "js text/javascript; charset=utf-8",
    "svg image/svg+xml",
  ]);
});

longTest.for([
  ["br", brotliDecompressSync],
  ["gzip", gunzipSync],
] as const)("a file is sent as %s on request, and not again if unchanged", async ([name, undo]) => {
  const url = (await start()) + worker;
  const plain = await plainRequest(url);
  const headers = { "accept-encoding": name };
  const packed = await plainRequest(url, { headers });
  expect(plain.headers["content-encoding"]).toBeUndefined();
  expect(packed.headers).toMatchObject({
    "content-encoding": name,
    vary: "accept-encoding",
    "cache-control": "no-cache",
  });
  expect(undo(packed.body).equals(plain.body)).toBe(true);

  const head = await plainRequest(url, { headers, method: "HEAD" });
  expect([head.headers["content-length"], head.body.length]).toEqual([`${packed.body.length}`, 0]);
  const ifNot = async (tags = ""): Promise<unknown> => {
    const answer = await plainRequest(url, { headers: { ...headers, "if-none-match": tags } });
    return [answer.status, answer.body.length];
  };
  expect(await ifNot(`"other", W/${packed.headers.etag}`)).toEqual([304, 0]);
  expect(await ifNot(plain.headers.etag)).toEqual([200, packed.body.length]);
});

test("nothing but the page's own files is served, and only for reading", async () => {
  const origin = await start();
  for (const path of [
    "/assets/",
    "/assets/main.cjs",
    "/assets/packed-page.cjs",
    "/assets/../index.html",
    "/assets/../../package.json",
    "/assets/%2e%2e/package.json",
    "/assets/__proto__",
    "/file",
  ]) {
    const { status, body } = await plainRequest(origin, { path });
    expect([status, body.toString()], path).toEqual([404, expect.stringContaining("unknown_path")]);
  }
  const { status, headers } = await plainRequest(origin, { method: "DELETE" });
  expect([status, headers.allow]).toEqual([405, "GET, HEAD"]);
});

test("the page needs no token and no certificate, but the rate is limited", async () => {
  const authority = await Authority.create();
  const { ca } = authority;
  const origin = await start({
    tokenFile: await (await SecretFiles.create()).write("tokens", "a-token-for-everything\n"),
    tls: { ca, ...(await authority.issue("server")) },
    requestsPerSecondMax: 0.0001,
    requestBurstMax: 3,
  });
  const statuses = [];
  for (const path of ["/", worker, "/v1/status", "/"]) {
    statuses.push((await plainRequest(origin + path, { ca })).status);
  }
  expect(statuses).toEqual([200, 200, 403, 429]);
});

test("requests without a token that wait for their turn take no room from those with one", async () => {
  const token = "a-token-for-everything";
  const tokenFile = await (await SecretFiles.create()).write("tokens", `${token}\n`);
  const http = await HttpFixture.start({ tokenFile, requestCountMax: 2 });
  onTestFinished(() => http.close());
  http.replica.hold();
  const connection = http.connect();
  const get = (path: string, more = ""): string => `GET ${path} HTTP/1.1\r\nhost: a\r\n${more}\r\n`;
  // The first holds up the others, like a file that its client does not read.
  const first = get("/v1/kv/a", `authorization: Bearer ${token}\r\n`);
  connection.write(first + get("/").repeat(3) + get("/healthz") + get("/v1/status"));
  await until("the first is asked", () => http.replica.callCount === 1);
  const headers = { authorization: `Bearer ${token}` };
  expect((await http.send("GET", "/v1/status", { headers })).status).toBe(200);
  expect((await http.send("GET", "/")).status).toBe(429);
  http.replica.release();
  await connection.expectClosed();
  expect((await http.send("GET", "/")).status).toBe(200);
});

test("HttpPage loads and compresses once, when it is asked, and tries again after a failure", async () => {
  let loadCount = 0;
  const page = new HttpPage(async () => {
    loadCount += 1;
    if (loadCount === 1) throw new Error("too many open files");
    return new Map([["index.html", Buffer.from("text")]]);
  });
  const request = { headers: { "accept-encoding": "br" } } as IncomingMessage;
  const ask = async (): Promise<Uint8Array> => bytesOf(await page.answer(request, "index.html"));
  expect(loadCount).toBe(0);
  await expect(ask()).rejects.toThrow("too many open files");
  const bodies = [...(await Promise.all([ask(), ask()])), await ask()];
  expect([loadCount, new Set(bodies).size]).toEqual([2, 1]);
});
