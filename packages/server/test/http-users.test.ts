// @module-tag long
import { Client } from "@quorate/client";
import { blankAdmin, endOfKeys } from "@quorate/store";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sampled, sized } from "../../../scripts/suite/effort.ts";
import { runHere } from "../../cli/test/run-here.ts";
import { Authority } from "../../node/test/certificates.ts";
import { SecretFiles } from "../../node/test/secret-files.ts";
import type { ServedStore } from "../src/http/served-store.ts";
import { connected, group, type Served, served } from "./served-store.ts";
import { control } from "./users.ts";

type Headers = Record<string, string>;

function basic(user: string, password = "secret"): Headers {
  return { authorization: `Basic ${btoa(`${user}:${password}`)}` };
}

const [root, ann, bob] = [basic("root"), basic("ann"), basic("bob")];

async function controlled(): Promise<Served> {
  const node = await served();
  await control(node.member);
  return node;
}

test("a delete of all keys needs no permission for Quorate's own, but for all others", async () => {
  const { ask, member } = await controlled();
  const permit = (key: string, end: string) =>
    member.administer({ kind: "permit", role: "a", permission: { key, end, may: "write" } });
  await Promise.all(["A", "_quorate/x", "z"].map((key) => ask(`PUT /v1/kv/${key}`, "x", root)));
  await permit("\0", "_quorate/");
  expect((await ask("DELETE /v1/kv?from=%00", undefined, ann)).status).toBe(403);
  expect(member.status().keyCount).toBe(3);
  await permit("_quorate0", endOfKeys);
  expect((await ask("DELETE /v1/kv?from=%00&previous", undefined, ann)).status).toBe(403);
  expect((await ask("DELETE /v1/kv?from=%00", undefined, ann)).json["count"]).toBe(2);
});

test("the login for a snapshot's file is checked within the server's timeout", async () => {
  const { ask, member, replica } = await served({ callTimeoutMs: 7777 });
  await control(member);
  const read = vi.spyOn(replica, "read");
  const headers = { accept: "application/octet-stream" };
  expect((await ask("POST /v1/snapshot", "{}", headers)).status).toBe(401);
  expect(read.mock.calls).toMatchObject([[{}, { timeoutMs: 7777 }]]);
});

const lease = "00000000000000a1";
const readA = JSON.stringify({ get: { key: "a/1" } });

/** Each with the status for nobody, bob, ann and root, who ask in this order. */
const routes: readonly (readonly [line: string, statuses: string, body?: string])[] = [
  ["PUT /v1/kv/a/1", "401 403 200 200", "one"],
  ["PUT /v1/kv/b", "401 403 403 200", "one"],
  ["PUT /v1/kv/a/2?ttlMs=60000", "401 403 200 200", "one"],
  ["GET /v1/kv/a/1", "401 403 200 200"],
  ["GET /v1/kv/a/1?consistency=local", "401 403 200 200"],
  ["GET /v1/kv/a/1?atLeastRevision=1", "401 403 200 200"],
  ["HEAD /v1/kv/b", "401 403 403 200"],
  ["GET /v1/kv/nothing", "401 403 403 404"],
  ["GET /v1/kv?prefix=a/", "401 403 200 200"],
  ["GET /v1/kv", "401 403 403 200"],
  ["POST /v1/transaction", "401 403 200 200", readA],
  ["HEAD /v1/watch?prefix=a/", "401 403 200 200"],
  ["HEAD /v1/watch?fromRevision=1", "401 403 403 200"],
  ["POST /v1/leases", "401 200 409 409", JSON.stringify({ id: lease, ttlMs: 60_000 })],
  [`PUT /v1/kv/a/3?lease=${lease}`, "401 403 200 200", "one"],
  [`GET /v1/leases/${lease}`, "401 200 200 200"],
  [`GET /v1/leases/${lease}?keys=true`, "401 403 200 200"],
  [`PUT /v1/leases/${lease}/renewal`, "401 403 200 200"],
  ["GET /v1/leases", "401 403 200 200"],
  [`DELETE /v1/leases/${lease}`, "401 403 200 404"],
  ["DELETE /v1/kv/a/1", "401 403 200 404"],
  ["DELETE /v1/kv?prefix=a/", "401 403 200 200"],
  ["GET /v1/history", "401 200 200 200"],
  ["PUT /v1/history", "401 403 403 200", JSON.stringify({ countMax: 1000, bytesMax: 1_000_000 })],
  ["DELETE /v1/history?before=2", "401 403 403 200"],
  ["POST /v1/sessions", "401 200 200 200", "{}"],
  ["POST /v1/snapshot", "401 403 403 200", "{}"],
  ["GET /v1/snapshot", "401 403 403 404"],
  ["GET /v1/flight-record", "401 403 403 200"],
  ["POST /v1/leader", "401 403 403 200", JSON.stringify({ to: 1 })],
  ["DELETE /v1/leader", "401 403 403 409"],
  ["POST /v1/members", "401 403 403 200", JSON.stringify({ kind: "update", id: 1, priority: 2 })],
  ["GET /v1/login", "401 200 200 200"],
  ...["/v1/status", "/v1/members", "/readyz"].map(
    (path) => [`GET ${path}`, "200 200 200 200"] as const,
  ),
];

