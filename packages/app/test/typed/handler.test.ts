// @module-tag long
// The handler and its client, over real HTTP.
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { backUpGroup, freePorts, restoreGroup } from "@quorate/node";
import { encodeData } from "@quorate/typed";
import express from "express";
import { fastify } from "fastify";
import { at } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { connect } from "../../../client/src/connect.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { startHost } from "../../src/host/start.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { next, nextStock, OutOfStock, stock } from "./stock.ts";

type Options = Parameters<typeof stock.handler>[1];

const byToken = ({ headers }: IncomingMessage) => headers.authorization?.replace("Bearer ", "");

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/stock`;
}

/** Three replicas, each behind a handler, whose identity is the token. */
async function served(options: Partial<Options> = {}) {
  const group = await testGroup({ stateMachine: stock, onError() {} });
  onTestFinished(() => group.close());
  const handlers = group.replicas.map((replica) =>
    stock.handler(replica, { access: byToken, ...options }),
  );
  const urls = await Promise.all(
    handlers.map((handler) => listen((...both) => void handler(...both))),
  );
  const clientOf = (token = "ann", more: Parameters<typeof connect>[1] = {}) =>
    connect<typeof stock>(urls, { token, errors: { OutOfStock }, timeoutMs: 60_000, ...more });
  async function post(path: string, body: unknown, headers: Record<string, string> = {}) {
    const response = await fetch(urls[0] + path, {
      method: "POST",
      body: typeof body === "string" ? body : JSON.stringify(body),
      headers: { "content-type": "application/json", authorization: "Bearer ann", ...headers },
    });
    return { status: response.status, ...((await response.json()) as object) } as Record<
      string,
      unknown
    >;
  }
  return { group, urls, clientOf, post };
}

const huge = { n: 10n ** 5000n };

test("a client has the commands, queries, values and errors of on", async () => {
  const shop = (await served()).clientOf();
  expect(await shop.take("APPLE", 2)).toBe(998);
  expect(await shop.left("apple")).toBe(998);
  const note = { at: new Date(5), tags: new Set([1n]), bytes: Uint8Array.of(1), text: "\ud800é" };
  expect(await shop.note(note)).toEqual(note);
  await expect(shop.take("apple", 999)).rejects.toEqual(new OutOfStock(998));
  await expect(shop.plenty("apple")).rejects.toBeInstanceOf(OutOfStock);
  await expect(shop.take("apple", -1)).rejects.toMatchObject({
    code: "invalid_argument",
    outcome: "not-applied",
  });
  await expect(shop.note(() => {})).rejects.toMatchObject({ code: "invalid_argument" });
  await expect(shop.with({ signal: AbortSignal.abort() }).left("a")).rejects.toMatchObject({
    code: "aborted",
  });
  expect(await shop.with().watch()).toBe("a command called watch");
  const lefts = await Promise.all(Array.from({ length: 100 }, () => shop.take("apple", 1)));
  expect(new Set(lefts).size).toBe(100);
});

test("a command whose answer is lost is repeated at another server, and takes effect once", async () => {
  const origins = new Set<string>();
  const shop = (await served()).clientOf("ann", {
    async fetch(url, init) {
      const response = await fetch(url, init);
      const { origin, pathname } = new URL(url as string);
      if (pathname.includes("/call/") && origins.add(origin).size === 1) throw new Error("lost");
      return response;
    },
  });
  expect([await shop.take("apple", 1), await shop.left("apple"), origins.size]).toEqual([
    999, 999, 2,
  ]);
});

test("idempotency keys and sessions belong to an identity", async () => {
  const { clientOf, post } = await served();
  const take = (token: string, count = 1) =>
    clientOf(token).with({ idempotencyKey: "k" }).take("apple", count);
  expect([await take("ann"), await take("bob"), await take("ann")]).toEqual([999, 998, 999]);
  await expect(take("ann", 2)).rejects.toMatchObject({ code: "idempotency_conflict" });

  const args = { args: ["apple", 1] };
  const { session, seal } = await post("/v1/session/take", args);
  const headers = {
    "x-quorate-session": `${String(session)}.1`,
    "x-quorate-session-seal": String(seal),
  };
  for (const foreign of [{ authorization: "Bearer bob" }, { "x-quorate-session-seal": "x" }]) {
    expect(await post("/v1/call/take", args, { ...headers, ...foreign })).toMatchObject({
      code: "session_expired",
    });
  }
  for (const _ of [1, 2]) {
    expect(await post("/v1/call/take", args, headers)).toEqual({ status: 200, result: 997 });
  }
});

test("access sees what the function would get, and a refusal leaves the log as it was", async () => {
  const [seen, errors] = [[] as unknown[], [] as string[]];
  const { group, clientOf } = await served({
    access(request: IncomingMessage, call) {
      seen.push(call);
      if (byToken(request) === "bug") throw new Error("a secret of the server");
      return byToken(request) === "true" ? (true as never) : call.kind === "query" && "reader";
    },
    onError: ({ message }) => errors.push(message),
  });
  const { index } = group.replicas[0].status().last;
  await expect(clientOf().take("APPLE", 1)).rejects.toMatchObject({ code: "permission_denied" });
  expect(seen).toEqual([{ kind: "command", name: "take", args: ["apple", 1], group: "" }]);
  expect(await clientOf().left("apple")).toBe(1000);
  for (const token of ["bug", "true"]) {
    await expect(clientOf(token).left("a")).rejects.toThrow("see its log");
  }
  expect(errors).toEqual([
    expect.stringMatching(/^a secret of the server \(error \w+\)$/),
    expect.stringContaining("must return the identity"),
  ]);
  expect(group.replicas[0].status().last.index).toBe(index);
});

test("only what has a schema can be called, with no further arguments, and a migration only if allowed", async () => {
  const { clientOf, post } = await served();
  await expect(clientOf().unchecked()).rejects.toThrow("give it an entry in schemas");
  await expect(clientOf().convert()).rejects.toMatchObject({ code: "permission_denied" });
  expect(await post("/v1/call/left", { args: ["a", "more"] })).toMatchObject({
    code: "invalid_argument",
  });
  expect(await post("/v1/call/constructor", {})).toMatchObject({ code: "unsupported_version" });
  expect(await (await served({ allowsMigrations: true })).clientOf().convert()).toBe("converted");
});

test("JSON works without a client, and bad input gets a clear error", async () => {
  const { post, urls } = await served();
  const keyed = { "idempotency-key": "order-7" };
  for (const _ of [1, 2]) {
    expect(await post("/v1/call/take", { args: ["apple", 1] }, keyed)).toEqual({
      status: 200,
      result: 999,
    });
  }
  const thrown = { status: 422, code: "thrown", message: "only 0 left", fields: { left: 0 } };
  expect(await post("/v1/call/take", { args: ["pear", 1] })).toMatchObject(thrown);
  const dataOf = (value: unknown) => ({ data: encodeData([value]).toBase64() });
  const cycle: unknown[] = [];
  cycle.push(cycle);
  const doubled = Array.from({ length: 25 }).reduce((inner) => [inner, inner], []);
  const bodies = [
    ["invalid_argument", "{"],
    ["invalid_argument", { data: "%" }],
    ["invalid_argument", { data: "DAk=" }],
    ["invalid_argument", { data: "AA==" }],
    ["invalid_argument", { arguments: [] }],
    ["too_large", dataOf(cycle)],
    ["too_large", dataOf(Array.from({ length: 1000 }, () => huge))],
    ["too_large", dataOf(doubled)],
    ["too_large", `{"args":${"[".repeat(50_000)}${"]".repeat(50_000)}}`],
    ["too_large", { args: ["x".repeat(1 << 20)] }],
  ] as const;
  for (const [code, body] of bodies) {
    expect(await post("/v1/call/note", body)).toMatchObject({ code });
  }
  expect(await post("/v1/call/note", {}, { "content-type": "text/plain" })).toMatchObject({
    status: 415,
  });
  expect(await post("/v1/other", {})).toMatchObject({ status: 404 });
  expect((await fetch(`${urls[0]}/v1/call/left`)).status).toBe(405);
});

test("a browser may call from the handler's own origin, and from those that are listed", async () => {
  const { post, urls } = await served({ origins: ["https://shop.example"] });
  const from = async (origin: string) =>
    (await post("/v1/call/left", { args: ["a"] }, { origin }))["status"];
  const own = new URL(at(urls, 0)).origin;
  expect(
    await Promise.all([own, "https://shop.example", "https://other.example", "null"].map(from)),
  ).toEqual([200, 200, 403, 403]);
  for (const options of [
    {},
    { access: byToken, origins: ["*"] },
    { access: byToken, origin: [] },
  ]) {
    expect(() =>
      stock.handler(() => Promise.reject(new Error("unused")), options as Options),
    ).toThrow("invalid_options");
  }
});

test("live queries share a stream, end one by one, and go on when their server has no leader", async () => {
  const streams: string[] = [];
  const { group, urls, clientOf } = await served({
    access: (_, call) => !(call.name === "left" && call.args[0] === "secret") && "ann",
  });
  const shop = clientOf("ann", {
    fetch(url, init) {
      if ((url as string).endsWith("/v1/watch")) streams.push(url as string);
      return fetch(url, init);
    },
  });
  const stop = new AbortController();
  const live = shop.watch({ signal: stop.signal });
  const [left, plenty, secret] = [live.left("apple"), live.plenty("apple"), live.left("secret")];
  const firsts = await Promise.all([
    next(left),
    next(plenty),
    next(secret).catch((error: unknown) => error),
  ]);
  expect([...firsts, streams.length]).toMatchObject([1000, true, { code: "permission_denied" }, 1]);
  await shop.take("apple", 1);
  expect(await next(left)).toBe(999);
  await expect(next(plenty)).rejects.toBeInstanceOf(OutOfStock);

  const serving = urls.findIndex((url) => streams[0]?.startsWith(url));
  await group.cutOff(serving);
  await stock.on(at(group.replicas, (serving + 1) % 3)).take("apple", 1);
  await group.advance("10s");
  expect(await next(left)).toBe(998);
  const end = next(left);
  stop.abort();
  expect(await end).toBe("ended");
});

test("a client without a server says so, and that nothing has happened", async () => {
  const [port] = await freePorts(1);
  const shop = connect<typeof stock>(`http://127.0.0.1:${port}/stock`, { timeoutMs: 200 });
  await expect(shop.take("apple", 1)).rejects.toMatchObject({
    code: "unavailable",
    outcome: "not-applied",
  });
  await expect(next(shop.watch().left("apple"))).rejects.toMatchObject({ code: "unavailable" });
  expect(() => connect(["localhost:80"])).toThrow("an endpoint must be the URL");
});

