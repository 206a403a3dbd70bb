import { Client, type NodeStatus } from "@quorate/client";
import type { Finding } from "@quorate/runtime";
import { afterEach, beforeEach, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";
import { errorOf, HttpFixture } from "../../server/test/http-fixture.ts";
import { Cluster, type ClusterNode, isAboutLoad } from "./cluster.ts";
import { runHere } from "./run-here.ts";

let http: HttpFixture;

beforeEach(async () => {
  http = await HttpFixture.start();
});

afterEach(() => http.close());

/** The lines that `quorate status` prints below the table, of all nodes, but for those about load. */
async function below(cluster: Cluster, options: readonly string[] = []): Promise<string[]> {
  const result = await runHere(["status", "--endpoints", cluster.endpoints.join(","), ...options]);
  expect(result.exit.status).toBe(0);
  const lines = result.stdout.trimEnd().split("\n");
  const found = lines.slice(lines.findIndex((line) => line.startsWith("store: ")) + 1);
  const findingAt = (at: number): string =>
    found.slice(0, at + 1).findLast((line) => !line.startsWith("  ")) ?? "";
  return found.filter((_, at) => !isAboutLoad(findingAt(at)));
}

async function statusOf(node: ClusterNode, index?: number): Promise<NodeStatus> {
  const client = new Client({ endpoints: [node.url] });
  try {
    const status = await client.status(node.url, { index });
    return { ...status, findings: status.findings.filter(({ code }) => !isAboutLoad(code)) };
  } finally {
    client.close();
  }
}

/** A cluster that has a leader and agrees, and its followers. */
async function settled(
  count: number,
  options: readonly string[] = [],
): Promise<{ cluster: Cluster; leader: ClusterNode; followers: readonly ClusterNode[] }> {
  const cluster = await Cluster.start(count, options);
  await cluster.settled();
  const leader = await cluster.leader();
  // Otherwise a node that is down may also be reported for holding the format back.
  await until("it uses format 4", async () => (await statusOf(leader)).store?.format.used === 4);
  return { cluster, leader, followers: cluster.nodes.filter((node) => node !== leader) };
}

test("GET /v1/status has findings, and answers about an index", async () => {
  const status = (await (await http.send("GET", "/v1/status")).json()) as NodeStatus;
  expect(status.findings).toEqual([]);
  expect(status.indexFindings).toBeUndefined();
  http.replica.state = { state: "full" };
  const about = (await (await http.send("GET", "/v1/status?index=9")).json()) as NodeStatus;
  expect(about.findings.map(({ code }) => code)).toEqual(["disk_full"]);
  expect(about.indexFindings?.map(({ code, index }) => [code, index])).toEqual([
    ["index_not_in_log", 9],
  ]);
  for (const [query, message] of [
    ["index=0", "index is 0, must be at least 1"],
    ["index=x", 'index is "x", must be an integer of at least 0'],
    ["entry=1", 'unknown parameter "entry"'],
  ]) {
    const refused = await http.send("GET", `/v1/status?${query}`);
    expect(await errorOf(refused)).toMatchObject({ status: 400, message });
  }
  expect((await http.send("GET", "/healthz?index=1")).status).toBe(400);
});

longTest("the survivor of three says who is missing for a majority, and what to do", async () => {
  const { cluster, leader, followers } = await settled(3);
  // One that had to wait for the others to start would not log the same again so soon.
  const survivor =
    [leader, ...followers].find((node) => !node.hasLogged('"code":"no_majority"')) ??
    expect.unreachable();
  const dead = cluster.nodes.filter((node) => node !== survivor);
  await until("nothing is found", async () => (await below(cluster)).length === 0);
  await Promise.all(dead.map((node) => node.kill()));
  const missing = dead.map(({ id }) => id);
  await until("the survivor knows", async () => {
    const { findings } = await statusOf(survivor);
    // Each reason is that of the last attempt, in vain by now.
    return (
      findings[0]?.code === "no_majority" && findings[0].message.split("ECONNREFUSED").length > 2
    );
  });
  const lines = await below(cluster);
  const why = (node: ClusterNode | undefined): string =>
    `node ${node?.id}, not connected for \\d+ m?s: connect ECONNREFUSED ${node?.address}`;
  expect(lines.slice(2)).toEqual([
    "  see: quorate/docs/guides/troubleshooting.md#calls-fail-because-there-is-no-leader",
  ]);
  expect(lines[0]).toMatch(
    new RegExp(
      `^error no_majority: There is no leader, so calls wait or fail: node ${survivor.id} and those it is ` +
        "connected to are 1 of 3 voters, and 2 are needed\\. " +
        `Missing: ${why(dead[0])}; ${why(dead[1])}\\.$`,
    ),
  );
  expect(lines[1]).toBe(
    `  to do: Start any 1 of nodes ${missing.join(", ")} with the old data directory, or fix the ` +
      "connection. No data is lost as long as the disks of a majority come back. If the disks of a " +
      "majority are gone for good, replacing members cannot help: use quorate recover.",
  );
  // The log has the same words, once; and tells when it is over.
  await until("it is logged", () => survivor.hasLogged('"code":"no_majority"'));
  dead[0]?.start();
  await until("it is over", () => survivor.hasLogged("resolved: There is no leader"));
  const told = survivor.log.split("\n").filter((line) => line.includes('"code":"no_majority"'));
  expect(told).toHaveLength(2);
  expect(told[0]).toContain(`Missing: node ${dead[0]?.id}, not connected for`);
  expect(told[0]).toContain('"level":"error"');
  await until("only one is missed", async () => {
    const [line] = await below(cluster);
    return line?.startsWith(`warning peer_unreachable: `) === true;
  });
});

longTest("of 3 nodes with 1 down, a paused one holds an index up", () => holdUp(3, 1));
longTest("of 5 nodes with 2 down, a paused one holds an index up", () => holdUp(5, 2));

async function holdUp(count: number, downCount: number): Promise<void> {
  // Long enough to be asked before the leader steps down.
  const { cluster, leader, followers } = await settled(count, ["--election-timeout-ticks", "60"]);
  const down = followers.slice(0, downCount);
  const paused = followers[downCount] ?? expect.unreachable();
  await Promise.all(down.map((node) => node.kill()));
  await until("the leader misses them", async () => {
    return (await statusOf(leader)).connected.length === count - 1 - downCount;
  });
  paused.process.signal("SIGSTOP");
  const index = (await statusOf(leader)).last.index + 1;
  const url = `${leader.url}/v1/kv/a`;
  const put = fetch(url, { method: "PUT", body: "1" });
  let finding: Finding | undefined;
  await until("the entry is known to wait", async () => {
    [finding] = (await statusOf(leader, index)).indexFindings ?? [];
    return finding?.code === "index_not_committed" && finding.peers?.length === downCount + 1;
  });
  const missing = [...down, paused].map(({ id }) => id).sort((a, b) => a - b);
  const needed = (count + 1) / 2;
  expect([finding?.code, finding?.index, finding?.peers]).toEqual([
    "index_not_committed",
    index,
    missing,
  ]);
  expect(finding?.message).toContain(
    `Entry ${index} is not committed: ${needed - 1} of ${count} voters have it, and ${needed} are needed.`,
  );
  expect(finding?.message).toMatch(
    new RegExp(`node ${paused.id}, \\d+ \\w+ behind, .*connected and last heard from \\d+ m?s ago`),
  );
  for (const { id } of down) {
    expect(finding?.message).toMatch(new RegExp(`node ${id}, \\d+ \\w+ behind, not connected for`));
  }
  // The paused one keeps its connection until others notice that it says nothing.
  await until("there is no majority", async () => {
    const lines = await below(cluster, ["--index", String(index)]);
    const root = lines.find((line) => line.startsWith("error no_majority"));
    return root?.includes(`node ${paused.id}, not connected`) === true;
  });
  paused.process.signal("SIGCONT");
  await put;
  await until("the group is led again, and the entry committed", async () => {
    const [about, ...lines] = await below(cluster, ["--index", String(index)]);
    const codes = lines.filter((line) => !/^ {2}(to do|see):/.test(line));
    return (
      about?.startsWith("info index_applied: ") === true &&
      codes.length === downCount &&
      codes.every((line) => line.startsWith("warning peer_unreachable: "))
    );
  });
}
