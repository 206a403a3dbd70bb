import { Client } from "@quorate/client";
import { RaftError } from "@quorate/core";
import { NodeMetrics } from "@quorate/server";
import { version } from "@quorate/node";
import { expect, test } from "vitest";
import { described, promisedMetrics, withoutHelp } from "../../../scripts/reference/metrics.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";
import { confStateOf, MemoryReplica } from "../../server/test/memory-replica.ts";
import { Cluster, type ClusterNode } from "./cluster.ts";

/** The value of a metric, with its labels as they are written; NaN if it is not there. */
async function metric(node: ClusterNode, name: string): Promise<number> {
  const response = await fetch(`${node.url}/metrics`);
  expect(response.headers.get("content-type")).toMatch(/^text\/plain; version=/);
  const line = (await response.text()).split("\n").find((each) => each.startsWith(`${name} `));
  return Number(line?.slice(name.length + 1));
}

async function reaches(node: ClusterNode, name: string, value: number): Promise<void> {
  await until(`${name} is ${value}`, async () => (await metric(node, name)) === value);
}

longTest("metrics tell what nodes do: writes, snapshots, a change of leader", async () => {
  const cluster = await Cluster.led(3);
  const first = await cluster.leader();
  const client = new Client({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  for (let number = 0; number < 20; number++) {
    await client.put(Buffer.from("key"), Buffer.alloc(100, number));
  }
  await cluster.settled();
  const info = `quorate_info{node="${first.id}",cluster="default",version="${version}"}`;
  expect(await metric(first, info)).toBe(1);
  expect(await metric(first, 'quorate_role{role="leader"}')).toBe(1);
  expect(await metric(first, 'quorate_role{role="follower"}')).toBe(0);
  expect(await metric(first, "quorate_leader")).toBe(first.id);
  expect(await metric(first, "quorate_voters")).toBe(3);
  await reaches(first, "quorate_connected_peers", 2);
  expect(await metric(first, "quorate_applied_commands_total")).toBeGreaterThanOrEqual(20);
  expect(await metric(first, "quorate_log_written_bytes_total")).toBeGreaterThan(2000);
  expect(await metric(first, "quorate_disk_sync_seconds_count")).toBeGreaterThan(10);
  const applied = 'quorate_proposal_stage_seconds_count{stage="applied"}';
  expect(await metric(first, applied)).toBeGreaterThan(0);
  expect(await metric(first, "quorate_elections_won_total")).toBe(1);
  expect(await metric(first, "quorate_elections_started_total")).toBeGreaterThanOrEqual(1);
  expect(await metric(first, "quorate_commit_seconds_count")).toBeGreaterThan(0);
  expect(await metric(first, "quorate_sent_bytes_total")).toBeGreaterThan(2 * 2000);
  expect(await metric(first, "quorate_received_frames_total")).toBeGreaterThan(0);
  expect(await metric(first, "quorate_log_bytes")).toBeGreaterThan(2000);
  for (const peer of cluster.nodes) {
    if (peer === first) continue;
    // What nodes report about themselves may be on its way at any time.
    await reaches(first, `quorate_peer_lag_entries{peer="${peer.id}"}`, 0);
    await reaches(first, `quorate_peer_lag_bytes{peer="${peer.id}"}`, 0);
    await reaches(peer, `quorate_peer_queue_bytes{peer="${first.id}"}`, 0);
    await reaches(peer, "quorate_apply_lag_entries", 0);
    // Each check of the quorum resets this, until the peer next answers.
    await reaches(first, `quorate_peer_active{peer="${peer.id}"}`, 1);
    await reaches(peer, `quorate_peer_connected{peer="${first.id}"}`, 1);
    expect(await metric(peer, `quorate_peer_lag_bytes{peer="${first.id}"}`)).toBeNaN();
    expect(await metric(peer, `quorate_peer_active{peer="${first.id}"}`)).toBeNaN();
  }
  await client.takeSnapshot(first.url);
  expect(await metric(first, 'quorate_snapshots_total{what="taken"}')).toBe(1);
  expect(await metric(first, "quorate_snapshot_index")).toBeGreaterThan(20);

  const next = await client.transferLeadership(3);
  await reaches(first, "quorate_leader", next);
  const ended = 'quorate_leaderships_ended_total{reason="transferred"}';
  expect(await metric(first, ended)).toBe(1);
  expect(await metric(first, 'quorate_role{role="leader"}')).toBe(0);
  client.close();
});

test("a connected node that is no member does not count as a peer", async () => {
  const metrics = new NodeMetrics();
  const replica = new MemoryReplica();
  replica.state = { confState: confStateOf([1, 2, 3]), connected: [2, 4] };
  metrics.watch(replica);
  expect((await metrics.text()).text).toContain("\nquorate_connected_peers 1\n");
});

test("metrics tell when each certificate expires, also while an old and a new one are in use", async () => {
  const metrics = new NodeMetrics();
  const replica = new MemoryReplica();
  metrics.watch(replica);
  const base = { part: "authority", subject: "CN=ca", leftMs: 1000, lifeMs: 2000 } as const;
  const certificates = [
    { ...base, use: "peers", serial: "01", validTo: "1970-01-01T00:01:00.000Z" },
    { ...base, use: "clients", serial: "02", validTo: "1970-01-01T00:02:00.000Z" },
  ] as const;
  const { text } = await metrics.text({ ...replica.status(), certificates });
  const labels = 'part="authority",subject="CN=ca"';
  expect(text.match(/^quorate_certificate.*$/gm)).toEqual([
    `quorate_certificate_expiry_seconds{use="peers",${labels},serial="01"} 60`,
    `quorate_certificate_expiry_seconds{use="clients",${labels},serial="02"} 120`,
  ]);
});

test("what strangers do is counted under one label, whatever they call themselves", async () => {
  const metrics = new NodeMetrics();
  const replica = new MemoryReplica();
  replica.state = { confState: { ...confStateOf([1, 2]), votersOutgoing: [3], learners: [4] } };
  metrics.watch(replica);
  const error = new RaftError("malformed", "it is noise");
  for (let peer = 2; peer < 500; peer++) {
    replica.emit({ kind: "peer-connected", peer });
    replica.emit({ kind: "message-refused", peer, error });
    replica.emit({ kind: "peer-disconnected", peer, reason: "reset" });
  }
  const { text } = await metrics.text();
  for (const name of ["quorate_messages_refused_total", "quorate_peer_disconnects_total"]) {
    expect(text.match(new RegExp(`^${name}.*`, "gm"))).toEqual([
      `${name}{peer="2"} 1`,
      `${name}{peer="3"} 1`,
      `${name}{peer="4"} 1`,
      `${name}{peer="other"} 495`,
    ]);
  }
});

test("what has not happened yet is counted as 0, so that an alert sees the first time", async () => {
  const metrics = new NodeMetrics();
  const replica = new MemoryReplica();
  replica.state = { confState: confStateOf([1, 2]) };
  metrics.watch(replica);
  const { text } = await metrics.text();
  for (const what of ["taken", "failed", "sent", "given-up", "received", "restored"]) {
    expect(text).toContain(`\nquorate_snapshots_total{what="${what}"} 0\n`);
  }
  expect(text).toContain('\nquorate_leaderships_ended_total{reason="disk-stuck"} 0\n');
  expect(text).toContain('\nquorate_peer_disconnects_total{peer="2"} 0\n');
});

test("there are the promised metrics, with their labels and a help text, and no others", async () => {
  const metrics = new NodeMetrics();
  const { members } = promisedMetrics();
  expect(described(metrics.registry.getMetricsAsArray())).toEqual(members);
  expect(withoutHelp(members, (await metrics.text()).text)).toEqual([]);
});
