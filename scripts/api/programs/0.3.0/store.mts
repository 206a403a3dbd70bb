// Counters, rate limits, mirrors and structured values, in this process and over HTTP; and the dashboard.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { connectStore, type Mirror, openStore, type RateLimit, structured } from "quorate";
import { createDashboard, createHttpServer, type Dashboard } from "quorate/server";

const member = await openStore({ inMemory: true, callTimeoutMs: 600_000, onError() {} });
const http = createHttpServer(member.replica, { store: member.raw });
const endpoints = [`http://127.0.0.1:${await http.listen("127.0.0.1", 0)}`];
const client = await connectStore({ endpoints, timeoutMs: 600_000, onError() {} });

assert.equal(await member.increment("visits"), 1);
assert.equal(await client.increment("visits", -3, { idempotencyKey: "once" }), -2);
assert.equal(await client.increment("visits", -3, { idempotencyKey: "once" }), -2);
await client.update<number>("failures", (n = 0) => n + 1, { ttlMs: 3_600_000 });
assert.notEqual((await member.get("failures"))?.lease, undefined);

const limit = { limit: 3, windowMs: 3_600_000, cost: 2 };
const allowed: RateLimit = await client.rateLimit("logins/ann", limit);
assert.deepEqual([allowed.allowed, allowed.remaining, allowed.retryAfterMs], [true, 1, 0]);
const refused = await member.rateLimit("logins/ann", limit);
assert.deepEqual([refused.allowed, refused.count, refused.retryAfterMs > 0], [false, 4, true]);

await member.put("flags/beta", false);
const flags: Mirror<boolean> = await client.mirror<boolean>("flags/");
assert.deepEqual([...flags.values()], [false]);
const changed = new Promise<readonly string[]>((resolve) => flags.onChange(resolve));
const { revision } = await member.put("flags/beta", true);
const [key] = await changed;
assert.deepEqual([flags.get(key), flags.revision], [true, revision]);
flags.close();

const value = { since: new Date(0), tags: new Set(["a"]), sums: new Map([["a", 1n]]) };
await client.as(structured).put("rich", value);
assert.deepEqual((await member.as<typeof value>(structured).get("rich"))?.value, value);
await member.as("text").put("mixed/foreign", "{");
const [foreign] = await client.list("mixed/").toArray();
assert.equal(foreign.error?.code, "malformed");

const dashboard: Dashboard = createDashboard(() => member, {
  access: (request: IncomingMessage) => (request.headers["x-admin"] === "yes" ? "change" : "none"),
});
const server = createServer(dashboard).listen(0, "127.0.0.1");
await once(server, "listening");
const page = `http://127.0.0.1:${(server.address() as AddressInfo).port}/admin/quorate/`;
assert.equal((await fetch(page)).status, 403);
assert.match(await (await fetch(page, { headers: { "x-admin": "yes" } })).text(), /<html/i);
assert.equal((await dashboard.fetch(new Request(`${page}readyz?consistency=local`))).status, 200);

server.closeAllConnections();
server.close();
await client.close();
await Promise.all([http.close(), member.close()]);
