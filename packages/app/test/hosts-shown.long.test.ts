import type { Host, HostsUpdate } from "@quorate/host";
import type { GroupUpdate } from "@quorate/runtime";
import { createDashboard, NodeMetrics } from "@quorate/server";
import { expect, onTestFinished, test, vi } from "vitest";
import { described, promisedMetrics, withoutHelp } from "../../../scripts/reference/metrics.ts";
import { Cluster, words } from "../../host/test/cluster.ts";
import { askerOf, byCookie, firstUpdate } from "./mounts.ts";

/** Four hosts with eight shards and one group, which host 1 has no copy of. */
async function shop(): Promise<Cluster> {
  const cluster = await Cluster.start(4);
  await cluster.onAll((host) => host.replica("orders", { ...words, hosts: [2, 3, 4] }));
  await cluster.onAll((host) => host.shards("carts", { ...words, count: 8 }));
  await cluster.run(8000);
  return cluster;
}

function askerOn(host: Host): ReturnType<typeof askerOf> {
  return askerOf("http://app.test/admin", createDashboard(host, { access: byCookie }));
}

test("the page of a host shows all hosts and any group, to those who may see it", async () => {
  // So that no round ends before its answers have come.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const cluster = await shop();
  const look = async <Update>(query = ""): Promise<Update> => {
    const response = await cluster.done(askerOn(cluster.node(1))(`/v1/group${query}`, "change"));
    return (await firstUpdate(response)) as Update;
  };
  const ask = askerOn(cluster.node(1));
  const answers = await Promise.all([
    ask("/v1/group"),
    ask("/v1/group", "read", undefined, { "sec-fetch-site": "cross-site" }),
    ask("/v1/group?name=none", "read"),
    ask("/v1/members", "change", {}),
    ask("/readyz"),
  ]);
  expect(answers.map(({ status }) => status)).toEqual([403, 403, 404, 501, 200]);

  const well = await look<HostsUpdate>();
  expect(well.findings).toEqual([]);
  expect(well.groups.map(({ tone }) => tone)).toEqual(Array(9).fill("good"));
  expect(well.hosts.map(({ leaders }) => leaders)).toEqual(cluster.leaderCounts);

  cluster.kill(4);
  await cluster.run(6000);
  const { findings, groups, hosts } = await look<HostsUpdate>();
  expect(findings.map(({ code }) => code)).toEqual(["host_down"]);
  expect(hosts.map(({ figures }) => figures !== undefined)).toEqual([true, true, true, false]);
  for (const group of groups) expect(group.tone).toBe(group.hosts.includes(4) ? "warning" : "good");
  const { members, mayWrite } = await look<GroupUpdate>("?name=orders");
  expect(members.map(({ id, silence }) => silence?.kind ?? id)).toEqual([2, 3, "down"]);
  expect(members.filter(({ status }) => status?.role === "leader")).toHaveLength(1);
  expect(mayWrite).toBe(false);
});

test("the metrics of a host are sums that never fall, with series for the groups asked for", async () => {
  const cluster = await shop();
  const host = cluster.node(2);
  const metrics = new NodeMetrics({ groups: ["carts"] });
  metrics.watch(host);
  const read = async (series: string): Promise<number> => {
    const lines = (await metrics.text()).text.split("\n");
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
  };
  const applied = 'quorate_proposals_total{outcome="applied"}';
  const before = await read(applied);
  const carts = await cluster.done(host.shards("carts", { ...words, count: 8 }));
  const orders = await cluster.done(host.replica("orders", words));
  const here = carts.all.filter((_, at) => host.status().groups[at + 1]?.state === "running");
  await cluster.done(Promise.all([orders, ...here].map((group) => group.propose("a"))));
  expect(await read(applied)).toBe(before + here.length + 1);
  expect(await read('quorate_host_copies{state="running"}')).toBe(here.length + 1);
  expect(await read('quorate_group_copies{group="carts"}')).toBe(here.length);
  expect(await read("quorate_host_leaders")).toBe(cluster.leaderCounts[1]);
  expect((await metrics.text()).text).not.toMatch(/orders|carts\//);

  await cluster.done(host.remove("carts"));
  cluster.kill(4);
  await cluster.run(3000);
  expect(await read('quorate_group_copies{group="carts"}')).toBe(0);
  expect(await read('quorate_group_writes_total{group="carts"}')).toBe(here.length);
  expect(await read('quorate_host_findings{code="host_down",severity="warning"}')).toBe(1);

  const usual = new NodeMetrics().registry;
  const added = metrics.registry
    .getMetricsAsArray()
    .filter(({ name }) => usual.getSingleMetric(name) === undefined);
  const { hosts } = promisedMetrics();
  expect(described(added)).toEqual(hosts);
  expect(withoutHelp(hosts, (await metrics.text()).text)).toEqual([]);
});
