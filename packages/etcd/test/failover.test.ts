import { afterAll, beforeAll, expect, test } from "vitest";
import { KV, Lease } from "../src/proto/rpc_pb.ts";
import { type Group, type Member, startGroup } from "./group.ts";
import { keys, outcomeOf, pair, revisionOf, shown, step } from "./shorthand.ts";
import { eventsOf, Watching } from "./watching.ts";

let group: Group;
beforeAll(async () => {
  group = await startGroup(3);
  await Promise.all(group.members.map(({ server }) => server.ready));
});
afterAll(() => group.close());

/** The leader, and then the others. */
async function cast(): Promise<[Member, Member, Member]> {
  const leader = await group.leader();
  return [leader, ...group.members.filter((member) => member !== leader)] as [
    Member,
    Member,
    Member,
  ];
}

test("every member takes writes, and reads what any other has just written", async () => {
  for (const writer of group.members) {
    await writer.client(KV).put(pair("any", String(writer.id)));
    const answers = await Promise.all(
      group.members.map((reader) => reader.client(KV).range(keys("any"))),
    );
    expect(answers.map(({ kvs }) => shown(kvs[0]))).toEqual(answers.map(() => `any=${writer.id}`));
  }
});

test("a transaction that fails does so on every member", async () => {
  const revision = revisionOf(await group.client(KV).put(pair("whole")));
  const success = [
    step.delete(keys("whole")),
    step.get({ ...keys("whole"), revision: revision + 1n }),
  ];
  expect(await outcomeOf(group.client(KV).txn({ success }))).toMatch(/future revision$/);
  for (const member of group.members) {
    expect(await member.client(KV).range(keys("whole"))).toMatchObject({
      count: 1n,
      header: { revision },
    });
  }
});

test("a follower has the leader renew a lease again and tell its time, without an entry", async () => {
  const [leader, follower] = await cast();
  const leases = follower.client(Lease);
  const { ID } = await leader.client(Lease).leaseGrant({ TTL: 600n });
  const renewals = leases.leaseKeepAlive();
  // The first renewal removes the checkpoint of the grant.
  renewals.send({ ID });
  await renewals.next();
  const before = leader.store.replica.status();
  renewals.send({ ID });
  expect(await renewals.next()).toMatchObject({ ID, TTL: 600n });
  expect(await leases.leaseTimeToLive({ ID })).toMatchObject({ grantedTTL: 600n });
  const after = leader.store.replica.status();
  // An election may come between, with an entry of its own, a checkpoint and its removal.
  expect(after.commitIndex - before.commitIndex).toBeLessThanOrEqual(
    3 * (after.term - before.term),
  );
  renewals.cancel();
});

test("a lease outlasts its leader, and a watch resumes at a member that has missed events", async () => {
  const [leader, follower, other] = await cast();
  const { ID } = await leader.client(Lease).leaseGrant({ TTL: 600n });
  const startRevision = revisionOf(
    await leader.client(KV).put({ ...pair("resume", "1"), lease: ID }),
  );
  const renewals = follower.client(Lease).leaseKeepAlive();
  await leader.stop();
  renewals.send({ ID });
  await group.leader();
  expect(await renewals.next()).toMatchObject({ ID, TTL: 600n });
  expect(await other.client(Lease).leaseTimeToLive({ ID })).toMatchObject({ grantedTTL: 600n });
  for (const value of ["2", "3"]) await follower.client(KV).put(pair("resume", value));
  const stream = new Watching(await group.restart(leader.id));
  await stream.create({ ...keys("resume"), startRevision: startRevision + 2n });
  expect(eventsOf(await stream.next())).toEqual(["resume=3"]);
  renewals.cancel();
});

test("without a majority, local reads and watches work, and no logged write is unavailable", async () => {
  const [alone, ...others] = await cast();
  const startRevision = revisionOf(await alone.client(KV).put(pair("alone", "last")));
  await Promise.all(others.map((member) => member.stop()));
  const hasty = alone.client(KV, { "grpc-timeout": "100m" });
  const { last } = alone.store.replica.status();
  const written = await outcomeOf(hasty.put(pair("alone", "perhaps")));
  // If it has stepped down by now, the write is in no log, and may be repeated.
  const isLogged = alone.store.replica.status().last.index > last.index;
  expect(written).toMatch(isLogged ? /^(4|9) / : /^(4|9|14) /);

  const kv = alone.client(KV);
  const local = { ...keys("alone"), serializable: true };
  expect((await kv.range(local)).kvs.map(shown)).toEqual(["alone=last"]);
  expect(await kv.txn({ success: [step.get(local)] })).toMatchObject({ succeeded: true });
  const stream = new Watching(alone);
  expect(revisionOf(await stream.create(keys("alone")))).toBe(startRevision);
  await stream.create({ ...keys("alone"), startRevision });
  expect(eventsOf(await stream.next())).toEqual(["alone=last"]);

  const calls = [
    hasty.range(keys("alone")),
    hasty.txn({ success: [step.get(local)], failure: [step.get(keys("alone"))] }),
    hasty.txn({ compare: [keys("alone")] }),
  ];
  expect(await Promise.all(calls.map(outcomeOf))).not.toContain("ok");
});
