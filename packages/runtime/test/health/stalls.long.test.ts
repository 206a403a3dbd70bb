import { explain } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster, type Member } from "../cluster.ts";

/**
 * Pauses the process of `member` for 700 ms, `count` times, while the group gets writes. Returns the messages
 * of the findings `member_slow` that the leader has had meanwhile.
 */
async function pause(cluster: Cluster, member: Member, count: number): Promise<string[]> {
  const messages: string[] = [];
  for (let step = 0; step < 10 * count; step++) {
    if (step % 10 === 0) cluster.clockOf(member.id).block(700);
    cluster.propose(cluster.leader, "x");
    await cluster.run(200);
    const findings = explain(cluster.leader.replica.status());
    messages.push(...findings.flatMap((one) => (one.code === "member_slow" ? one.message : [])));
  }
  return messages;
}

test("processes that pause in turn are not called slow, and their leader stays", async () => {
  const cluster = await Cluster.ready(3);
  const { leader, followers } = cluster;
  const { term } = leader.replica.status();
  for (const member of [leader, ...followers]) expect(await pause(cluster, member, 10)).toEqual([]);
  // Alone, these pauses would suffice. But the others have had theirs.
  expect(await pause(cluster, leader, 18)).toEqual([]);
  expect(cluster.leader.replica.status().term).toBe(term);
});

test("a leader whose process alone keeps pausing is named, and hands over", async () => {
  const cluster = await Cluster.ready(3);
  const { leader } = cluster;
  const messages = await pause(cluster, leader, 16);
  expect(messages.filter((text) => !text.startsWith("Node 1 has a slow process"))).toEqual([]);
  expect(messages).not.toEqual([]);
  expect(cluster.leader.replica.status().lastHandover).toMatchObject({ from: 1, reason: "slow" });
});
