// The commands that a leader appends in one iteration share a proposal, but each keeps its own fate.
import { at } from "@quorate/core";
import { expect, test, vi } from "vitest";
import { Cluster, type ClusterOptions, type Member, Watched } from "../cluster.ts";
import { textOf } from "../journal.ts";
import { newCluster, opened } from "../sessions.ts";

const textsOf = (count: number, length = 0): string[] =>
  Array.from({ length: count }, (_, number) => `${number}`.padEnd(length, "."));

/** Lets the leader's window grow beyond the few commands with which it begins. */
async function warmedUp(cluster: Cluster, write: (text: string) => Promise<unknown>) {
  await cluster.done(Promise.all(textsOf(100).map(write)));
  await cluster.run(100);
}

async function warmCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const cluster = await Cluster.ready(3, options);
  await warmedUp(cluster, (text) => cluster.leader.replica.propose(text));
  return cluster;
}

/** Lets only the first append of `former` reach its followers, and has them elect another leader. */
async function deposeAfterOneAppend(cluster: Cluster, former: Member): Promise<void> {
  const { lastIndex } = at(cluster.followers, 0).raft;
  cluster.links.loses = (traffic) =>
    (traffic.from === former.id || traffic.to === former.id) &&
    !(traffic.kind === "append-entries" && "prev" in traffic && traffic.prev.index === lastIndex);
  await cluster.until(() => cluster.others(former).some(({ raft }) => raft.role === "leader"));
}

test("a burst is one proposal, and each command has its own index and result", async () => {
  const cluster = await warmCluster({ raft: { applyBytesMax: 100 } });
  const { leader } = cluster;
  const { proposals } = leader.components.calls;
  const { lastIndex } = leader.raft;
  const decisions = vi.spyOn(proposals.admission, "check").mock.calls;
  const texts = textsOf(50);
  const calls = texts.map((text) => cluster.propose(leader, text));
  expect([decisions.length, proposals.count]).toEqual([1, 50]);
  await cluster.untilSettled(calls);
  expect(calls.map(({ value }) => [value.index - lastIndex, textOf(value.result)])).toEqual(
    texts.map((text, place) => [place + 1, `${101 + place}:${text}`]),
  );
  expect([proposals.count, proposals.bytes, proposals.outcomes.applied]).toEqual([0, 0, 150]);
  await cluster.close();
});

test("commands with another signal, timeout or term do not share a fate", async () => {
  const cluster = await warmCluster();
  const { replica, raft } = cluster.leader;
  cluster.links.holds = ({ kind }) => kind === "append-entries";
  const controller = new AbortController();
  const { signal } = controller;
  const all = [
    {},
    { signal },
    { signal },
    {},
    { timeoutMs: 50 },
    {},
    { ifTerm: raft.term + 1 },
    {},
  ];
  const calls = all.map((options) => new Watched(replica.propose("a", options)));
  controller.abort();
  await cluster.run(200);
  cluster.links.holds = undefined;
  await cluster.untilSettled(calls);
  expect(calls.map(({ code }) => code).join()).toBe(
    "resolved,aborted,aborted,resolved,deadline_exceeded,resolved,not_leader,resolved",
  );
  await cluster.close();
});

test("the window cuts a run, and the rest follows in its order", async () => {
  const cluster = await warmCluster();
  const { leader } = cluster;
  const texts = textsOf(40, 100_000);
  const calls = texts.map((text) => cluster.propose(leader, text));
  const { heldCount } = leader.components.calls.admission;
  expect([heldCount > 20, heldCount < 39]).toEqual([true, true]);
  await cluster.untilSettled(calls);
  expect(leader.journal.commands.slice(100)).toEqual(texts);
  await cluster.close();
});

test("a new leader keeps the beginning of a run, and replaces its end", async () => {
  const cluster = await warmCluster({ raft: { messageBytesMax: 500 } });
  const former = cluster.leader;
  const calls = textsOf(10, 100).map((text) => cluster.propose(former, text, 60_000));
  await deposeAfterOneAppend(cluster, former);
  const next = at(cluster.others(former), 0);
  for (const text of textsOf(10)) await cluster.write(next, text);
  cluster.links.loses = undefined;
  await cluster.untilSettled(calls);
  const keptCount = next.journal.commands.filter(({ length }) => length === 100).length;
  expect([keptCount > 1, keptCount < 9]).toEqual([true, true]);
  expect(calls.map(({ code }) => code)).toEqual(
    calls.map((_, place) => (place < keptCount ? "resolved" : "superseded")),
  );
  await cluster.close();
});

test("the commands of a split run still hear their signal and their deadline", async () => {
  const cluster = await warmCluster();
  const former = cluster.leader;
  cluster.links.loses = ({ kind }) => kind === "append-entries";
  const controller = new AbortController();
  const calls = [{ signal: controller.signal }, { timeoutMs: 3000 }].flatMap((options) =>
    textsOf(3).map((text) => new Watched(former.replica.propose(text, options))),
  );
  former.raft.step({
    kind: "heartbeat",
    from: at(cluster.followers, 0).id,
    to: former.id,
    term: former.raft.term + 1,
    commitIndex: 0,
    readRound: 0,
  });
  await cluster.run(200);
  controller.abort();
  await cluster.untilSettled(calls, 3500);
  expect(calls.map(({ code }) => code === "aborted")).toEqual([
    true,
    true,
    true,
    false,
    false,
    false,
  ]);
  expect(former.components.calls.proposals.count).toBe(0);
  await cluster.close();
});

test("a session repeats the end of a run that was replaced, in its order", async () => {
  const cluster = await newCluster({ raft: { messageBytesMax: 500 } });
  const former = cluster.leader;
  const session = await opened(cluster, former.replica);
  await warmedUp(cluster, (text) => session.propose(text));
  const texts = textsOf(10, 100);
  const calls = texts.map((text) => new Watched(session.propose(text, { timeoutMs: 60_000 })));
  await deposeAfterOneAppend(cluster, former);
  cluster.links.loses = undefined;
  await cluster.untilSettled(calls);
  expect(calls.map(({ value }) => textOf(value.result))).toEqual(
    texts.map((text, place) => `${101 + place}:${text}`),
  );
});
