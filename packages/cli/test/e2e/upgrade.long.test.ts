import { fileURLToPath } from "node:url";
import { Client, connectStore } from "@quorate/client";
import { storeFormat } from "@quorate/store";
import { expect, onTestFinished, test } from "vitest";
import { releaseOf } from "../../../../scripts/processes/released.ts";
import { Cluster, type ClusterNode } from "../cluster.ts";
import { type Ended, run } from "../command-process.ts";
import { earlierPrograms } from "../releases.ts";
import { prepareRollBack } from "../roll-back.ts";
import { runHere } from "../run-here.ts";
import { until } from "../../../node/test/until.ts";
import { unpack, UpgradingGroup } from "../upgrading-group.ts";

// Only an earlier format shows the switch to a newer one, so the second tier adds the last release with one.
const { commit: ofFormat3 } = releaseOf("0.3.0");
const withFormat3 = [
  ofFormat3,
  fileURLToPath(new URL(`../released/${ofFormat3}.mjs.br`, import.meta.url)),
] as const;
const programs = [
  ...earlierPrograms(),
  ...(process.env["RELEASES"] === "older" ? [withFormat3] : []),
];

/**
 * Why a node of any version turns down a snapshot that it understands: it still writes or restores another
 * one, or the sender has lost an election meanwhile. The leader then sends the snapshot again.
 */
const snapshotPutOff =
  /^"reason":"(busy: (the|another) snapshot|not_leader: the leader of term \d+ was deposed")/;

test.for(programs)("a group of %s is upgraded node by node under load", async ([, packed]) => {
  const group = await UpgradingGroup.start(packed);
  const [one, two, three] = group.cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const first = await group.client.put("first", "old", { idempotencyKey: "first" });
  await group.agreed();
  const [format = 1] = await group.formats();

  // Each version catches up from a snapshot that the other sends.
  await group.leaveBehind(one);
  await group.upgrade(one);
  await lead(group, one);
  await group.leaveBehind(two);
  await group.downgrade(two);
  for (const node of [one, two]) expect(node.hasLogged("snapshot received")).toBe(true);

  // The way back, from a log and a snapshot that the present version wrote.
  await group.client.takeSnapshot(one.url);
  await group.downgrade(one);

  await group.upgrade(one);
  await group.upgrade(two);
  if (format < storeFormat) {
    await holdBack(group, three, format);
    await group.upgrade(three);
    await switched(group);
    await refuseEarlier(group, three);
  }
  await group.upgrade(three);
  await group.stopLoad();

  expect(await group.load.check()).toEqual([]);
  expect(await group.client.put("first", "old", { idempotencyKey: "first" })).toMatchObject(first);
  for (const node of group.cluster.nodes) {
    await group.kept.expectAt(node.url);
    expect(node.log).not.toMatch(/diverged|states_differ/);
    const refusals = node.log.match(/"reason":.*message refused/g) ?? [];
    expect(refusals.filter((refusal) => !snapshotPutOff.test(refusal))).toEqual([]);
  }
  await watchOldKey(group);
});

const pairs = earlierPrograms("announceCommit").flatMap(([commit, packed]) =>
  ["leader", "follower"].map((role) => [role, commit, packed] as const),
);

