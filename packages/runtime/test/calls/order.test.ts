// The commands of one replica that succeed are in the log in the order of their calls.
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { Cluster, type Member, Watched } from "../cluster.ts";
import { newCluster, opened } from "../sessions.ts";

/** Makes the leader refuse a command of a follower, and holds that answer back. Another member then leads. */
async function refuseUnheard(cluster: Cluster) {
  const former = cluster.leader;
  const [writer, next] = [at(cluster.followers, 0), at(cluster.followers, 1)];
  cluster.links.holds = ({ kind, from }) => kind.startsWith("forward") && from !== next.id;
  const first = cluster.propose(writer, "first", 30_000);
  await cluster.done(former.replica.transferLeadership(next.id));
  await cluster.until(() => writer.raft.leader === next.id);
  cluster.links.holds = ({ kind, from }) => kind === "forward-result" && from === former.id;
  return { writer, first };
}

test("a command waits for an earlier one that the former leader sends back", async () => {
  const cluster = await Cluster.ready(3);
  const { writer, first } = await refuseUnheard(cluster);
  const second = cluster.propose(writer, "second");
  await cluster.run(100);
  cluster.links.holds = undefined;
  await cluster.untilSettled([first, second]);
  expect(await cluster.read(writer)).toEqual(["first", "second"]);
});

test("a command that comes back after a later one has succeeded has no effect", async () => {
  const cluster = await Cluster.ready(3);
  const { writer, first } = await refuseUnheard(cluster);
  await cluster.write(writer, "second");
  cluster.links.holds = undefined;
  await cluster.untilSettled([first]);
  expect(await cluster.read(writer)).toEqual(["second"]);
  expect(first.error).toMatchObject({ code: "unavailable", outcome: "not-applied" });
});

test("a command that reaches its leader only in a later term does not follow later commands", async () => {
  const cluster = await Cluster.ready(3);
  const { leader } = cluster;
  const [writer, next] = [at(cluster.followers, 0), at(cluster.followers, 1)];
  cluster.links.holds = ({ from, to }) => from === writer.id && to === leader.id;
  const first = cluster.propose(writer, "first");
  await cluster.done(leader.replica.transferLeadership(next.id));
  await cluster.write(writer, "second");
  await cluster.done(next.replica.transferLeadership(leader.id));
  await cluster.run(50);
  cluster.links.holds = undefined;
  await cluster.untilSettled([first]);
  expect(await cluster.read(writer)).toEqual(["second"]);
  expect(first.error.outcome).toBe("not-applied");
});

test("a command does not pass an earlier one that the network had no room for", async () => {
  const cluster = await Cluster.ready(3);
  const writer = at(cluster.followers, 0);
  cluster.links.refuses = (type) => type === "forward";
  const first = cluster.propose(writer, "first");
  cluster.links.refuses = undefined;
  await cluster.untilSettled([first, cluster.propose(writer, "second")]);
  expect(await cluster.read(writer)).toEqual(["first", "second"]);
});

test("a leader that has long been silent does not hold up the commands for the next one", async () => {
  const cluster = await Cluster.ready(3);
  const [former, writer] = [cluster.leader, at(cluster.followers, 0)];
  cluster.links.silence(former.id);
  const lost = cluster.propose(writer, "lost");
  await cluster.until(() => ![0, former.id].includes(writer.raft.leader));
  await cluster.untilSettled([cluster.propose(writer, "next")], 100);
  expect(lost.code).toBe("pending");
});

const faults: Record<string, (cluster: Cluster, leader: Member) => Member> = {
  "its leader crashes": (cluster, { id }) => {
    const writer = at(cluster.followers, 0);
    cluster.links.silence(id);
    cluster.clock.setTimer(50, () => cluster.kill(id));
    return writer;
  },
  "its leader falls silent": (cluster, { id }) => {
    cluster.links.silence(id);
    return at(cluster.followers, 0);
  },
  "its connection breaks": (cluster, { id }) => {
    const writer = at(cluster.followers, 0);
    cluster.links.loses = ({ kind }) => kind === "forward";
    cluster.clock.setTimer(50, () => {
      cluster.hub.cut(id, writer.id);
      cluster.hub.join(id, writer.id);
      cluster.links.loses = undefined;
    });
    return writer;
  },
  "it is deposed as the leader": (cluster, leader) => {
    cluster.links.silence(leader.id);
    cluster.clock.setTimer(3000, () => (cluster.links.loses = undefined));
    return leader;
  },
};

test.for(Object.entries(faults))(
  "the commands of a session keep their order when %s",
  async ([, fail]) => {
    const cluster = await newCluster();
    const sessions = new Map<Member, Awaited<ReturnType<typeof opened>>>();
    for (const member of cluster.nodes) sessions.set(member, await opened(cluster, member.replica));
    const writer = fail(cluster, cluster.leader);
    const texts = Array.from({ length: 40 }, (_, place) => `${place}`.padEnd(20_000));
    const calls: Watched<unknown>[] = [];
    for (const text of texts) {
      calls.push(
        new Watched(Promise.resolve(sessions.get(writer)?.propose(text, { timeoutMs: 30_000 }))),
      );
      await cluster.run(calls.length < 10 ? 10 : 120);
    }
    await cluster.untilSettled(calls);
    expect(new Set(calls.map(({ code }) => code))).toEqual(new Set(["resolved"]));
    expect((await cluster.read(writer)).map(Number)).toEqual(texts.map(Number));
  },
);
