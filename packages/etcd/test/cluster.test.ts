import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { awaitInvitation, freePorts } from "@quorate/node";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { openStore } from "../../app/src/open-store.ts";
import { fastForward, steady } from "../../node/test/elections.ts";
import { nodeIdOf } from "../src/cluster/ids.ts";
import { Cluster, KV, Maintenance } from "../src/proto/rpc_pb.ts";
import { createEtcdServer } from "../src/server.ts";
import { Connection } from "./client.ts";
import { type Group, startGroup } from "./group.ts";
import { outcomeOf, pair, polling } from "./shorthand.ts";

let group: Group;

beforeAll(async () => {
  // A promotion may take two election timeouts, which a busy machine must not use up.
  group = await startGroup(3, { server: { limits: { electionMs: 15_000 } } });
  await Promise.all(group.members.map(({ server }) => server.ready));
});

afterAll(() => group.close());

async function freeUrl(): Promise<string> {
  return `http://127.0.0.1:${(await freePorts(1)).join("")}`;
}

/** Starts the member that was added at `url`, and waits until its cluster knows it. */
async function startAdded(url: string) {
  const dataDir = await mkdtemp(join(tmpdir(), "quorate-etcd-"));
  const listen = url.slice("http://".length);
  const { id, clusterId } = await awaitInvitation({ listen, timeoutMs: 30_000 });
  // Its first read may be lost before it is connected, and is repeated after its own election timeout.
  const settings = { ...steady, raft: { electionTimeoutTicks: 10 }, dataDir, join: true };
  const store = await openStore({ id, clusterId, cluster: { [id]: listen }, ...settings });
  const server = await createEtcdServer({ store, listen: "127.0.0.1:0", member: { name: "new" } });
  const connection = new Connection(server.urls[0] ?? "");
  onTestFinished(async () => {
    connection.close();
    await server.close();
    await store.close();
    await rm(dataDir, { recursive: true });
  });
  expect(await server.ready).toBe(true);
  return { store, connection };
}

test("every member lists all, and its headers name the cluster, itself and a term", async () => {
  const lists = await Promise.all(
    group.members.map((member) => member.client(Cluster).memberList({ linearizable: true })),
  );
  const addresses = group.store.replica.members.list().members.map(({ address }) => address);
  for (const [at, { header, members }] of lists.entries()) {
    expect(header).toMatchObject({
      clusterId: lists[0]?.header?.clusterId,
      memberId: BigInt(at + 1),
    });
    expect(header?.clusterId).toBeGreaterThan(0n);
    expect(header?.raftTerm).toBeGreaterThan(0n);
    expect(members).toMatchObject(
      group.members.map(({ id, url }) => ({
        ID: BigInt(id),
        name: `node-${id}`,
        peerURLs: [`http://${addresses[id - 1] ?? ""}`],
        clientURLs: [url],
        isLearner: false,
      })),
    );
  }
});

test("changes that make no sense are refused in etcd's words", async () => {
  const cluster = group.client(Cluster);
  const { peerURLs = [] } = (await cluster.memberList()).members[1] ?? {};
  const outcomes = [
    cluster.memberAdd({ peerURLs: [] }),
    cluster.memberAdd({ peerURLs: ["http://127.0.0.1"] }),
    cluster.memberAdd({ peerURLs }),
    cluster.memberUpdate({ ID: 1n, peerURLs }),
    cluster.memberUpdate({ ID: 9n, peerURLs }),
    cluster.memberRemove({ ID: (1n << 53n) + 2n }),
    cluster.memberPromote({ ID: 9n }),
    cluster.memberPromote({ ID: 2n }),
  ].map(outcomeOf);
  expect(await Promise.all(outcomes)).toEqual([
    ...Array.from({ length: 2 }, () => "3 given member URLs are invalid"),
    ...Array.from({ length: 2 }, () => "9 Peer URLs already exists"),
    ...Array.from({ length: 3 }, () => "5 member not found"),
    "9 can only promote a learner member",
  ]);
});

test("an id comes from the URL and the second, and one that was removed is not given again", async () => {
  const cluster = group.client(Cluster);
  const request = { peerURLs: [await freeUrl()], isLearner: true };
  using _now = vi.spyOn(Date, "now").mockReturnValue(Date.now());
  const first = (await cluster.memberAdd(request)).member?.ID ?? 0n;
  expect(await outcomeOf(cluster.memberAdd(request))).toBe("9 member ID already exist");
  await cluster.memberRemove({ ID: first });
  const second = (await cluster.memberAdd(request)).member?.ID ?? 0n;
  expect(second).not.toBe(first);
  await cluster.memberRemove({ ID: second });
});

