// What a handler keeps from its callers, and what it and its client refuse instead of dropping it.
import { RaftError } from "@quorate/core";
import { encodeData } from "@quorate/typed";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { connect } from "../../../client/src/connect.ts";
import type { Handler } from "../../src/index.ts";
import { replicatedSqlite } from "../../src/sqlite.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { next, OutOfStock, stock } from "./stock.ts";

const url = "http://localhost/stock";
const byToken = ({ headers }: Request) => headers.get("authorization")?.replace("Bearer ", "");

function fetchOf(handler: Handler): typeof fetch {
  return (target, init) => handler.fetch(new Request(target, init));
}

async function post(handler: Handler, path: string, body: object, token?: string) {
  const headers = { "content-type": "application/json", ...(token && { authorization: token }) };
  const response = await fetchOf(handler)(url + path, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
  });
  return `${response.status} ${await response.text()}`;
}

async function stockReplica() {
  const group = await testGroup({ stateMachine: stock });
  onTestFinished(() => group.close());
  return group.replicas[0];
}

test("a handler for many groups must say who may use which, and refuses a call without one", async () => {
  const replica = await stockReplica();
  const asked: string[] = [];
  const source = (group: string) => {
    asked.push(group);
    return replica;
  };
  expect(() => stock.handler(source, { access: byToken })).toThrow("needs the option allowsGroup");
  expect(() => stock.handler(replica, { access: byToken, allowsGroup: () => true })).toThrow(
    "serves one replica",
  );
  const handler = stock.handler(source, {
    access: byToken,
    allowsGroup: async (identity, group) =>
      group === "truthy" ? (group as never) : identity === group,
    onError() {},
  });
  const left = (group?: string) =>
    connect<typeof stock>(url, {
      token: "acme",
      group,
      fetch: fetchOf(handler),
      timeoutMs: 60_000,
    }).left("apple");
  expect(await left("acme")).toBe(1000);
  await expect(left("globex")).rejects.toMatchObject({ code: "permission_denied" });
  await expect(left("truthy")).rejects.toThrow("could not decide");
  await expect(left()).rejects.toThrow("name a group");
  expect(asked).toEqual(["acme"]);
  // A function with a default or a rest parameter has no length, so it must never get a name.
  const single = stock.handler((group = "") => source(group), { access: byToken });
  expect(await post(single, "/v1/call/left?group=globex", { args: ["a"] }, "acme")).toContain(
    "name no group",
  );
});

test("only a caller that access allows learns why its arguments are invalid", async () => {
  const errors: Error[] = [];
  const handler = stock.handler(await stockReplica(), {
    access: (request: Request, { name, args }) =>
      (name !== "left" || args[0] !== "secret") && byToken(request),
    onError: (error) => errors.push(error),
  });
  const call = (name: string, args: unknown[], token?: string) =>
    post(handler, `/v1/call/${name}`, { args }, token);
  expect(await call("take", ["apple", -1])).toBe(await call("take", ["apple", 1]));
  expect(await call("take", ["apple", -1], "ann")).toMatch(/^400 .*argument 2 of take/);
  // Here, `access` would judge by arguments that no schema has passed.
  expect(await call("left", [["secret"]], "ann")).toBe(await call("left", ["secret"], "ann"));
  expect(await post(handler, "/v1/watch", { calls: [{ name: "plenty", args: [1] }] })).toContain(
    "permission_denied",
  );
  expect(errors).toEqual([]);
});

test("keys that collide are refused, and as many others are not", async () => {
  const handler = stock.handler(await stockReplica(), { access: (_: Request) => undefined });
  const send = (keys: Iterable<unknown>) =>
    post(handler, "/v1/call/note", { data: encodeData([keys]).toBase64() });
  const networks = (host: bigint) =>
    Array.from({ length: 600 }, (_, at) => (BigInt(at + 1) << 64n) + host * BigInt(at));
  expect(await send(new Set(networks(0n)))).toMatch(/^413 .*the same hash/);
  expect(await send(new Map(networks(0n).map((key) => [-key, 1])))).toMatch(/^413 /);
  expect(await send(new Set(networks(1n)))).toMatch(/^403 /);
  expect(await send(networks(0n))).toMatch(/^403 /);
});

