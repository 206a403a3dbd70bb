import { RaftError } from "@quorate/core";
import { errorForHosts } from "@quorate/host";
import { ManualClock } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { Cluster, type Member } from "../../runtime/test/cluster.ts";
import { Ledger } from "../../runtime/test/ledger.ts";
import { ReplicaWarnings } from "../src/replica/warnings.ts";
import { warnThrough } from "../src/system/warnings.ts";

const slow = { tickMs: 200 };

/** Watches `member` by the cluster's clock. */
function watched(cluster: Cluster, { replica }: Member) {
  const told: string[] = [];
  const looks = new ManualClock();
  new ReplicaWarnings((error) => told.push(error.message), looks).watch(replica);
  const run = async (seconds: number): Promise<string[]> => {
    for (let count = 0; count < seconds; count++) {
      await cluster.run(1000);
      looks.advance(1000);
    }
    return told.splice(0);
  };
  return { run };
}

function saying(...patterns: readonly RegExp[]): unknown[] {
  return patterns.map((pattern): unknown => expect.stringMatching(pattern));
}

longTest("a restart of a peer is no trouble, but its long absence is", async () => {
  const cluster = await Cluster.ready(3, slow);
  const { run } = watched(cluster, cluster.node(1));
  const memory = await cluster.crash(2);
  expect(await run(60)).toEqual([]);
  await cluster.start(2, memory);
  expect(await run(3)).toEqual([]);
  await cluster.crash(3);
  expect(await run(140)).toEqual(saying(/^unavailable: .*not connected to node 3.*Start node 3/));
});

longTest("each lack of a majority is told once, and so is a peer that never answers", async () => {
  const cluster = new Cluster(3, slow);
  const { run } = watched(cluster, await cluster.start(1));
  const noMajority = saying(/^unavailable: There is no leader.*Start any 1 of nodes 2, 3/);
  expect(await run(9)).toEqual([]);
  expect(await run(30)).toEqual(
    saying(/may be the first start.*no leader.*start any 1 of nodes 2, 3/),
  );
  await cluster.start(2);
  expect(await run(45)).toEqual(saying(/not connected to node 3/));
  await cluster.crash(2);
  expect(await run(30)).toEqual(noMajority);
});

test("a slow member is told once, whoever leads and however the traffic comes and goes", async () => {
  const { replica } = (await Cluster.ready(3)).leader;
  const sound = replica.status();
  const slowMembers = [{ id: sound.id, cause: "disk", ms: 300, othersMs: 2 }] as const;
  const [told, looks] = [new Array<string>(), new ManualClock()];
  new ReplicaWarnings((error) => told.push(error.message), looks).watch(replica);
  const status = vi.spyOn(replica, "status");
  const run = (seconds: number, changes: object = {}): string[] => {
    status.mockReturnValue({ ...sound, ...changes });
    looks.advance(1000 * seconds);
    return told.splice(0);
  };
  expect(run(1, { slowMembers })).toEqual(saying(/has a slow disk.*It is the leader/));
  expect(run(600)).toEqual([]);
  expect(run(60, { slowMembers, leader: (sound.id % 3) + 1 })).toEqual([]);
  expect(run(3700)).toEqual([]);
  expect(run(60, { slowMembers })).toHaveLength(1);
});

test("the warnings about a witness have codes that say what is the case", async () => {
  const { replica } = (await Cluster.ready(3)).leader;
  const sound = replica.status();
  const [told, looks] = [new Array<string>(), new ManualClock()];
  new ReplicaWarnings((error) => told.push(error.message), looks).watch(replica);
  const status = vi.spyOn(replica, "status");
  const run = (changes: object): string[] => {
    status.mockReturnValue({ ...sound, ...changes });
    looks.advance(30_000);
    return told.splice(0);
  };
  const growth = { lacking: [2], forMs: 60_000, entryCount: 9, bytesPerMs: 1, roomBytes: 2 ** 40 };
  expect(run({ witnessTrouble: { id: 3, growth } })).toEqual(saying(/^unavailable: .*keeps all/));
  expect(run({ witnessTrouble: { id: 3, growth: { ...growth, refusedAgoMs: 0 } } })).toEqual(
    saying(/^disk_full: .*refuses commands/),
  );
  expect(run({ witnessTrouble: { id: 3, refusal: "it polls" } })).toEqual(
    saying(/^unavailable: .*gives no entries to node 3/),
  );
  expect(run({ witnesses: [2, 3] })).toEqual(saying(/^invalid_options: Nodes 2, 3 are witnesses/));
});

