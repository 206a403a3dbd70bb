import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import { beforeEach, expect, test, vi } from "vitest";
import { until } from "../../packages/node/test/until.ts";
import { admitGroup } from "../../scripts/processes/admit-group.ts";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { causeFault, soundMembersOf } from "../src/network/faults.ts";
import { NetworkGroup } from "../src/network/group.ts";
import { zoneLink } from "../src/network/layouts.ts";
import type { Fault } from "../src/network/rows.ts";
import type { System } from "../src/network/service.ts";
import { type Call, callDuring, failuresOf, timeOf } from "../src/network/traffic.ts";

// The loads are light, but a group that lacks a processor would have slow members of its own.
vi.setConfig({ maxConcurrency: 3 });
beforeEach(admitGroup);

const waitMsMax = 300_000;

const cases: readonly (readonly [Fault, System, size: number])[] = [
  ["slow-disk", "store", 3],
  ["slow-disk", "host", 3],
  ["very-slow-disk", "replica", 3],
  ["far-leader", "store-no-thread", 3],
  ["far-leader", "host", 3],
  ["lossy-leader", "replica", 5],
  ["cut-link", "store", 3],
  ["cut-link", "host", 3],
];

test.concurrent.for(cases)(
  "after the fault %s, a %s of %i voters gets a sound leader",
  async ([fault, system, size], context) => {
    const group = await NetworkGroup.start(testProcesses(context), { system, size });
    group.machines.setAllLinks(zoneLink);
    if (system === "host") {
      await until("every host leads a group", async () => (await leadersOf(group)).length === size);
    }
    await callDuring(group, group.running, untilCallsAreFast);
    const leader = await group.leader();
    const sound = soundMembersOf(group, fault, leader);
    causeFault(group, fault, leader);
    const calls = await callDuring(group, sound, async (ended) => {
      await untilReplaced(group, leader);
      await untilCallsAreFast(ended);
    });
    // These two faults make calls time out before the handover.
    const mayFail = fault === "cut-link" || fault === "very-slow-disk";
    const later = await callDuring(group, sound, untilCallsAreFast);
    expect(failuresOf(mayFail ? later : [...calls, ...later])).toEqual({});
    expect(await leadersOf(group)).not.toContain(leader);
    expect((await group.ask(leader, "raftStatus")).voterCount).toBe(size);
  },
);

test.concurrent("two voters elect a leader although each of their syncs takes 2 s", async (context) => {
  const group = await NetworkGroup.start(testProcesses(context), { system: "replica" });
  await callDuring(group, group.running, untilCallsAreFast);
  const leader = await group.leader();
  for (const id of group.running) group.machines.setDisk(id, { syncMs: 2000 });
  await group.kill(leader);
  expect(await group.leader()).not.toBe(leader);
});

test.concurrent("a warning names a follower whose disk is slow, and the leader stays", async (context) => {
  const group = await NetworkGroup.start(testProcesses(context), { system: "replica" });
  await makeLeader(group, 1);
  const term = await group.term();
  group.machines.setDisk(3, { syncMs: 300 });
  const calls = await callDuring(group, [1, 2], () =>
    group.processOf(1).printed(/Node 3 has a slow disk: .* \d{3,} ms, compared with/, waitMsMax),
  );
  expect(failuresOf(calls)).toEqual({});
  expect(await group.term()).toBe(term);
});

test.concurrent("a follower whose link cannot carry the log gets another leader, and a warning names the link", async (context) => {
  const group = await NetworkGroup.start(testProcesses(context), { system: "replica" });
  await makeLeader(group, 1);
  // The writes need three times this rate.
  group.machines.setLink(1, 2, { megabitsPerSecond: 1 });
  const load = { call: "write", bytes: 20_000, perSecond: 20, ms: 40_000 } as const;
  const loading = group.ask(3, "load", load);
  await untilReplaced(group, 1);
  await callDuring(group, [2], untilCallsAreFast);
  await group.processOf(3).printed(/The link between node 1 and node 2 is slow/, waitMsMax);
  expect(await loading).toMatchObject({ failedCount: 0 });
  expect(await group.leader()).toBe(3);
});

