// @module-tag long
import { at, type Entry, type NodeId } from "@quorate/core";
import { openReplica, type ReplicaOptions } from "@quorate/runtime";
import { expect, test } from "vitest";
import { sampled } from "../../../../scripts/suite/effort.ts";
import { inBackground } from "../../src/state/background-digest.ts";
import { MemoryGroup, replicaOptionsOf } from "../memory-group.ts";

/** A count of commands. */
class Counter {
  count = 0;
  digestCount = 0;
  readonly snapshots = {
    kind: "memory" as const,
    save: () => [this.bytes()],
    restore: async (chunks: AsyncIterable<Uint8Array>) => {
      for await (const chunk of chunks) this.count = Buffer.from(chunk).readUInt32LE();
    },
  };

  digest = (): Uint8Array | Promise<Uint8Array> => {
    this.digestCount++;
    return this.bytes();
  };

  apply(entries: readonly Entry[]): Uint8Array[] {
    this.count += entries.length;
    return entries.map(() => new Uint8Array(0));
  }

  query(): void {}

  bytes(): Uint8Array {
    return new Uint8Array(Uint32Array.of(this.count).buffer);
  }
}

type Options = Partial<ReplicaOptions<void, void>>;

/** Three replicas, whose next agreed index is far away. `prepare` may change each new state machine. */
async function newGroup(options: Options = {}, prepare?: (machine: Counter, id: NodeId) => void) {
  const group = new MemoryGroup(
    async (process) => {
      const machine = new Counter();
      prepare?.(machine, process.id);
      const replica = await openReplica({
        ...replicaOptionsOf(process),
        voters: [1, 2, 3],
        stateMachine: machine,
        ...options,
      });
      return { id: process.id, replica, machine };
    },
    {
      stepMs: 100,
      close: ({ replica }) => replica.close(),
      statusOf: ({ replica }) => replica.status(),
    },
  );
  for (const id of [1, 2, 3]) await group.start(id);
  await group.untilLed();
  const write = (count: number): Promise<unknown> =>
    group.done(Promise.all(Array.from({ length: count }, () => group.leader.replica.propose("a"))));
  await write(4200);
  await group.run(1000);
  const hasDiverged = (id: NodeId): boolean =>
    group.node(id).replica.status().failure?.startsWith("diverged") === true;
  return { group, write, hasDiverged, follower: at(group.followers, 0) };
}

test("a quiet group finds a state that differs, and then takes no more digests", async () => {
  const { group, follower, hasDiverged } = await newGroup();
  follower.machine.count++;
  await group.within(15_000, () => hasDiverged(follower.id));
  const { machine, replica } = group.leader;
  const { digestCount } = machine;
  await group.run(60_000);
  expect(machine.digestCount).toBe(digestCount);
  expect(replica.status().digest).toMatchObject({ index: replica.status().appliedIndex });
});

test.for(
  sampled(
    [
      [1, 1000],
      [3, 300],
      [1, 4900],
      [1, 5000],
      [2, 7000],
      [10, 9900],
      [37, 2500],
      [2, 20_000],
    ] as const,
    2,
  ),
)("a difference is found within a minute of a trickle of %o", async ([count, pauseMs]) => {
  const { group, write, follower, hasDiverged } = await newGroup();
  const trickle = async (ms: number, isDone = () => false): Promise<void> => {
    for (let passedMs = 0; passedMs < ms && !isDone(); passedMs += pauseMs) {
      await write(count);
      await group.run(pauseMs);
    }
  };
  // Restarts give the timers of the members different phases.
  for (const { id } of group.followers) {
    await group.start(id);
    await group.run(1700);
  }
  await trickle(20_000);
  const { machine } = group.leader;
  const { digestCount } = machine;
  await trickle(60_000);
  expect(machine.digestCount - digestCount).toBeLessThan(20);
  group.node(follower.id).machine.count++;
  await trickle(40_000, () => hasDiverged(follower.id));
  expect(hasDiverged(follower.id)).toBe(true);
});

test("a member that restarts in a quiet group is compared again, though it applies nothing", async () => {
  const { group, follower, hasDiverged } = await newGroup();
  await group.run(15_000);
  await group.done(follower.replica.snapshot());
  (await group.start(follower.id)).machine.count++;
  await group.within(15_000, () => hasDiverged(follower.id));
});

test("a state from a snapshot is compared, at an entry that is no command", async () => {
  const short = { snapshotTailCount: 0, snapshotTailBytes: 0, snapshotKeepBytesMax: 0 };
  const { group, write, follower } = await newGroup(short);
  group.hub.isolate(follower.id);
  await write(10);
  await group.start(group.leader.id);
  await group.run(10_000);
  const { replica } = group.leader;
  const { index } = await group.done(replica.snapshot());
  group.hub.rejoin(follower.id);
  await group.run(20_000);
  expect(follower.machine.count).toBe(4210);
  const { digest } = follower.replica.status();
  expect(digest).toMatchObject({ index, differ: [], unknown: [] });
});

test("a digest that was skipped is tried again", async () => {
  let isSkipping = true;
  const { group, follower, hasDiverged } = await newGroup({}, (machine) => {
    machine.digest = inBackground(async () => (isSkipping ? undefined : machine.bytes()));
  });
  follower.machine.count++;
  await group.run(30_000);
  isSkipping = false;
  await group.within(10_000, () => hasDiverged(follower.id));
});

test("a large state with rare writes keeps to the budget, and is still compared", async () => {
  const digestMs = (id: NodeId): number => 600 + 300 * id;
  const { group, write, follower, hasDiverged } = await newGroup();
  for (const { id, machine } of group.nodes) {
    machine.digest = async () => {
      machine.digestCount++;
      await new Promise<void>((resolve) => group.clock.setTimer(digestMs(id), resolve));
      return machine.bytes();
    };
    machine.digestCount = 0;
  }
  const trickle = async (roundCount: number): Promise<void> => {
    for (let round = 0; round < roundCount; round++) {
      await write(2);
      await group.run(15_000, 500);
    }
  };
  await trickle(40);
  for (const { id, machine } of group.nodes) {
    expect(machine.digestCount * digestMs(id)).toBeLessThan((40 * 15_000) / 20);
  }
  follower.machine.count++;
  await trickle(20);
  expect(hasDiverged(follower.id)).toBe(true);
});

test("an interval above the default takes no digests by time", async () => {
  const { group } = await newGroup({ digestEveryCount: 8192 });
  await group.run(30_000);
  expect(group.nodes.map(({ machine }) => machine.digestCount)).toEqual([0, 0, 0]);
});