test("every route is served or refused as the rules say", async () => {
  const { ask } = await controlled();
  // Each route finds what those before it have left.
  const asked = routes.slice(0, sized(11, routes.length));
  const found: string[] = [];
  for (const [line, , body] of asked) {
    const statuses = [];
    for (const who of [{}, bob, ann, root]) statuses.push((await ask(line, body, who)).status);
    found.push(`${line}: ${statuses.join(" ")}`);
  }
  expect(found).toEqual(asked.map(([line, statuses]) => `${line}: ${statuses}`));
});

test("a login gives a token, which ends with the password; until then it is ignored", async () => {
  const { ask, member } = await served();
  expect((await ask("PUT /v1/kv/a/1", "one", basic("nobody"))).status).toBe(200);
  expect((await ask("GET /v1/login", undefined, ann)).json["code"]).toBe("not_found");
  await control(member);
  const { json } = await ask("GET /v1/login", undefined, ann);
  const bearer = { authorization: `Bearer ${String(json["token"])}` };
  const statusOf = async (who: Headers, path = "/v1/kv/a/1") =>
    (await ask(`GET ${path}`, undefined, who)).status;
  expect(await statusOf(bearer)).toBe(200);
  expect(await statusOf(bearer, "/v1/login")).toBe(401);
  for (const who of [basic("ann", "wrong"), basic("nobody"), { authorization: "Digest a" }]) {
    expect(await statusOf(who)).toBe(401);
  }
  await member.administer({ kind: "set-password", user: "ann", passwordHash: "" });
  expect([await statusOf(bearer), await statusOf(ann)]).toEqual([401, 401]);
});

test("a user who may only write a key does not learn what it was, and sets no conditions", async () => {
  const { ask } = await controlled();
  await ask("PUT /v1/kv/w/1", "one", ann);
  expect((await ask("PUT /v1/kv/w/1", "two", ann)).json["previousIndex"]).toBe(0);
  expect((await ask("PUT /v1/kv/w/1", "two", root)).json["previousIndex"]).toBeGreaterThan(0);
  expect((await ask("PUT /v1/kv/w/1", "two", { ...ann, "if-match": "*" })).status).toBe(403);
  expect((await ask("DELETE /v1/kv/w/1", undefined, ann)).status).toBe(200);
  expect((await ask("DELETE /v1/kv/w/1", undefined, ann)).status).toBe(404);
});

