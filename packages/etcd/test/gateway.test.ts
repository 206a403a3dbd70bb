import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { createInterface } from "node:readline";
import { text as textOf } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Health } from "../src/proto/health_pb.ts";
import { type Group, startGroup } from "./group.ts";
import { openStage, polling } from "./stub-server.ts";

let group: Group;
beforeAll(async () => {
  group = await startGroup(1, { server: { metrics: () => "mine 1\n" } });
});
afterAll(() => group.close());

/** The status and the body of the answer to a GET, or with a body to a POST. */
async function ask(
  url: string,
  body?: string,
  headers: Record<string, string> = {},
): Promise<string> {
  const sent = request(url, { method: body === undefined ? "GET" : "POST", headers, agent: false });
  const [answer] = (await once(sent.end(body), "response")) as [IncomingMessage];
  return `${answer.statusCode} ${await textOf(answer)}`;
}

/** The same for the group, without the headers of etcd's answers. */
async function call(path: string, body?: string): Promise<string> {
  return (await ask(group.url + path, body)).replace(/"header":\{.*?\},?/g, "");
}

test("calls take either name of a field, and give etcd's names, numbers as text, and base64", async () => {
  const id = "9007199254740993";
  expect(await call("/v3/lease/grant", `{"ID":${id},"TTL":"600"}`)).toBe(
    `200 {"ID":"${id}","TTL":"600"}`,
  );
  expect(
    await ask(`${group.url}/v3beta/kv/put`, `{"key":"YQ","value":"-_8","lease":${id},"x":"}\\"{"}`),
  ).toMatch(
    /^200 \{"header":\{"cluster_id":"\d+","member_id":"\d+","revision":"2","raft_term":"\d+"\}\}$/,
  );
  expect(
    await call(
      "/v3/kv/range",
      '{"key":"YQ==","rangeEnd":"Yg==","sort_target":1,"limit":null} junk',
    ),
  ).toBe(
    `200 {"kvs":[{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"+/8=",` +
      `"lease":"${id}"}],"count":"1"}`,
  );
  const compare = '[{"key":"YQ==","target":"MOD","mod_revision":0,"result":"GREATER"}]';
  expect(
    await call(
      "/v3/kv/txn",
      `{"compare":${compare},"success":[{"request_delete_range":{"key":"eg=="}}]}`,
    ),
  ).toBe('200 {"succeeded":true,"responses":[{"response_delete_range":{}}]}');
  expect(await call("/v3/lease/keepalive", '{"ID":5}\n{"ID":6}')).toBe(
    '200 {"result":{"ID":"5"}}\n{"result":{"ID":"6"}}\n',
  );
});

test.for([
  ["/v3/kv/put", "", '400 {"code":3,"message":"etcdserver: key is not provided"}'],
  ["/v3/kv/put", "{", '400 {"code":3,"message":"unexpected EOF"}'],
  ["/v3/kv/put", '{"key":"!"}', '400 {"code":3,'],
  ["/v3/kv/put", "null", '400 {"code":3,'],
  [
    "/v3/lease/revoke",
    '{"ID":5}',
    '404 {"code":5,"message":"etcdserver: requested lease not found"}',
  ],
  ["/v3/watch", "[", '400 {"error":{"code":3,'],
  ["/v3/kv/put", undefined, '501 {"code":12,"message":"Method Not Allowed"}'],
  ["/v3/nope", "{}", '404 {"code":5,"message":"Not Found"}'],
  ["/nope", undefined, "404 404 page not found"],
  ["/health", "", "405 Method Not Allowed"],
  ["/health", undefined, '200 {"health":"true","reason":""}'],
  ["/version", undefined, '200 {"etcdserver":"3.6.'],
  ["/livez?verbose", undefined, "200 [+]serializable_read ok\nok\n"],
  ["/readyz/linearizable_read", undefined, "200 ok\n"],
  ["/metrics", undefined, "\netcd_server_has_leader 1\n"],
  ["/metrics", undefined, "\nmine 1\n"],
] as const)("%s with %j gives %j", async ([path, body, answer]) => {
  expect(await call(path, body)).toContain(answer);
});

test("a request that is too large is refused", async () => {
  const body = `{"value":"${"A".repeat(3_000_000)}"}`;
  const answer = await fetch(`${group.url}/v3/kv/put`, { method: "POST", body });
  expect([answer.status, await answer.json()]).toMatchObject([429, { code: 8 }]);
});

