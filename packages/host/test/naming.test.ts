import { RaftError } from "@quorate/core";
import { aboutHosts, explain } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster, words } from "./cluster.ts";

test.each([
  ["Node 40002 follows node 3.", "Host 2 follows host 3."],
  ["nodes 1, 20002 and 30003 began", "hosts 1, 2 and 3 began"],
  ["the connection to leader 40002 was lost", "the connection to leader 2 was lost"],
  ["2 of 3 voters after it are silent: 1, 10004", "2 of 3 voters after it are silent: 1, 4"],
  ['In the group "node 40002": node 40002', 'In the group "node 40002": host 2'],
  [
    "state_machine_failed: no node 12345; node 10001",
    "state_machine_failed: no node 12345; host 1",
  ],
])("%s is said about hosts", (text, said) => {
  expect(aboutHosts(text)).toBe(said);
});

test("a healthy group has no findings on a host without a copy", async () => {
  const cluster = await Cluster.start(4, { groups: () => words });
  const replica = await cluster.done(cluster.node(4).replica("a", { ...words, hosts: [1, 2, 3] }));
  expect(explain(replica.status())).toEqual([]);
  await cluster.done(replica.propose("one"));
  expect(explain(structuredClone(replica.status()))).toEqual([]);
  await cluster.done(cluster.node(1).remove("a"));
  await cluster.until(() => replica.status().state === "removed");
  expect(explain(replica.status())).toMatchObject([
    { code: "replica_removed", message: "The group was removed, and host 4 no longer serves it." },
  ]);
});

test("copies that have moved are called by their hosts", async () => {
  const cluster = await Cluster.start(4, { groups: () => words });
  const options = { ...words, hosts: [1, 2, 3] };
  const first = await cluster.done(cluster.node(1).replica("a", options));
  await cluster.done(cluster.node(1).members.drain(3));
  const moved = await cluster.done(cluster.node(4).replica("a", options));
  await cluster.done(first.transferLeadership(4));
  await cluster.until(() => first.status().leader === moved.id);
  expect(moved.id).toBeGreaterThan(10_000);

  const stale = { ifTerm: first.status().term };
  const refusal = await cluster.done(first.propose("one", stale).catch((error: unknown) => error));
  expect(refusal).toBeInstanceOf(RaftError);
  expect(refusal).toMatchObject({ code: "not_leader", leader: 4 });
  expect(() => moved.forgetLeader()).toThrow(/^is_leader: host 4 leads/);

  cluster.kill(4);
  await cluster.run(6000);
  const message: unknown = expect.stringMatching(/^Host 1 is not connected to host 4,/);
  expect(explain(first.status())).toMatchObject([{ message, peers: [4] }]);
});

test("a change of the hosts that is refused names hosts", async () => {
  const cluster = await Cluster.start(3);
  const { members } = cluster.node(1);
  await cluster.done(members.remove(3));
  await expect(cluster.done(members.add({ id: 3, address: "" }))).rejects.toMatchObject({
    code: "invalid_change",
    outcome: "not-applied",
    reason: expect.stringMatching(/^host 3 was removed/) as unknown,
  });
});
