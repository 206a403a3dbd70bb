// @module-tag long
import { type Clock, openReplica, type ReplicaOptions } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import {
  foundingOrJoining,
  MemoryGroup,
  type MemoryProcess,
  replicaOptionsOf,
} from "../../runtime/test/memory-group.ts";
import type { ReplicatedQuery } from "../src/machine/defined.ts";
import { replicatedOn } from "../src/machine/replicated.ts";

interface State {
  rows: Map<number, { text: string; marks: number[] }>;
}

const commands = {
  /** Makes a state of about ten blocks. */
  load({ rows }: State) {
    for (let id = 0; id < 300; id++) rows.set(id, { text: "x".repeat(1000), marks: [] });
  },
  mark({ rows }: State, id: number) {
    rows.get(299 - id)?.marks.push(id);
    rows.delete(id);
  },
};

interface Setup extends Pick<ReplicaOptions<ReplicatedQuery, unknown>, "digestEveryCount"> {
  /** How long each block of a digest takes. */
  readonly blockMs: number;
  /** Whether the program wraps `digest` in a function that reads the state later. */
  readonly isWrapped?: boolean;
}

async function open(process: MemoryProcess, { blockMs, isWrapped, ...options }: Setup) {
  const { id, clock } = process;
  const platform = { clock, isDevelopment: false, findImpurity: () => undefined, warn() {} };
  const table = replicatedOn(platform, { initial: (): State => ({ rows: new Map() }), commands });
  const defer = (callback: () => void): void => void clock.setTimer(blockMs, callback);
  const stateMachine = table.newStateMachine({ defer } as Clock);
  const digest = stateMachine.digest?.bind(stateMachine);
  if (isWrapped === true && digest !== undefined) {
    stateMachine.digest = () => new Promise<void>(defer).then(digest);
  }
  const replica = await openReplica({
    ...replicaOptionsOf(process),
    ...foundingOrJoining(id, [1, 2, 3]),
    stateMachine,
    ...options,
  });
  return { replica, calls: table.on(replica, { timeoutMs: 60_000 }) };
}

/** Starts a member for each of `setups`. Node 1 leads, and has loaded the state. */
async function groupOf(...setups: readonly Setup[]) {
  const group = new MemoryGroup(open, {
    close: ({ replica }) => replica.close(),
    statusOf: ({ replica }) => replica.status(),
    stepMs: 25,
    waitMsMax: 120_000,
  });
  for (const [at, setup] of setups.entries()) await group.start(at + 1, setup);
  await group.untilLed();
  const { replica, calls } = group.node(1);
  await group.done(replica.transferLeadership(1));
  // So the first digest of the loaded state is the one at 16.
  while (replica.status().appliedIndex < 8) await group.done(calls.mark(0));
  await group.done(calls.load());
  /** Writes up to `index`, and returns for how long the slowest write has waited. */
  const writeUpTo = async (index: number): Promise<number> => {
    let longestMs = 0;
    for (let id = replica.status().appliedIndex; id < index; id++) {
      const beganAt = group.clock.now();
      await group.done(calls.mark(id));
      longestMs = Math.max(longestMs, group.clock.now() - beganAt);
      await group.run(25);
    }
    return longestMs;
  };
  /** Waits until all members have compared the digest at `index`, and checks that they agree. */
  const expectAgreement = async (index: number): Promise<void> => {
    await group.run(10_000);
    for (const node of group.nodes) {
      const { state, digest } = node.replica.status();
      // A member with time to spare also has a digest of the state at rest. One that differed earlier has stopped.
      expect([state, digest]).toMatchObject(["running", { differ: [], unknown: [] }]);
      expect(digest?.index).toBeGreaterThanOrEqual(index);
    }
  };
  return { group, writeUpTo, expectAgreement };
}

test("writes go on during a digest, which is nevertheless of the state at its index", async () => {
  // Node 3 waits for each digest, as a member of 0.7.0 does.
  const { group, writeUpTo, expectAgreement } = await groupOf(
    { blockMs: 300 },
    { blockMs: 100 },
    { blockMs: 1, isWrapped: true, digestEveryCount: 4096 },
  );
  expect(await writeUpTo(31)).toBeLessThan(300);
  await expectAgreement(16);
  // The digest at 16 has used up the time for the one at 32.
  expect(await writeUpTo(36)).toBeLessThan(300);
  await group.run(10_000);
  expect(group.node(1).replica.status().digest).toMatchObject({ index: 16, agree: [2, 3] });
});

longTest("with digestEveryCount, commands wait rather than let a digest be left out", async () => {
  const setup = { blockMs: 50, digestEveryCount: 4 };
  const { group, writeUpTo, expectAgreement } = await groupOf(setup, setup, {
    ...setup,
    isWrapped: true,
  });
  const lastIndex = sized(28, 100);
  const indexes = new Set<number | undefined>();
  const watch = (): void => {
    indexes.add(group.node(1).replica.status().digest?.index);
    group.clock.setTimer(50, watch);
  };
  watch();
  await writeUpTo(lastIndex + 2);
  await expectAgreement(lastIndex);
  for (let index = 16; index <= lastIndex; index += 4) expect(indexes).toContain(index);
});

test("a replica that closes during a digest leaves nothing running", async () => {
  const setup = { blockMs: 100, digestEveryCount: 16 };
  const { group, writeUpTo } = await groupOf(setup, setup, setup);
  await writeUpTo(17);
  expect(group.node(1).replica.status().digest?.index).toBeLessThan(16);
  await group.stop(1, 2, 3);
  expect(group.clock.timerCount).toBe(0);
});
