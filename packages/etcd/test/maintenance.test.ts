import { blankAdmin } from "@quorate/store";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import {
  AlarmRequest_AlarmAction as Action,
  AlarmType,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
} from "../src/proto/rpc_pb.ts";
import type { Metadata } from "./client.ts";
import { type Group, startGroup } from "./group.ts";
import { keys, outcomeOf, pair, polling, revisionOf } from "./shorthand.ts";

const quotaBytes = 100_000;
const full = "8 mvcc: database space exceeded";
let group: Group;

beforeAll(async () => {
  group = await startGroup(3, { server: { quotaBytes, auth: { bcryptCost: 4 } } });
});

afterAll(() => group.close());

async function disarm(): Promise<void> {
  const maintenance = group.client(Maintenance);
  for (const { memberID, alarm } of (await maintenance.alarm()).alarms) {
    await maintenance.alarm({ action: Action.DEACTIVATE, memberID, alarm });
  }
}

test("a status names version 3.6, the leader, the indexes and the sizes", async () => {
  const leader = await group.leader();
  expect((await leader.client(Maintenance).status()).dbSize).toBeGreaterThan(0n);
  const revision = revisionOf(await leader.client(KV).put(pair("status", "x".repeat(1000))));
  const status = await leader.client(Maintenance).status();
  expect(status).toMatchObject({
    header: { revision, raftTerm: status.raftTerm },
    leader: BigInt(leader.id),
    dbSizeInUse: status.dbSize,
    dbSizeQuota: BigInt(quotaBytes),
    errors: [],
  });
  expect(status.version).toMatch(/^3\.6\.\d+$/);
  expect(status.dbSize).toBeGreaterThan(1000n);
  expect(status.raftIndex).toBeGreaterThanOrEqual(status.raftAppliedIndex);
  expect(status.raftAppliedIndex).toBeGreaterThan(0n);
});

test("only the leader moves its leadership, and only to a member", async () => {
  const leader = await group.leader();
  const other = group.members[leader.id % 3] ?? leader;
  const targetID = BigInt(other.id);
  expect(await outcomeOf(other.client(Maintenance).moveLeader({ targetID }))).toBe("9 not leader");
  const { moveLeader } = leader.client(Maintenance);
  expect(await outcomeOf(moveLeader({ targetID: 9n }))).toBe("9 bad leader transferee");
  await moveLeader({ targetID });
  expect((await group.leader()).id).toBe(other.id);
});

test("defragmenting takes a snapshot, and a downgrade is refused", async () => {
  const { defragment, downgrade } = group.client(Maintenance);
  const events: string[] = [];
  onTestFinished(group.store.replica.subscribe(({ kind }) => events.push(kind)));
  await defragment();
  expect(events).toContain("snapshot-taken");
  expect(await outcomeOf(downgrade({ version: "3.5" }))).toBe("3 invalid downgrade target version");
  expect(await outcomeOf(downgrade())).toBe("3 wrong downgrade target version format");
});

test("alarms are raised, listed by kind and cleared for any id, and answers have a header", async () => {
  const { alarm, status } = group.client(Maintenance);
  const raised = { memberID: 2n ** 64n - 1n, alarm: AlarmType.CORRUPT };
  const answer = await alarm({ action: Action.ACTIVATE, ...raised });
  expect(answer).toMatchObject({ header: { memberId: 1n }, alarms: [raised] });
  expect((await status()).errors).toEqual(["memberID:18446744073709551615 alarm:CORRUPT "]);
  expect((await alarm({ alarm: AlarmType.NOSPACE })).alarms).toEqual([]);
  expect((await alarm({ action: Action.DEACTIVATE, ...raised, memberID: 1n })).alarms).toEqual([]);
  expect((await alarm({ action: Action.DEACTIVATE, ...raised })).alarms).toMatchObject([raised]);
  expect((await alarm()).alarms).toEqual([]);
});

