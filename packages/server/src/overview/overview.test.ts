import { setImmediate as nextIteration } from "node:timers/promises";
import { RaftError } from "@quorate/core";
import type { Companion, GroupUpdate, PeerContact, ReplicaEvent } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test, vi } from "vitest";
import { presenceIn } from "../../test/group-viewer.ts";
import { confStateOf, MemoryReplica } from "../../test/memory-replica.ts";
import { Cursors } from "./group-view.ts";
import { GroupOverview } from "./overview.ts";

type Answer = (request: Uint8Array) => Promise<Uint8Array>;

/** One run of a member, with a clock of its own. */
class Member {
  readonly clock = new ManualClock();
  readonly replica = new MemoryReplica();
  readonly overview: GroupOverview;
  readonly companion: Companion<never, unknown>;
  answer: Answer = (request) => this.companion.answer(request);
  /** The sizes of its answers. */
  readonly answers: number[] = [];
  emit: (event: ReplicaEvent) => void = () => {};

  constructor(id: number, group: Map<number, Member>, aheadMs = 0) {
    this.clock.setWall((group.get(1)?.clock.now() ?? 0) + aheadMs);
    this.overview = new GroupOverview(this.clock);
    this.companion = this.overview.companion();
    this.overview.observer();
    group.set(id, this);
    const subscribe = (listener: Member["emit"]): (() => void) => {
      this.emit = listener;
      return () => {};
    };
    Object.assign(this.replica, { id, subscribe });
    this.replica.state = { id, role: "follower", leader: 1 };
    this.list([1, 2, 3]);
    this.companion.start({
      replica: this.replica,
      node: this.replica.status(),
      reserveBytes: 0,
      ask: async (to, request) => {
        const other = group.get(to);
        if (other === undefined) throw new RaftError("unavailable", "not connected");
        const answer = await other.answer(request);
        other.answers.push(answer.length);
        return answer;
      },
    });
  }

  list(ids: readonly number[]): void {
    const member = { role: "voter", address: "", priority: 0, incarnation: undefined } as const;
    this.replica.view = { ...this.replica.view, members: ids.map((id) => ({ ...member, id })) };
    this.replica.state = { ...this.replica.state, confState: confStateOf(ids) };
  }

  hears(id: number, contact: Pick<PeerContact, "connected" | "heardAgoMs">): void {
    const peers = [{ id, forMs: 0, lostReason: undefined, stalledMs: 0, ...contact }];
    this.replica.state = { ...this.replica.state, peers };
  }

  view(): { readonly updates: GroupUpdate[]; readonly leave: () => void } {
    const [updates, cursors] = [new Array<GroupUpdate>(), new Cursors()];
    const view = this.overview.serve(() => this.replica.status());
    return { updates, leave: view((groupView) => updates.push(cursors.updateOf(groupView, true))) };
  }
}

class Trio {
  readonly group = new Map<number, Member>();
  readonly one = new Member(1, this.group);
  readonly two = new Member(2, this.group, 3_600_400);
  readonly three = new Member(3, this.group);

  async pass(ms: number): Promise<void> {
    await nextIteration();
    for (let left = ms; left > 0; left -= 100) {
      for (const { clock } of [...this.group.values()].toReversed()) clock.advance(100);
      await nextIteration();
    }
  }
}

function aboutTwo(updates: readonly GroupUpdate[]): GroupUpdate["members"] {
  return updates.flatMap(({ members }) => members.filter(({ id }) => id === 2));
}

test("GroupOverview gathers once a second for all viewers, and does nothing without one", async () => {
  const trio = new Trio();
  const { one, two } = trio;
  one.emit({ kind: "disk-full" });
  expect(one.clock.timerCount).toBe(0);
  const first = one.view();
  await trio.pass(0);
  const second = one.view();
  expect([first, second].map(({ updates }) => updates.map(presenceIn))).toEqual([
    ["1:present 2:present 3:present"],
    ["1:present 2:present 3:present"],
  ]);
  await trio.pass(3000);
  expect([first.updates.length, second.updates.length, two.answers.length]).toEqual([4, 4, 4]);
  first.leave();
  second.leave();
  expect([one.clock.timerCount, two.clock.timerCount]).toEqual([0, 0]);
});