test("a watch gives a line for each answer, until its client leaves", async () => {
  const sent = request(`${group.url}/v3/watch`, { method: "POST", agent: false });
  const [answer] = (await once(sent.end('{"create_request":{"key":"dw=="}}'), "response")) as [
    IncomingMessage,
  ];
  const lines = createInterface(answer.on("error", () => {}))[Symbol.asyncIterator]();
  expect((await lines.next()).value).toContain('"created":true');
  await call("/v3/kv/put", '{"key":"dw=="}');
  expect((await lines.next()).value).toMatch(/^\{"result":.*"events":\[\{"kv":\{"key":"dw=="/);
  sent.destroy();
  await expect.poll(() => group.store.status().watchCount, polling).toBe(0);
});

test("alarms fail the checks that do not exclude them", async () => {
  const store = group.store.raw;
  const alarm = { kind: "corrupt", member: "1" } as const;
  await store.administer({ kind: "raise", alarm });
  const paths = [
    "/health",
    "/health?exclude=CORRUPT",
    "/readyz",
    "/readyz?exclude=data_corruption",
    "/livez",
  ];
  const answers = await Promise.all(paths.map((path) => call(path)));
  await store.administer({ kind: "clear", alarm });
  expect(answers.map((answer) => Number.parseInt(answer, 10))).toEqual([503, 200, 503, 200, 200]);
  expect(answers[0]).toContain('"reason":"ALARM CORRUPT"');
  expect(answers[2]).toContain("[-]data_corruption failed: alarm activated: CORRUPT\n");
});

test("a member without a leader is healthy only for serializable reads", async () => {
  const { url, cachedStatus } = await openStage();
  cachedStatus.leader = 0;
  expect(await ask(`${url}/health`)).toBe('503 {"health":"false","reason":"RAFT NO LEADER"}\n');
  expect(await ask(`${url}/health?serializable=true`)).toMatch(/^200/);
  expect(await ask(`${url}/v3/kv/put`, "", { "grpc-metadata-hasleader": "true" })).toMatch(
    /^503.*no leader/,
  );
});

test("a request with too many fields is not parsed", async () => {
  const { url } = await openStage();
  const compare = (count: number): string => `{"compare":[${"{},".repeat(count)}{}]}`;
  expect(await ask(`${url}/v3/kv/txn`, compare(1000))).toBe("200 {}");
  expect(await ask(`${url}/v3/kv/txn`, compare(40_000))).toMatch(/^400.*too many operations/);
});

test("pages that are being made count, even if their client has given up", async () => {
  const made = Promise.withResolvers<string>();
  const limits = { bufferedBytesMax: 50_000 };
  const { connect, calls } = await openStage({ metrics: () => made.promise, limits });
  const { session } = connect();
  const get = (path: string) => session.request({ ":path": path }).resume();
  const given = Array.from({ length: 100 }, () => get("/metrics").on("error", () => {}));
  await once(get("/version"), "response");
  for (const stream of given) stream.close(8);
  const [headers] = (await once(get("/version"), "response")) as [object];
  made.resolve("");
  expect(headers).toMatchObject({ ":status": 429 });
  await expect.poll(() => calls.bufferedBytes, polling).toBe(0);
});

test("gRPC's own check says that the server serves", async () => {
  expect(await group.client(Health).check()).toMatchObject({ status: 1 });
  await expect(group.client(Health).check({ service: "other" })).rejects.toMatchObject({ code: 5 });
  expect((await group.client(Health).list()).statuses).toMatchObject([
    { key: "", value: { status: 1 } },
  ]);
  expect(await group.client(Health).watch({ service: "other" }).next()).toMatchObject({
    status: 3,
  });
});

test("web pages cannot write, unless their origin and their name are allowed", async () => {
  const tokens: unknown[] = [];
  const { url, connect } = await openStage({
    put: async (_, { token }) => ({ header: { revision: BigInt(tokens.push(token)) } }),
    origins: ["https://good.test"],
    hostNames: ["good.test"],
  });
  const put = (headers: Record<string, string>) => ask(`${url}/v3/kv/put`, "{}", headers);
  for (const origin of ["https://bad.test", "null", url]) {
    expect(await put({ origin })).toMatch(/^403 .* --cors .* origins /);
  }
  expect(await put({ host: "bad.test:2379" })).toMatch(
    /^421 .* bad\.test with --host-whitelist .* hostNames /,
  );
  expect(tokens).toEqual([]);
  for (const host of ["good.test:1", "localhost", "[::1]:1"]) {
    await put({ host, authorization: host });
  }
  expect(tokens).toEqual(["good.test:1", "localhost", "[::1]:1"]);
  const headers = { ":method": "POST", ":path": "/v3/kv/put", origin: "https://good.test" };
  const stream = connect().session.request(headers).end();
  expect((await once(stream, "response"))[0]).toMatchObject({
    "access-control-allow-origin": headers.origin,
  });
  expect(await textOf(stream)).toBe('{"header":{"revision":"4"}}');
});

test("a slow reader holds up a stream of JSON, which ends with an error when the server stops", async () => {
  let sentCount = 0;
  const { url, close, calls } = await openStage({
    async watch(_, __, sink) {
      for (; ; sentCount++) await sink.send({ cancelReason: "x".repeat(100_000) });
    },
  });
  const sent = request(`${url}/v3/watch`, { method: "POST", agent: false });
  const [answer] = (await once(sent.end(), "response")) as [IncomingMessage];
  for (let round = 0; round < 5; round++) await ask(`${url}/version`);
  expect(calls.bufferedBytes).toBeLessThan(300_000);
  const [heard, before] = [textOf(answer), sentCount];
  await expect.poll(() => sentCount, polling).toBeGreaterThan(before);
  // The reader has megabytes to catch up on, however long that takes.
  await close(600_000);
  expect((await heard).slice(-70)).toContain(
    '\n{"error":{"code":14,"message":"etcdserver: server stopped"}}\n',
  );
});
