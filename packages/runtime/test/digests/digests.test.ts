import { at } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { crc32c } from "@quorate/wire";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { Cluster, type ClusterOptions, type Member, Watched } from "../cluster.ts";
import { bytesOf, Journal, textOf } from "../journal.ts";

/** A journal that says what it holds. It may be made to hold what no command put there. */
class DigestedJournal extends Journal {
  readonly snapshots = {
    kind: "memory" as const,
    save: () => [bytesOf(JSON.stringify(this.commands))],
    restore: async (chunks: AsyncIterable<Uint8Array>) => {
      let text = "";
      for await (const chunk of chunks) text += textOf(chunk);
      this.commands.splice(0, Infinity, ...(JSON.parse(text) as string[]));
    },
  };

  digest(): Uint8Array {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setUint32(0, crc32c(bytesOf(this.commands.join("\n"))));
    return bytes;
  }
}

const digestEveryCount = 8;

/** A group of so many, led, whose states are compared at every eighth index. */
async function newGroup(
  size: number,
  options: ClusterOptions = {},
): Promise<{
  readonly cluster: Cluster;
  readonly machineOf: (member: Member) => DigestedJournal;
}> {
  const cluster = new Cluster(size, { digestEveryCount, ...options });
  const machines = new Map<number, DigestedJournal>();
  for (const id of cluster.voters) {
    const stateMachine = new DigestedJournal();
    machines.set(id, stateMachine);
    await cluster.start(id, new MemoryDisk(), { stateMachine });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  return { cluster, machineOf: ({ id }) => machines.get(id) ?? new DigestedJournal() };
}

/** Writes until every member that runs has come to an agreed index once more. */
async function passAgreedIndex(cluster: Cluster, member: Member): Promise<void> {
  for (let count = 0; count < digestEveryCount; count++) await cluster.write(member, "x");
  await cluster.run(300);
}

function divergedIn({ events }: Member): object[] {
  return events.filter(({ kind }) => kind === "diverged");
}

test("replicas that made the same of the log say so", async () => {
  const { cluster } = await newGroup(3);
  await passAgreedIndex(cluster, cluster.leader);
  for (const member of cluster.nodes) {
    const { digest } = member.replica.status();
    expect(digest?.agree).toHaveLength(2);
    expect(digest).toMatchObject({ differ: [], unknown: [] });
    expect(divergedIn(member)).toEqual([]);
  }
  await cluster.close();
});

test("nothing is told while nothing is applied, and nothing without digests", async () => {
  const cluster = await Cluster.ready(3, { digestEveryCount: 1 });
  await cluster.write(cluster.leader, "x");
  expect(cluster.leader.replica.status().digest).toBeUndefined();
  await cluster.close();
});

test.each(["leader", "follower"] as const)(
  "a %s whose state differs stops, says where, and does not start again",
  async (who) => {
    const { cluster, machineOf } = await newGroup(3);
    const wrong = who === "leader" ? cluster.leader : cluster.followers[0];
    if (wrong === undefined) throw new Error("there is one");
    machineOf(wrong).commands.push("what nobody wrote");
    const others = cluster.nodes.filter((member) => member !== wrong);
    const [other] = others;
    if (other === undefined) throw new Error("there is another");
    // Its own calls settle, too, whatever becomes of them.
    const calls = Array.from({ length: digestEveryCount }, () => cluster.propose(wrong, "y"));
    await cluster.until(() => wrong.replica.status().state === "failed");
    await cluster.until(() => calls.every(({ isSettled }) => isSettled));
    expect(wrong.replica.status().failure).toMatch(/^diverged: after entry \d+ of term \d+/);
    expect(wrong.events.at(-1)).toMatchObject({ kind: "failed", error: { code: "diverged" } });
    for (const options of [{}, { consistency: "local" as const }]) {
      const read = cluster.ask(wrong, options);
      await cluster.settle();
      expect(read.code).toBe("closed");
    }

    await cluster.until(() => other.replica.status().leader !== wrong.id);
    await passAgreedIndex(cluster, other);
    for (const member of others) {
      expect(member.replica.status().state).toBe("running");
      expect(divergedIn(member)).toContainEqual(expect.objectContaining({ wrong: [wrong.id] }));
      expect(member.replica.status().digest?.agree).toContain(
        others.find((each) => each !== member)?.id,
      );
    }
    const starting = cluster.start(
      wrong.id,
      wrong.memory.afterPowerLoss(() => false),
    );
    await expect(starting).rejects.toMatchObject({ code: "diverged" });
    await cluster.close();
  },
);

test("of two voters that differ both go on, and both say so", async () => {
  const { cluster, machineOf } = await newGroup(2);
  machineOf(cluster.leader).commands.push("what nobody wrote");
  await passAgreedIndex(cluster, cluster.leader);
  for (const member of cluster.nodes) {
    expect(member.replica.status()).toMatchObject({
      state: "running",
      digest: { agree: [], differ: [3 - member.id] },
    });
    expect(divergedIn(member)).toContainEqual(expect.objectContaining({ wrong: [] }));
  }
  await cluster.close();
});

test("a difference is no longer reported once a snapshot has replaced the state", async () => {
  const { cluster, machineOf } = await newGroup(5, {
    digestEveryCount: 32,
    snapshotTailBytes: 0,
    snapshotKeepBytesMax: 0,
  });
  const { hub, leader } = cluster;
  const [wrong, witness, ...spares] = cluster.followers;
  if (wrong === undefined || witness === undefined) throw new Error("there are followers");
  const reports = ({ replica }: Member): boolean =>
    explain(replica.status()).some(({ code }) => code === "states_differ");
  /** Lets `members` return when the log no longer has what they lack. */
  const restore = async (members: readonly Member[]): Promise<void> => {
    await cluster.write(leader, "x");
    const index = leader.replica.status().appliedIndex;
    await cluster.run(3000);
    const snapshot = new Watched(leader.replica.snapshot());
    await cluster.until(() => snapshot.code === "resolved");
    for (const { id } of members) hub.join(id, leader.id);
    await cluster.until(() => members.every((one) => one.replica.status().appliedIndex >= index));
    await cluster.run(300);
  };
  // Without the digests of the spares, no majority can stop the replica that is wrong.
  for (const { id } of spares) hub.isolate(id);
  machineOf(wrong).commands.push("what nobody wrote");
  while (leader.replica.status().appliedIndex < 32) await cluster.write(leader, "x");
  await restore(spares);
  expect([leader, witness].map(reports)).toEqual([true, true]);

  hub.isolate(wrong.id);
  await restore([wrong]);
  expect(machineOf(wrong).commands).toEqual(machineOf(leader).commands);
  expect([leader, witness].map(reports)).toEqual([false, true]);
  hub.join(wrong.id, witness.id);
  await cluster.run(300);
  expect(reports(witness)).toBe(false);
  await cluster.close();
});

test("a replica that was away is compared when it comes back", async () => {
  const { cluster, machineOf } = await newGroup(3);
  const [away] = cluster.followers;
  if (away === undefined) throw new Error("there are followers");
  machineOf(away).commands.push("what nobody wrote");
  cluster.hub.isolate(away.id);
  await passAgreedIndex(cluster, cluster.leader);
  expect(away.replica.status().state).toBe("running");
  cluster.hub.rejoin(away.id);
  await cluster.until(() => away.replica.status().state === "failed");
  expect(away.replica.status().failure).toContain("diverged");
  await cluster.close();
});

test("slow digests take a small share of the time, and still stop a replica that differs", async () => {
  const cluster = new Cluster(3);
  /** Node 3 leaves out no digest, as a member of 0.7.0 does. */
  const setups = [{ digestMs: 150 }, { digestMs: 400 }, { digestMs: 0, digestEveryCount: 4096 }];
  const machines = setups.map(() => new DigestedJournal());
  let slowestMs = 0;
  for (const [offset, { digestMs, ...options }] of setups.entries()) {
    const journal = at(machines, offset);
    const digest = async (): Promise<Uint8Array> => {
      await new Promise<void>((resolve) => cluster.clock.setTimer(digestMs, resolve));
      if (offset === 1) slowestMs += digestMs;
      return journal.digest();
    };
    const stateMachine = { apply: journal.apply.bind(journal), query: () => [], digest };
    await cluster.start(offset + 1, new MemoryDisk(), { stateMachine, ...options });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  const [wrong, other] = [cluster.node(1), cluster.node(3)];
  await cluster.write(other, "x");
  await cluster.run(500);
  at(machines, 0).commands.push("what nobody wrote");
  while (wrong.replica.status().state !== "failed" && other.replica.status().appliedIndex < 600) {
    for (let count = 0; count < 10; count++) cluster.propose(other, "x");
    await cluster.run(500, 50);
  }
  expect(wrong.replica.status().failure).toContain("diverged");
  expect(other.replica.status().appliedIndex).toBeGreaterThan(64);
  expect(slowestMs).toBeLessThan(cluster.clock.now() / 20 + 2 * 400);
  await cluster.close();
});