test("a link that loses large packets is told once", async () => {
  const cluster = await Cluster.ready(3, slow);
  const { run } = watched(cluster, cluster.leader);
  const { replica } = cluster.leader;
  const sound = replica.status();
  const peers = sound.peers.map((peer) => ({ ...peer, isNarrow: true as const }));
  vi.spyOn(replica, "status").mockReturnValue({ ...sound, peers });
  expect(await run(5)).toEqual(saying(/^unavailable: Large packets .*Check the MTU/));
});

test("a save that keeps throwing is told once, and again only after it has worked", async () => {
  const cluster = new Cluster(1, { ...slow, snapshotEveryCount: 1 });
  const stateMachine = new Ledger();
  const member = await cluster.start(1, undefined, { stateMachine });
  const { run } = watched(cluster, member);
  await cluster.untilLed();
  for (const cause of ["first", "second"]) {
    stateMachine.saveFailure = new Error(cause);
    await cluster.write(member, "x");
    expect(await run(40)).toEqual(
      saying(new RegExp(`^snapshot_failed: Node 1 cannot take.*${cause}`)),
    );
    stateMachine.saveFailure = undefined;
    expect(await run(25)).toEqual([]);
  }
});

test("an apply that hangs is told once, and once more if it holds up close", async () => {
  const cluster = await Cluster.ready(1, slow);
  const { leader } = cluster;
  const { run } = watched(cluster, leader);
  leader.journal.holdsApplies = true;
  cluster.propose(leader, "x");
  expect(await run(9)).toEqual([]);
  expect(await run(20)).toEqual(saying(/^unavailable: .*A call of apply has not finished/));
  void leader.replica.close();
  expect(await run(4)).toEqual([]);
  expect(await run(20)).toEqual(saying(/^unavailable: Node 1 is closing, and a call of apply/));
  await cluster.close();
});

test.each([
  {
    strain: { applyOverloadedMs: 5000 },
    overload: { bottleneck: "state-machine", forMs: 5000 } as const,
    seconds: 10,
    text: /^busy: .*arriving faster/,
  },
  { strain: { applyBlockedMs: 5000 }, seconds: 1, text: /^unavailable: .*blocked its event loop/ },
  {
    strain: { applyStalledMs: 5000, runningCall: "restore" },
    seconds: 30,
    text: /call of restore/,
  },
])(
  "a state machine with $strain is told once, after $seconds s",
  async ({ strain, overload, seconds, text }) => {
    const cluster = await Cluster.ready(1, slow);
    const { leader } = cluster;
    const status = leader.replica.status();
    vi.spyOn(leader.replica, "status").mockReturnValue({
      ...status,
      appliedIndex: 0,
      overload,
      strain: { ...status.strain, ...strain },
    });
    const { run } = watched(cluster, leader);
    expect(await run(seconds - 1)).toEqual([]);
    expect(await run(1)).toEqual(saying(text));
    expect(await run(15)).toEqual([]);
  },
);

test("a full disk is told once", async () => {
  const cluster = new Cluster(1, slow);
  const member = await cluster.start(1, new MemoryDisk({ capacityBytes: 60_000 }));
  const { run } = watched(cluster, member);
  await cluster.untilLed();
  for (let count = 0; count < 100 && member.replica.status().state !== "full"; count++) {
    cluster.propose(member, "x".repeat(2000));
    await cluster.run(200);
  }
  expect(await run(5)).toEqual(saying(/^disk_full: .*enlarge it/));
});