test("a put beyond the quota raises the alarm, which stops all growth until it is cleared", async () => {
  const [kv, other] = [group.client(KV), group.members[1] ?? group];
  expect(await outcomeOf(kv.put(pair("big", "x".repeat(quotaBytes))))).toBe(full);
  const { alarms } = await other.client(Maintenance).alarm();
  expect(alarms).toMatchObject([{ memberID: 1n, alarm: AlarmType.NOSPACE }]);
  expect(await outcomeOf(other.client(KV).put(pair("small")))).toBe(full);
  expect(await outcomeOf(other.client(Lease).leaseGrant({ TTL: 60n }))).toBe(full);
  await expect(group.store.put("small", 1)).rejects.toMatchObject({ code: "quota_exceeded" });
  expect(await outcomeOf(kv.deleteRange(keys("small")))).toBe("ok");
  await disarm();
  expect(await outcomeOf(kv.put(pair("small")))).toBe("ok");
});

longTest(
  "what is written through another API raises the alarm too, and compacting makes room",
  async () => {
    const kv = group.client(KV);
    await kv.put(pair("small"));
    await group.store.put("big", "x".repeat(quotaBytes));
    const isRaised = async (): Promise<boolean> =>
      (await group.client(Maintenance).alarm()).alarms.length > 0;
    await vi.waitUntil(isRaised, polling);
    await kv.deleteRange(keys("big"));
    const revision = revisionOf(await kv.deleteRange(keys("small")));
    await kv.compact({ revision, physical: true });
    await vi.waitUntil(async () => {
      await disarm();
      return (await outcomeOf(kv.put(pair("small")))) === "ok";
    }, polling);
  },
);

longTest("a retention compacts by itself", async () => {
  const alone = await startGroup(1, { server: { retention: { ms: 50 } } });
  onTestFinished(() => alone.close());
  const kv = alone.client(KV);
  const revision = revisionOf(await kv.put(pair("key", "old")));
  await kv.put(pair("key", "new"));
  const outcome = (): Promise<string> => outcomeOf(kv.range({ ...keys("key"), revision }));
  await vi.waitUntil(async () => (await outcome()).endsWith("has been compacted"), polling);
});

test("with access control, any user may look at the cluster, and only root may change it", async () => {
  const auth = group.client(Auth);
  for (const name of ["root", "ann"]) await auth.userAdd({ name, password: name });
  await auth.userGrantRole({ user: "root", role: "root" });
  await auth.authEnable();
  const login = async (name: string): Promise<Metadata> => ({
    token: (await auth.authenticate({ name, password: name })).token,
  });
  const outcomes = async (metadata: Metadata): Promise<string[][]> => {
    const cluster = group.client(Cluster, metadata);
    const maintenance = group.client(Maintenance, metadata);
    const looks = [cluster.memberList(), maintenance.status(), maintenance.alarm()].map(outcomeOf);
    const changes = [
      cluster.memberAdd(),
      cluster.memberRemove(),
      cluster.memberUpdate(),
      cluster.memberPromote(),
      maintenance.alarm({ action: Action.DEACTIVATE }),
      maintenance.defragment(),
      maintenance.moveLeader(),
      maintenance.downgrade(),
    ].map(outcomeOf);
    return Promise.all([looks, changes].map(async (some) => [...new Set(await Promise.all(some))]));
  };
  const nobody = ["3 user name is empty"];
  const [ann, root] = [await login("ann"), await login("root")];
  expect(await outcomes({})).toEqual([nobody, nobody]);
  expect(await outcomes(ann)).toEqual([["ok"], ["7 permission denied"]]);
  expect((await outcomes(root)).flat().join()).not.toMatch(/denied|is empty/);
});

test("a member that has yet to apply the rules lets no stranger change the members", async () => {
  using _behind = vi.spyOn(group.store.raw, "admin", "get").mockReturnValue(blankAdmin);
  const adding = group.client(Cluster).memberAdd({ peerURLs: [group.url], isLearner: true });
  expect(await outcomeOf(adding)).toBe("3 user name is empty");
});
