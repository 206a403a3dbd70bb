import { afterEach, beforeEach, expect, test } from "vitest";
import { errorOf, HttpFixture } from "./http-fixture.ts";

let http: HttpFixture;

beforeEach(async () => {
  http = await HttpFixture.start();
  await http.send("PUT", "/v1/kv/a", { body: "hello" });
});

afterEach(() => http.close());

function value(): string {
  const found = http.replica.store.query({ key: Buffer.from("a") });
  return Buffer.from(found?.value ?? []).toString();
}

/** The headers of `answer`, but for those that differ from one answer to the next. */
function headersOf(answer: Response): Record<string, string> {
  const own = new Set(["date", "connection", "keep-alive"]);
  return Object.fromEntries([...answer.headers].filter(([name]) => !own.has(name)));
}

test("HEAD has the answer to GET, without the body", async () => {
  http.replica.flight = Buffer.from("a record");
  for (const path of [
    "/v1/kv/a",
    "/v1/kv/none",
    "/v1/members",
    "/v1/flight-record",
    "/healthz",
    "/readyz",
  ]) {
    const [get, head] = [await http.send("GET", path), await http.send("HEAD", path)];
    expect(head.status).toBe(get.status);
    expect(headersOf(head)).toEqual(headersOf(get));
    expect(head.headers.get("content-length")).toBe(String((await get.text()).length));
    expect(await head.text()).toBe("");
  }
});

test("a value has an entity tag, which spares a client the value that it has", async () => {
  const written = await http.send("PUT", "/v1/kv/a", { body: "again" });
  const etag = written.headers.get("etag") ?? "";
  expect((await http.send("GET", "/v1/kv/a")).headers.get("etag")).toBe(etag);
  const ask = async (headers: Record<string, string>): Promise<number> =>
    (await http.send("GET", "/v1/kv/a", { headers })).status;
  expect(await ask({ "if-none-match": etag })).toBe(304);
  expect(await ask({ "if-none-match": `"0", W/${etag}` })).toBe(304);
  expect(await ask({ "if-none-match": "*" })).toBe(304);
  expect(await ask({ "if-none-match": '"1"' })).toBe(200);
  expect(await ask({ "if-match": etag })).toBe(200);
  expect(await ask({ "if-match": `W/${etag}` })).toBe(412);
  expect(await ask({ "if-match": '"1"' })).toBe(412);
  expect(await ask({ "if-match": "2" })).toBe(400);
});

test.each([
  ["bytes=1-2", 206, "el", "bytes 1-2/5"],
  ["bytes=3-", 206, "lo", "bytes 3-4/5"],
  ["bytes=-2", 206, "lo", "bytes 3-4/5"],
  ["bytes=0-99", 206, "hello", "bytes 0-4/5"],
  ["bytes=5-", 416, undefined, "bytes */5"],
  ["bytes=-0", 416, undefined, "bytes */5"],
  ["bytes=0-1,3-4", 200, "hello", null],
  ["bytes=2-1", 200, "hello", null],
  ["lines=1-2", 200, "hello", null],
])("a GET with range %s is answered %i", async (range, status, text, part) => {
  const answer = await http.send("GET", "/v1/kv/a", { headers: { range } });
  expect([answer.status, answer.headers.get("content-range")]).toEqual([status, part]);
  if (text !== undefined) expect(await answer.text()).toBe(text);
});

test("a part of a value that has changed since is answered with the whole value", async () => {
  const ask = async (version: string): Promise<number> => {
    const headers = { range: "bytes=1-2", "if-range": version };
    return (await http.send("GET", "/v1/kv/a", { headers })).status;
  };
  expect(await ask('"1"')).toBe(206);
  expect(await ask('"7"')).toBe(200);
  expect(await ask(new Date(0).toUTCString())).toBe(200);
});

test.each([
  ["PUT", "/v1/kv/a", { "content-range": "bytes 0-0/5" }, 400, "invalid_argument"],
  ["PUT", "/v1/kv/a", { "if-unmodified-since": new Date().toUTCString() }, 501, "not_implemented"],
  ["PUT", "/v1/kv/a", { "if-match": '"1"' }, 501, "not_implemented"],
  ["DELETE", "/v1/leader", { "if-match": '"1"' }, 501, "not_implemented"],
  ["GET", "/v1/members", { "if-match": '"1"' }, 501, "not_implemented"],
])("%s %s with %j is refused, and changes nothing", async (method, path, headers, status, code) => {
  const count = http.replica.callCount;
  const body = method === "PUT" ? "x" : null;
  const answer = await errorOf(await http.send(method, path, { headers, body }));
  expect(answer).toMatchObject({ status, code, outcome: "not-applied" });
  expect([http.replica.callCount, value()]).toEqual([count, "hello"]);
});

test.each([
  ["expect: a-miracle\r\ncontent-length: 1\r\n\r\nx", "417", "expectation_failed"],
  ["transfer-encoding: gzip, chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n", "501", "not_implemented"],
])("a PUT with %j is refused, and changes nothing", async (rest, status, code) => {
  const connection = http.connect();
  connection.write(`PUT /v1/kv/a HTTP/1.1\r\nhost: localhost\r\n${rest}`);
  await connection.expect(`"code":"${code}"`);
  expect(connection.received.slice(9, 12)).toBe(status);
  expect(value()).toBe("hello");
});
