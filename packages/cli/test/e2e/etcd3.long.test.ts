import { once } from "node:events";
import { freePorts } from "@quorate/node";
import { Etcd3, EtcdLockFailedError, type IWatchResponse, type Watcher } from "etcd3";
import {
  afterAll,
  beforeAll,
  beforeEach,
  expect,
  onTestFailed,
  onTestFinished,
  test,
} from "vitest";
import { until } from "../../../node/test/until.ts";
import { connected } from "../../../server/test/served-store.ts";
import { Cluster, type ClusterNode } from "../cluster.ts";

let cluster: Cluster;
let ports: readonly number[];
const hostOf = ({ id }: ClusterNode): string => `127.0.0.1:${ports[id - 1]}`;

beforeAll(async () => {
  // With a longer timeout, the shortest lease would be longer than 3 s.
  cluster = await Cluster.lasting(3, ["--election-timeout-ticks", "40"]);
  ports = await freePorts(3);
  await cluster.elect((node) => ["--etcd", hostOf(node)]);
  await until("all are ready", () =>
    cluster.nodes.every((node) => node.hasLogged("ready to serve")),
  );
});
beforeEach(() => onTestFailed(() => cluster.printLogs()));
afterAll(() => cluster.close());

/** A client of `nodes`, for the running test. */
function clientOf(nodes = cluster.nodes): Etcd3 {
  const client = new Etcd3({ hosts: nodes.map(hostOf) });
  onTestFinished(() => client.close());
  return client;
}

/** One client for each node. */
const clients = (): Etcd3[] => cluster.nodes.map((node) => clientOf([node]));

/** A watcher that is served by `node` and knows the others. Clients draw their server, so it takes a few. */
async function watcherAt(node: ClusterNode, key: string): Promise<Watcher> {
  const { header } = await clientOf([node]).get(key).exec();
  for (;;) {
    const watcher = clientOf().watch().key(key).watcher();
    const [created] = (await once(watcher, "connected")) as [IWatchResponse];
    if (created.header.member_id === header.member_id) return watcher;
    await watcher.cancel();
  }
}

/** What `watcher` is told from now on. */
function noted(watcher: Watcher): string[] {
  const seen: string[] = [];
  watcher.on("put", ({ key, value }) => seen.push(`${key.toString()}=${value.toString()}`));
  watcher.on("delete", ({ key }, was) => seen.push(`-${key.toString()}=${was?.value.toString()}`));
  return seen;
}

test("keys are put, read, listed and deleted, also within namespaces", async () => {
  const client = clientOf();
  const shop = client.namespace("shop/");
  await shop.put("apples").value(3);
  await shop.namespace("shelf/").put("pears").value('{"ripe":true}');
  const { header, value } = await shop.put("apples").value(4).getPrevious();
  await shop.put("apples").touch();
  expect(value.toString()).toBe("3");
  expect(await client.get("shop/apples").number()).toBe(4);
  expect(
    await shop
      .get("apples")
      .revision(Number(header.revision) - 1)
      .string(),
  ).toBe("3");
  expect(await shop.get("shelf/pears").serializable(false).json()).toEqual({ ripe: true });
  expect(await shop.get("plums").exists()).toBe(false);
  expect(await shop.getAll().strings()).toEqual({ apples: "4", "shelf/pears": '{"ripe":true}' });
  expect(await shop.getAll().sort("Create", "Descend").limit(1).keys()).toEqual(["shelf/pears"]);
  expect(
    await client
      .getAll()
      .inRange(client.range({ prefix: "shop/a" }))
      .count(),
  ).toBe(1);
  expect(await shop.delete().prefix("shelf/").getPrevious()).toHaveLength(1);
  expect(await shop.delete().all()).toMatchObject({ deleted: "1" });
  await client.kv.compact({ revision: header.revision });
  await expect(client.get("shop/apples").revision(1).string()).rejects.toThrow(
    "has been compacted",
  );
});

