// The keeper of node 1 alone, over a core whose fields the tests set. Nodes from 8 on are witnesses.
import {
  confStateOf,
  encodeConfChange,
  type Entry,
  leaveJoint,
  type LogIndex,
  newEntry,
  type NodeId,
} from "@quorate/core";
import { type Call, decodeCall, decodeFrame } from "@quorate/wire";
import { describe, expect, test } from "vitest";
import { fakeRooms } from "../../test/fake-rooms.ts";
import type { CoreView } from "../api/core.ts";
import type { Network } from "../api/ports.ts";
import { PeerRequests } from "../calls/peer-requests.ts";
import { ManualClock, SeededRandom } from "../testing.ts";
import { Deadlines } from "../time/deadlines.ts";
import { WitnessKeeper } from "./keeper.ts";
import { decodeDroppable, encodeRoom } from "./messages.ts";

const electionTimeoutTicks = 10;

/** The term begins with entry 10. All members have 100 entries, unless `matched` says otherwise. */
function kept(voters: readonly NodeId[], matched: Record<NodeId, LogIndex> = {}) {
  const node = {
    id: 1,
    role: "leader",
    term: 2,
    firstIndex: 1,
    lastIndex: 10,
    commitIndex: 100,
    appliedIndex: 100,
    confState: confStateOf(voters),
    confIndex: 1,
    snapshot: undefined as { index: LogIndex } | undefined,
    unapplied: [] as Entry[],
    entries: () => node.unapplied,
    status: () => ({
      ...node,
      last: { term: 2, index: node.lastIndex },
      persistedIndex: node.lastIndex,
      uncommittedBytes: 0,
      progress: [2, 3, 4, 8, 9].map((id) => ({
        id,
        kind: "replicate",
        matchIndex: matched[id] ?? 100,
      })),
    }),
  };
  const calls = new Map<NodeId, Call>();
  const silent = new Set<NodeId>();
  const clock = new ManualClock();
  const deadlines = new Deadlines(clock, (work) => work());
  const send: Network["send"] = (to, chunks) =>
    Boolean(calls.set(to, decodeCall(decodeFrame(chunks).payload)));
  const random = new SeededRandom(1);
  const requests = new PeerRequests({ clock, random, network: { send } }, deadlines);
  const keeper = new WitnessKeeper(
    fakeRooms({
      node: node as unknown as CoreView,
      clock,
      options: { tickMs: 100, electionTimeoutTicks, electionTimeoutMs: 1000 },
      peers: { requests },
      members: { isWitness: (id) => id >= 8 },
      network: {
        contacts: { isConnected: () => true, silentMs: (id) => (silent.has(id) ? Infinity : 0) },
      },
      snapshots: {
        compactor: { bytesAfter: () => 0 },
        sender: { isSending: () => false, skip: () => false },
      },
      state: { backlog: { bytes: 0 } },
      calls: { proposals: { appendedBytes: 0, retry() {} } },
    }),
  );
  node.lastIndex = 100;
  return {
    node,
    keeper,
    silent,
    isAsked: (id: NodeId) => calls.has(id),
    answer(id: NodeId, roomBytes?: number): void {
      const asked = calls.get(id)?.requestId ?? 0;
      requests.onResult(id, { requestId: asked, ok: true, result: encodeRoom(roomBytes) });
    },
    /** Lets `count` rounds pass, and returns how far node 9 was last allowed to drop. */
    toldAfter(count: number): LogIndex {
      for (let round = 0; round < count; round++) keeper.onTicks(electionTimeoutTicks);
      return decodeDroppable(calls.get(9)?.payload ?? new Uint8Array(0));
    },
  };
}

describe("a witness may drop", () => {
  test("what all voters with state had a round earlier", () => {
    const matched = { 2: 40 };
    const { toldAfter } = kept([1, 2, 9], matched);
    expect(toldAfter(2)).toBe(40);
    matched[2] = 70;
    expect([toldAfter(1), toldAfter(1)]).toEqual([40, 70]);
  });

  test("what all but one of four members have", () => {
    expect(kept([1, 2, 3, 4, 9], { 2: 40, 3: 60 }).toldAfter(2)).toBe(60);
  });

  test("nothing that an outgoing voter lacks", () => {
    const { node, toldAfter } = kept([1, 3, 9], { 2: 40 });
    node.confState = { ...node.confState, votersOutgoing: [1, 2, 9] };
    expect(toldAfter(3)).toBe(40);
  });

  test("nothing that a voter lacks which is only proposed", () => {
    const { node, toldAfter } = kept([1, 2, 9], { 3: 40 });
    const data = encodeConfChange(leaveJoint, confStateOf([1, 3, 9]));
    node.unapplied = [newEntry({ term: 2, index: 101 }, "conf-change", data)];
    expect(toldAfter(3)).toBe(40);
  });

  test("nothing before its leader has committed in its own term", () => {
    const { node, toldAfter } = kept([1, 2, 9]);
    node.commitIndex = 9;
    expect(toldAfter(3)).toBe(0);
    node.commitIndex = 10;
    expect(toldAfter(2)).toBe(10);
  });
});

