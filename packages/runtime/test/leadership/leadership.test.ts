import { type NodeId, RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import type { Cluster, Member } from "../cluster.ts";
import { electionTimeoutTicks, endsOf, firstOther, led, ledWithLatency, tickMs } from "../led.ts";

const timeoutMs = electionTimeoutTicks * tickMs;

/** What a transfer came to. */
class Told {
  readonly results: (NodeId | RaftError)[] = [];
  readonly reply = (result: NodeId | RaftError): void => {
    this.results.push(result);
  };

  get code(): string | undefined {
    const [result] = this.results;
    return result instanceof RaftError ? result.code : undefined;
  }
}

function codeOf(work: () => unknown): string {
  try {
    work();
  } catch (error) {
    if (error instanceof RaftError) return error.code;
    throw error;
  }
  return "none";
}

test("Leadership.transfer hands over to whom it is told, and says so", async () => {
  const { group, old, term } = await ledWithLatency();
  const target = group.others(old)[1];
  if (target === undefined) throw new Error("there are two others");
  const told = new Told();
  old.components.leadership.own.transfer(target.id, told.reply);
  await group.until(() => told.results.length > 0);
  expect(told.results).toEqual([target.id]);
  expect([target.raft.role, target.raft.term]).toEqual(["leader", term + 1]);
  expect(endsOf(old)).toEqual(["transferred"]);
  await group.run(3 * timeoutMs);
  expect(told.results).toHaveLength(1);
  expect(group.leader).toBe(target);
});

test("Leadership.transfer to anybody chooses who is furthest", async () => {
  const { group, old } = await ledWithLatency();
  const behind = firstOther(group, old);
  group.links.loses = ({ to }) => to === behind.id;
  group.propose(old, "a");
  await group.until(() => old.journal.commands.length === 1);
  group.links.loses = undefined;
  const told = new Told();
  old.components.leadership.own.transfer(0, told.reply);
  await group.until(() => told.results.length > 0);
  expect(told.results).not.toEqual([behind.id]);
  expect(told.results).toEqual([group.leader.id]);
});

test("Leadership.transfer to anybody does not wait for a silent voter if a sound one answers", async () => {
  const { group, old } = await ledWithLatency();
  const silent = firstOther(group, old);
  group.hub.meddle(({ from, to }) => (from === silent.id || to === silent.id ? 0 : 1));
  const told = new Told();
  old.components.leadership.own.transfer(0, told.reply);
  await group.run(timeoutMs / 5);
  expect(told.results).toEqual([group.leader.id]);
});

test("Leadership.transfer to the leader itself is done at once", async () => {
  const { group, old, term } = await ledWithLatency();
  const told = new Told();
  old.components.leadership.own.transfer(old.id, told.reply);
  expect(told.results).toEqual([old.id]);
  await group.run(timeoutMs);
  expect(old.raft.term).toBe(term);
});

test("Leadership.transfer refuses who does not lead, who cannot, and two at a time", async () => {
  const { group, old } = await ledWithLatency();
  const other = firstOther(group, old);
  const told = new Told();
  expect(codeOf(() => other.components.leadership.own.transfer(old.id, told.reply))).toBe(
    "not_leader",
  );
  expect(codeOf(() => old.components.leadership.own.transfer(9, told.reply))).toBe(
    "invalid_argument",
  );
  group.links.holds = ({ kind }) => kind === "timeout-now";
  old.components.leadership.own.transfer(other.id, () => {});
  expect(codeOf(() => old.components.leadership.own.transfer(0, told.reply))).toBe("transferring");
  expect(told.results).toEqual([]);
});

test("Leadership.transfer fails once the core gives up, and the leader goes on (L8)", async () => {
  const { group, old, term } = await ledWithLatency();
  const target = firstOther(group, old);
  group.links.loses = ({ kind }) => kind === "timeout-now";
  const told = new Told();
  old.components.leadership.own.transfer(target.id, told.reply);
  expect(codeOf(() => old.raft.propose(Uint8Array.of(1)))).toBe("transferring");
  await group.run(timeoutMs - 2 * tickMs);
  expect(told.results).toEqual([]);
  await group.until(() => told.results.length > 0);
  expect(told.code).toBe("transfer_failed");
  group.propose(old, "after");
  await group.until(() => old.journal.commands.includes("after"));
  expect([old.raft.role, old.raft.term]).toEqual(["leader", term]);
  // It is not the reason for what comes later, either.
  group.links.silence(old.id);
  await group.until(() => endsOf(old).length > 0);
  expect(endsOf(old)).toEqual(["no-quorum"]);
});

/** Begins a transfer whose target campaigns in vain, so that `winner` is elected after it. */
async function loseTransfer(group: Cluster, old: Member, winner: Member): Promise<Told> {
  const { term } = old.raft;
  const told = new Told();
  group.links.loses = ({ kind, from }) =>
    (kind === "request-vote" || kind === "pre-vote") && from !== winner.id;
  old.components.leadership.own.transfer(firstOther(group, old).id, told.reply);
  await group.until(() => winner.raft.role === "leader" && winner.raft.term > term);
  await group.until(() => told.results.length > 0);
  return told;
}

test("Leadership.transfer that failed is not the reason for what comes later", async () => {
  const { group, old } = await ledWithLatency(3, { raft: { leaseReads: false } });
  group.links.loses = ({ kind }) => kind === "timeout-now";
  const told = new Told();
  old.components.leadership.own.transfer(0, told.reply);
  await group.until(() => told.results.length > 0);
  // The others elect a leader before this one can miss its majority.
  group.links.loses = ({ from }) => from === old.id;
  for (const { replica } of group.others(old)) replica.forgetLeader();
  firstOther(group, old).raft.campaign();
  await group.until(() => endsOf(old).length > 0);
  expect(endsOf(old)).toEqual(["newer-term"]);
});

test("Leadership.transfer is not the reason if the majority is lost meanwhile", async () => {
  const { group, old } = await ledWithLatency();
  group.links.silence(old.id);
  await group.until(() => {
    const { electionElapsedTicks, progress } = old.raft.status();
    const isUnheard = progress.every(({ recentlyActive }) => !recentlyActive);
    return isUnheard && electionElapsedTicks === electionTimeoutTicks - 2;
  });
  old.components.leadership.own.transfer(0, () => {});
  await group.until(() => endsOf(old).length > 0);
  expect(endsOf(old)).toEqual(["no-quorum"]);
});

test("Leadership.transfer survives the loss of a connection", async () => {
  const { group, old } = await ledWithLatency();
  const target = firstOther(group, old);
  const told = new Told();
  old.components.leadership.own.transfer(target.id, told.reply);
  group.hub.cut(old.id, target.id);
  await group.run(3 * tickMs);
  expect(told.results).toEqual([]);
  group.hub.join(old.id, target.id);
  await group.until(() => told.results.length > 0);
  expect(told.results).toEqual([target.id]);
});

test("Leadership.transfer tells who leads in the end, whoever that is", async () => {
  const { group, old } = await ledWithLatency();
  const winner = group.others(old)[1];
  if (winner === undefined) throw new Error("there are two others");
  const told = await loseTransfer(group, old, winner);
  expect(told.results).toEqual([winner.id]);
});

test("Leadership.transfer fails if this node is elected again", async () => {
  const { group, old } = await ledWithLatency();
  const told = await loseTransfer(group, old, old);
  expect(told.code).toBe("transfer_failed");
});

test("Leadership.transfer that nobody waits for goes on", async () => {
  const { group, old } = await ledWithLatency();
  const target = firstOther(group, old);
  const told = new Told();
  const forget = old.components.leadership.own.transfer(target.id, told.reply);
  forget();
  await group.until(() => target.raft.role === "leader");
  await group.run(timeoutMs);
  expect(told.results).toEqual([]);
  expect(endsOf(old)).toEqual(["transferred"]);
});

test("Leadership.stop tells those who wait", async () => {
  const { group, old } = await ledWithLatency();
  group.links.loses = ({ kind }) => kind === "timeout-now";
  const told = new Told();
  old.components.leadership.own.transfer(0, told.reply);
  old.components.leadership.own.stop(new RaftError("stopped", "closed"));
  expect(told.code).toBe("stopped");
  await group.run(2 * timeoutMs);
  expect(told.results).toHaveLength(1);
});

/** Whether a hand-over is over. */
function watch(handOver: Promise<void> | undefined): { isOver: boolean } {
  const watched = { isOver: false };
  void handOver?.then(() => (watched.isOver = true));
  return watched;
}

test("Leadership.handOver waits for the next leader before a replica closes", async () => {
  const { group, old } = await ledWithLatency();
  const watched = watch(old.components.leadership.own.handOver(timeoutMs));
  await Promise.resolve();
  expect(watched.isOver).toBe(false);
  const start = group.clock.now();
  await group.until(() => watched.isOver);
  // Not only that it leads no more: the next leader may need its vote.
  expect(group.leader).not.toBe(old);
  expect(old.raft.leader).toBe(group.leader.id);
  expect(group.clock.now() - start).toBeLessThan(timeoutMs / 2);
  expect(endsOf(old)).toEqual(["shutting-down"]);
});

test("Leadership.handOver chooses who is furthest", async () => {
  const { group, old } = await ledWithLatency();
  const [behind, ahead] = group.others(old);
  group.links.loses = ({ to, kind }) => to === behind?.id && kind === "append-entries";
  group.propose(old, "a");
  await group.until(() => old.journal.commands.length === 1);
  const watched = watch(old.components.leadership.own.handOver(timeoutMs));
  await group.until(() => watched.isOver);
  expect(old.raft.leader).toBe(ahead?.id);
});

test("Leadership.handOver does not wait where nobody can take over", async () => {
  const { group, old } = await ledWithLatency();
  const timers = old.clock.timerCount;
  expect(firstOther(group, old).components.leadership.own.handOver(timeoutMs)).toBeUndefined();
  expect(old.components.leadership.own.handOver(0)).toBeUndefined();
  group.hub.isolate(old.id);
  expect(old.components.leadership.own.handOver(timeoutMs)).toBeUndefined();
  const { group: alone } = await ledWithLatency(1);
  expect(alone.leader.components.leadership.own.handOver(timeoutMs)).toBeUndefined();
  expect(old.clock.timerCount).toBe(timers);
  expect(old.raft.role).toBe("leader");
});

test("Leadership.handOver waits no longer than it is told, nor for a lost connection", async () => {
  // Without latency, no frame has a timer.
  const group = await led(3);
  const old = group.leader;
  const timers = old.clock.timerCount;
  group.links.loses = ({ kind }) => kind === "timeout-now";
  const timed = watch(old.components.leadership.own.handOver(300));
  await group.run(250);
  expect(timed.isOver).toBe(false);
  await group.run(100);
  expect(timed.isOver).toBe(true);
  expect(old.clock.timerCount).toBe(timers);

  // The transfer goes on, and with it whoever waits now.
  const cut = watch(old.components.leadership.own.handOver(10 * timeoutMs));
  group.hub.isolate(old.id);
  await Promise.resolve();
  await Promise.resolve();
  expect(cut.isOver).toBe(true);
  expect(old.clock.timerCount).toBe(timers);
});

test("Leadership.handOver joins a transfer that is under way", async () => {
  const { group, old } = await ledWithLatency();
  const target = firstOther(group, old);
  const told = new Told();
  old.components.leadership.own.transfer(target.id, told.reply);
  const watched = watch(old.components.leadership.own.handOver(timeoutMs));
  await group.until(() => watched.isOver);
  expect(told.results).toEqual([target.id]);
  expect(endsOf(old)).toEqual(["shutting-down"]);
});
