import { RaftError } from "@quorate/core";
import {
  decodeSessionCommand,
  exactlyOnce,
  openSession,
  type Proposer,
  proposeWithKey,
} from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, Watched } from "../cluster.ts";
import { bytesOf, Journal, textOf } from "../journal.ts";
import { LosesAnswers, newCluster, opened, propose, settled } from "../sessions.ts";

test("a command whose answers were lost is applied once, and gives its first result", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  const first = await propose(cluster, session, "a");
  expect(first).toMatchObject({ isReplay: false });
  lossy.lossCount = 3;
  const second = await propose(cluster, session, "b");
  expect(textOf(second.result)).toBe("2:b");
  expect(second).toMatchObject({ index: first.index + 1, isReplay: true });
  expect(lossy.attemptCount).toBe(6);
  expect(await cluster.read(cluster.leader)).toEqual(["a", "b"]);
  await cluster.close();
});

test("a command is repeated as it was, whatever its caller does with the bytes", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  lossy.lossCount = 1;
  const bytes = Buffer.from("a");
  const call = new Watched(session.propose(bytes));
  bytes.fill("b");
  await cluster.until(() => call.isSettled);
  expect(textOf(call.value.result)).toBe("1:a");
  await cluster.close();
});

test("a command is repeated as it was, whatever its proposer does with the bytes", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, {
    propose: (command, options) => lossy.propose(command, options).finally(() => command.fill(0)),
  });
  lossy.lossCount = 1;
  expect(textOf((await propose(cluster, session, "a")).result)).toBe("1:a");
  await cluster.close();
});

test("a command whose new session is never confirmed is not applied, and others wait on", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const losesOpenings: Proposer = {
    propose: (command, options) =>
      (decodeSessionCommand(command).kind === "open" ? lossy : cluster.leader.replica).propose(
        command,
        options,
      ),
  };
  const session = await opened(cluster, losesOpenings, { timeoutMs: 100 });
  await settled(cluster, session.close());
  lossy.lossCount = Number.POSITIVE_INFINITY;
  const [hasty, patient] = [
    session.propose("a", { timeoutMs: 200 }),
    session.propose("b", { timeoutMs: 5000 }),
  ];
  expect((await settled(cluster, hasty)).error).toMatchObject({
    code: "unavailable",
    outcome: "not-applied",
  });
  lossy.lossCount = 0;
  expect(textOf((await settled(cluster, patient)).value.result)).toBe("1:b");
  await cluster.close();
});

test("commands that are under way together keep their numbers apart", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  lossy.lossCount = 4;
  const texts = ["a", "b", "c", "d", "e", "f"];
  const calls = texts.map((text) => new Watched(session.propose(bytesOf(text))));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ value }) => textOf(value.result).slice(2))).toEqual(texts);
  expect([...(await cluster.read(cluster.leader))].sort()).toEqual(texts);
  await cluster.close();
});

test("a command goes on where the leader it was handed to is gone", async () => {
  const cluster = await newCluster();
  const [follower] = cluster.followers;
  if (follower === undefined) return expect.unreachable();
  const session = await opened(cluster, follower.replica, { timeoutMs: 30_000 });
  for (let round = 0; round < 3; round++) {
    const { id } = cluster.leader;
    const call = new Watched(session.propose(bytesOf(`${round}`)));
    // It has left, and the leader has not answered.
    for (let turn = 0; turn < 3; turn++) cluster.clock.runDeferred();
    expect(id).not.toBe(follower.id);
    const left = await cluster.crash(id);
    await cluster.until(() => call.isSettled);
    expect(textOf(call.value.result)).toBe(`${round + 1}:${round}`);
    await cluster.start(id, left, { stateMachine: exactlyOnce(new Journal()) });
    await cluster.untilLed();
    if (cluster.leader.id !== follower.id) continue;
    const other = cluster.voters.find((voter) => voter !== follower.id);
    await settled(cluster, follower.replica.transferLeadership(other));
    await cluster.untilLed();
  }
  expect(await cluster.read(follower)).toEqual(["0", "1", "2"]);
  await cluster.close();
});

test("a command goes on where the leader it was handed to was closed", async () => {
  const cluster = await newCluster();
  const { leader } = cluster;
  const [follower] = cluster.followers;
  if (follower === undefined) return expect.unreachable();
  const session = await opened(cluster, follower.replica, { timeoutMs: 30_000 });
  const call = new Watched(session.propose(bytesOf("a")));
  // It has left, and the leader has not answered.
  for (let turn = 0; turn < 3; turn++) cluster.clock.runDeferred();
  const closing = leader.replica.close();
  await cluster.until(() => call.isSettled);
  expect(textOf(call.value.result)).toBe("1:a");
  await closing;
  await cluster.close();
});