test.concurrent("disks that stall in turn are not called slow, and the leader stays", async (context) => {
  const group = await NetworkGroup.start(testProcesses(context), { system: "replica" });
  await makeLeader(group, 1);
  const term = await group.term();
  await callDuring(group, group.running, async () => {
    // Each disk stalls six times, and so in each of four periods in a row.
    for (const id of [1, 2, 3].flatMap((each) => Array.from({ length: 6 }, () => each))) {
      group.machines.setDisk(id, { syncMs: 1200 });
      await delay(500);
      group.machines.setDisk(id, {});
      await delay(3500);
    }
  });
  expect(group.processOf(1).stderr).not.toContain("has a slow disk");
  expect(await group.term()).toBe(term);
});

test.concurrent("a leader that shuts down passes over a follower that replays its log", async (context) => {
  const group = await NetworkGroup.start(testProcesses(context), { system: "replica" });
  // Among equal followers, a leader would choose the lowest id.
  const [replaying, sound] = [2, 3];
  await makeLeader(group, 1);
  // The replay of these commands will take 100 s.
  for (let count = 0; count < 5000;) {
    count += (await group.ask(1, "load", { call: "write", bytes: 16, clients: 64, ms: 100 }))
      .okCount;
  }
  await group.ask(replaying, "read", 0);
  await group.stop(replaying);
  await group.startMember(replaying, { commandMs: 20 });
  await group.leader();
  await callDuring(group, [sound], untilCallsAreFast);
  const term = await group.term();
  const calls = await callDuring(group, [sound], async (ended) => {
    await group.stop(1);
    await untilCallsAreFast(ended);
  });
  expect(await group.ask(sound, "raftStatus")).toMatchObject({ isLeader: true, term: term + 1 });
  expect(failuresOf(calls)).toEqual({});
});

test.concurrent("a leader that shuts down passes over a follower that hangs", async (context) => {
  // Five voters keep a majority without these two.
  const group = await NetworkGroup.start(testProcesses(context), { system: "replica", size: 5 });
  await makeLeader(group, 1);
  await callDuring(group, group.running, untilCallsAreFast);
  const term = await group.term();
  // Node 2 has the whole log and the lowest id, so nothing but its silence speaks against it.
  await group.ask(2, "read", 0);
  group.processOf(2).signal("SIGSTOP");
  const stopping = group.stop(1);
  const calls = await callDuring(group, [3, 4, 5], async (ended) => {
    expect((await stopping).term, "the leader has seen its successor's term").toBe(term + 1);
    await untilCallsAreFast(ended);
  });
  expect(failuresOf(calls)).toEqual({});
});

/** A transfer can fail until its target has applied the group's first entries, which its reads ensure. */
async function makeLeader(group: NetworkGroup, id: number): Promise<void> {
  await callDuring(group, group.running, untilCallsAreFast);
  await group.ask(id, "lead");
}

async function leadersOf(group: NetworkGroup): Promise<readonly number[]> {
  const raftStatuses = await Promise.all(group.running.map((id) => group.ask(id, "raftStatus")));
  return group.running.filter((_, index) => at(raftStatuses, index).isLeader);
}

function untilReplaced(group: NetworkGroup, id: number): Promise<void> {
  const isReplaced = async () => !(await group.ask(id, "raftStatus")).isLeader;
  return until(`member ${id} no longer leads`, isReplaced, waitMsMax);
}

/** Waits until 60 further calls in a row have each taken less than a write takes under a slow leader. */
function untilCallsAreFast(ended: readonly Call[]): Promise<void> {
  const sinceMs = performance.now();
  const isFastRun = (): boolean => {
    const run = ended
      .filter(({ startMs }) => startMs >= sinceMs)
      .toSorted((a, b) => a.number - b.number)
      .slice(-60);
    // A gap in the numbers is a call that is still waiting.
    const isWhole = run.length === 60 && at(run, 59).number === at(run, 0).number + 59;
    return isWhole && run.every((call) => timeOf(call) < 300);
  };
  return until("calls are fast", isFastRun, waitMsMax);
}