longTest(
  "the handler works in Express after its parser, in Fastify, and through fetch",
  async () => {
    await using group = await testGroup({ stateMachine: stock });
    const handler = stock.handler(group.replicas[0], { access: (_) => "ann" });
    const app = fastify({ forceCloseConnections: true }).all("/stock/*", handler);
    onTestFinished(() => app.close());
    const clients = [
      connect<typeof stock>(await listen(express().use(express.json()).use("/stock", handler))),
      connect<typeof stock>(`${await app.listen({ host: "127.0.0.1", port: 0 })}/stock/`),
      connect<typeof stock>("http://localhost/stock", {
        fetch: (url, init) => handler.fetch(new Request(url, init)),
      }),
    ];
    for (const shop of clients) {
      await using answers = shop.watch().left("apple");
      const before = Number(await next(answers));
      await Promise.all(Array.from({ length: 20 }, () => shop.take("apple", 1)));
      for await (const left of answers) if (left === before - 20) break;
    }
    expect(await stock.on(group.replicas[0]).left("apple")).toBe(940);
  },
);

longTest("a host serves its groups that have this definition, and no others", async () => {
  const [port] = await freePorts(1);
  await using host = await startHost({
    id: 1,
    cluster: { 1: `127.0.0.1:${port}` },
    dataDir: await temporaryDirectory(),
    groups: (name) => ({ stateMachine: name === "other" ? nextStock : stock }),
    limits: smallBuffers,
  });
  const handler = stock.handler(host, {
    access: (_) => "ann",
    allowsGroup: (_, group) => group !== "private",
  });
  expect(() => stock.handler(host, { access: byToken })).toThrow("needs the option allowsGroup");
  const url = await listen((...both) => void handler(...both));
  const shopOf = (group: string) => connect<typeof stock>(url, { group, timeoutMs: 60_000 });
  for (const name of ["Café +&", "b", "other", "private"]) {
    await host.replica(name, { create: true });
  }
  expect([await shopOf("Café +&").take("apple", 1), await shopOf("b").left("apple")]).toEqual([
    999, 1000,
  ]);
  for (const [group, code] of Object.entries({
    other: "group_not_found",
    missing: "group_not_found",
    private: "permission_denied",
    "": "invalid_argument",
  })) {
    await expect(shopOf(group).take("apple", 1)).rejects.toMatchObject({
      code,
      outcome: "not-applied",
    });
  }
  const answers = shopOf("b").watch().left("apple");
  await next(answers);
  const post = (path: string, headers = {}) =>
    fetch(`${url}/v1/${path}/take?group=b`, {
      method: "POST",
      body: '{"args":["pear",1]}',
      headers: { "content-type": "application/json", ...headers },
    }).then((response) => response.json() as Promise<Record<string, string>>);
  const { session, seal } = await post("session");
  const inSession = { "x-quorate-session": `${session}.1`, "x-quorate-session-seal": seal };
  expect(await post("call", inSession)).toMatchObject({ code: "thrown" });
  const backup = await backUpGroup(host, "b", `${await temporaryDirectory()}/`);
  await host.remove("b");
  await expect(next(answers)).rejects.toMatchObject({ code: "group_not_found" });
  // A restored group gives the numbers of sessions to others, so no earlier seal is valid.
  await restoreGroup(host, backup);
  expect(await post("call", inSession)).toMatchObject({ code: "session_expired" });
});
