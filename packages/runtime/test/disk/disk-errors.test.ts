import { RaftError } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Cluster, type Member, Watched } from "../cluster.ts";
import { LastCommand } from "../last-command.ts";

const small = { segmentBytes: 4096 } as const;
const long = ".".repeat(1000);

type Method = "list" | "open" | "create" | "remove" | "syncDirectory";

/** Lets `methods` of a disk fail before they begin, until the returned function is called. */
function refuse(memory: MemoryDisk, methods: readonly Method[]): () => void {
  const error = new RaftError("storage_failed", "too many open files", { outcome: "not-applied" });
  for (const method of methods) Reflect.set(memory, method, () => Promise.reject(error));
  return () => {
    for (const method of methods) Reflect.deleteProperty(memory, method);
  };
}

function useUpDescriptors({ memory }: Member): () => void {
  return refuse(memory, ["list", "open", "create", "syncDirectory"]);
}

/** The messages of the findings about tasks that keep failing. */
function failingAt({ replica }: Member): string[] {
  return explain(replica.status())
    .filter(({ code }) => code === "task_failing" || code === "snapshot_failing")
    .map(({ message }) => message);
}

/** Writes at the leader until a write waits for the next segment, and returns that write. */
async function writeUntilStuck(cluster: Cluster, leader: Member): Promise<Watched<unknown>> {
  for (;;) {
    const write = cluster.propose(leader, long, 60_000);
    await cluster.run(20);
    if (!write.isSettled) return write;
    expect(write.code).toBe("resolved");
  }
}

/** Options for a state machine that has snapshots, which then replace the whole log. */
function compacting() {
  return { stateMachine: new LastCommand(), snapshotTailCount: 0 };
}

async function snapshotsOn({ memory }: Member): Promise<string[]> {
  return (await memory.list()).filter((name) => name.includes(".qsnap"));
}

test("a write waits for a descriptor, says so, and is acknowledged only once it is durable", async () => {
  const cluster = await Cluster.ready(1, small);
  const { leader } = cluster;
  const free = useUpDescriptors(leader);
  const write = await writeUntilStuck(cluster, leader);
  await cluster.run(20_000);
  expect(write.isSettled).toBe(false);
  expect(failingAt(leader)).toEqual([
    expect.stringMatching(/cannot create the next file of its log: .*too many open files/),
  ]);
  free();
  await cluster.untilSettled([write]);
  expect([write.code, ...failingAt(leader)]).toEqual(["resolved"]);
  const commands = [...leader.journal.commands];
  const again = await cluster.start(leader.id, await cluster.crash(leader.id));
  expect(await cluster.read(again)).toEqual(commands);
  await cluster.close();
});

longTest(
  "a leader whose log waits for a descriptor lets another member lead, and catches up later",
  async () => {
    const cluster = await Cluster.ready(3, small);
    const { leader } = cluster;
    const free = useUpDescriptors(leader);
    await writeUntilStuck(cluster, leader);
    const others = cluster.others(leader);
    await cluster.until(() => others.some(({ raft }) => raft.role === "leader"));
    await cluster.write(cluster.leader, "meanwhile");
    free();
    expect((await cluster.read(leader)).at(-1)).toBe("meanwhile");
    await cluster.close();
  },
);

longTest("a moment without descriptors costs no election", async () => {
  const cluster = await Cluster.ready(3, small);
  const { leader } = cluster;
  const { term } = leader.raft;
  const frees = cluster.nodes.map(useUpDescriptors);
  const write = await writeUntilStuck(cluster, leader);
  await cluster.run(200);
  for (const free of frees) free();
  await cluster.run(10_000);
  expect([write.code, cluster.leader.id, leader.raft.term]).toEqual(["resolved", leader.id, term]);
  await cluster.close();
});

test("a replica closes while its write waits", async () => {
  const cluster = await Cluster.ready(1, small);
  useUpDescriptors(cluster.leader);
  const write = await writeUntilStuck(cluster, cluster.leader);
  await cluster.close();
  expect(write.code).toBe("stopped");
});

test("a failed sync of the directory stops a replica, since a second one would prove nothing", async () => {
  const cluster = await Cluster.ready(1, compacting());
  const { leader } = cluster;
  await cluster.write(leader, "a");
  leader.memory.intercept = ({ kind }) => (kind === "sync-directory" ? "fail" : undefined);
  const taking = new Watched(leader.replica.snapshot());
  await cluster.untilSettled([taking]);
  expect(leader.replica.status().failure).toContain("storage_failed");
  await cluster.close();
});