const failures = {
  bug: () => JSON.parse("pin=4711") as unknown,
  listedBuiltIn: () => BigInt.asUintN(-4711, 1n),
  text() {
    // oxlint-disable-next-line typescript/only-throw-error, no-throw-literal -- programs do
    throw "pin=4711";
  },
  ofQuorate() {
    throw new RaftError("storage_failed", "/srv/4711 has failed");
  },
  own() {
    throw new OutOfStock(7);
  },
};
const fail = (_: unknown, how: keyof typeof failures) => failures[how]();
const site = replicatedSqlite({
  schema: ["CREATE TABLE users (name TEXT UNIQUE)"],
  commands: { fail, add: (db) => db.run`INSERT INTO users VALUES ('ann')` },
  queries: { failToRead: fail, badPath: (db) => db.get`SELECT json_extract('{}', 'pin=4711')` },
  errors: { OutOfStock, Listed: RangeError },
  schemas: { fail: [z.any()], failToRead: [z.any()], add: [], badPath: [] },
});

test("a client gets its own classes of errors and failed constraints, and an id for any other", async () => {
  await using group = await testGroup({ stateMachine: site });
  const logged: Error[] = [];
  const handler = site.handler(group.replicas[0], {
    access: (_: Request) => "ann",
    onError: (error) => logged.push(error),
  });
  const client = connect<typeof site>(url, {
    fetch: fetchOf(handler),
    errors: { OutOfStock },
    timeoutMs: 60_000,
  });
  const hidden = (["bug", "listedBuiltIn", "text"] as const).flatMap((how) => [
    () => client.fail(how),
    () => client.failToRead(how),
    () => next(client.watch().failToRead(how)),
    () => Promise.all([client.failToRead(how), client.failToRead("own").catch(() => {})]),
    async () => Promise.reject(new Error(await post(handler, "/v1/call/fail", { args: [how] }))),
  ]);
  for (const call of [...hidden, () => client.badPath(), () => client.fail("ofQuorate")]) {
    const { message, ...fields } = await call().then(
      () => expect.unreachable(),
      (error: unknown) => error as Error,
    );
    const [id = "no id"] = /\(error \w{12}\)/.exec(message) ?? [];
    expect([message.replace(id, ""), fields]).toEqual([
      expect.not.stringMatching(/4711|index/i),
      {},
    ]);
    expect(logged.filter((error) => error.message.endsWith(id))).toMatchObject([
      { cause: expect.anything() as unknown },
    ]);
  }
  logged.length = 0;
  await expect(client.fail("own")).rejects.toEqual(new OutOfStock(7));
  await client.add();
  await expect(client.add()).rejects.toMatchObject({
    message: "UNIQUE constraint failed: users.name",
    errcode: 2067,
  });
  expect(logged).toEqual([]);
});

test("a fault of the server keeps its code and its outcome, and is reported once while it repeats", async () => {
  await using group = await testGroup({ stateMachine: site });
  const logged: string[] = [];
  const handler = site.handler(group.replicas[0], {
    access: (_: Request) => "ann",
    onError: ({ message }) => logged.push(message),
  });
  const answer = await post(handler, "/v1/call/failToRead", { args: ["ofQuorate"] });
  const [id = "no id"] = /\(error \w{12}\)/.exec(answer) ?? [];
  expect(answer).toBe(
    `504 {"code":"storage_failed","message":"the server could not serve the call: see its log ${id}","outcome":"unknown"}\n`,
  );
  const batch = {
    requests: [{ method: "POST", path: "/v1/call/failToRead", body: '{"args":["ofQuorate"]}' }],
  };
  for (const [path, body] of [
    ["/v1/batch", batch],
    ["/v1/watch", { calls: [{ name: "failToRead", args: ["ofQuorate"] }] }],
  ] as const) {
    expect(
      await post(handler, path, body).then((text) => [
        text.includes("storage_failed"),
        text.includes("/srv"),
      ]),
    ).toEqual([true, false]);
  }
  expect(logged[0]).toBe(`storage_failed: /srv/4711 has failed ${id}`);
});

test("a client refuses an option that it cannot honour", async () => {
  const client = connect<typeof stock>(url, { fetch: () => expect.unreachable() });
  await expect(client.with({ ifTerm: 1 } as never).take("apple", 1)).rejects.toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining('with has no option "ifTerm"') as unknown,
  });
  await expect(next(client.watch({ idempotencyKey: "k" } as never).left("a"))).rejects.toThrow(
    "has no option",
  );
  expect(() => connect(url, { idempotencyKey: "k" } as never)).toThrow(
    "client.with({ idempotencyKey })",
  );
});
