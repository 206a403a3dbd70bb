// A follower that has applied a command of its session does not depend on its leader for the result.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { type Cluster, Watched } from "../cluster.ts";
import { newCluster, opened } from "../sessions.ts";

/** Returns a follower with a session, which gets all frames of its leader except the results of commands. */
async function unanswered(cluster: Cluster) {
  const [former, writer] = [cluster.leader, at(cluster.followers, 0)];
  const session = await opened(cluster, writer.replica);
  cluster.links.loses = ({ kind, from }) => kind === "forward-result" && from === former.id;
  return { former, writer, session };
}

test("it answers at once when another member leads, and does not repeat the command", async () => {
  const cluster = await newCluster();
  const { former, writer, session } = await unanswered(cluster);
  const calls = ["a", "a", "b"].map((text) => new Watched(session.propose(text)));
  await cluster.until(() => writer.raft.appliedIndex === former.raft.lastIndex);
  await cluster.run(200);
  const { lastIndex } = former.raft;
  expect(calls.map(({ code }) => code)).toEqual(["pending", "pending", "pending"]);
  await cluster.done(former.replica.transferLeadership(at(cluster.followers, 1).id));
  await cluster.untilSettled(calls, 100);
  expect(calls.map(({ value }) => value.index - lastIndex)).toEqual([-2, -1, 0]);
  await cluster.run(1000);
  expect(writer.raft.lastIndex).toBe(lastIndex + 1);
});

test("it answers when the connection is lost, although no leader can be elected", async () => {
  const cluster = await newCluster();
  const { former, session } = await unanswered(cluster);
  const call = new Watched(session.propose("a"));
  await cluster.run(200);
  for (const { id } of [at(cluster.followers, 1), former]) cluster.kill(id);
  await cluster.untilSettled([call], 100);
  expect(call.code).toBe("resolved");
});

test("it answers at the deadline, if its leader stays and never does", async () => {
  const cluster = await newCluster();
  const { session } = await unanswered(cluster);
  const call = new Watched(session.propose("a", { timeoutMs: 1000 }));
  await cluster.untilSettled([call]);
  expect(call.code).toBe("resolved");
});

test("it does not take a plain command with the same bytes for its own", async () => {
  const cluster = await newCluster();
  const [former, writer] = [cluster.leader, at(cluster.followers, 0)];
  cluster.links.loses = ({ kind }) => kind === "forward";
  const text = "the same bytes, and more of them than the head of a session has";
  const lost = cluster.propose(writer, text, 1000);
  await cluster.write(former, text);
  await cluster.untilSettled([lost]);
  expect(lost.error.outcome).toBe("unknown");
});
