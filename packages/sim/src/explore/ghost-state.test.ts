import { expect, test } from "vitest";
import {
  confStateOf,
  emptyStorage,
  type Entry,
  newEntry,
  type NodeId,
  RaftNode,
} from "@quorate/core";
import { check, emptyGhostState, type GhostState, ghostStateText, isKnown } from "./ghost-state.ts";
import { type HostState, newHost } from "./host-state.ts";

function log(...terms: readonly number[]): readonly Entry[] {
  return terms.map((term, offset) => newEntry({ term, index: offset + 1 }, "no-op"));
}

/** The host of a node with `entries`, of which the first `durable` are on its disk. */
function host(id: NodeId, entries: readonly Entry[], durable: number = entries.length): HostState {
  const create = (): RaftNode => new RaftNode(id, [1, 2, 3], { storage: emptyStorage });
  const bare = newHost(id, [1, 2, 3], create);
  const hardState = { term: 9, vote: 0, commitIndex: 0 };
  return { ...bare, log: entries, disk: { hardState, entries: entries.slice(0, durable) } };
}

/** The host of a node that leads `term`, and has `entries`. */
function leading(id: NodeId, term: number, entries: readonly Entry[]): HostState {
  const hardState = { term: term - 1, vote: 0, commitIndex: 0 };
  const raft = new RaftNode(id, [], { storage: { ...emptyStorage, hardState } });
  raft.campaign();
  raft.advance(raft.ready());
  return { ...host(id, entries), raft };
}

const confState = confStateOf([1, 2, 3]);
const nobody: readonly HostState[] = [];
const committedOnce: GhostState = {
  reads: [],
  leaders: [1],
  committed: [{ term: 1, by: 1 }],
  acknowledged: [],
};

test("I1: a term has one leader, whether it was elected or speaks as one", () => {
  const led = check(emptyGhostState, 2, [{ kind: "elected", term: 3, log: [] }], nobody);
  expect(led.leaders).toEqual([0, 0, 2]);
  expect(check(led, 2, [{ kind: "leads", term: 3 }], nobody)).toBe(led);
  expect(check(led, 1, [{ kind: "leads", term: 1 }], nobody).leaders).toEqual([1, 0, 2]);
  expect(() => check(led, 1, [{ kind: "leads", term: 3 }], nobody)).toThrow("I1: nodes 2 and 1");
  const again = { kind: "elected", term: 3, log: [] } as const;
  expect(() => check(led, 1, [again], nobody)).toThrow("I1: nodes 2 and 1 both lead term 3");
});

test("I3: logs that share an entry are equal up to there", () => {
  const others = [host(1, log(1, 1)), host(2, log(1, 2, 3))];
  const fits = { kind: "appended", log: log(1, 2) } as const;
  expect(check(emptyGhostState, 3, [fits], others)).toBe(emptyGhostState);
  const differs = { kind: "appended", log: log(2, 2) } as const;
  expect(() => check(emptyGhostState, 3, [differs], others)).toThrow("I3: nodes 3 and 2 share");
});

test("I4: a leader of a later term has what was committed", () => {
  const lacks = { kind: "elected", term: 2, log: log(2) } as const;
  expect(() => check(committedOnce, 2, [lacks], nobody)).toThrow("I4: entry 1/1");
  const has = { kind: "elected", term: 2, log: log(1, 2) } as const;
  expect(check(committedOnce, 2, [has], nobody).leaders).toEqual([1, 2]);
  // A node that wins an older term late need not have it.
  const late = { ...committedOnce, leaders: [], committed: [{ term: 2, by: 2 }] };
  const old = { kind: "elected", term: 1, log: log(1) } as const;
  expect(check(late, 2, [old], nobody).leaders).toEqual([2]);
});

test("I4: what is committed is in the log of whoever leads a later term", () => {
  const commit = { kind: "committed", confState, term: 1, after: 0, log: log(1) } as const;
  const group = (third: HostState): readonly HostState[] => [
    host(1, log(1)),
    host(2, log(1)),
    third,
  ];
  expect(() => check(emptyGhostState, 1, [commit], group(leading(3, 2, log(2))))).toThrow(
    "I4: entry 1/1 is committed in term 1, and node 3 leads term 2 without it",
  );
  const { committed } = check(emptyGhostState, 1, [commit], group(leading(3, 2, log(1, 2))));
  expect(committed).toEqual([{ term: 1, by: 1 }]);
});

