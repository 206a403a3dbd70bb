// @module-tag long
import type { Entry, NodeId } from "@quorate/core";
import type { Clock, MemberWish, ReadOptions, ReplicaEvent } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import { Cluster, type Member, Watched } from "../cluster.ts";
import { DurableLedger, type DurableLedgerDisk, Ledger } from "../ledger.ts";

interface Write {
  readonly text: string;
  readonly call: Watched<unknown>;
}

interface Read {
  /** What must be seen: what was acknowledged before the read began, unless it may be old. */
  readonly expected: readonly string[];
  readonly call: Watched<{ readonly answer: readonly string[] }>;
}

/** What a node has that outlives its process. */
interface DurableState {
  memory: MemoryDisk;
  readonly database: DurableLedgerDisk | undefined;
  readonly joins: boolean;
}

const idMax = 9;

/** How long a leader that is closed waits for another. */
const handOverTimeoutMs = 500;

/** A ledger that takes its time. */
class SlowLedger extends Ledger {
  readonly #clock: Clock;

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
  }

  override async apply(entries: readonly Entry[]): Promise<readonly Uint8Array[]> {
    const results = super.apply(entries);
    await this.#pause();
    this.restoring = this.#pause();
    return results;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimer(30, resolve));
  }
}

/** One run of a group whose members change, snapshots are taken and leaders move, under faults. */
class Swarm {
  readonly cluster: Cluster;
  readonly writes: Write[] = [];
  readonly reads: Read[] = [];
  readonly changes: Watched<unknown>[] = [];
  /** What each run of each node told. */
  readonly events: (readonly ReplicaEvent[])[] = [];
  readonly #random: SeededRandom;
  readonly #durable = new Map<NodeId, DurableState>();
  readonly #leaseReads: boolean;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.#leaseReads = this.#below(2) === 0;
    this.cluster = new Cluster(3, {
      callTimeoutMs: 3000,
      memberTimeoutMs: 5000,
      segmentBytes: 4096,
      snapshotEveryCount: 3 + this.#below(20),
      snapshotTailCount: this.#below(5),
      snapshotKeepBytesMax: 1 + this.#below(2000),
      snapshotTailBytes: 1,
      snapshotChunkBytes: 8 + this.#below(30),
      snapshotWindowBytes: 64,
      snapshotStallMs: 500 + this.#below(2000),
      snapshotRetryMs: 100,
      handOverTimeoutMs,
      raft: { leaseReads: this.#leaseReads },
    });
    const lossPercent = this.#below(8);
    const repeatPercent = this.#below(8);
    this.cluster.hub.meddle(() => {
      const draw = this.#below(100);
      return draw < lossPercent ? 0 : draw < lossPercent + repeatPercent ? 2 : 1;
    });
  }

  async start(id: NodeId): Promise<void> {
    let own = this.#durable.get(id);
    if (own === undefined) {
      const database = this.#below(3) === 0 ? { commands: [], index: 0 } : undefined;
      own = { memory: new MemoryDisk(), database, joins: !this.cluster.voters.includes(id) };
      this.#durable.set(id, own);
    }
    const { clock } = this.cluster;
    const ledger = this.#below(3) === 0 ? new SlowLedger(clock) : new Ledger();
    const stateMachine = own.database === undefined ? ledger : new DurableLedger(own.database);
    const joining = own.joins ? { join: true, voters: [] } : {};
    const options = { stateMachine, ...joining };
    const { replica, events } = await this.cluster.start(id, own.memory, options);
    this.events.push(events);
    replica.subscribe((event) => checkHonest({ replica }, event));
  }

