// @module-tag long
// The options of `metricsOf`, with Prometheus's real clients and OpenTelemetry's real SDK.
import { trace } from "@opentelemetry/api";
import { PrometheusExporter, PrometheusSerializer } from "@opentelemetry/exporter-prometheus";
import { MeterProvider } from "@opentelemetry/sdk-metrics";
import { ClusterRegistry, Gauge, Registry } from "@prometheus-io/client";
import { withTracing } from "@quorate/node";
import { NodeMetrics } from "@quorate/server";
import { Registry as FormerRegistry } from "prom-client";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { replicaOf, World } from "../../../forming/test/world.ts";
import { Cluster as Hosts, words } from "../../../host/test/cluster.ts";
import { breakCopy } from "../../../host/test/damage.ts";
import { Cluster } from "../../../runtime/test/cluster.ts";
import { metricsOf, type MetricsOptions } from "../../src/index.ts";
import { seriesIn } from "./series.ts";
import { client, member } from "./stores.ts";

const puts = 'quorate_call_seconds_count{method="put"}';

/** A meter, and what its SDK exports for Prometheus. */
function sdk() {
  const reader = new PrometheusExporter({ preventServerStart: true });
  const provider = new MeterProvider({ readers: [reader] });
  onTestFinished(() => provider.shutdown());
  const exported = async () => {
    const { resourceMetrics, errors } = await reader.collect();
    expect(errors).toEqual([]);
    // The last argument leaves out the label with the meter's name, which the SDK adds to every series.
    const serializer = new PrometheusSerializer(undefined, false, undefined, false, true);
    return seriesIn(serializer.serialize(resourceMetrics));
  };
  return { meter: provider.getMeter("shop"), exported };
}

/** Each output's name, and a function that returns its options and a way to read it. */
const outputs: readonly [string, () => [MetricsOptions, () => Promise<Record<string, number>>]][] =
  [
    [
      "a registry",
      () => {
        const registry = new Registry();
        return [{ registry }, async () => seriesIn(await registry.metrics())];
      },
    ],
    [
      "a registry of prom-client",
      () => {
        const registry = new FormerRegistry();
        return [{ registry }, async () => seriesIn(await registry.metrics())];
      },
    ],
    [
      "a meter",
      () => {
        const { meter, exported } = sdk();
        return [{ meter }, exported];
      },
    ],
  ];

