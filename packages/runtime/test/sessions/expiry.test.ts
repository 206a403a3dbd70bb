import type { Proposer } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Watched } from "../cluster.ts";
import { bytesOf } from "../journal.ts";
import { LosesAnswers, newCluster, opened, propose, settled } from "../sessions.ts";

test("a session that expired while a slow command was repeated leaves it open", async () => {
  const cluster = await newCluster();
  const { leader, clock } = cluster;
  let isFirst = false;
  const slow: Proposer = {
    propose: async (command, options) => {
      const isSlow = isFirst;
      isFirst = false;
      const applied = await leader.replica.propose(command, options);
      if (isSlow) await new Promise<void>((resolve) => void clock.setTimer(4000, resolve));
      return applied;
    },
  };
  const session = await opened(cluster, slow, { ttlMs: 1000, timeoutMs: 5000 });
  isFirst = true;
  const { error } = await settled(cluster, session.propose(bytesOf("a")));
  expect(error).toMatchObject({ code: "session_expired", outcome: "unknown" });
  expect(await cluster.read(cluster.leader)).toEqual(["a"]);
  await cluster.run(5000);
  await cluster.close();
});

test("a session that expired between two calls is replaced", async () => {
  const cluster = await newCluster();
  const { replica } = cluster.leader;
  const lossy = new LosesAnswers(replica);
  const session = await opened(cluster, lossy, { ttlMs: 10_000 });
  await propose(cluster, session, "a");
  await cluster.run(20_000);
  expect(await propose(cluster, session, "b")).toMatchObject({ isReplay: false });
  // The refused command, another session, and the command again.
  expect(lossy.attemptCount).toBe(2 + 3);
  expect(await cluster.read(cluster.leader)).toEqual(["a", "b"]);
  await cluster.close();
});

test.for(["before", "while"])(
  "a call is refused as closed if the replica closes %s its session is replaced",
  async (when) => {
    const cluster = await newCluster();
    const { replica } = cluster.leader;
    let countLeft = Infinity;
    const closesSoon: Proposer = {
      async propose(command, options) {
        if (--countLeft !== 0) return replica.propose(command, options);
        if (when === "before") await replica.close();
        else cluster.clock.defer(() => void replica.close());
        return replica.propose(command, options);
      },
    };
    const session = await opened(cluster, closesSoon);
    await settled(cluster, session.close());
    // The first attempt finds the session closed, and the second is to open another.
    countLeft = 2;
    const { error } = await settled(cluster, session.propose("a"));
    expect(error).toMatchObject({ code: "closed", outcome: "not-applied" });
    await cluster.close();
  },
);

test("calls that find their session expired together get one in its place", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  await settled(cluster, session.close());
  const calls = Array.from({ length: 50 }, () => new Watched(session.propose(bytesOf("a"))));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(new Set(calls.map(({ value }) => value.index)).size).toBe(50);
  // The refused commands, another session, and the commands again.
  expect(lossy.attemptCount).toBe(2 + 50 + 1 + 50);
  await cluster.close();
});

test("calls wait for the session that one of them opens, and ask nothing meanwhile", async () => {
  const cluster = await newCluster();
  const { leader, clock } = cluster;
  let attemptCount = 0;
  const slow: Proposer = {
    propose: async (command, options) => {
      attemptCount += 1;
      const isReopening = attemptCount === 2 + 3 + 1;
      const applied = await leader.replica.propose(command, options);
      if (isReopening) await new Promise<void>((resolve) => void clock.setTimer(500, resolve));
      return applied;
    },
  };
  const session = await opened(cluster, slow);
  await settled(cluster, session.close());
  const calls = Array.from({ length: 3 }, () => new Watched(session.propose(bytesOf("a"))));
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved", "resolved"]);
  expect(attemptCount).toBe(2 + 3 + 1 + 3);
  await cluster.close();
});

test("a session that expired while a command was repeated leaves it open", async () => {
  const cluster = await newCluster();
  const { replica } = cluster.leader;
  const lossy = new LosesAnswers(replica);
  const session = await opened(cluster, lossy, { ttlMs: 1000 });
  lossy.lossCount = 1;
  lossy.onLost = () => new Promise((resolve) => cluster.clock.setTimer(2000, () => resolve(0)));
  const { error } = await settled(cluster, session.propose(bytesOf("a")));
  expect(error).toMatchObject({ code: "session_expired", outcome: "unknown" });
  expect(await cluster.read(cluster.leader)).toEqual(["a"]);
  await cluster.close();
});

test("a session that was closed is forgotten, and the next command opens another", async () => {
  const cluster = await newCluster();
  const lossy = new LosesAnswers(cluster.leader.replica);
  const session = await opened(cluster, lossy);
  expect((await settled(cluster, session.close())).code).toBe("resolved");
  await propose(cluster, session, "a");
  expect(lossy.attemptCount).toBe(2 + 3);
  await cluster.close();
});