test("GroupOverview shows a burst of events soon, in one update", async () => {
  const trio = new Trio();
  const { updates } = trio.one.view();
  await trio.pass(200);
  trio.one.emit({ kind: "role-changed", role: "candidate", term: 2 });
  trio.one.emit({ kind: "leader-changed", leader: 1, term: 2 });
  for (let count = 0; count < 3; count++) {
    trio.one.emit({ kind: "message-refused", peer: 9, error: new Error("a stranger") });
  }
  await trio.pass(100);
  expect(updates.map(({ members }) => members[0]?.events.map(({ text }) => text))).toEqual([
    [],
    [
      "Node 1 started an election for term 2.",
      "Node 1 leads term 2.",
      "Node 1 refused a message of node 9: a stranger.",
    ],
  ]);
});

test("GroupOverview tells all news once, by the reporter's clock, across a restart", async () => {
  const trio = new Trio();
  const { one, two } = trio;
  const startMs = one.clock.wall();
  two.overview.observer().onApplied?.({ entryCount: 7, ms: 1 });
  await trio.pass(10_000);
  two.emit({ kind: "disk-full" });
  const { updates } = one.view();
  await trio.pass(2000);
  expect(two.answers[1]).toBeLessThan((two.answers[0] ?? 0) - 300);
  new Member(2, trio.group, -86_400_000).emit({ kind: "disk-recovered" });
  await trio.pass(3000);

  const samples = aboutTwo(updates).flatMap((member) => member.samples);
  expect(samples.map(({ atMs }) => (atMs - startMs) / 1000)).toEqual(
    Array.from({ length: 15 }, (_, second) => second),
  );
  expect(samples[0]?.appliedCount).toBe(7);
  const events = aboutTwo(updates).flatMap((member) => member.events);
  expect(events.map(({ atMs, kind }) => [atMs - startMs, kind])).toEqual([
    [10_000, "disk-full"],
    [12_000, "disk-recovered"],
  ]);
  expect(aboutTwo(one.view().updates)).toMatchObject([{ samples, events }]);
});

test("GroupOverview follows when the reporter's clock is set", async () => {
  const trio = new Trio();
  const { updates } = trio.one.view();
  await trio.pass(2000);
  trio.one.clock.setWall(-3_600_000);
  await trio.pass(1000);
  const { atMs = 0, members = [] } = updates.at(-1) ?? {};
  expect(members.map(({ samples }) => samples.map((each) => atMs - each.atMs))).toEqual([
    [1000],
    [1000],
    [1000],
  ]);
});

test("GroupOverview waits once for a member that hangs, and then shows it as down", async () => {
  const trio = new Trio();
  const { updates } = trio.one.view();
  await trio.pass(0);
  const hang = vi.fn<Answer>(() => new Promise(() => {}));
  trio.two.answer = hang;
  for (const heardAgoMs of [0, 1000, 2000]) {
    trio.three.hears(2, { connected: true, heardAgoMs });
    await trio.pass(1000);
  }
  const startMs = updates[0]?.atMs ?? 0;
  expect(updates.slice(1).map((each) => [each.atMs - startMs, presenceIn(each)])).toEqual([
    [1100, "1:present 2:present 3:present"],
    [2000, "1:present 2:down 3:present"],
    [3000, "1:present 2:down 3:present"],
  ]);
  expect(hang).toHaveBeenCalledOnce();
  expect(updates.at(-1)?.findings).toContainEqual(
    expect.objectContaining({ code: "node_unreachable", peers: [2] }),
  );
});

