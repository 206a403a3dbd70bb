// @module-tag long
import { join } from "node:path";
import type { Store } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { freePorts } from "@quorate/node";
import { expect, test } from "vitest";
import { promisedMetrics, withoutHelp } from "../../../../scripts/reference/metrics.ts";
import { longTest, sampled } from "../../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { until } from "../../../node/test/until.ts";
import {
  expressLimitStore,
  fastifyLimitStore,
  metricsOf,
  nestLimitStore,
  openStore,
} from "../../src/index.ts";
import { fakeStore, testGroup } from "../../src/testing.ts";
import { expressApp, fastifyApp, nestApp, windowMs } from "../limiters/apps.ts";
import { groupWithDate, visit, warnings } from "../limiters/beside.ts";
import { kinds, member, never, runJob } from "./stores.ts";

/** The value of each series of the store's metrics, by its name without `quorate_`, and its labels. */
async function seriesOf(store: Store): Promise<Record<string, number>> {
  const text = await metricsOf(store).text();
  const lines = Array.from(text.matchAll(/^quorate_(.*) (\S+)$/gm));
  return Object.fromEntries(lines.map(([, series, value]) => [series, Number(value)]));
}

async function untilSeries(store: Store, series: string, least: number): Promise<void> {
  await until(series, async () => ((await seriesOf(store))[series] ?? 0) >= least);
}

