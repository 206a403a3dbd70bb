import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { Cluster, type Member, Watched } from "../cluster.ts";
import { Ledger } from "../ledger.ts";

/** Three nodes, one of which has the log by a snapshot, and its state machine not yet. */
interface Restoring {
  readonly cluster: Cluster;
  readonly leader: Member;
  readonly slow: Member;
  readonly third: Member;
  /** Lets the state machine have the state. */
  readonly end: () => void;
}

/** Node 4 became a learner by what the snapshot stands for. */
async function restoring(): Promise<Restoring> {
  const cluster = new Cluster(3, {
    snapshotEveryCount: 5,
    snapshotTailCount: 0,
    snapshotTailBytes: 0,
    snapshotKeepBytesMax: 0,
    callTimeoutMs: 20_000,
  });
  const machines = new Map<number, Ledger>();
  for (const id of cluster.voters) {
    const stateMachine = new Ledger();
    machines.set(id, stateMachine);
    await cluster.start(id, new MemoryDisk(), { stateMachine });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  const { leader } = cluster;
  const [slow, third] = cluster.followers;
  const machine = machines.get(slow?.id ?? 0);
  if (slow === undefined || third === undefined || machine === undefined) {
    throw new Error("there are followers");
  }
  cluster.hub.isolate(slow.id);
  await cluster.run(2000);
  const added = new Watched(leader.replica.members.add({ id: 4, address: "", as: "learner" }));
  await cluster.until(() => added.isSettled);
  for (let count = 0; count < 20; count++) await cluster.write(leader, `c${count}`);
  let end = (): void => {};
  machine.restoring = new Promise((resolve) => (end = resolve));
  cluster.hub.rejoin(slow.id);
  await cluster.until(() => slow.events.some(({ kind }) => kind === "snapshot-received"));
  await cluster.run(500);
  return { cluster, leader, slow, third, end };
}

test("leadership is not handed to a node whose state is being restored", async () => {
  const { cluster, leader, slow, end } = await restoring();
  const early = new Watched(leader.replica.transferLeadership(slow.id));
  await cluster.until(() => early.isSettled);
  expect(early.code).toBe("transfer_failed");
  expect(await cluster.write(leader, "goes on")).toBe("goes on");
  end();
  await cluster.run(500);
  const late = new Watched(leader.replica.transferLeadership(slow.id));
  await cluster.until(() => late.isSettled);
  expect(late.value).toBe(slow.id);
  await cluster.close();
});

test("a leader whose state is being restored lets a change of members wait", async () => {
  const { cluster, leader, slow, third, end } = await restoring();
  // Only the slow one has what the others need of their next leader.
  cluster.hub.isolate(third.id);
  await cluster.write(leader, "last");
  cluster.hub.isolate(leader.id);
  cluster.hub.join(third.id, slow.id);
  await cluster.until(() => slow.replica.status().role === "leader");
  const removal = new Watched(slow.replica.members.remove(4));
  await cluster.run(500);
  expect(removal.code).toBe("pending");
  end();
  await cluster.until(() => removal.isSettled);
  expect(removal.value.removed).toEqual([4]);
  await cluster.close();
});