test("I5: there is one sequence of committed entries", () => {
  const commit = { kind: "committed", confState, term: 2, after: 0, log: log(2) } as const;
  expect(() => check(committedOnce, 2, [commit], nobody)).toThrow("I5: node 2 takes 2/1");
  const same = { ...commit, log: log(1) };
  expect(check(committedOnce, 2, [same], nobody)).toBe(committedOnce);
  const apply = (entries: readonly Entry[]): void => {
    check(committedOnce, 2, [{ kind: "applied", entries }], nobody);
  };
  apply(log(1));
  expect(() => apply(log(2))).toThrow("I5: node 2 takes 2/1 for committed, where 1/1 is");
  expect(() => apply(log(1, 1))).toThrow("I5: node 2 takes 1/2 for committed, where nothing is");
});

test("I8: what was committed in a node's term or before is not removed", () => {
  const remove = { kind: "removed", term: 1, entries: log(1) } as const;
  expect(() => check(committedOnce, 2, [remove], nobody)).toThrow("I8: node 2 removed entry 1/1");
  // A node that lags behind may remove what a later term has committed elsewhere.
  const later = { ...committedOnce, committed: [{ term: 1, by: 2 }] };
  expect(check(later, 2, [remove], nobody)).toBe(later);
  const other = { ...remove, entries: log(2) };
  expect(check(committedOnce, 2, [other], nobody)).toBe(committedOnce);
});

test("I10: what is committed is durable on a majority", () => {
  const commit = { kind: "committed", confState, term: 1, after: 0, log: log(1, 1) } as const;
  const enough = [host(1, log(1, 1)), host(2, log(1, 1)), host(3, [])];
  expect(check(emptyGhostState, 1, [commit], enough).committed).toHaveLength(2);
  const few = [host(1, log(1, 1), 1), host(2, log(1, 1)), host(3, log(1, 2))];
  expect(() => check(emptyGhostState, 1, [commit], few)).toThrow(
    "I10: node 1 commits 1/2, which only the disks of [2] hold, of (1 2 3)",
  );
});

test("I12: what was acknowledged stays", () => {
  const acknowledge = { kind: "acknowledged", id: { term: 1, index: 1 } } as const;
  expect(check(committedOnce, 1, [acknowledge], nobody)).toBe(committedOnce);
  const early = check(emptyGhostState, 1, [acknowledge], nobody);
  expect(early.acknowledged).toEqual([{ term: 1, index: 1 }]);
  const elected = { kind: "elected", term: 2, log: log(2) } as const;
  expect(() => check(early, 2, [elected], nobody)).toThrow("I12: entry 1/1 was acknowledged");
  const has = { ...elected, log: log(1) };
  expect(check(early, 2, [has], nobody).leaders).toEqual([0, 2]);
  const group = [host(1, log(2)), host(2, log(2)), host(3, log(1))];
  const other = { kind: "committed", confState, term: 2, after: 0, log: log(2) } as const;
  expect(() => check(early, 2, [other], group)).toThrow("I12: entry 1/1");
  const kept = [host(1, log(1)), host(2, log(1)), host(3, log(1))];
  const same = { kind: "committed", confState, term: 1, after: 0, log: log(1) } as const;
  expect(check(early, 1, [same], kept).acknowledged).toEqual([]);
  const wrong = { kind: "acknowledged", id: { term: 2, index: 1 } } as const;
  expect(() => check(committedOnce, 1, [wrong], nobody)).toThrow("I12: entry 2/1");
});

test("isKnown is true only of a leader on record", () => {
  expect(isKnown(committedOnce, 1, { kind: "leads", term: 1 })).toBe(true);
  expect(isKnown(committedOnce, 2, { kind: "leads", term: 1 })).toBe(false);
  expect(isKnown(committedOnce, 1, { kind: "applied", entries: [] })).toBe(false);
});

test("ghostStateText tells ghost states apart, and renames", () => {
  const texts = [
    emptyGhostState,
    committedOnce,
    { ...committedOnce, leaders: [2] },
    { ...committedOnce, committed: [{ term: 1, by: 2 }] },
    { ...committedOnce, acknowledged: [{ term: 1, index: 2 }] },
  ].map((ghostState) => ghostStateText(ghostState, (id) => id));
  expect(new Set(texts).size).toBe(texts.length);
  expect(ghostStateText(committedOnce, (id) => id + 1)).toBe(texts[2]);
});

test("I11: a read fails or sees what was committed when it began, and ends once", () => {
  const committed = [1, 2].map(() => ({ term: 1, by: 1 }));
  const begun = check(
    { ...emptyGhostState, committed },
    2,
    [{ kind: "read-began", readId: 1 }],
    [],
  );
  const end = (state: GhostState, index: number): GhostState =>
    check(state, 2, [{ kind: "read-ended", readId: 1, index }], []);
  expect(() => end(begun, 1)).toThrow("I11: node 2 reads at 1, but entry 2 was committed");
  for (const index of [0, 2]) {
    const ended = end(begun, index);
    expect(() => end(ended, 2)).toThrow("I11: read 1 of node 2 ends, but does not wait");
  }
});
