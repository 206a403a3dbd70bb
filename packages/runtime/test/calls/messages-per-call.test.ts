import { at, type Message } from "@quorate/core";
import { decodeBatch } from "@quorate/wire";
import { expect, test } from "vitest";
import type { Replica } from "../../src/api/replica.ts";
import { FlightReplay } from "../../src/flight/replay.ts";
import { openReplica } from "../../src/loop/open-replica.ts";
import { MemoryGroup, replicaOptionsOf } from "../memory-group.ts";

const nothing = new Uint8Array(0);

/**
 * Starts replicas that count their commands, and lists what they send from then on. No time passes by itself.
 */
async function startCounters(voterCount: number, awaitsCommits = false) {
  const voters = Array.from({ length: voterCount }, (_, offset) => offset + 1);
  const group = new MemoryGroup<Replica<undefined, number>>(
    (process) => {
      let count = 0;
      return openReplica<undefined, number>({
        ...replicaOptionsOf(process),
        voters,
        flightRecorderBytes: 65_536,
        stateMachine: {
          apply: (entries) => {
            count += entries.length;
            return entries.map(() => nothing);
          },
          query: () => count,
        },
        companion: { awaitsCommits, start() {}, stop() {}, answer: () => Promise.resolve(nothing) },
      });
    },
    { statusOf: (replica) => replica.status() },
  );
  for (const id of voters) await group.start(id);
  await group.untilLed();
  await group.run(1000);
  const sent: string[] = [];
  const lost = new Set<string>();
  group.hub.meddle(({ frame, to }) => {
    const names = frame.type === "raft" ? decodeBatch(frame.payload).map(nameOf) : [frame.type];
    sent.push(...names);
    return names.some((name) => lost.has(`${name} to ${to}`)) ? 0 : 1;
  });
  return { group, follower: at(group.followers, 0), sent, lost };
}

function nameOf(message: Message): string {
  if (message.kind === "heartbeat" && message.readRound > 0) return "round";
  return message.kind === "append-entries" && message.isNotice === true ? "notice" : message.kind;
}

test("a follower of three reads the latest write with one request and one answer", async () => {
  const { group, follower, sent } = await startCounters(3);
  const { index } = await group.done(group.leader.propose("a"));
  expect(follower.status().commitIndex).toBeLessThan(index);
  sent.length = 0;
  expect(await group.done(follower.read(undefined))).toEqual({ index, answer: 1 });
  expect(sent).toEqual(["read-index", "read-index-response"]);
});

test("a read at a follower of five takes a round of heartbeats", async () => {
  const { group, follower, sent } = await startCounters(5);
  await group.done(follower.read(undefined));
  expect(sent.filter((name) => name === "round")).toHaveLength(4);
});

test("a read at a follower that has missed an append does not wait for a heartbeat", async () => {
  const { group, follower, sent, lost } = await startCounters(3);
  lost.add(`append-entries to ${follower.id}`);
  await group.done(group.leader.propose("a"));
  lost.clear();
  expect(await group.done(follower.read(undefined))).toMatchObject({ answer: 1 });
  expect(sent.filter((name) => name.startsWith("heartbeat"))).toEqual([]);
});

test("a leader times one round after followers have read, and none while nobody reads", async () => {
  const { group, follower, sent } = await startCounters(3);
  for (let each = 0; each < 5; each++) await group.done(follower.read(undefined));
  await group.run(1000);
  expect(sent.filter((name) => name === "round")).toHaveLength(2);
});

test("followers learn of a commit at once, and do not acknowledge that", async () => {
  const { group, follower, sent } = await startCounters(3, true);
  const { index } = await group.done(follower.propose("a"));
  expect(group.nodes.map((node) => node.status().appliedIndex)).toEqual([index, index, index]);
  const toEach = ["append-entries", "append-entries-response", "notice"];
  expect(sent.toSorted()).toEqual(["forward", "forward-result", ...toEach, ...toEach].toSorted());
});

test("a heartbeat makes up for a notice that is lost", async () => {
  const { group, follower, lost } = await startCounters(3, true);
  lost.add(`notice to ${follower.id}`);
  const { index } = await group.done(group.leader.propose("a"));
  expect(follower.status().appliedIndex).toBeLessThan(index);
  await group.run(100);
  expect(follower.status().appliedIndex).toBe(index);
});

test("the flight records of these messages replay exactly", async () => {
  const { group, follower } = await startCounters(3, true);
  await group.done(follower.propose("a"));
  await group.done(follower.read(undefined));
  const inputs: string[] = [];
  for (const replica of [follower, group.leader]) {
    const replay = new FlightReplay(replica.flightRecord() ?? nothing);
    for (let step = replay.next(); step !== undefined; step = replay.next()) {
      inputs.push(step.input);
    }
    expect(replay.verdict).toEqual({ kind: "same" });
  }
  expect(inputs.join("\n")).toMatch(/ notice .* index=\d+\/\d+.* sender-term=\d/s);
});
