// @module-tag long
import { describe, expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import {
  emptyStorage,
  type Message,
  newEntry,
  type NodeId,
  type RaftOptions,
  type Ticks,
} from "../src/index.ts";
import { Host, type World } from "./host.ts";

/** The default election timeout. */
const timeout = 10;

/** A node whose disk syncs one batch of Readys at a time. From `recoversAt` on, a sync takes no time. */
class SlowNode {
  readonly host: Host;
  readonly #syncTicks: Ticks;
  readonly #recoversAt: Ticks;
  /** The newest Ready that was accepted, and whether it waits for a sync that has not begun. */
  #newest = { number: 0, needsSync: false };
  #sync: { number: number; readonly endsAt: Ticks } | undefined;

  constructor(host: Host, syncTicks: Ticks, recoversAt: Ticks) {
    this.host = host;
    this.#syncTicks = syncTicks;
    this.#recoversAt = recoversAt;
  }

  work(now: Ticks): void {
    const { host } = this;
    if (this.#sync !== undefined && this.#sync.endsAt <= now) {
      host.persist(this.#sync.number);
      this.#sync = undefined;
    }
    if (host.node.hasReady) {
      const { number, mustSync } = host.accept();
      this.#newest = { number, needsSync: this.#newest.needsSync || mustSync };
    }
    const { number, needsSync } = this.#newest;
    if (this.#sync !== undefined) {
      if (!needsSync) this.#sync.number = number;
    } else if (needsSync) {
      this.#sync = { number, endsAt: Math.min(now + this.#syncTicks, this.#recoversAt) };
      this.#newest.needsSync = false;
    } else host.finish();
    host.apply(host.node.appliedIndex);
  }
}

/** What else goes on in a run. */
interface Conditions {
  /** Only the messages arrive that this accepts. */
  readonly passes?: (message: Message, now: Ticks) => boolean;
  /** When all disks become fast. */
  readonly recoversAt?: Ticks;
  /** Unless this is set, the last voter has an entry that the others lack. */
  readonly hasEqualLogs?: boolean;
}

/**
 * Runs a group until a leader has committed an entry, and returns the ticks that this took, or `Infinity`
 * after `ticksMax`. `syncs` has the time of a sync for each voter, or undefined for one that is down.
 */
function ticksToCommit(
  syncs: readonly (Ticks | undefined)[],
  options: RaftOptions,
  ticksMax: Ticks,
  { passes = () => true, recoversAt = Infinity, hasEqualLogs = false }: Conditions = {},
): Ticks {
  const ids = syncs.map((_, offset) => offset + 1);
  let sent: Message[] = [];
  const world: World = {
    send: (messages) => sent.push(...messages),
    applied() {},
    snapshot() {},
    look() {},
  };
  const hosts = new Map<NodeId, SlowNode>();
  for (const [offset, syncTicks] of syncs.entries()) {
    const id = offset + 1;
    const isAhead = id === ids.length && !hasEqualLogs;
    const entries = isAhead ? [newEntry({ term: 1, index: 1 }, "no-op")] : [];
    const storage = { ...emptyStorage, hardState: { term: 1, vote: 0, commitIndex: 0 }, entries };
    if (syncTicks === undefined) continue;
    const host = new Host(id, ids, { storage, ...options }, world);
    hosts.set(id, new SlowNode(host, syncTicks, recoversAt));
  }
  for (let now = 0; now < ticksMax; now++) {
    const arrived = sent.filter((message) => passes(message, now));
    sent = [];
    for (const message of arrived) hosts.get(message.to)?.host.node.step(message);
    for (const slow of hosts.values()) {
      slow.host.node.tick();
      slow.work(now);
      if (slow.host.node.commitIndex > 0) return now;
    }
  }
  return Infinity;
}

const down = undefined;

/** The times of the voters' syncs, if a slow sync takes `slow` ticks. */
const groups: Record<string, (slow: Ticks) => readonly (Ticks | undefined)[]> = {
  "three slow voters": (slow) => [slow, slow, slow],
  "two slow voters of three": (slow) => [down, slow, slow],
  "a slow voter and a fast one with the better log": (slow) => [down, slow, 0],
  "a fast voter and a slow one with the better log": (slow) => [down, 0, slow],
  "a slow voter and two fast rivals of five": (slow) => [down, down, slow, 0, 0],
  "four uneven voters of seven": (slow) => [down, down, down, 0, slow / 4, slow, slow / 2],
  "seven slow voters": (slow) => Array.from({ length: 7 }, () => slow),
};

describe.each([true, false])("with preVote %s", (preVote) => {
  test.each(Object.entries(groups))("%s elect a leader at any delay of disks", (_, syncsOf) => {
    for (const slow of sized([2, 30], [1, 2, 5, 30, 100]).map((times) => times * timeout)) {
      for (let seed = 1; seed <= sized(1, 20); seed++) {
        const ticks = ticksToCommit(syncsOf(slow), { preVote, seed }, 100 * slow);
        expect(ticks, `syncs of ${slow} ticks, seed ${seed}`).toBeLessThan(Infinity);
      }
    }
  });

  test.each(Object.entries(groups))(
    "%s elect within five timeouts after their disks have recovered, in nine trials of ten",
    (_, syncsOf) => {
      const trialCount = sized(10, 100);
      for (const slow of sized([10], [1.5, 3, 10]).map((times) => times * timeout)) {
        let lateCount = 0;
        for (let seed = 1; seed <= trialCount; seed++) {
          // The periods last from one to six syncs.
          const recoversAt = Math.round(slow * (1 + (5 * seed) / trialCount));
          const conditions = { recoversAt, hasEqualLogs: seed % 2 === 0 };
          const ticksMax = recoversAt + 5 * timeout;
          const ticks = ticksToCommit(syncsOf(slow), { preVote, seed }, ticksMax, conditions);
          if (ticks === Infinity) lateCount += 1;
        }
        expect(lateCount, `syncs of ${slow} ticks`).toBeLessThanOrEqual(trialCount / 10);
      }
    },
  );
});

const partitions: Record<string, (message: Message) => boolean> = {
  "no link": () => false,
  "one link in one direction": ({ from, to }) => from === 1 && to === 2,
  "a ring in one direction": ({ from, to }) => to === 1 + (from % 3),
};

describe.each([true, false])("with preVote %s", (preVote) => {
  test.each(Object.entries(partitions))("an election is quick after %s has worked", (_, works) => {
    const healsAt = sized(50, 300) * timeout;
    for (let seed = 1; seed <= sized(2, 20); seed++) {
      const passes = (message: Message, now: Ticks): boolean => now >= healsAt || works(message);
      const ticks = ticksToCommit([0, 0, 0], { preVote, seed }, 2 * healsAt, { passes });
      expect(ticks - healsAt, `seed ${seed}`).toBeLessThan(8 * timeout);
    }
  });
});