test("the text, a registry in both formats and a meter have the same values", async () => {
  const cluster = await Cluster.ready(3);
  const { replica } = cluster.leader;
  const registry = new Registry();
  const open = new Registry<typeof Registry.OPENMETRICS_CONTENT_TYPE>();
  open.setContentType(Registry.OPENMETRICS_CONTENT_TYPE);
  const { meter, exported } = sdk();
  const metrics = metricsOf(replica, { registry, meter });
  expect(metricsOf(replica, { registry: open })).toBe(metrics);
  for (const text of ["a", "b"]) await cluster.write(cluster.leader, text);

  const series = seriesIn(await metrics.text());
  expect(series).toMatchObject({
    'quorate_proposals_total{outcome="applied"}': 2,
    quorate_applied_commands_total: 2,
    quorate_commit_seconds_count: 2,
    'quorate_disk_batch_entries_bucket{le="1"}': 2,
    'quorate_proposal_stage_seconds_count{stage="applied"}': 2,
    'quorate_role{role="leader"}': 1,
  });
  expect(await registry.metrics()).toBe(await metrics.text());
  for (let count = 0; count < 2; count++) expect(seriesIn(await open.metrics())).toEqual(series);
  const families = (await open.metrics()).match(/^# TYPE \w+/gm);
  expect([...new Set(families)]).toEqual(families);
  // The SDK has no histogram without a value.
  const withValues = Object.entries(series).filter(
    ([name]) => !name.startsWith("quorate_snapshot_sec"),
  );
  expect(await exported()).toEqual(Object.fromEntries(withValues));
});

test.for(outputs)("%s counts a store once, however it is registered", async ([, open]) => {
  const [options, read] = open();
  const store = await member();
  for (const each of [store, store.as("text"), store.replica]) metricsOf(each, options);
  await store.put("a", 1);
  expect(await read()).toMatchObject({
    [puts]: 1,
    'quorate_call_errors_total{code="busy",method="put"}': 0,
    quorate_applied_commands_total: seriesIn(await metricsOf(store).text())[
      "quorate_applied_commands_total"
    ],
  });
});

test.for(outputs)(
  "%s combines two stores, and keeps the counts of a closed one",
  async ([name, open]) => {
    const [options, read] = open();
    const [one, other] = [await member(), await member()];
    for (const store of [one, other]) {
      metricsOf(store, options);
      await store.put("a", 1);
      await store.rateLimit("limit", { limit: 1, windowMs: 60_000 });
    }
    await one.put("b", 1);
    const counts = { [puts]: 3, 'quorate_rate_limit_decisions_total{decision="allowed"}': 2 };
    const keyCount = other.status().keyCount;
    expect(await read()).toMatchObject({ ...counts, quorate_store_keys: keyCount + 1 });
    await one.close();
    expect(await read()).toMatchObject({ ...counts, quorate_store_keys: keyCount });
    await other.close();
    metricsOf(one, options);
    const series = await read();
    expect(series).toMatchObject(counts);
    expect(series["quorate_store_keys"]).toBe(name === "a meter" ? -1 : undefined);
  },
);

test.for(outputs)("%s tells stores apart by the labels that were asked for", async ([, open]) => {
  const [options, read] = open();
  for (const name of ["a", 'b"\n']) {
    const store = await member();
    const metrics = metricsOf(store, { ...options, labels: { store: name } });
    await store.put("a", 1);
    expect(await metrics.text()).toContain(`quorate_store_keys{store=${JSON.stringify(name)}} 1\n`);
  }
  expect(await read()).toMatchObject({
    'quorate_call_seconds_count{method="put",store="a"}': 1,
    'quorate_call_seconds_count{method="put",store="b\\"\\n"}': 1,
    'quorate_store_keys{store="a"}': 1,
  });
});

test.for(outputs)(
  "%s has all of a member that follows a client and a replica",
  async ([, open]) => {
    const [options, read] = open();
    metricsOf(await client(), options);
    metricsOf((await Cluster.ready(1)).leader.replica, options);
    const store = await member();
    metricsOf(store, options);
    await store.put("a", 1);
    expect(await read()).toMatchObject({ [puts]: 1, quorate_store_keys: 1 });
  },
);

test("a meter ends the gauges that only a leader has, when it no longer leads", async () => {
  const cluster = await Cluster.ready(3);
  const { replica } = cluster.leader;
  const { meter, exported } = sdk();
  metricsOf(replica, { meter });
  const lag = `quorate_peer_lag_entries{peer="${cluster.followers[0]?.id}"}`;
  expect((await exported())[lag]).toBe(0);
  await cluster.done(replica.transferLeadership());
  expect((await exported())[lag]).toBe(-1);
});

test("a registry has the metrics at once, and through all that an application does with it", async () => {
  const store = await member();
  const registry = new Registry();
  new Gauge({ name: "quorate_leader", help: "The application's.", registers: [registry] }).set(7);
  metricsOf(store, { registry });
  expect(seriesIn(await registry.metrics())).toMatchObject({ [puts]: 0, quorate_leader: 7 });
  await store.put("a", 1);
  registry.resetMetrics();
  registry.setDefaultLabels({ app: "shop" });
  expect(await registry.getSingleMetricAsString("quorate_voters")).toContain('{app="shop"} 1');
  expect(seriesIn(await Registry.merge([registry]).metrics())).toMatchObject({ [puts]: 1 });

  registry.clear();
  metricsOf(await member(), { registry });
  expect(seriesIn(await registry.metrics())).toMatchObject({ [puts]: 0, quorate_leader: 1 });
});

test("of the metrics of workers, only counters and histograms are summed", async () => {
  const cluster = await Cluster.ready(3);
  const registries = cluster.nodes.map(({ replica }) => {
    const registry = new Registry();
    metricsOf(replica, { registry });
    return registry;
  });
  for (const each of cluster.nodes) await cluster.write(each, "a");
  const [one = 0, other = 0] = cluster.followers.map(({ id }) => id);
  cluster.hub.cut(one, other);
  await cluster.run(500);
  const sent = structuredClone(
    await Promise.all(registries.map((each) => each.getMetricsAsJSON())),
  );
  expect(seriesIn(await ClusterRegistry.aggregate(sent).metrics())).toMatchObject({
    'quorate_proposals_total{outcome="applied"}': 3,
    'quorate_disk_batch_entries_bucket{le="+Inf"}': 9,
    quorate_leader: cluster.leader.id,
    quorate_voters: 3,
    [`quorate_peer_connected{peer="${one}"}`]: 0,
    quorate_connected_peers: 1,
    'quorate_state{state="running"}': 1,
  });
});

test("a sound member does not hide another's trouble, in a second worker or in the same", async () => {
  const [sound, full] = [(await Cluster.ready(1)).leader, (await Cluster.ready(1)).leader];
  const status = full.replica.status();
  full.replica.status = () => ({ ...status, state: "full" });
  const [one, other, both] = [new Registry(), new Registry(), new Registry()];
  for (const registry of [one, both]) metricsOf(sound.replica, { registry });
  for (const registry of [other, both]) metricsOf(full.replica, { registry });
  const sent = await Promise.all([one.getMetricsAsJSON(), other.getMetricsAsJSON()]);
  for (const registry of [ClusterRegistry.aggregate(sent), both]) {
    expect(seriesIn(await registry.metrics())).toMatchObject({
      'quorate_state{state="running"}': 0,
      'quorate_state{state="full"}': 1,
    });
  }
});

test("neither a meter that throws nor a replica that does fails a call or a scrape", async () => {
  const fail = (): never => {
    throw new Error("broken");
  };
  const { meter } = sdk();
  meter.createHistogram = () => ({ record: fail });
  const registry = new Registry();
  const store = await member();
  metricsOf(store, { meter, registry });
  const { replica } = (await Cluster.ready(1)).leader;
  metricsOf(replica, { registry });
  replica.status = fail;
  await store.put("a", 1);
  expect(seriesIn(await registry.metrics())).toMatchObject({ [puts]: 1 });
});

test("an instance is measured through its wrappers, and after it has joined again", async () => {
  const world = new World();
  const [voter] = await world.joined(3);
  const [learner] = await world.joined(1);
  const replica = replicaOf(learner);
  const metrics = metricsOf(replica);
  expect(metricsOf(withTracing(replica, trace.getTracer("none")))).toBe(metrics);
  const { id } = replica;
  await world.done(replicaOf(voter).members.remove(id));
  await world.until(() => replica.id !== id && replica.status().forming?.phase === "joined", 50);
  await world.write(learner, "a");
  expect(await world.read(learner)).toBe("a");
  expect(seriesIn(await metrics.text())).toMatchObject({ quorate_applied_commands_total: 1 });
});

test.for<[unknown, string]>([
  [null, "must be an object"],
  [new Registry(), "pass the registry as"],
  [new MeterProvider().getMeter("shop"), "pass the meter as"],
  [{ register: new Registry() }, 'no option "register"'],
  [{ registry: Registry }, "registry must be a registry"],
  [{ meter: new MeterProvider() }, "meter must be a meter"],
  [{ labels: "sessions" }, "labels must be an object"],
  [{ labels: new Map([["store", "a"]]) }, "labels must be an object"],
  [{ labels: { "my-store": "a" } }, "the name of a label"],
  [{ labels: { __name__: "a" } }, "the name of a label"],
  [{ labels: { le: "a" } }, 'a label "le" already'],
  [{ labels: { cluster: "a" } }, 'a label "cluster" already'],
  [{ labels: { store: 1 } }, "must be a string"],
  [{ labels: { store: "" } }, "must be a string"],
])("options %# are refused", async ([options, message]) => {
  const { replica } = (await Cluster.ready(1)).leader;
  const refused = new RegExp(`^invalid_options: .*${message}`);
  expect(() => metricsOf(replica, options as never)).toThrow(refused);
});

test.for([undefined, null, "store", {}])("%s cannot be measured", (given) => {
  expect(() => metricsOf(given as never)).toThrow(/^invalid_argument: metricsOf takes/);
});

const ofGroups = (series: Record<string, number>): string[] =>
  Object.keys(series).filter((name) => name.startsWith("quorate_group_") && series[name] !== -1);

test.for(outputs)(
  "%s has series for the sick groups of a host, while they are",
  async ([, make]) => {
    const [options, read] = make();
    const cluster = await Hosts.start(3, { groups: () => words });
    for (const name of ["acme", "sound"]) await cluster.onAll((host) => host.replica(name, words));
    const host = await breakCopy(cluster, 3, "acme");
    const metrics = metricsOf(host, options);
    const named = new NodeMetrics({ groups: ["acme", "sound"] });
    named.watch(host);
    await cluster.run(5000);
    await cluster.done((await cluster.done(host.replica("sound", words))).propose("a"));

    const sick = 'quorate_group_findings{code="replica_failed",group="acme",severity="error"}';
    for (const series of [await read(), seriesIn(await metrics.text())]) {
      expect(ofGroups(series)).toEqual([sick]);
      expect(series).toMatchObject({ [sick]: 1, quorate_host_troubled_groups: 1 });
      expect(series["quorate_disk_sync_seconds_count"]).toBeGreaterThan(0);
    }
    expect(seriesIn((await named.text()).text)).toMatchObject({
      'quorate_group_troubled_copies{group="acme"}': 1,
      'quorate_group_troubled_copies{group="sound"}': 0,
    });
    await cluster.done(host.remove("acme"));
    expect(ofGroups(await read())).toEqual([]);
    expect(() => metricsOf(host, { labels: { group: "a" } })).toThrow("invalid_options");
  },
);

test("a host that was removed shows that until it is closed", async () => {
  const cluster = await Hosts.start(3);
  const [registry, host] = [new Registry(), cluster.node(3)];
  metricsOf(host, { registry });
  const removed = 'quorate_state{state="removed"}';
  await cluster.done(cluster.node(1).members.remove(3));
  await cluster.run(5000);
  expect(seriesIn(await registry.metrics())).toMatchObject({ [removed]: 1 });

  await cluster.done(host.close());
  metricsOf(cluster.node(1), { registry });
  expect(seriesIn(await registry.metrics())).toMatchObject({ [removed]: 0 });
});

longTest("a host has series for at most 100 groups, and none for a lost spare copy", async () => {
  const cluster = await Hosts.start(3);
  await cluster.onAll((host) => host.shards("carts", { ...words, count: 101 }));
  const metrics = metricsOf(cluster.node(1));
  const counts = async (): Promise<unknown[]> => {
    const series = seriesIn(await metrics.text());
    return [ofGroups(series).length, series["quorate_host_troubled_groups"]];
  };
  cluster.kill(3);
  await cluster.run(8000);
  expect(await counts()).toEqual([0, 0]);
  cluster.kill(2);
  await cluster.run(5000);
  expect(await counts()).toEqual([100, 101]);
});