longTest("members that come back empty say so, and that they have begun anew", async () => {
  const cluster = await Cluster.ready(3, slow);
  await cluster.run(5000);
  await cluster.crash(1);
  const { run } = watched(cluster, await cluster.start(1));
  expect(await run(30)).toEqual(saying(/^wrong_identity: Node 1 has no data.*volume/));
  for (const id of [2, 3]) {
    await cluster.crash(id);
    await cluster.start(id);
  }
  expect(await run(15)).toEqual(saying(/^log_lost: Node 1 has begun a new group/));
});

test("a replica that stops by itself says so at once, and one that is closed says nothing", async () => {
  const cluster = await Cluster.ready(3, slow);
  const told: RaftError[] = [];
  for (const { replica } of cluster.nodes) {
    new ReplicaWarnings((error) => told.push(error)).watch(replica);
  }
  const cause = new Error("a bug");
  cluster.leader.journal.failure = cause;
  cluster.propose(cluster.leader, "a");
  await cluster.until(() => told.length > 0);
  await cluster.close();
  const [message] = saying(
    /^state_machine_failed: Node . stopped by itself: a bug.*start node . again/,
  );
  expect(told).toMatchObject([{ code: "state_machine_failed", message, cause }]);
});

test("a member that has lost its disk is told how to replace it, and a host how hosts do", () => {
  const told: RaftError[] = [];
  const reason =
    "node 2 has a different log from the one it had before: a node that lost its disk must not " +
    "come back under the same id; give it a new one: quorate member replace 2 NEW HOST:PORT";
  const error = new RaftError("wrong_identity", reason);
  const refusal = { direction: "incoming", peer: 2, address: "a:1", error } as const;
  new ReplicaWarnings((warning) => told.push(warning)).onRefused(refusal);
  expect(told.map(({ message }) => message)).toEqual(saying(/NEW HOST:PORT\.$/));
  expect(told.map((one) => errorForHosts(one).message)).toEqual(
    saying(/takes the same address\.$/),
  );
});

test("a reason for refusals is told once, until its peers have connected", async () => {
  const cluster = await Cluster.ready(2, slow);
  const told: string[] = [];
  const troubles = new ReplicaWarnings((error) => told.push(error.message));
  troubles.watch(cluster.node(1).replica);
  const refuse = (peer: number, code: RaftError["code"]): void =>
    troubles.onRefused({
      direction: "incoming",
      peer,
      address: "a:1",
      error: new RaftError(code, code),
    });
  refuse(2, "wrong_recipient");
  refuse(1, "stranger");
  refuse(2, "unauthenticated");
  refuse(2, "unauthenticated");
  expect(told).toEqual(saying(/node 2 at a:1 was refused.*Check the secret, or the certificates/));
  await cluster.start(2, await cluster.crash(2));
  await cluster.run(3000);
  refuse(2, "unauthenticated");
  refuse(3, "unauthenticated");
  expect(told).toHaveLength(2);
  await cluster.close();
});

test("what a handler throws or rejects on is printed instead", async () => {
  using print = vi.spyOn(console, "error").mockImplementation(() => {});
  const error = new RaftError("unavailable", "100% stuck");
  warnThrough(() => {})(error);
  expect(print).not.toHaveBeenCalled();
  warnThrough(() => expect.unreachable())(error);
  warnThrough(() => Promise.reject(error))(error, { name: "a", slot: 0 });
  await vi.waitFor(() => expect(print).toHaveBeenCalledTimes(3));
  expect(print.mock.calls.map((parts) => parts.slice(1).join(" "))).toEqual([
    "quorate: unavailable: 100% stuck. See quorate/docs/guides/troubleshooting.md",
    "quorate: Error: onError has failed \nSee quorate/docs/guides/troubleshooting.md",
    'quorate: job "a", slot 1970-01-01T00:00:00.000Z: unavailable: 100% stuck. ' +
      "See quorate/docs/guides/troubleshooting.md#a-job-fails-or-hangs",
  ]);
});