test.for(pairs)(
  "with a %s of %s, a follower's watches and reads wait for no heartbeat",
  async ([role, , packed]) => {
    const earlier = await unpack(packed);
    const cluster = await Cluster.prepare(3, []);
    const [first, leader, follower] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
    // Node 1 wins the first election and hands over. Its successor's heartbeats are ten minutes apart.
    const timeless = "--tick-ms 2000 --heartbeat-ticks 300 --election-timeout-ticks 1000".split(
      " ",
    );
    first.start([], earlier);
    leader.start(timeless, role === "leader" ? earlier : undefined);
    follower.start(timeless, role === "follower" ? earlier : undefined);
    const client = new Client({ endpoints: cluster.endpoints });
    onTestFinished(() => client.close());
    await cluster.settled();
    await lead({ client }, leader);
    const [writer, reader] = await Promise.all([storeAt(leader), storeAt(follower)]);
    await until("the follower has caught up", async () => {
      // A read at the leader sends heartbeats, which make up for whatever a new connection has missed.
      await writer.get("key");
      const [own, other] = await Promise.all([leader.status(), follower.status()]);
      return other?.leader === leader.id && other.appliedIndex === own?.commitIndex;
    });

    let value = 0;
    const { revision } = await writer.put("key", value);
    for await (const change of reader.watch("key", { fromRevision: revision })) {
      expect(change).toMatchObject({ kind: "put", value });
      if (++value === 20) break;
      await (value % 2 === 0 ? writer : reader).put("key", value);
    }
    for (; value < 60; value++) {
      await writer.put("key", value);
      expect(await reader.get("key")).toMatchObject({ value });
    }
  },
);

async function storeAt({ url }: ClusterNode): ReturnType<typeof connectStore> {
  const store = await connectStore({ endpoints: [url], timeoutMs: 60_000 });
  onTestFinished(() => store.close());
  return store;
}

function quorate({ cluster }: UpgradingGroup, line: string): Promise<Ended> {
  return runHere([...line.split(" "), "--endpoints", cluster.endpoints.join()]);
}

function statusSays(group: UpgradingGroup, text: string): Promise<void> {
  return until(`status says "${text}"`, async () => {
    return (await quorate(group, "status")).stdout.includes(text);
  });
}

function lead({ client }: { readonly client: Client }, { id }: ClusterNode): Promise<void> {
  return until(`node ${id} leads`, async () => {
    return (await client.transferLeadership(id).catch(() => 0)) === id;
  });
}

/** The last node keeps the group in `format` while it is old, while it is down, and while it is told to. */
async function holdBack(group: UpgradingGroup, last: ClusterNode, format: number): Promise<void> {
  await statusSays(group, `Upgrade node ${last.id}`);
  await group.leaveBehind(last);
  expect(await group.formats()).toEqual([format, format]);
  await group.upgrade(last, ["--format-max", String(format)]);
  await statusSays(group, `Restart node ${last.id} without --format-max`);
  expect(await group.formats()).toEqual([format, format, format]);
}

async function switched(group: UpgradingGroup): Promise<void> {
  await until("all nodes log the switch", () =>
    group.cluster.nodes.every((node) => node.hasLogged(`uses format ${storeFormat}`)),
  );
  const { stdout } = await quorate(group, "status");
  expect(stdout).toContain(`store: format ${storeFormat}, revision `);
  expect(stdout).not.toContain("held at");
}

/** The earlier command ends by itself and says why, while the other nodes carry on. */
async function refuseEarlier(group: UpgradingGroup, node: ClusterNode): Promise<void> {
  await node.stop();
  prepareRollBack(node.dataDir);
  node.start([], group.earlier);
  await until("the earlier command has ended", () => !node.isRunning);
  const { exit, stdout, stderr } = node.process;
  expect(exit?.status).toBeGreaterThan(0);
  // It meets the switch in its log, unless that has gone on in a segment of a newer version.
  expect(stdout + stderr).toMatch(/upgrade this node|unsupported_version: .* has format version 4/);
  await group.load.progress(20);
}

/** A key from before the upgrade is changed by the earlier command, and the present one reports that. */
async function watchOldKey(group: UpgradingGroup): Promise<void> {
  const { stdout } = await quorate(group, "put mark now --json");
  const { revision } = JSON.parse(stdout) as { readonly revision: number };
  const put = ["put", "first", "new", "--endpoints", group.cluster.endpoints.join()];
  expect((await run(put, { program: group.earlier })).stdout).toMatch(/^stored at index/);
  const watched = await quorate(
    group,
    `watch first --from-revision ${revision} --limit 1 --previous --json`,
  );
  expect(JSON.parse(watched.stdout)).toMatchObject({
    kind: "put",
    key: "first",
    value: "new",
    modRevision: revision + 1,
    previous: { value: "old" },
  });
}