test("a command goes on where another leader's entry has taken its place", async () => {
  const cluster = await newCluster();
  const old = cluster.leader;
  const session = await opened(cluster, old.replica, { timeoutMs: 60_000 });
  cluster.hub.isolate(old.id);
  const call = new Watched(session.propose(bytesOf("a")));
  await cluster.run(5000);
  cluster.hub.rejoin(old.id);
  await cluster.until(() => call.isSettled);
  expect(call.code).toBe("resolved");
  expect(old.replica.status().counters.proposals).toMatchObject({ notApplied: 1, unknown: 0 });
  expect(await cluster.read(old)).toEqual(["a"]);
  await cluster.close();
});

test("an answer that takes most of the time still counts, although the command was repeated", async () => {
  const cluster = await newCluster();
  const { leader, clock } = cluster;
  let attemptCount = 0;
  let answerMs = 0;
  const slow: Proposer = {
    propose: async (command, { timeoutMs = 0, ...options } = {}) => {
      attemptCount += 1;
      const applied = await leader.replica.propose(command, options);
      const delayMs = Math.min(answerMs, timeoutMs);
      await new Promise<void>((resolve) => void clock.setTimer(delayMs, resolve));
      if (answerMs < timeoutMs) return applied;
      throw new RaftError("deadline_exceeded", "the answer came too late");
    },
  };
  const session = await opened(cluster, slow, { timeoutMs: 5000 });
  await propose(cluster, session, "a");
  attemptCount = 0;
  answerMs = 4000;
  expect(await propose(cluster, session, "b")).toMatchObject({ isReplay: false });
  // At once, after half of the time, and after half of what was left.
  expect(attemptCount).toBe(3);
  await cluster.run(5000);
  expect(attemptCount).toBe(3);
  expect(await cluster.read(cluster.leader)).toEqual(["a", "b"]);
  await cluster.close();
});

longTest("a command that waits for a leader is not repeated meanwhile", async () => {
  const cluster = await newCluster();
  const [follower] = cluster.followers;
  if (follower === undefined) return expect.unreachable();
  const session = await opened(cluster, follower.replica, { timeoutMs: 60_000 });
  cluster.hub.isolate(follower.id);
  await cluster.run(5000);
  const call = new Watched(session.propose(bytesOf("a")));
  await cluster.run(50_000);
  expect(follower.replica.status().pending.proposals).toBe(1);
  cluster.hub.rejoin(follower.id);
  await cluster.until(() => call.isSettled);
  expect(call.value).toMatchObject({ isReplay: false });
  await cluster.close();
});

test("time that runs out tells what the last attempt left open", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  lossy.lossCount = Number.POSITIVE_INFINITY;
  const late = await settled(cluster, session.propose(bytesOf("a"), { timeoutMs: 200 }));
  expect(late.error).toMatchObject({ code: "leadership_lost", outcome: "unknown" });
  expect(await cluster.read(cluster.leader)).toEqual(["a"]);
  await cluster.close();
});

test("what certainly had no effect is told at once, and a caller that gives up is heeded", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  const tooLarge = await settled(cluster, session.propose(new Uint8Array(5 * 1024 * 1024)));
  expect(tooLarge.code).toBe("too_large");
  const text: unknown = [1, 2];
  expect((await settled(cluster, session.propose(text as Uint8Array))).code).toBe(
    "invalid_argument",
  );
  expect((await settled(cluster, session.propose(bytesOf("a"), { timeoutMs: 0 }))).code).toBe(
    "invalid_argument",
  );
  const abort = new AbortController();
  lossy.lossCount = Number.POSITIVE_INFINITY;
  lossy.onLost = async () => abort.abort();
  const aborted = await settled(cluster, session.propose(bytesOf("a"), { signal: abort.signal }));
  expect(aborted.error.outcome).toBe("unknown");
  const late = await settled(cluster, session.propose(bytesOf("b"), { signal: abort.signal }));
  expect([late.error.code, late.error.outcome]).toEqual(["aborted", "not-applied"]);
  lossy.lossCount = 0;
  await settled(
    cluster,
    cluster.leader.replica.snapshot().catch(() => {}),
  );
  await cluster.close();
  expect((await settled(cluster, session.propose(bytesOf("c")))).code).toBe("closed");
});