describe("a voter that is to vote beside a witness must have", () => {
  test("the start of the leader's term", () => {
    const { keeper } = kept([1, 2, 9], { 3: 9, 4: 10 });
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("unavailable");
    expect(keeper.checkVoters([1, 4, 9])).toBeUndefined();
  });

  test("what the witness was allowed to drop", () => {
    const { keeper, toldAfter } = kept([1, 2, 9], { 2: 40, 3: 39, 4: 40 });
    expect(toldAfter(2)).toBe(40);
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("unavailable");
    expect(keeper.checkVoters([1, 4, 9])).toBeUndefined();
  });

  test("what the witness has skipped", () => {
    const { keeper } = kept([1, 2, 9], { 3: 69, 4: 70 });
    expect(keeper.allowSkip(9, 70)).toBe(true);
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("unavailable");
    expect(keeper.checkVoters([1, 4, 9])).toBeUndefined();
  });

  test("what a lagging witness may yet skip, as of the first check under these voters", () => {
    const matched = { 3: 99, 9: 20 };
    const { node, keeper } = kept([1, 2, 9], matched);
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("unavailable");
    [matched[3], node.commitIndex] = [100, 200];
    expect(keeper.checkVoters([1, 3, 9])).toBeUndefined();
    node.confIndex = 150;
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("unavailable");
  });

  test("what the leader's snapshot covers, unless every majority has it anyway", () => {
    const { node, keeper } = kept([1, 2, 3, 4, 9], { 2: 49 });
    node.snapshot = { index: 50 };
    expect(keeper.checkVoters([1, 2, 8])?.code).toBe("unavailable");
    expect(keeper.checkVoters([1, 2, 3, 4, 8])).toBeUndefined();
  });
});

test("a witness is not sent a snapshot that a joint configuration, even a proposed one, cannot bear", () => {
  const { node, keeper } = kept([1, 2, 9], { 2: 40 });
  expect(keeper.allowSkip(8, 41)).toBe(true);
  const joint = { ...confStateOf([1, 2, 8]), votersOutgoing: [1, 2, 9] };
  const data = encodeConfChange(leaveJoint, joint);
  node.unapplied = [newEntry({ term: 2, index: 101 }, "conf-change", data)];
  expect([keeper.allowSkip(8, 40), keeper.allowSkip(8, 41)]).toEqual([true, false]);
});

test.for([
  { voters: [1, 2, 9], learners: [], lagging: 2, maySkip: true },
  { voters: [1, 2, 3, 9], learners: [], lagging: 2, maySkip: true },
  { voters: [1, 2, 9], learners: [4], lagging: 2, maySkip: true },
  { voters: [1, 2, 9], learners: [4], lagging: 4, maySkip: false },
  { voters: [1, 2, 3, 4, 9], learners: [], lagging: 2, maySkip: false },
])(
  "a new leader allows for a joint change that its log lacks: $voters and $learners, without $lagging",
  ({ voters, learners, lagging, maySkip }) => {
    const { node, keeper } = kept(voters, { [lagging]: 0 });
    node.confState = { ...node.confState, learners };
    node.commitIndex = 9;
    expect(keeper.allowSkip(9, 9)).toBe(maySkip);
    node.commitIndex = 10;
    expect(keeper.allowSkip(9, 9)).toBe(true);
  },
);

