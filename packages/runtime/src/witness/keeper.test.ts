// The keeper of node 1 alone, over a core whose fields the tests set. Nodes from 8 on are witnesses.
import {
  type ConfState,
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
import { fakeComponents } from "../../test/fake-components.ts";
import type { CoreView } from "../api/core.ts";
import type { Network } from "../api/ports.ts";
import { PeerRequests } from "../calls/peer-requests.ts";
import { ManualClock, SeededRandom } from "../testing.ts";
import { Deadlines } from "../time/deadlines.ts";
import { WitnessKeeper } from "./keeper.ts";
import { decodeQuestion, encodeOfferedBytes } from "./messages.ts";
import { PausingTerms } from "./pausing-terms.ts";

const electionTimeoutTicks = 10;

/** What the keeper reads of a leader's core. */
function leaderOf(voters: readonly NodeId[], matched: Record<NodeId, LogIndex>) {
  const node = {
    id: 1,
    role: "leader",
    term: 2,
    firstIndex: 1,
    lastIndex: 10,
    commitIndex: 100,
    appliedIndex: 100,
    appliedTerm: 2,
    snapshotPoint: () => ({ term: node.appliedTerm, index: node.appliedIndex }),
    confState: confStateOf(voters),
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
  return node;
}

/** The term begins with entry 10. All members have 100 entries, unless `matched` says otherwise. */
function kept(voters: readonly NodeId[], matched: Record<NodeId, LogIndex> = {}) {
  const node = leaderOf(voters, matched);
  const calls = new Map<NodeId, Call>();
  const silent = new Set<NodeId>();
  const clock = new ManualClock();
  const deadlines = new Deadlines(clock, (work) => work());
  const send: Network["send"] = (to, chunks) =>
    Boolean(calls.set(to, decodeCall(decodeFrame(chunks).payload)));
  const random = new SeededRandom(1);
  const requests = new PeerRequests({ clock, random, network: { send } }, deadlines);
  const pausingTerms = new PausingTerms();
  const keeper = new WitnessKeeper(
    fakeComponents({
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
    pausingTerms,
  );
  node.lastIndex = 100;
  return {
    node,
    keeper,
    silent,
    pausingTerms,
    /** Appends a change that results in `confState`. */
    append(confState: ConfState): void {
      const data = encodeConfChange(leaveJoint, confState);
      node.unapplied.push(newEntry({ term: 2, index: ++node.lastIndex }, "conf-change", data));
    },
    /** Makes this a leader that has applied only entry 9, of term 1, and has committed nothing since. */
    makeNew(): void {
      Object.assign(node, { commitIndex: 9, appliedIndex: 9, appliedTerm: 1 });
    },
    isAsked: (id: NodeId) => calls.has(id),
    answer(id: NodeId, roomBytes?: number): void {
      const asked = calls.get(id)?.requestId ?? 0;
      requests.onResult(id, { requestId: asked, ok: true, result: encodeOfferedBytes(roomBytes) });
    },
    /** Lets `count` rounds pass, and returns how far node 9 was last allowed to drop. */
    toldAfter(count: number): LogIndex {
      for (let round = 0; round < count; round++) keeper.onTicks(electionTimeoutTicks);
      return decodeQuestion(calls.get(9)?.payload ?? new Uint8Array(0)).droppableIndex;
    },
  };
}

/** Whether even an empty command must wait. */
function holds(keeper: WitnessKeeper): boolean {
  return keeper.checkCommand(0) === "wait";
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
    const { append, toldAfter } = kept([1, 2, 9], { 3: 40 });
    append(confStateOf([1, 3, 9]));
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

/** The joint configuration on the way from the voters `from` to the voters `to`. */
function joint(from: readonly NodeId[], to: readonly NodeId[]): ConfState {
  return { ...confStateOf(to), votersOutgoing: from, autoLeave: true };
}

describe("a change after which a witness votes", () => {
  /** Of the witnesses 8 and 9, only `fullId` has offered no room, and everything up to entry 50 is two periods old. */
  function changing(matched: Record<NodeId, LogIndex>, fullId = 0) {
    const group = kept([1, 2, 9], matched);
    const { node, keeper, answer, toldAfter } = group;
    node.confState = { ...node.confState, learners: [3, 8] };
    node.commitIndex = 50;
    toldAfter(2);
    node.commitIndex = 90;
    for (const id of [2, 3]) answer(id);
    for (const id of [8, 9]) answer(id, id === fullId ? 0 : 1_000_000);
    /** Asks for `voters` in each of `count` ticks. A `w` stands for a tick in which commands have waited. */
    const askFor = (voters: readonly NodeId[], count: number): string => {
      let ticks = "";
      while (ticks.length < count && keeper.checkVoters(voters) !== undefined) {
        ticks += holds(keeper) ? "w" : ".";
        keeper.onTicks(1);
      }
      return ticks;
    };
    return { ...group, askFor };
  }

  test("waits until the new voters hold the whole log, and not only what is committed", () => {
    const matched = { 3: 99 };
    const { keeper, append } = changing(matched);
    expect(keeper.checkVoters([1, 3, 9])?.reason).toBe(
      "commands wait until node 3 has the whole log",
    );
    expect(holds(keeper)).toBe(true);
    matched[3] = 100;
    expect(keeper.checkVoters([1, 3, 9])).toBeUndefined();
    append(confStateOf([1, 3, 9]));
    keeper.onChangeProposed();
    expect(holds(keeper)).toBe(false);
  });

  test("does not wait for a voter without which every majority has the log", () => {
    const { keeper } = changing({ 2: 0 });
    expect(keeper.checkVoters([1, 2, 8])?.code).toBe("unavailable");
    expect(keeper.checkVoters([1, 2, 3, 4, 8])).toBeUndefined();
  });

  test("lets commands pass for an election timeout after each one in vain", () => {
    const { askFor } = changing({ 3: 99 });
    expect(askFor([1, 3, 9], 40)).toBe("wwwwwwwwww..........wwwwwwwwww..........");
  });

  test("gives way to another change only after a pause in vain", () => {
    const { keeper, askFor } = changing({ 3: 99 });
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("leader_not_ready");
    askFor([1, 3, 9], 10);
    expect(keeper.checkVoters([1, 3, 9])?.code).toBe("unavailable");
  });

  test("releases commands once it is given up, and a new one cannot hold them at once", () => {
    const { keeper, askFor } = changing({ 3: 99 });
    askFor([1, 3, 9], 2);
    keeper.onTicks(1);
    expect(askFor([1, 3, 9], 12)).toBe("..........ww");
  });

  test.for([
    { obstacle: "a voter is far behind", voters: [1, 3, 9], matched: { 3: 49 } },
    { obstacle: "a voter is silent", voters: [1, 3, 9], matched: { 3: 99 }, silentId: 3 },
    { obstacle: "a new witness is silent", voters: [1, 2, 8], matched: { 8: 99 }, silentId: 8 },
    { obstacle: "a new witness has no room", voters: [1, 2, 8], matched: { 8: 99 }, fullId: 8 },
  ])("holds no command if $obstacle", ({ voters, matched, silentId = 0, fullId }) => {
    const { silent, askFor } = changing(matched, fullId);
    silent.add(silentId);
    expect(askFor(voters, 5)).toBe(".....");
  });

  test("waits for a new witness for as long as that lacks an entry", () => {
    expect(changing({ 8: 99 }).askFor([1, 2, 8], 25)).toBe("wwwwwwwwww..........wwwww");
  });

  test("waits for a witness that votes already for less than an election timeout", () => {
    expect(changing({ 9: 20 }).askFor([1, 3, 9], 25)).toBe("wwwwwwwww");
  });

  test("passes in the last tick of its pause also if the ticks come late", () => {
    const { keeper } = changing({ 9: 20 });
    expect(keeper.checkVoters([1, 3, 9])).toBeDefined();
    keeper.onTicks(3 * electionTimeoutTicks);
    expect([holds(keeper), keeper.checkVoters([1, 3, 9])]).toEqual([true, undefined]);
  });

  test("does not wait for a witness that votes already, and is silent or has no room", () => {
    const { silent, askFor } = changing({ 9: 20 });
    silent.add(9);
    expect([askFor([1, 3, 9], 5), changing({ 9: 20 }, 9).askFor([1, 3, 9], 5)]).toEqual(["", ""]);
  });

  test.for(["its own", "inherited"])(
    "holds commands until the log has its end, if it is joint and %s",
    (origin) => {
      const { keeper, append } = kept([1, 2, 9]);
      if (origin === "its own") expect(holds(keeper)).toBe(false);
      append(joint([1, 2, 9], [1, 3, 9]));
      if (origin === "its own") keeper.onChangeProposed();
      expect(holds(keeper)).toBe(true);
      append(confStateOf([1, 3, 9]));
      expect(holds(keeper)).toBe(false);
    },
  );
});

test("a joint change that leaves no witness holds no command", () => {
  const { keeper, append } = kept([1, 2, 9]);
  append(joint([1, 2, 9], [1, 2, 3]));
  expect([keeper.checkVoters([1, 2, 3]), holds(keeper)]).toEqual([undefined, false]);
});

describe("a new leader", () => {
  const groups = [
    { voters: [1, 2, 9], learners: [], lagging: 2, isAwaited: false },
    { voters: [1, 2, 3, 9], learners: [], lagging: 2, isAwaited: false },
    { voters: [1, 2, 9], learners: [4], lagging: 2, isAwaited: false },
    { voters: [1, 2, 9], learners: [4], lagging: 4, isAwaited: true },
    { voters: [1, 2, 3, 4, 9], learners: [], lagging: 2, isAwaited: true },
  ];

  test.for(groups)(
    "lets the witness skip what it has applied after one that pauses: $voters and $learners, without $lagging",
    ({ voters, learners, lagging }) => {
      const { node, keeper, makeNew, pausingTerms } = kept(voters, { [lagging]: 0 });
      node.confState = { ...node.confState, learners };
      makeNew();
      pausingTerms.add({ term: 1, index: 9 });
      expect(keeper.maySkip(9, 9)).toBe(true);
    },
  );

  test.for(groups)(
    "otherwise allows for a joint change that its log lacks: $voters and $learners, without $lagging",
    ({ voters, learners, lagging, isAwaited }) => {
      const { node, keeper, makeNew } = kept(voters, { [lagging]: 0 });
      node.confState = { ...node.confState, learners };
      makeNew();
      expect(keeper.maySkip(9, 9)).toBe(!isAwaited);
      node.commitIndex = 10;
      expect(keeper.maySkip(9, 9)).toBe(true);
    },
  );

  test("does not rely on a leader that began to pause only after the applied entry", () => {
    const { keeper, makeNew, pausingTerms } = kept([1, 2, 3, 4, 9], { 2: 0 });
    makeNew();
    pausingTerms.add({ term: 1, index: 10 });
    expect(keeper.maySkip(9, 9)).toBe(false);
  });

  test("minds a joint change that is not applied yet, unless its proposer has paused", () => {
    const { node, keeper, append, makeNew, pausingTerms } = kept([1, 2, 9], { 2: 8 });
    makeNew();
    node.commitIndex = 10;
    append(joint([1, 2, 9], [1, 2, 8]));
    expect([keeper.maySkip(8, 8), keeper.maySkip(8, 9)]).toEqual([true, false]);
    pausingTerms.add({ term: 1, index: 1 });
    expect(keeper.maySkip(8, 9)).toBe(true);
  });

  test("calls a witness that takes entries without waiting for the answer of any member", () => {
    const { keeper, isAsked } = kept([1, 2, 9], { 9: 0 });
    keeper.onTicks(1);
    expect(isAsked(9)).toBe(false);
    keeper.onRejection(9);
    keeper.onTicks(1);
    expect(isAsked(9)).toBe(true);
  });
});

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
    expect(keeper.maySkip(9, 41)).toBe(maySkip);
  },
);

test("a new leader holds commands until it has an offer, or needs none", () => {
  const { keeper, silent, answer } = kept([1, 2, 9]);
  silent.add(2);
  keeper.onTicks(1);
  expect(holds(keeper)).toBe(true);
  silent.delete(2);
  expect(holds(keeper)).toBe(false);
  silent.add(2);
  keeper.onTicks(1);
  answer(9, 1_000_000);
  expect(holds(keeper)).toBe(false);
});

test("commands wait for a witness that is needed and silent, whatever it has last offered", () => {
  const { keeper, silent, answer } = kept([1, 2, 9]);
  answer(2);
  answer(9, 1000);
  silent.add(2).add(9);
  keeper.onTicks(1);
  expect([holds(keeper), keeper.describeWait()]).toEqual([
    true,
    expect.stringMatching(/does not answer/),
  ]);
  silent.delete(9);
  expect([holds(keeper), keeper.checkCommand(2000)]).toEqual([false, "wait"]);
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

test("a first witness is called, and may vote, once the other members have answered", () => {
  const matched = { 9: 0 };
  const { node, keeper, isAsked, answer } = kept([1, 2], matched);
  node.confState = { ...node.confState, learners: [9] };
  keeper.onTicks(1);
  expect([isAsked(9), keeper.checkVoters([1, 2, 9])?.code]).toEqual([false, "unavailable"]);
  answer(2);
  expect(isAsked(9)).toBe(true);
  answer(9, 1_000_000);
  matched[9] = 100;
  expect(keeper.checkVoters([1, 2, 9])).toBeUndefined();
});

test("a first witness that has the whole log still gets no vote until the members have answered", () => {
  const { node, keeper, answer } = kept([1, 2]);
  node.confState = { ...node.confState, learners: [9] };
  keeper.onTicks(1);
  answer(9, 1_000_000);
  expect(keeper.checkVoters([1, 2, 9])?.reason).toBe("node 2 has not said that it knows witnesses");
  answer(2);
  expect(keeper.checkVoters([1, 2, 9])).toBeUndefined();
});

test.each([{ role: "follower" }, { term: 3 }])(
  "a keeper ignores an answer that comes after its term: %o",
  (change) => {
    const { node, answer, isAsked } = kept([1, 2, 9], { 9: 0 });
    Object.assign(node, change);
    answer(2);
    expect(isAsked(9)).toBe(false);
  },
);
