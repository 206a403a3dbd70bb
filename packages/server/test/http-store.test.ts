// @module-tag long
import { expect, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import { group, served } from "./served-store.ts";
import { until } from "../../node/test/until.ts";

const once = { "idempotency-key": "once" };

test("the etag is the mod revision, at which a value can be read later", async () => {
  const { ask } = await served();
  await ask("GET /v1/kv");
  const { json, headers } = await ask("PUT /v1/kv/a", "old");
  const [revision, index] = [Number(json["revision"]), headers["x-quorate-index"]];
  expect(json).toEqual({ index: Number(index), previousIndex: 0, revision });
  const found = {
    text: "old",
    headers: { etag: `"${revision}"`, "x-quorate-modified-index": index },
  };
  expect(headers["etag"]).toBe(found.headers.etag);
  expect(await ask("GET /v1/kv/a")).toMatchObject(found);
  await ask("PUT /v1/kv/a", "new");
  expect(await ask(`GET /v1/kv/a?revision=${revision}`)).toMatchObject(found);
  await ask(`DELETE /v1/history?before=${revision + 1}`);
  const gone = { status: 410, json: { code: "compacted", compactedRevision: revision + 1 } };
  expect(await ask(`GET /v1/kv/a?revision=${revision}`)).toMatchObject(gone);
  expect(await ask(`GET /v1/watch?fromRevision=${revision}`)).toMatchObject(gone);
  await ask("PUT /v1/history", '{"countMax":5,"bytesMax":9000}');
  expect((await ask("GET /v1/history")).json).toMatchObject({ countMax: 5, bytesMax: 9000 });
  expect((await ask("GET /v1/status")).json["store"]).toMatchObject({ keyCount: 1 });
});

test("a write with a condition takes effect only if it holds, and a repetition has its answer", async () => {
  const { ask } = await served();
  const fresh = { "if-none-match": "*" };
  const first = await ask("PUT /v1/kv/a", "one", { ...fresh, ...once });
  const { etag = "" } = first.headers;
  expect(await ask("PUT /v1/kv/a", "one", { ...fresh, ...once })).toMatchObject({
    status: 200,
    text: first.text,
    headers: { "x-quorate-replayed": "true" },
  });
  for (const unmet of [fresh, { "if-match": '"99"' }, { "if-match": `W/${etag}` }]) {
    const refused = { status: 412, headers: { etag }, json: { outcome: "not-applied" } };
    expect(await ask("PUT /v1/kv/a", "no", unmet)).toMatchObject(refused);
    expect(await ask("DELETE /v1/kv/a", undefined, unmet)).toMatchObject(refused);
  }
  expect((await ask("PUT /v1/kv/b", "no", { "if-match": "*" })).status).toBe(412);
  expect((await ask("DELETE /v1/kv/b", undefined, { "if-match": etag })).status).toBe(404);
  const second = await ask("PUT /v1/kv/a", "two", {
    "if-match": `"98", ${etag}, "99"`,
    "if-none-match": '"99"',
  });
  expect(second.json["previousIndex"]).toBe(first.json["index"]);
  await ask("DELETE /v1/kv/a", undefined, { "if-match": second.headers["etag"] ?? "" });
  expect((await ask("GET /v1/kv")).json["entries"]).toEqual([]);
});

test("without a store only single keys are served, with the same commands as with one", async () => {
  const node = await served();
  const { ask } = await served({ store: undefined }, node);
  const { text } = await ask("PUT /v1/kv/a", "x", once);
  expect(await node.ask("PUT /v1/kv/a", "x", once)).toMatchObject({ status: 200, text });
  for (const line of ["GET /v1/kv", "GET /v1/watch", "PUT /v1/kv/a?ttlMs=1", "POST /v1/leases"]) {
    expect(await ask(line)).toMatchObject({ status: 501, json: { code: "not_implemented" } });
  }
});

test("a group that is held in format 1 refuses conditions, and names the node", async () => {
  for (const member of await group([2, 1])) {
    const { ask } = await served({}, member);
    const { json, headers } = await ask("PUT /v1/kv/a", "x");
    expect(headers["etag"]).toBe(`"${Number(json["index"])}"`);
    const { format } = member.member.status();
    await until(
      "the members have answered",
      () => format.newest === 1 || member.member.status().format.waitsFor[0]?.newest === 1,
    );
    const refused = await ask("PUT /v1/kv/a", "y", { "if-match": "*" });
    expect(refused).toMatchObject({ status: 501, json: { code: "unsupported_version" } });
    expect(refused.text).toContain("upgrade node 2");
  }
});

test.each(sampled(["limit=1", "bytesMax=1&descending"], 1))(
  "pages with %s are of one revision",
  async (query) => {
    const { ask } = await served();
    const long = "p q".padEnd(1024, "x");
    for (const key of ["p", "p%20q", "p%20q%00", encodeURI(long), "p%20q%C3%BC", "p%20q%FF", "q"]) {
      await ask(`PUT /v1/kv/${key}`, "v");
    }
    expect((await ask("GET /v1/kv?prefix=p+q&count=only")).json).toMatchObject({
      count: 5,
      more: false,
    });
    const keys: unknown[] = [];
    let next: string | undefined = `/v1/kv?prefix=p+q&${query}`;
    while (next !== undefined) {
      const { json, headers } = await ask(`GET ${next}`);
      keys.push(...(json["entries"] as { key: unknown }[]).map(({ key }) => key));
      next = /^<(.*)>; rel="next"$/.exec(headers["link"] ?? "")?.[1];
      expect((await ask("DELETE /v1/kv?prefix=p")).json["count"]).toBe(keys.length === 1 ? 6 : 0);
    }
    const all = ["p q", "p q\0", long, "p qü", { base64: "cCBx/w==" }];
    expect(keys).toEqual(query === "limit=1" ? all : all.toReversed());
  },
);

test("a transaction runs one of its branches", async () => {
  const { ask } = await served();
  const body = `{"if": [{"key": "a", "version": 0}],
    "then": [{"put": {"key": "a", "value": {"base64": "/w=="}}}], "else": [{"get": {"prefix": "a"}}]}`;
  expect((await ask("POST /v1/transaction", body)).json).toMatchObject({ succeeded: true });
  expect((await ask("POST /v1/transaction", body)).json).toMatchObject({
    succeeded: false,
    results: [{ get: { entries: [{ key: "a", value: { base64: "/w==" }, version: 1 }] } }],
  });
  expect((await ask("POST /v1/transaction", body, { "content-type": "text/plain" })).status).toBe(
    415,
  );
});

test("a lease is granted once, renewed, listed and revoked", async () => {
  const { ask } = await served();
  const id = String((await ask("POST /v1/leases", '{"ttlMs":600000}', once)).json["id"]);
  expect((await ask("POST /v1/leases", '{"ttlMs":600000}', once)).json["id"]).toBe(id);
  expect((await ask("POST /v1/leases", `{"ttlMs":1,"id":"${id}"}`)).status).toBe(409);
  await ask("POST /v1/leases", '{"ttlMs":600000,"id":"0000000000000001"}');
  const next = String((await ask("GET /v1/leases?limit=1")).json["next"]);
  expect((await ask(`GET ${next}`)).json).toEqual({ leases: [id], more: false });
  await ask(`PUT /v1/kv/a?lease=${id}`, "x");
  expect((await ask(`PUT /v1/leases/${id}/renewal`)).json).toEqual({ id, ttlMs: 600_000 });
  expect((await ask(`GET /v1/leases/${id}?keys`)).json["keys"]).toEqual(["a"]);
  await ask(`DELETE /v1/leases/${id}`);
  for (const line of [`PUT /v1/kv/a?lease=${id}`, `PUT /v1/leases/${id}/renewal`, "GET /v1/kv/a"]) {
    expect((await ask(line)).status).toBe(404);
  }
});

test("a put with a ttl has one lease however often it is sent, and stays gone", async () => {
  const node = await served();
  const { ask, member } = node;
  const other = await served({}, node);
  const line = "PUT /v1/kv/a?ttlMs=600000";
  const [first, second] = await Promise.all([ask(line, "x", once), other.ask(line, "x", once)]);
  expect(second).toMatchObject({ status: 200, text: first.text });
  expect((await ask(line, "y", { "if-none-match": "*" })).status).toBe(412);
  expect(member.status()).toMatchObject({ leaseCount: 1, keyCount: 1 });
  expect((await ask(`${line}0`, "x", once)).json["code"]).toBe("idempotency_conflict");
  await member.revoke(String(first.json["lease"]));
  expect((await ask(line, "x", once)).text).toBe(first.text);
  await ask("PUT /v1/kv/b?ttlMs=100", "x");
  await until("no key is left", () => member.status().keyCount === 0);
});

test("a delete that reaches beyond Quorate's own keys spares them", async () => {
  const { ask, member } = await served();
  const keys = ["A", "_quorate/locks/a/1", "z"];
  const fill = () => Promise.all(keys.map((key) => ask(`PUT /v1/kv/${key}`, "x")));
  await fill();
  const first = await ask("DELETE /v1/kv?from=%00&previous", undefined, once);
  expect(first.json).toMatchObject({ count: 2, previous: [{ key: "A" }, { key: "z" }] });
  await fill();
  expect((await ask("DELETE /v1/kv?from=%00&previous", undefined, once)).text).toBe(first.text);
  const nested = '{"then":[{"then":[{"delete":{"prefix":""}}]}]}';
  expect((await ask("POST /v1/transaction", nested)).json["results"]).toEqual([
    { succeeded: true, results: [{ delete: expect.objectContaining({ count: 2 }) as unknown }] },
  ]);
  expect(member.status().keyCount).toBe(1);
  expect((await ask("DELETE /v1/kv?prefix=_quorate/")).json["count"]).toBe(1);
});

test("a wrong request is refused with its reason, and changes nothing", async () => {
  const { ask, member } = await served();
  await ask("PUT /v1/kv/a", "x");
  const post = "POST /v1/transaction";
  const cases: [line: string, status: number, reason: string, body?: string][] = [
    ["DELETE /v1/kv", 400, "must select"],
    ["DELETE /v1/kv?prefix=", 400, "every key"],
    ["DELETE /v1/kv?prefix=a&limit=1", 400, "unknown parameter"],
    ["DELETE /v1/history", 400, "before is missing"],
    ["GET /v1/kv?prefix=a&to=b", 400, "only one"],
    ["GET /v1/kv?key=a&key=b", 400, "twice"],
    ["GET /v1/kv?key=%f", 400, "percent"],
    ["GET /v1/kv?revision=99", 409, "future_revision"],
    ["GET /v1/leases/7", 400, "hexadecimal"],
    ["PUT /v1/kv/b?lease=", 400, "empty"],
    ["PUT /v1/kv/b?lease=7", 400, "hexadecimal"],
    ["PUT /v1/kv/b?ttlMs=9000000000000000", 400, "ttlMs"],
    ["POST /v1/expire", 400, "ttlMs", '{"key":"a"}'],
    ["POST /v1/expire", 400, "unknown field", '{"key":"a","ttlMs":1,"value":""}'],
    [post, 400, "empty"],
    [post, 400, "then[0].put.value must", '{"then":[{"put":{"key":"b","value":1}}]}'],
    [post, 400, "base64", '{"put":{"key":"b","value":{"base64":"?"}}}'],
    [post, 400, "Unicode", '{"put":{"key":"\\ud800","value":""}}'],
    [post, 400, "unknown field", '{"if":[],"delete":{"key":"a"}}'],
    [post, 400, "must be compared", '{"if":[{"key":"a"}]}'],
    [post, 400, "nested", '{"then":['.repeat(9000) + "]}".repeat(9000)],
    [post, 404, "key_not_found", '{"put":{"key":"b","keepValue":true}}'],
  ];
  for (const [line, status, reason, body] of cases) {
    const answer = await ask(line, body);
    expect.soft(answer.text).toContain(reason);
    expect.soft(answer).toMatchObject({ status, json: { outcome: "not-applied" } });
  }
  expect(member.status()).toMatchObject({ keyCount: 1, leaseCount: 0 });
});

test.for([3, 4])("a key that exists is given a time to live in format %i", async (format) => {
  const { ask, member } = await served({}, (await group([format]))[0]);
  const body = '{"key":"a","ttlMs":600000}';
  expect(await ask("POST /v1/expire", body)).toMatchObject({
    status: 404,
    json: { code: "key_not_found" },
  });
  await ask("PUT /v1/kv/a", "kept");
  const { json } = await ask("POST /v1/expire", body, once);
  expect(await ask("POST /v1/expire", body, once)).toMatchObject({
    json,
    headers: { "x-quorate-replayed": "true" },
  });
  expect(await member.lease(String(json["lease"]), { keys: true })).toMatchObject({
    ttlMs: 600_000,
    keys: ["a"],
  });
  expect([(await ask("GET /v1/kv/a")).text, member.status().leaseCount]).toEqual(["kept", 1]);
});

test("an increment is refused with a remedy unless both the key and `by` are integers", async () => {
  const { ask } = await served();
  await ask("PUT /v1/kv/a", "dark");
  const message = '"a" holds no integer: delete it, or count in another key';
  const refused = { status: 409, json: { code: "malformed", message, outcome: "not-applied" } };
  expect(await ask("POST /v1/increment", '{"key":"a"}', once)).toMatchObject(refused);
  await ask("DELETE /v1/kv/a");
  expect(await ask("POST /v1/increment", '{"key":"a"}', once)).toMatchObject({
    ...refused,
    headers: { "x-quorate-replayed": "true" },
  });
  expect(await ask("POST /v1/increment", '{"key":"a","by":0.5}')).toMatchObject({
    status: 400,
    json: { message: "by must be a safe integer" },
  });
  expect(await ask("POST /v1/increment", '{"key":"a","by":2,"max":1}')).toMatchObject({
    status: 200,
    json: { succeeded: false, value: 0 },
  });
});