test.for([
  { outgoing: [1, 2, 9], voters: [1, 2, 9], lagging: [2], maySkip: true },
  { outgoing: [1, 2, 9], voters: [2, 3, 9], lagging: [2], maySkip: true },
  { outgoing: [1, 2, 9], voters: [1, 3, 9], lagging: [3], maySkip: false },
  { outgoing: [1, 2, 3, 4, 9], voters: [1, 2, 3, 4, 9], lagging: [2, 3], maySkip: true },
  { outgoing: [1, 2, 3, 4, 9], voters: [1, 2, 9], lagging: [2], maySkip: false },
])(
  "a witness of both halves relies on what the old voters hold: $outgoing to $voters, without $lagging",
  ({ outgoing, voters, lagging, maySkip }) => {
    const { node, keeper } = kept(outgoing, Object.fromEntries(lagging.map((id) => [id, 0])));
    node.confState = { ...confStateOf(voters), votersOutgoing: outgoing };
    expect(keeper.allowSkip(9, 41)).toBe(maySkip);
  },
);

test("a new leader holds commands until it has an offer, or needs none", () => {
  const { keeper, silent, answer } = kept([1, 2, 9]);
  silent.add(2);
  keeper.onTicks(1);
  expect(keeper.holdsCommands).toBe(true);
  silent.delete(2);
  expect(keeper.holdsCommands).toBe(false);
  silent.add(2);
  keeper.onTicks(1);
  answer(9, 1_000_000);
  expect(keeper.holdsCommands).toBe(false);
});

test("commands wait for a witness that is needed and silent, whatever it has last offered", () => {
  const { keeper, silent, answer } = kept([1, 2, 9]);
  answer(2);
  answer(9, 1000);
  silent.add(2).add(9);
  keeper.onTicks(1);
  expect([keeper.holdsCommands, keeper.checkCommand(2000)]).toEqual([true, undefined]);
  silent.delete(9);
  expect([keeper.holdsCommands, keeper.checkCommand(2000)]).toEqual([false, "wait"]);
});

describe("while a member has yet to acknowledge the last entry", () => {
  /** Appends entry 101, and returns a function by which node 2 acknowledges it. */
  function pending(roomBytes?: number) {
    const matched = { 2: 100 };
    const { node, keeper, answer } = kept([1, 2, 9], matched);
    answer(2);
    keeper.checkCommand(0);
    if (roomBytes !== undefined) answer(9, roomBytes);
    node.lastIndex = 101;
    keeper.onTicks(1);
    const acknowledge = (): void => void ([matched[2], node.commitIndex] = [101, 101]);
    return { keeper, answer, acknowledge };
  }

  test("a command that the witness could never take waits for that member", () => {
    const { keeper, acknowledge } = pending(1_000_000);
    expect(keeper.checkCommand(2_000_000)).toBe("wait");
    acknowledge();
    expect(keeper.checkCommand(2_000_000)).toBeUndefined();
  });

  test("a new leader takes only small commands until it has an offer", () => {
    const { keeper, answer } = pending();
    expect([keeper.checkCommand(1000), keeper.checkCommand(100_000)]).toEqual([undefined, "wait"]);
    answer(9, 1_000_000);
    expect(keeper.checkCommand(100_000)).toBeUndefined();
  });
});

test("a new witness gets its vote only within its offer, which then limits the commands", () => {
  const { node, keeper, answer } = kept([1, 2, 9]);
  node.confState = { ...node.confState, learners: [8] };
  answer(2);
  keeper.onTicks(1);
  answer(8, 1000);
  answer(9, 1_000_000);
  expect(keeper.checkCommand(2000)).toBeUndefined();
  node.lastIndex += 10;
  expect(keeper.checkVoters([1, 2, 8])?.code).toBe("unavailable");
  node.lastIndex -= 10;
  expect([keeper.checkVoters([1, 2, 8]), keeper.checkCommand(2000)]).toEqual([undefined, "wait"]);
  node.confState = { ...confStateOf([1, 2, 8]), votersOutgoing: [1, 2, 9] };
  keeper.onTicks(1);
  expect(keeper.checkCommand(2000)).toBe("wait");
});

test("a first witness is called, and may vote, once the other members have answered", () => {
  const { node, keeper, isAsked, answer } = kept([1, 2]);
  node.confState = { ...node.confState, learners: [9] };
  keeper.onTicks(1);
  expect([isAsked(9), keeper.checkVoters([1, 2, 9])?.code]).toEqual([false, "unavailable"]);
  answer(2);
  expect(isAsked(9)).toBe(true);
  answer(9, 1_000_000);
  expect(keeper.checkVoters([1, 2, 9])).toBeUndefined();
});

test.each([{ role: "follower" }, { term: 3 }])(
  "a keeper ignores an answer that comes after its term: %o",
  (change) => {
    const { node, answer, isAsked } = kept([1, 2, 9]);
    Object.assign(node, change);
    answer(2);
    expect(isAsked(9)).toBe(false);
  },
);