test.for(sampled(kinds, 1))("%s counts calls, waits and decisions", async ([, open]) => {
  const store = await open();
  await store.put("before", 1);
  const metrics = metricsOf(store);
  await store.put("secret", "secret");
  await store.as("text").put("secret", '"secret"');
  await expect(store.increment("secret")).rejects.toThrow("secret");
  await expect(store.update("secret", () => Promise.reject(new Error("secret")))).rejects.toThrow(
    "secret",
  );
  const lock = await store.lock("secret");
  await expect(store.withLock("secret", () => {}, { timeoutMs: 200 })).rejects.toThrow("secret");
  expect(await store.tryLock("secret")).toBeUndefined();
  await lock.release();
  for (let count = 0; count < 3; count++) await store.rateLimit("secrets", { limit: 2, windowMs });

  const series = await seriesOf(store);
  expect(series).toMatchObject({
    'call_seconds_count{method="put"}': 2,
    'call_seconds_count{method="update"}': 1,
    'call_errors_total{method="increment",code="malformed"}': 1,
    'call_errors_total{method="withLock",code="unavailable"}': 1,
    'lock_wait_seconds_count{outcome="acquired"}': 1,
    'lock_wait_seconds_count{outcome="failed"}': 1,
    lock_held_seconds_count: 1,
    'rate_limit_decisions_total{decision="allowed"}': 2,
    'rate_limit_decisions_total{decision="refused"}': 1,
  });
  expect(series).not.toHaveProperty(['call_errors_total{method="update",code="other"}']);
  expect(series['lock_wait_seconds_sum{outcome="failed"}']).toBeGreaterThan(0.15);
  const text = await metrics.text();
  expect(text).not.toContain("secret");
  expect(text).toMatch(/^((# (HELP|TYPE) )?quorate_.*\n+)+$/);
  expect(withoutHelp(promisedMetrics().applications, text)).toEqual([]);
  await store.close();
  expect(await seriesOf(store)).toMatchObject({ 'call_seconds_count{method="put"}': 2 });
});

test.for(sampled([false, true], 1))(
  "a member reports on its replica (thread: %s)",
  async (thread) => {
    const store = await member({ thread });
    const text = await metricsOf(store.as("text")).text();
    const ofServers = ["quorate_http_refused_connections_total{limit} counter"];
    expect(withoutHelp(promisedMetrics().members, text)).toEqual(ofServers);
    await store.put("a", 1);
    for (const name of ["disk_sync", "commit", "apply"]) {
      await untilSeries(store, `${name}_seconds_count`, 1);
    }
    expect(await seriesOf(store)).toMatchObject({ 'role{role="leader"}': 1, store_keys: 1 });
  },
);

test("the text has the promised metrics of applications, with their labels", async () => {
  const store = fakeStore({}, await member({ onError() {} }));
  metricsOf(store);
  await store.withLock("a", () => store.increment("a", 0.5)).catch(() => {});
  store.schedule(never, "job", () => {});
  await runJob(store, "job");
  await untilSeries(store, 'job_last_success_timestamp_seconds{job_name="job"}', 1);
  const text = await metricsOf(store).text();
  const all = Array.from(text.matchAll(/^# TYPE (\w+) (\w+)\n(.*)/gm), ([, name, type, first]) => {
    const labels = first?.match(/\w+(?==")/g)?.filter((label) => label !== "le") ?? [];
    return `${name}${labels.length === 0 ? "" : `{${labels.join()}}`} ${type}`;
  });
  const { applications } = promisedMetrics();
  expect(all.slice(0, applications.length).toSorted()).toEqual(applications);
});

test("counters and histograms are there before their first event", async () => {
  const store = await member();
  store.schedule(never, "job", () => {});
  const series = await seriesOf(store);
  expect(series).toMatchObject({
    'call_seconds_count{method="forgetJob"}': 0,
    'call_seconds_bucket{le="+Inf",method="put"}': 0,
    'call_errors_total{method="put",code="unavailable"}': 0,
    'call_errors_total{method="get",code="deadline_exceeded"}': 0,
    'call_errors_total{method="rateLimit",code="busy"}': 0,
    'job_run_seconds_count{job_name="job"}': 0,
    'snapshot_seconds_count{what="sent"}': 0,
    'peer_disconnects_total{peer="other"}': 0,
  });
  expect(Object.keys(series).filter((one) => one.startsWith("call_errors"))).toHaveLength(210);
});

test("what the application's function throws is no error of the store", async () => {
  const store = await member();
  await store.put("text", "a");
  metricsOf(store);
  const errors = async () =>
    Object.entries(await seriesOf(store)).filter(
      ([one, count]) => one.startsWith("call_err") && count > 0,
    );
  const fail = (): never => {
    throw new RaftError("unavailable", "of another store");
  };
  for (const own of [fail, async () => fail(), () => store.increment("text")]) {
    await expect(store.withLock("a", own)).rejects.toThrow(RaftError);
    await expect(store.update("a", own)).rejects.toThrow(RaftError);
  }
  expect(await errors()).toEqual([['call_errors_total{method="increment",code="malformed"}', 2]]);

  await expect(store.update("a", () => undefined)).rejects.toThrow("invalid_argument");
  const losing = store.withLock("a", async ({ key, signal }) => {
    await store.raw.revoke((await store.get(key))?.lease ?? "");
    await until("the lock is lost", () => signal.aborted);
    throw signal.reason;
  });
  await expect(losing).rejects.toThrow("lease_not_found");
  expect((await errors()).slice(1)).toEqual([
    ['call_errors_total{method="update",code="invalid_argument"}', 1],
    ['call_errors_total{method="withLock",code="lease_not_found"}', 1],
  ]);
});

test("a job's last success outlasts its history and every process", async () => {
  const now = Date.UTC(2030, 0, 1, 0, 30);
  await using group = await testGroup({ instances: 1, now, onError() {} });
  const [store] = group.stores;
  let isBroken = false;
  const work = async (): Promise<void> => {
    if (isBroken) throw new Error("broken");
    await group.sleep("10s");
  };
  const known = async (): Promise<unknown[]> => {
    const series = await seriesOf(store);
    const names = ["last_success_timestamp", "success_interval"];
    return names.map((name) => series[`job_${name}_seconds{job_name="job"}`]?.toFixed(0));
  };
  store.schedule("0 * * * *", "job", work);
  await group.advance("1m");
  expect(await known()).toEqual([undefined, undefined]);
  await group.advance("1h");
  const expected = [String(Date.UTC(2030, 0, 1, 1, 0, 10) / 1000), "3600"];
  expect(await known()).toEqual(expected);
  isBroken = true;
  await group.advance("2h");
  expect(await known()).toEqual(expected);

  await group.advance("10h");
  await group.restart(0);
  store.schedule("0 * * * *", "job", work);
  await group.advance("1m");
  expect((await store.job("job"))?.recent.map(({ outcome }) => outcome)).not.toContain("succeeded");
  expect(await known()).toEqual([expected[0], "3590"]);
  await store.pauseJob("job");
  await group.advance("1s");
  expect(await known()).toEqual([expected[0], undefined]);
});

test("the runs of a job count from 0, under a name that stays text", async () => {
  const store = await member({ onError() {} });
  const name = 'a "b\\", c="d"} 1\u2028';
  const label = '{job_name="a \\"b\\\\\\", c=\\"d\\"} 1\u2028"}';
  const work = ({ attempt }: { attempt: number }) => attempt === 1 && new Promise(() => {});
  store.schedule(never, name, work, { retries: 1, retryDelayMs: 0, timeoutMs: 50 });
  const metrics = metricsOf(store);
  expect(await metrics.text()).toContain(`quorate_job_failures_total${label} 0\n`);
  await runJob(store, name);
  await until("two runs", async () => (await metrics.text()).includes(`runs_total${label} 2\n`));
  expect(await metrics.text()).toContain(`quorate_job_failures_total${label} 1\n`);
});

longTest("only the first 100 jobs get a label", async () => {
  const store = await member();
  for (let number = 1; number <= 102; number++) store.schedule(never, `${number}`, () => {});
  const runs = Object.keys(await seriesOf(store)).filter((one) => one.startsWith("job_runs"));
  expect(runs).toHaveLength(101);
  for (const name of ["100", "101", "102"]) await runJob(store, name);
  await untilSeries(store, 'job_runs_total{job_name="100"}', 1);
  await untilSeries(store, 'job_runs_total{job_name="(other)"}', 2);
});

const limiters: Readonly<Record<string, (store: Store) => Promise<string>>> = {
  express: (store) => expressApp({ limit: 2, store: expressLimitStore(store, "hits/") }),
  "tolerant express": (store) =>
    expressApp({ limit: 2, store: expressLimitStore(store, "hits/", { tolerance: 0.5 }) }),
  "fastify with a ban": (store) =>
    fastifyApp({ max: 2, ban: 5, store: fastifyLimitStore(store, "hits/") }),
  nest: (store) =>
    nestApp({ throttlers: [{ limit: 2, ttl: windowMs }], storage: nestLimitStore(store, "hits/") }),
};

longTest.for(Object.entries(limiters))(
  "%s counts each request as it was answered",
  async ([, start]) => {
    const store = await member();
    metricsOf(store);
    const url = await start(store);
    let allowedCount = 0;
    for (let count = 0; count < 6; count++) {
      allowedCount += Number((await visit(url, "/", "ann")).status === 200);
    }
    expect(allowedCount).toBeLessThan(4);
    expect(await seriesOf(store)).toMatchObject({
      'call_seconds_count{method="rateLimit"}': 6,
      'rate_limit_decisions_total{decision="allowed"}': allowedCount,
      'rate_limit_decisions_total{decision="refused"}': 6 - allowedCount,
    });
  },
);

longTest.for([false, true])("a member without a majority answers (thread: %s)", async (thread) => {
  const ports = await freePorts(2);
  const cluster = new Map(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const dataDir = join(await temporaryDirectory(), "1");
  await using store = await openStore({ id: 1, cluster, dataDir, thread, onError() {} });
  metricsOf(store);
  await expect(store.put("a", 1, { timeoutMs: 100 })).rejects.toThrow(Error);
  expect(await seriesOf(store)).toMatchObject({ leader: 0, 'call_seconds_count{method="put"}': 1 });
});

longTest("a limiter that does not say its limit counts calls, and no decisions", async () => {
  const store = await member();
  metricsOf(store);
  const url = await expressApp({ limit: () => 100, store: expressLimitStore(store, "hits/") });
  await visit(url, "/", "ann");
  expect(await seriesOf(store)).toMatchObject({
    'call_seconds_count{method="rateLimit"}': 1,
    'rate_limit_decisions_total{decision="allowed"}': 0,
    'rate_limit_decisions_total{decision="refused"}': 0,
  });
});

longTest("a limiter counts the hits that it refuses at once during an outage", async () => {
  warnings();
  const group = await groupWithDate();
  const [store] = group.stores;
  metricsOf(store);
  const limiter = expressLimitStore(store, "hits/");
  await limiter.increment("ann");
  await group.cutOff(0);
  for (let count = 0; count < 5; count++) {
    await expect(limiter.increment("ann")).rejects.toThrow(Error);
  }
  expect(await seriesOf(store)).toMatchObject({ 'call_seconds_count{method="rateLimit"}': 6 });
});

test("a limiter works on a proxy of a store", async () => {
  const store = await member();
  metricsOf(store);
  const proxy = new Proxy(store, {
    get(target, name, receiver) {
      const value: unknown = Reflect.get(target, name, receiver);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
  expect((await expressLimitStore(proxy, "hits/").increment("ann")).totalHits).toBe(1);
  expect(await seriesOf(proxy)).toMatchObject({ 'call_seconds_count{method="rateLimit"}': 1 });
});

test("the stores of tests have metrics too, and a promise is refused", async () => {
  await using group = await testGroup();
  const [store] = group.stores;
  metricsOf(store);
  await store.put("a", 1);
  expect(await seriesOf(store)).toMatchObject({ 'call_seconds_count{method="put"}': 1 });
  expect(await seriesOf(fakeStore())).toMatchObject({ lock_held_seconds_count: 0 });
  expect(() => metricsOf(Promise.resolve(store) as never)).toThrow(/^invalid_argument.*await/);
});
