import { openReplica } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Journal } from "./journal.ts";
import { MemoryGroup, type MemoryProcess, replicaOptionsOf } from "./memory-group.ts";

const voters = [1, 2, 3];

/** A group whose nodes are nothing but their processes. */
function bareGroup(checksEveryTurn = false): MemoryGroup<MemoryProcess> {
  return new MemoryGroup((process) => process, { checksEveryTurn, close: async () => {} });
}

async function ledGroup() {
  const group = new MemoryGroup(
    (process) => openReplica({ ...replicaOptionsOf(process), voters, stateMachine: new Journal() }),
    { close: (replica) => replica.close(), statusOf: (replica) => replica.status() },
  );
  for (const id of voters) await group.start(id);
  await group.untilLed();
  return group;
}

test("exactly as much time passes as a test asks for, and a wait that is too long fails", async () => {
  const group = bareGroup();
  await group.run(25);
  expect(group.clock.now()).toBe(25);
  await expect(group.within(100, () => group.ids.length > 0)).rejects.toThrow(/100 ms.*group.ids/);
  expect(group.clock.now()).toBe(125);
});

test.for([
  [false, 2],
  [true, 1],
] as const)("with checksEveryTurn %s, a wait for one turn takes %i", async ([checks, expected]) => {
  const group = bareGroup(checks);
  let turnCount = 0;
  group.clock.defer(() => {
    turnCount++;
    group.clock.defer(() => turnCount++);
  });
  await group.until(() => turnCount > 0);
  expect(turnCount).toBe(expected);
});

test("a blocked process runs its timers late unless they are cancelled, and a killed one never", async () => {
  const group = bareGroup();
  const { clock } = await group.start(1);
  const times: number[] = [];
  const [, cancelled] = [10, 20, 200].map((ms) =>
    clock.setTimer(ms, () => times.push(clock.now())),
  );
  clock.block(100);
  await group.run(50);
  cancelled?.cancel();
  await group.run(100);
  group.kill(1);
  await group.run(100);
  expect(times).toEqual([100]);
});

test("a file that was not synced survives a kill, and not a crash", async () => {
  const group = bareGroup();
  for (const id of [1, 2]) await (await group.start(id)).disks.main.create("file");
  group.kill(1);
  await group.crash(2);
  expect(await (await group.start(1)).disks.main.list()).toHaveLength(1);
  expect(await (await group.start(2)).disks.main.list()).toHaveLength(0);
});

test("a paused node receives its frames when it resumes", async () => {
  const group = await ledGroup();
  const paused = group.followers[0] ?? expect.unreachable();
  const resume = group.clockOf(paused.id).pause();
  const { index } = await group.done(group.leader.propose("a"));
  expect(paused.status().last.index).toBeLessThan(index);
  resume();
  expect(paused.status().last.index).toBeGreaterThanOrEqual(index);
});

test("a node that is started again is closed first, and keeps its log", async () => {
  const group = await ledGroup();
  const old = group.leader;
  const { index } = await group.done(old.propose("a"));
  group.hub.isolate(old.id);
  const next = await group.start(old.id);
  expect(old.status().state).toBe("closed");
  expect(next.status().last.index).toBeGreaterThanOrEqual(index);
});