test("idempotency keys and sessions belong to one user", async () => {
  const { ask } = await controlled();
  const read = async (who: Headers, name: Headers) => {
    const { status, headers } = await ask("POST /v1/transaction", readA, { ...who, ...name });
    return "x-quorate-replayed" in headers ? "replayed" : status;
  };
  const key = { "idempotency-key": "k" };
  const token = (await ask("GET /v1/login", undefined, ann)).json["token"] as string;
  expect(await read(ann, key)).toBe(200);
  expect(await read({ authorization: `Bearer ${token}` }, key)).toBe("replayed");
  expect([await read(bob, key), await read(root, key)]).toEqual([403, 200]);

  const { session, seal } = (await ask("POST /v1/sessions", "{}", ann)).json as Headers;
  const place = { "x-quorate-session": `${session}.1` };
  const sealed = { ...place, "x-quorate-session-seal": String(seal) };
  expect([await read(ann, sealed), await read(ann, sealed)]).toEqual([200, "replayed"]);
  expect([await read(bob, sealed), await read(bob, place)]).toEqual([410, 403]);
  const close = async (who: Headers) =>
    (await ask(`DELETE /v1/sessions/${session}`, undefined, { ...who, ...sealed })).status;
  expect([await close({}), await close(bob), await close(ann)]).toEqual([401, 410, 200]);
});

longTest("a node that is behind lets no stranger in, and has users try again", async () => {
  const [{ member, replica }] = await group();
  await member.write({ kind: "put", key: "a/1", value: "one" });
  const key = { "idempotency-key": "k" };
  // It learns of the rules only by catching up.
  let isBehind = true;
  const store = new Proxy<ServedStore>(member, {
    get: (_, name: keyof ServedStore) => {
      if (name === "admin") return isBehind ? blankAdmin : member.admin;
      return member[name].bind(member);
    },
  });
  const { ask } = await served({ store }, { member, replica });
  await ask("POST /v1/transaction", readA, key);
  await control(member);
  const read = replica.read.bind(replica);
  vi.spyOn(replica, "read").mockImplementation((...all) => {
    isBehind = false;
    return read(...all);
  });
  const statusOf = async (line: string, body: string | undefined, who: Headers) => {
    isBehind = true;
    return (await ask(line, body, who)).status;
  };
  const guarded = routes.filter(
    ([line]) => !/local|leader$|history$|status|readyz|GET .*members|renewal/.test(line),
  );
  for (const [line, , body] of guarded) {
    expect(`${line} ${await statusOf(line, body, {})}`).toBe(`${line} 401`);
  }
  expect(await statusOf("POST /v1/leader", "{}", {})).toBe(401);
  expect(await statusOf("POST /v1/transaction", readA, key)).toBe(401);
  expect(await statusOf("PUT /v1/kv/a/1", "two", ann)).toBe(503);
  expect(await statusOf("GET /v1/flight-record", undefined, root)).toBe(200);
});

longTest(
  "clients go on as their user once access is controlled, and watches end with the right",
  async () => {
    const { url, member } = await served();
    const user = { name: "ann", password: "secret" };
    const client = new Client({ endpoints: [url], user });
    onTestFinished(() => client.close());
    const [store, stranger] = [await connected([url], { user }), await connected([url])];
    const [watch, strange] = [
      await store.raw.watch({ key: "a/1" }),
      await stranger.raw.watch({ key: "z" }),
    ];
    const changes = async (of = watch): Promise<number> =>
      (await of.next())?.changes.length || changes(of);
    await client.put("b", "before");
    await control(member);
    await client.put("a/1", "one");
    expect(await changes()).toBe(1);
    await expect(changes(strange)).rejects.toMatchObject({ code: "unauthenticated" });
    await expect(client.put("b", "one")).rejects.toMatchObject({ code: "permission_denied" });
    await expect(store.get("b")).rejects.toMatchObject({ code: "permission_denied" });
    await member.administer({ kind: "revoke-role", user: "ann", role: "a" });
    await expect(changes()).rejects.toMatchObject({ code: "permission_denied" });
  },
);