test("transactions decide by their conditions, and transactional memory loses no update", async () => {
  const client = clientOf();
  const create = () =>
    client
      .if("count", "Create", "==", 0)
      .then(client.put("count").value(0))
      .else(client.get("count"))
      .commit();
  expect(await create()).toMatchObject({ succeeded: true });
  expect((await create()).responses[0]?.response_range.kvs[0]?.value.toString()).toBe("0");
  // Each with one of the three levels of isolation that look for conflicts.
  await Promise.all(
    clients().map(async (own, isolation) => {
      for (let round = 0; round < 3; round++) {
        // oxlint-disable-next-line typescript/no-unsafe-enum-assignment -- the three levels are the enum's first values
        await own.stm({ isolation, retries: 100 }).transact(async (memory) => {
          await memory.put("count").value(Number(await memory.get("count").number()) + 1);
        });
      }
    }),
  );
  expect(await client.get("count").number()).toBe(9);
});

test("a lease is kept alive, and takes its keys along when it is revoked or left alone", async () => {
  const client = clientOf();
  const watcher = await client.watch().prefix("lease/").withPreviousKV().only("delete").create();
  const seen = noted(watcher);
  const kept = client.lease(600, { autoKeepAlive: false });
  await kept.put("lease/kept").value("a");
  expect(await kept.keepaliveOnce()).toMatchObject({ TTL: "600" });
  await kept.revoke();
  const left = client.lease(3);
  await left.put("lease/left").value("b");
  left.release();
  await until("both keys are gone", () => seen.length === 2);
  expect(seen).toEqual(["-lease/kept=a", "-lease/left=b"]);
  await watcher.cancel();
});

test("a lock has one holder, and an election passes from one candidate to the next", async () => {
  const [one, other, third] = clients() as [Etcd3, Etcd3, Etcd3];
  await one.lock("lock").do(async () => {
    await expect(other.lock("lock").acquire()).rejects.toThrow(EtcdLockFailedError);
  });
  expect(await other.lock("lock").do(() => "free")).toBe("free");

  const observer = await third.election("office").observe();
  const first = await one.election("office").campaign("one").wait();
  const second = other.election("office").campaign("other");
  const elected = once(second, "elected");
  await second.getCampaignKey();
  await first.proclaim("still one");
  expect(await third.election("office").leader()).toBe("still one");
  await first.resign();
  await elected;
  await until("the observer knows", () => observer.leader() === "other");
  await observer.cancel();
  await second.resign();
});

test("what a client of etcd writes is seen over HTTP, and the reverse", async () => {
  const client = clientOf();
  const store = await connected(cluster.endpoints);
  const watcher = await client.watch().key("from-http").create();
  const seen = noted(watcher);
  await client.put("from-etcd").value('{"n":1}');
  expect(await store.get("from-etcd")).toMatchObject({ value: { n: 1 } });
  const { revision } = await store.put("from-http", [2]);
  const { kvs } = await client.get("from-http").exec();
  expect(kvs).toMatchObject([{ value: Buffer.from("[2]"), mod_revision: String(revision) }]);
  await until("the watch has it", () => seen.length > 0);
  expect(seen).toEqual(["from-http=[2]"]);
  await watcher.cancel();
});

test("a watch has every change once and a lease lives on, through kill -9 of the leader", async () => {
  const leader = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leader);
  const writer = clientOf(others);
  const lease = writer.lease(600, { autoKeepAlive: false });
  await lease.put("survivor").value("here");
  const watcher = await watcherAt(leader, "n");
  const seen = noted(watcher);
  const written: string[] = [];
  const write = async (): Promise<void> => {
    for (let count = 0; count < 20; count++) {
      await writer.put("n").value(written.length);
      written.push(`n=${written.length}`);
    }
  };
  await write();
  await Promise.all([write(), once(watcher, "disconnected"), leader.kill()]);
  await until("the watch has caught up", () => seen.length >= written.length);
  expect(seen).toEqual(written);
  expect(await lease.keepaliveOnce()).toMatchObject({ TTL: "600" });
  await watcher.cancel();
});