test("no session is opened where nobody leads, or the state machine knows none", async () => {
  const cluster = await newCluster();
  const [follower] = cluster.followers;
  if (follower === undefined) return expect.unreachable();
  cluster.hub.isolate(follower.id);
  await cluster.run(5000);
  const opening = openSession(follower.replica, { clock: cluster.clock, timeoutMs: 500 });
  expect((await settled(cluster, opening)).error.outcome).toBe("not-applied");
  await cluster.close();

  const plain = await Cluster.ready(1);
  const wrong = openSession(plain.leader.replica, { clock: plain.clock });
  expect((await settled(plain, wrong)).code).toBe("unsupported_version");
  await plain.close();
});

test.each([{ timeoutMs: Number.NaN }, { timeoutMs: 0 }, { retryMs: Number.NaN }, { retryMs: -1 }])(
  "a session is not opened with %j",
  async (options) => {
    const cluster = await newCluster();
    const opening = openSession(cluster.leader.replica, { clock: cluster.clock, ...options });
    expect((await settled(cluster, opening)).code).toBe("invalid_options");
    await cluster.close();
  },
);

longTest("too many commands behind one that has not ended are refused", async () => {
  const cluster = await newCluster();
  const stuck: Proposer = { propose: () => new Promise(() => {}) };
  let replica: Proposer = cluster.leader.replica;
  const session = await opened(cluster, { propose: (...call) => replica.propose(...call) });
  replica = stuck;
  for (let count = 0; count < 1024; count++) void session.propose(bytesOf("a"));
  expect((await settled(cluster, session.propose(bytesOf("b")))).code).toBe("busy");
  await cluster.run(5000);
  await cluster.close();
});

test("a command with a key is applied once, though answers are lost and the caller repeats it", async () => {
  const cluster = await newCluster();
  const via = { replica: new LosesAnswers(cluster.leader.replica), clock: cluster.clock };
  await settled(cluster, proposeWithKey(via, "earlier", "z"));
  via.replica.lossCount = 2;
  const key = "k".repeat(64);
  const first = (await settled(cluster, proposeWithKey(via, key, "a"))).value;
  expect([textOf(first.result), first.isReplay]).toEqual(["2:a", true]);
  expect((await settled(cluster, proposeWithKey(via, bytesOf(key), "a"))).value).toEqual(first);
  const other = await settled(cluster, proposeWithKey(via, key, "b"));
  expect(other.error).toMatchObject({ code: "idempotency_conflict", outcome: "not-applied" });
  expect(await cluster.read(cluster.leader)).toEqual(["z", "a"]);
  await cluster.close();
});

test("keys that have filled the memory still expire", async () => {
  const stateMachine = exactlyOnce({
    apply: (entries: readonly unknown[]) => entries.map(() => new Uint8Array(500_000)),
    query: () => [],
    memoryBytes: () => 0,
  });
  const cluster = new Cluster(1, { stateMachine, memoryBytesMax: 2 ** 20 });
  await cluster.start(1);
  await cluster.untilLed();
  const via = { replica: cluster.leader.replica, clock: cluster.clock };
  const codeOf = async (key: string) =>
    (await settled(cluster, proposeWithKey(via, key, "a"))).code;
  for (const key of ["1", "2", "3"]) expect(await codeOf(key)).toBe("resolved");
  await cluster.run(1000);
  expect(await codeOf("4")).toBe("busy");
  await cluster.run(1000);
  vi.spyOn(via.clock, "wall").mockReturnValue(via.clock.wall() + 25 * 3_600_000);
  expect(await codeOf("4")).toBe("resolved");
  await cluster.close();
});

test("a cache counts as memory, but never fills it", async () => {
  const stateMachine = exactlyOnce({
    apply: (entries: readonly unknown[]) => entries.map(() => new Uint8Array(0)),
    query: () => [],
    memoryBytes: () => 2 ** 22,
    cacheBytes: () => 2 ** 22,
  });
  const cluster = new Cluster(1, { stateMachine, memoryBytesMax: 2 ** 20 });
  await cluster.start(1);
  await cluster.untilLed();
  const { replica } = cluster.leader;
  expect(replica.status().memory.stateBytes).toBe(2 ** 19);
  const written = proposeWithKey({ replica, clock: cluster.clock }, "key", "a");
  expect((await settled(cluster, written)).code).toBe("resolved");
  await cluster.close();
});