test("with an alarm of no space, a put is refused for good, and a delete is not", async () => {
  const { url, member } = await served();
  const client = new Client({ endpoints: [url], timeoutMs: 600_000 });
  onTestFinished(() => client.close());
  await client.put("a", "one");
  await member.administer({ kind: "raise", alarm: { kind: "no-space", member: "1" } });
  const refusal = { code: "quota_exceeded", status: 507, outcome: "not-applied" };
  await expect(client.put("a", "two")).rejects.toMatchObject(refusal);
  expect((await client.delete("a"))?.previousIndex).toBeGreaterThan(0);
});

longTest(
  "a token of the server and a login are both needed, and a command presents both",
  async () => {
    const token = "a-token-for-everything";
    const tokenFile = await (await SecretFiles.create()).write("tokens", token);
    const { url, member, ask } = await served({ tokenFile });
    await control(member);
    expect((await ask("GET /v1/kv/a/1", undefined, root)).status).toBe(401);
    const say = async (line: string): Promise<string> => {
      const { exit, stdout, stderr } = await runHere([...line.split(" "), "--endpoints", url]);
      return `${exit.status} ${stdout}${stderr}`;
    };
    expect(await say(`put a/1 one --token-file ${tokenFile}`)).toMatch(/^2 .*log in.*--user/s);
    expect(await say(`list a/ --token-file ${tokenFile}`)).toMatch(/^2 .*log in.*--user/s);
    expect(await say("put a/1 one --user ann:secret")).toMatch(/^2 .*a bearer token is needed\n$/);
    expect(await say("put a/1 one --user ann")).toMatch(/^2 .*QUORATE_PASSWORD/);
    expect(await say(`put a/1 one --user ann:secret --token-file ${tokenFile}`)).toMatch(/^0 /);
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("QUORATE_USER", "ann").stubEnv("QUORATE_PASSWORD", "secret");
    expect(await say(`list a/ --token-file ${tokenFile}`)).toBe("0 a/1\tone\n");
    expect(await say(`list --token-file ${tokenFile}`)).toMatch(/^2 .*permission_denied/);
    // As from a file with the line ends of Windows.
    vi.stubEnv("QUORATE_USER", "ann\r").stubEnv("QUORATE_TOKEN_FILE", `${tokenFile}\r`);
    expect(await say("list a/")).toBe("0 a/1\tone\n");
    vi.stubEnv("QUORATE_PASSWORD", "secret\r");
    expect(await say("list a/")).toMatch(/^2 .*ends with a space or a line end/);
  },
);

test.for(sampled([["root", "bob", "ann"], ["ann"]], 1))(
  "the last common name of %j is a user, unless the request logs in",
  async (names) => {
    const authority = await Authority.create();
    const { ca } = authority;
    const { port, member } = await served({ tls: { ca, ...(await authority.issue("node")) } });
    await control(member);
    const endpoints = [`https://127.0.0.1:${port}`];
    const tls = { ca, ...(await authority.issue(names)) };
    const store = await connected(endpoints, { tls });
    await store.put("a/1", "one");
    await expect(store.put("b", "one")).rejects.toMatchObject({ code: "permission_denied" });
    const user = { name: "root", password: "secret" };
    await (await connected(endpoints, { tls, user })).put("b", "one");
    expect(await store.get("a/1")).toMatchObject({ value: "one" });
  },
);

test("a refusal says `needsLogin` if a request has no login, and not if it has a wrong one", async () => {
  const { url } = await controlled();
  const refusal = async (headers: Headers): Promise<unknown> =>
    (await fetch(`${url}/v1/kv/a/1`, { headers })).json();
  expect(await refusal({})).toMatchObject({ code: "unauthenticated", needsLogin: true });
  expect(await refusal(basic("ann", "wrong"))).not.toHaveProperty("needsLogin");
});