test("a snapshot whose sync has failed is written anew, unasked", async () => {
  const cluster = await Cluster.ready(1, compacting());
  const { memory, replica } = cluster.leader;
  await cluster.write(cluster.leader, "a");
  memory.intercept = ({ kind }) => (kind === "sync" ? "fail" : undefined);
  const taking = new Watched(replica.snapshot());
  await cluster.untilSettled([taking]);
  expect(taking.code).toBe("storage_failed");
  memory.intercept = undefined;
  await cluster.until(() => replica.status().counters.snapshots.taken === 1);
  await cluster.close();
});

test("a leader goes on if somebody has deleted the snapshot that it prunes", async () => {
  const cluster = await Cluster.ready(1, compacting());
  const { leader } = cluster;
  for (const name of await snapshotsOn(leader)) await leader.memory.remove(name);
  await cluster.write(leader, "a");
  await cluster.done(leader.replica.snapshot());
  expect(await cluster.write(leader, "b")).toBe("b");
  await cluster.close();
});

test("files that cannot be removed are reported, and removed later without another snapshot", async () => {
  const cluster = await Cluster.ready(1, { ...small, ...compacting() });
  const { leader } = cluster;
  for (let count = 0; count < 10; count++) await cluster.write(leader, long);
  const allow = refuse(leader.memory, ["remove"]);
  await cluster.done(leader.replica.snapshot());
  await cluster.run(9000);
  expect(failingAt(leader)).toEqual([expect.stringContaining("cannot compact its log")]);
  allow();
  await cluster.run(30_000);
  expect(failingAt(leader)).toEqual([]);
  expect(await snapshotsOn(leader)).toHaveLength(1);
  await cluster.close();
});

/** A leader that has compacted its log up to `word`, and a follower that is down, and needs its snapshot. */
async function withFollowerBehind(stateBytes = 0) {
  const cluster = new Cluster(3);
  for (const id of cluster.voters) {
    const options = compacting();
    options.stateMachine.stateBytes = stateBytes;
    await cluster.start(id, undefined, options);
  }
  await cluster.untilLed();
  await cluster.run(1500);
  const { leader } = cluster;
  const [{ id } = expect.unreachable()] = cluster.followers;
  const memory = await cluster.crash(id);
  await cluster.write(leader, "word");
  // The leader keeps its log for a follower that it has heard lately.
  await cluster.run(3000);
  await cluster.done(leader.replica.snapshot());
  const options = compacting();
  const hasWord = (): boolean => options.stateMachine.word === "word";
  return { cluster, leader, hasWord, bringBack: () => cluster.start(id, memory, options) };
}

test("a leader whose snapshot was deleted takes another for the follower that needs it", async () => {
  const { cluster, leader, hasWord, bringBack } = await withFollowerBehind();
  for (const name of await snapshotsOn(leader)) await leader.memory.remove(name);
  await bringBack();
  await cluster.until(hasWord);
  expect(leader.replica.status().counters.snapshots.taken).toBe(2);
  await cluster.close();
});

test("a follower receives a snapshot again if it could not sync it", async () => {
  const { cluster, hasWord, bringBack } = await withFollowerBehind();
  const behind = await bringBack();
  behind.memory.intercept = ({ kind, name }) =>
    kind === "sync" && name.includes(".qsnap") ? "fail" : undefined;
  await cluster.until(() => failingAt(behind).length > 0);
  behind.memory.intercept = undefined;
  await cluster.until(hasWord);
  const again = await cluster.start(behind.id, await cluster.crash(behind.id), compacting());
  expect(await cluster.read(again)).toEqual(["word"]);
  await cluster.close();
});

test("a restore outlasts a read that fails in the middle of the snapshot", async () => {
  const { cluster, hasWord, bringBack } = await withFollowerBehind(1_500_000);
  const behind = await bringBack();
  const { memory } = behind;
  memory.open = async (name) => {
    const file = await MemoryDisk.prototype.open.call(memory, name);
    const failure = new RaftError("storage_failed", "input/output error");
    const read: typeof file.read = (offset, length) =>
      offset > 1_000_000 ? Promise.reject(failure) : file.read(offset, length);
    return { ...file, read };
  };
  await cluster.until(() => failingAt(behind).length > 0);
  expect(failingAt(behind)).toEqual([expect.stringContaining("cannot read the snapshot")]);
  Reflect.deleteProperty(memory, "open");
  // If the first chunk were given again, the word would be there twice.
  await cluster.until(hasWord);
  await cluster.run(100);
  expect(failingAt(behind)).toEqual([]);
  await cluster.close();
});

test("founders without descriptors elect a leader once they have some", async () => {
  const cluster = new Cluster(3);
  const frees = [];
  for (const id of cluster.voters) frees.push(useUpDescriptors(await cluster.start(id)));
  await cluster.until(() => cluster.nodes.some((node) => failingAt(node).length > 0));
  for (const free of frees) free();
  await cluster.untilLed();
  expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
  await cluster.close();
});
