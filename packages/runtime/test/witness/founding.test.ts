// No plan checks the founders of a group, so they may break the rules for witnesses.
import { explain } from "@quorate/runtime";
import { expect, test } from "vitest";
import type { Member } from "../cluster.ts";
import { newCluster } from "../led.ts";
import { eager, joining, startMember, startWitness, witnessed } from "../witnessed.ts";

function findingsOf({ replica }: Member): string[] {
  return explain(replica.status()).map(({ code, severity }) => `${severity} ${code}`);
}

test.for([
  { witnesses: [2, 3], preVote: true },
  { witnesses: [2, 3], preVote: false },
  { witnesses: [1, 2, 3], preVote: true },
])("nobody founds a group of three with %o, and all say why", async ({ witnesses, preVote }) => {
  const cluster = newCluster(3, { ...eager, raft: { preVote } });
  for (const id of witnesses) await startWitness(cluster, id);
  if (!witnesses.includes(1)) await startMember(cluster, 1);
  await cluster.run(5000);
  for (const node of cluster.nodes) {
    expect([node.raft.lastIndex, findingsOf(node)]).toEqual([0, ["error too_many_witnesses"]]);
  }
});

test("the group is founded once the second witness has given way to a member", async () => {
  const cluster = newCluster(3, eager);
  for (const id of [2, 3]) await startWitness(cluster, id);
  const first = await startMember(cluster, 1);
  await cluster.run(3000);
  cluster.kill(2);
  await startMember(cluster, 2);
  expect(await cluster.write(first, "a")).toBe("1");
  await cluster.run(3000);
  expect(cluster.nodes.flatMap(findingsOf)).toEqual([]);
});

test("a group that has two witnesses already starts again, says so, and can be mended", async () => {
  const cluster = newCluster(3, eager);
  await startWitness(cluster, 2);
  await cluster.write(await startMember(cluster, 1), "a");
  // The second witness is still empty when the three meet.
  const [ofMember, ofWitness] = [cluster.kill(1).main, cluster.kill(2).main];
  const late = await startWitness(cluster, 3);
  await startWitness(cluster, 2, {}, ofWitness);
  await cluster.run(200);
  expect(late.replica.status().refusesFounding).toBeUndefined();
  const member = await startMember(cluster, 1, {}, ofMember);
  expect(await cluster.write(member, "b")).toBe("2");
  await cluster.run(3000);
  for (const node of cluster.nodes) {
    expect(findingsOf(node)).toEqual(["warning too_many_witnesses"]);
  }

  await startMember(cluster, 4, joining);
  await cluster.done(member.replica.members.replace(3, { id: 4, address: "" }));
  await cluster.run(3000);
  expect(findingsOf(member)).toEqual([]);
});

test("a group of one member and a witness is founded, and warns", async () => {
  const cluster = newCluster(2, eager);
  await startWitness(cluster, 2);
  const member = await startMember(cluster, 1);
  expect(await cluster.write(member, "a")).toBe("1");
  expect(findingsOf(member)).toEqual(["warning state_on_one_voter"]);
});

test("a founder that the group refuses as a witness is not said to be stalled", async () => {
  const answer = (request: Uint8Array) => Promise.resolve(request);
  const companion = { witnessRefusal: "it polls its members", start() {}, answer, stop() {} };
  const cluster = newCluster(3, eager);
  await startWitness(cluster, 3);
  for (const id of [1, 2]) await startMember(cluster, id, { companion });
  await cluster.write(cluster.node(1), "a");
  await cluster.run(5000);
  expect(findingsOf(cluster.leader)).toEqual(["warning witness_refused"]);
});

test("a witness that replaces another is not one too many in the joint configuration", async () => {
  const { cluster, leader } = await witnessed();
  await startWitness(cluster, 4, joining);
  const found: string[][] = [];
  leader.replica.subscribe(() => {
    if (leader.raft.confState.votersOutgoing.length > 0) found.push(findingsOf(leader));
  });
  await cluster.done(leader.replica.members.replace(3, { id: 4, address: "" }));
  expect(found).not.toEqual([]);
  expect(found.flat()).not.toContain("warning too_many_witnesses");
});
