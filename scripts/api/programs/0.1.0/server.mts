// A server and its client, with metrics in the application's own prom-client.
import assert from "node:assert/strict";
import { Client, createHttpServer, KvStore, NodeMetrics } from "@quorate/server";
import { decodeSession } from "@quorate/server/testing";
import { Counter, Gauge, Registry } from "prom-client";
import { exactlyOnce, startReplica } from "quorate";
import { freePorts } from "quorate/testing";

const metrics = new NodeMetrics();
const registry: Registry = metrics.registry;
assert(metrics instanceof NodeMetrics);
assert(registry instanceof Registry);
assert(registry.getSingleMetric("quorate_term") instanceof Gauge);
new Counter({ name: "mine_total", help: "mine", registers: [registry] }).inc();

const replica = await startReplica({
  id: 1,
  cluster: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
  dataDir: "data",
  stateMachine: exactlyOnce(new KvStore()),
  observer: metrics.observer,
  segmentBytes: 65_536,
  reserveBytes: 0,
});
metrics.watch(replica);
const http = createHttpServer(replica, { metrics: () => metrics.text() });
const origin = `http://127.0.0.1:${await http.listen("127.0.0.1", 0)}`;
const client = new Client({ endpoints: [origin], timeoutMs: 600_000 });
await client.put(Buffer.from("key"), Buffer.from("value"));
assert.equal(Buffer.from((await client.get(Buffer.from("key"))).value ?? []).toString(), "value");
const text = await Registry.merge([registry, new Registry()]).metrics();
assert.match(text, /^quorate_term [1-9][^]*^mine_total 1$/m);
client.close();
await Promise.all([http.close(), replica.close()]);

const body = Buffer.from('{"session":7}');
const session: number = decodeSession({ method: "POST", status: 200, headers: {}, body });
assert.equal(session, 7);
