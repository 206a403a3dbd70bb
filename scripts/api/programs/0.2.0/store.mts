// The store in this process, served over HTTP, and used through both clients.
import assert from "node:assert/strict";
import { connectStore, type Job, openStore, schedule, type Store } from "quorate";
import { Client } from "quorate/client";
import { parseAddress } from "quorate/clients";
import { ApiError, createHttpServer, Client as OfServer, NodeMetrics } from "quorate/server";
import { decodeSession } from "quorate/server/testing";

export const report = (): Job => schedule("0 3 * * *", "report", ({ slot }) => console.log(slot));

const member = await openStore({ inMemory: true, callTimeoutMs: 600_000 });
const metrics = new NodeMetrics();
metrics.watch(member.replica, member);
const http = createHttpServer(member.replica, {
  store: member.raw,
  metrics: (status) => metrics.text(status),
});
const { host } = parseAddress("127.0.0.1:1");
const endpoints = [`http://${host}:${await http.listen(host, 0)}`];

const store: Store = await connectStore({ endpoints, timeoutMs: 600_000 });
const { revision } = await store.put("config/rate", { perSecond: 100 });
const lock = await store.lock("writer", { ttlMs: 600_000 });
await store.update<number>("count", (n = 0) => n + 1);
await lock.release();
assert.equal((await member.get<number>("count"))?.value, 1);
for await (const change of member.watch("config/", { fromRevision: revision })) {
  assert.equal(change.key, "config/rate");
  break;
}

assert.equal(OfServer, Client);
const client = new Client({ endpoints, timeoutMs: 600_000 });
assert.equal(Buffer.from((await client.get("count")).value ?? []).toString(), "1");
await assert.rejects(client.get(""), (error) => error instanceof ApiError);
assert.match(await metrics.registry.metrics(), /^quorate_term [1-9]/m);
client.close();
await store.close();
await Promise.all([http.close(), member.close()]);

const body = Buffer.from('{"session":7,"seal":"abc"}');
const opened = decodeSession({ method: "POST", status: 200, headers: {}, body });
assert.deepEqual([opened.session, opened.seal], [7, "abc"]);