test("GroupOverview names only members that are down as such, with a remedy for a page", async () => {
  const trio = new Trio();
  trio.group.delete(2);
  trio.three.answer = () => Promise.reject(new RaftError("unknown_message", "an older version"));
  const { updates } = trio.one.view();
  await trio.pass(0);
  expect(updates.map(presenceIn)).toEqual(["1:present 2:down 3:unseen"]);
  expect(updates[0]?.findings.find(({ code }) => code === "node_unreachable")).toMatchObject({
    message: "No member that answers hears from node 2.",
    remedy: "Start node 2, or repair the network between the nodes.",
    peers: [2],
  });
});

test("GroupOverview shows a member out of reach as unseen only while another hears from it", async () => {
  const trio = new Trio();
  trio.group.delete(2);
  trio.three.hears(2, { connected: true, heardAgoMs: 50 });
  const { updates, leave } = trio.one.view();
  await trio.pass(2000);
  leave();
  const reason = "Node 2 is not connected to node 1, but node 3 hears from it.";
  expect(aboutTwo(updates).map(({ silence }) => silence)).toEqual(
    [0, 1, 2].map(() => ({ kind: "unseen", reason })),
  );
  trio.three.hears(2, { connected: false, heardAgoMs: 50 });
  const later = trio.one.view();
  await trio.pass(0);
  expect(later.updates.map(presenceIn)).toEqual(["1:present 2:down 3:present"]);
});

test("GroupOverview shows soon that a member is back", async () => {
  const trio = new Trio();
  trio.group.delete(2);
  const { updates } = trio.one.view();
  await trio.pass(200);
  const { two } = trio;
  const { answer } = two;
  two.answer = (request) => nextIteration().then(() => answer(request));
  trio.group.set(2, two);
  trio.one.emit({ kind: "peer-connected", peer: 2 });
  await trio.pass(500);
  expect(updates.map(presenceIn).at(-1)).toBe("1:present 2:present 3:present");
});

test.each<[string, (trio: Trio) => Answer]>([
  ["is not JSON", () => async () => Uint8Array.of(0xff)],
  ["about node 3", ({ three }) => three.answer],
])("GroupOverview shows a member as unseen if its report %s", async (reason, answerOf) => {
  const trio = new Trio();
  trio.two.answer = answerOf(trio);
  const { updates } = trio.one.view();
  await trio.pass(2000);
  expect(new Set(updates.map(presenceIn))).toEqual(new Set(["1:present 2:unseen 3:present"]));
  expect(aboutTwo(updates)[0]?.silence?.reason).toContain(reason);
});

test("GroupOverview lists the members of whoever has applied most", async () => {
  const trio = new Trio();
  trio.two.list([1, 2, 4]);
  trio.two.replica.state = { ...trio.two.replica.state, appliedIndex: 99 };
  const { updates } = trio.one.view();
  await trio.pass(1000);
  expect(updates.map(presenceIn).at(-1)).toBe("1:present 2:present 4:down");
});

test("GroupOverview shows a failure at once, and does not call the others down", async () => {
  const trio = new Trio();
  const { updates } = trio.one.view();
  await trio.pass(0);
  trio.one.replica.state = { ...trio.one.replica.state, state: "failed", failure: "no disk" };
  trio.one.emit({ kind: "failed", error: new Error("no disk") });
  expect(updates.map(presenceIn).at(-1)).toBe("1:present 2:unseen 3:unseen");
  expect(updates.at(-1)?.findings[0]?.code).toBe("replica_failed");
});

test("GroupOverview refuses questions only with errors that leave the replica running", async () => {
  const { one } = new Trio();
  for (const text of ["", "\u0000", "\u007F{}"]) {
    await expect(one.companion.answer(Buffer.from(text))).rejects.toBeInstanceOf(RaftError);
  }
  one.overview.serve(() => {
    throw new TypeError("a bug");
  });
  const question = Buffer.from('\u007F{"run":"","fromMs":0,"eventCount":0}');
  await expect(one.companion.answer(question)).rejects.toBeInstanceOf(RaftError);
});

test("GroupOverview alone refuses other questions as a member without a companion does", async () => {
  const { companion } = new Member(1, new Map());
  await expect(companion.answer(Uint8Array.of(0, 0))).rejects.toMatchObject({
    code: "unknown_message",
  });
});