  async step(): Promise<void> {
    const { cluster } = this;
    const ids = [...this.#durable.keys()];
    const id = ids[this.#below(ids.length)] ?? 1;
    const peer = ids[this.#below(ids.length)] ?? 2;
    const member = cluster.nodes.find((each) => each.id === id);
    switch (this.#below(22)) {
      case 0:
        if (id !== peer) cluster.hub.cut(id, peer);
        break;
      case 1:
      case 2:
      case 3:
        cluster.hub.join(id, peer);
        break;
      case 4:
        if (member !== undefined && this.#below(2) === 0) await this.#crash(member);
        break;
      case 5:
      case 6:
        if (member === undefined) await this.start(id);
        break;
      case 7:
        if (member !== undefined) this.#hurtDisk(member);
        break;
      case 8:
      case 9:
        this.#repairDisks();
        for (const each of cluster.nodes) if (hasFailed(each)) await this.#restart(each);
        break;
      case 10:
      case 11:
        if (member !== undefined) this.#read(member);
        break;
      case 12:
        if (member !== undefined) this.#watch(member.replica.snapshot());
        break;
      case 13:
        if (member !== undefined) this.#watch(member.replica.transferLeadership());
        break;
      case 14:
        if (member !== undefined && this.#below(2) === 0) await this.#close(member);
        break;
      case 15:
        if (member !== undefined) await this.#change(member.replica);
        break;
      default:
        if (member !== undefined) this.#write(member);
    }
    await cluster.run(10 * this.#below(30));
  }

  /** Ends all faults and waits until every call has settled. */
  async heal(): Promise<void> {
    const { cluster } = this;
    cluster.hub.meddle(() => 1);
    this.#repairDisks();
    for (const each of cluster.nodes) if (hasFailed(each)) await this.#restart(each);
    for (const id of this.#durable.keys()) {
      if (cluster.nodes.every((member) => member.id !== id)) await this.start(id);
    }
    for (const id of this.#durable.keys()) cluster.hub.rejoin(id);
    await cluster.until(() => this.present.every((member) => isLed(member, this.present)));
    const calls = [...this.writes, ...this.reads].map(({ call }) => call);
    await cluster.until(() => [...calls, ...this.changes].every(({ isSettled }) => isSettled));
    await cluster.until(() => this.present.every((member) => isLed(member, this.present)));
  }

  /** The members of the group as the furthest node knows it. */
  get present(): readonly Member[] {
    const views = this.cluster.nodes.map(({ replica }) => replica.members.list());
    const [newest] = views.toSorted((a, b) => b.index - a.index);
    const ids = newest?.members.map(({ id }) => id) ?? [];
    return this.cluster.nodes.filter(({ id }) => ids.includes(id));
  }

  async #crash(member: Member): Promise<void> {
    const own = this.#durable.get(member.id);
    if (own === undefined) throw new Error("who runs has belongings");
    const crash = this.cluster.crash(member.id, () => this.#below(2) === 0);
    // What is left of the process waits in vain for another to lead.
    await this.cluster.run(2 * handOverTimeoutMs);
    own.memory = await crash;
  }

  /** The disk is stuck, full, or fails soon. */
  #hurtDisk({ disk, memory }: Member): void {
    const kind = this.#below(4);
    if (kind < 2) disk.holdsSyncs = true;
    else if (kind === 2) memory.intercept = (did) => (did.kind === "create" ? "full" : undefined);
    else memory.intercept = () => (this.#below(20) === 0 ? "fail" : undefined);
  }

  #repairDisks(): void {
    for (const { disk, memory } of this.cluster.nodes) {
      memory.intercept = undefined;
      disk.release();
    }
  }

  async #restart(member: Member): Promise<void> {
    await this.#crash(member);
    await this.start(member.id);
  }

  async #close(member: Member): Promise<void> {
    const closing = new Watched(member.replica.close());
    await this.cluster.run(handOverTimeoutMs / 2);
    this.#write(member);
    this.#repairDisks();
    await this.cluster.until(() => closing.isSettled);
    await this.start(member.id);
  }

  async #change({ members }: Member["replica"]): Promise<void> {
    const view = members.list();
    const target = view.members[this.#below(view.members.length)]?.id ?? 1;
    const fresh = this.#durable.size + 1;
    const wishes: MemberWish[] = [
      { kind: "promote", id: target },
      { kind: "demote", id: target },
      { kind: "remove", id: target },
      { kind: "update", id: target, priority: this.#below(3) },
    ];
    if (fresh <= idMax) {
      wishes.push({ kind: "replace", id: target, by: { id: fresh, address: "" } });
      wishes.push({ kind: "add", id: fresh, address: "" });
      wishes.push({ kind: "add", id: fresh, address: "", as: "learner" });
    }
    const wish = wishes[this.#below(wishes.length)];
    if (wish === undefined) return;
    const options = this.#below(4) === 0 ? { ifIndex: view.index } : {};
    this.#watch(members.change(wish, options));
    if (wish.kind === "replace" || wish.kind === "add") await this.start(fresh);
  }

  #watch(promise: Promise<unknown>): void {
    this.changes.push(new Watched(promise));
  }

  #write(member: Member): void {
    const text = `w${this.writes.length}`;
    this.writes.push({ text, call: this.cluster.propose(member, text) });
  }

  #read(member: Member): void {
    const kinds: ReadOptions[] = [
      {},
      { consistency: "lease" },
      { consistency: "local" },
      { consistency: "local", stalenessMsMax: 300 },
    ];
    const { consistency, stalenessMsMax } = kinds[this.#below(kinds.length)] ?? {};
    if (consistency === "lease" && !this.#leaseReads) return;
    const isFresh = consistency !== "local";
    const acknowledged = this.writes.filter(({ call }) => call.code === "resolved");
    const expected = isFresh ? acknowledged.map(({ text }) => text) : [];
    const call = this.cluster.ask(member, { consistency, stalenessMsMax });
    this.reads.push({ expected, call });
  }

  #below(bound: number): number {
    return this.#random.uint32() % bound;
  }
}

/** What an event says is so when it is told, as far as one can see. */
function checkHonest({ replica }: Pick<Member, "replica">, event: ReplicaEvent): void {
  const now = replica.status();
  expect(now.appliedIndex).toBeLessThanOrEqual(now.commitIndex);
  expect(now.commitIndex).toBeLessThanOrEqual(now.last.index);
  switch (event.kind) {
    case "members-changed":
      expect(now.confIndex).toBe(event.index);
      expect(now.confState).toEqual(event.confState);
      expect(replica.members.list().confState).toEqual(event.confState);
      break;
    case "role-changed":
      expect([now.role, now.term]).toEqual([event.role, event.term]);
      break;
    case "leader-changed":
      expect([now.leader, now.term]).toEqual([event.leader, event.term]);
      break;
    case "snapshot-taken":
      expect(event.index).toBeLessThanOrEqual(now.appliedIndex);
      break;
    case "removed":
    case "failed":
      expect(now.state).toBe(event.kind);
      break;
    default:
      expect(now.state).toMatch(/^(running|full)$/);
  }
}

function hasFailed({ replica }: Member): boolean {
  return replica.status().state === "failed";
}

function isLed({ replica }: Member, present: readonly Member[]): boolean {
  const { leader, appliedIndex } = replica.status();
  const chief = present.find(({ id }) => id === leader)?.replica.status();
  return chief?.role === "leader" && appliedIndex === chief.last.index;
}

// SEEDS=500 FIRST=1000 looks further.
const { SEEDS = sized(1, 10), FIRST = "0" } = process.env;
const seeds = Array.from({ length: Number(SEEDS) }, (_, offset) => Number(FIRST) + offset);
/** The events and outcomes of all seeds. */
const seen = new Set<string>();

test.each(seeds)("every outcome is true while a group changes, seed %i", async (seed) => {
  const swarm = new Swarm(seed);
  const { cluster, writes, reads } = swarm;
  for (const id of cluster.voters) await swarm.start(id);
  for (let step = 0; step < 150; step++) await swarm.step();
  await swarm.heal();
  for (const event of swarm.events.flat()) {
    seen.add((event.kind === "role-changed" ? event.reason : undefined) ?? event.kind);
  }
  for (const { code } of swarm.changes) seen.add(code);

  for (const { replica } of cluster.nodes) expect(replica.status().failure).toBe(undefined);
  const present = swarm.present;
  const leader = present.find(({ replica }) => replica.status().role === "leader");
  if (leader === undefined) throw new Error("someone leads");
  const final = await cluster.read(leader);
  for (const member of present) expect(await cluster.read(member)).toEqual(final);
  expect(new Set(final).size).toBe(final.length);
  for (const { text, call } of writes) {
    if (call.code === "resolved") expect(final).toContain(text);
    else if (call.error.outcome === "not-applied") expect(final).not.toContain(text);
  }
  for (const { expected, call } of reads) {
    if (call.ending.kind !== "resolved") continue;
    const { answer } = call.ending.value;
    expect(answer).toEqual(final.slice(0, answer.length));
    for (const text of expected) expect(answer).toContain(text);
  }
  for (const { code } of swarm.changes) expect(code).not.toBe("other");
  const { removed } = leader.replica.members.list();
  // One that knows nobody who is still there can hear of nothing, and harms nobody.
  const ids = present.map(({ id }) => id);
  const heard = cluster.nodes.filter(({ id, replica }) => {
    const known = replica.members.list();
    return known.removed.includes(id) || known.members.some((member) => ids.includes(member.id));
  });
  await cluster.until(() =>
    heard.every(({ id, replica }) => !removed.includes(id) || replica.status().state === "removed"),
  );
  for (const { replica } of cluster.nodes) {
    expect(replica.status().pending).toEqual({ proposals: 0, reads: 0, calls: 0 });
    expect(replica.status().snapshots).toEqual({ sending: [], receiving: undefined });
  }
  await cluster.run(300);
  await cluster.close();
});

longTest("the swarm sees what it is for", () => {
  const wanted = [
    "snapshot-taken",
    "snapshot-sent",
    "snapshot-received",
    "members-changed",
    "removed",
    "transferred",
    "shutting-down",
    "resolved",
    "leadership_lost",
  ];
  expect(wanted.filter((kind) => !seen.has(kind))).toEqual([]);
});