test("of two learners that are added at once, one is too many", async () => {
  const urls = [await freeUrl(), await freeUrl()];
  const outcomes = urls.map(async (url, at) =>
    outcomeOf(
      (group.members[at] ?? group).client(Cluster).memberAdd({ peerURLs: [url], isLearner: true }),
    ),
  );
  expect((await Promise.all(outcomes)).toSorted()).toEqual([
    "9 too many learner members in cluster",
    "ok",
  ]);
  const { members } = await group.client(Cluster).memberList({ linearizable: true });
  await group
    .client(Cluster)
    .memberRemove({ ID: members.find(({ isLearner }) => isLearner)?.ID ?? 0n });
});

longTest(
  "a learner is moved, promoted once it is in step, and forgotten when it removes itself",
  async () => {
    const cluster = group.client(Cluster);
    const added = await cluster.memberAdd({ peerURLs: [await freeUrl()], isLearner: true });
    const { ID = 0n } = added.member ?? {};
    expect(added.members.at(-1)).toMatchObject({ ID, name: "", clientURLs: [], isLearner: true });
    expect(await outcomeOf(cluster.memberPromote({ ID }))).toMatch(/^9 .* in sync with leader$/);
    const moveLeader = (await group.leader()).client(Maintenance).moveLeader({ targetID: ID });
    expect(await outcomeOf(moveLeader)).toBe("9 bad leader transferee");

    const url = await freeUrl();
    const updated = await cluster.memberUpdate({ ID, peerURLs: [url] });
    expect(updated.members.at(-1)?.peerURLs).toEqual([url]);
    const { connection } = await startAdded(url);
    const status = await connection.client(Maintenance).status();
    expect(status).toMatchObject({ isLearner: true, header: { memberId: ID } });
    const promoted = await cluster.memberPromote({ ID });
    expect(promoted.members.at(-1)).toMatchObject({ ID, name: "new", isLearner: false });

    expect((await connection.client(Cluster).memberRemove({ ID })).members).toHaveLength(3);
    const names = (): string[] => [...group.store.raw.admin.notes.keys()];
    expect(names()).toContain("etcd/sign/1");
    await vi.waitUntil(() => !names().some((name) => name.endsWith(`/${nodeIdOf(ID)}`)), polling);
  },
);

longTest(
  "a cluster of one that adds a voter goes on alone until that has started and votes",
  async () => {
    const alone = await startGroup();
    onTestFinished(() => alone.close());
    const cluster = alone.client(Cluster);
    const url = await freeUrl();
    const { members } = await cluster.memberAdd({ peerURLs: [url] });
    expect(members.map(({ isLearner }) => isLearner)).toEqual([false, false]);
    await alone.client(KV).put(pair("meanwhile"));
    for (const call of [
      () => cluster.memberRemove({ ID: 1n }),
      async () => cluster.memberAdd({ peerURLs: [await freeUrl()] }),
    ]) {
      expect(await outcomeOf(call())).toMatch(/not enough started members$/);
    }
    const { store } = await startAdded(url);
    expect(store.replica.status().confState.voters).toHaveLength(2);
  },
);

test("with a member down, risky changes are refused, but not its removal", async () => {
  const cluster = group.client(Cluster);
  await group.members[2]?.stop();
  await group.leader();
  await vi.waitUntil(() => !group.store.replica.status().connected.includes(3), polling);
  const peerURLs = [await freeUrl()];
  expect(await outcomeOf(cluster.memberAdd({ peerURLs }))).toBe("14 unhealthy cluster");
  expect(await outcomeOf(cluster.memberRemove({ ID: 2n }))).toBe("14 unhealthy cluster");
  expect((await cluster.memberRemove({ ID: 3n })).members).toHaveLength(2);
});

test("without a majority, a member still lists the members and says that it has no leader", async () => {
  await group.members[1]?.stop();
  await fastForward("it has no leader", () => group.store.replica.status().leader === 0);
  expect((await group.client(Cluster).memberList()).members).toHaveLength(2);
  const { leader, errors } = await group.client(Maintenance).status();
  expect([leader, errors]).toEqual([0n, ["etcdserver: no leader"]]);
});
