// @module-tag long
import { expect, test } from "vitest";
import { type Message, RaftNode } from "@quorate/core";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import { Violation } from "../checking/checker.ts";
import type { Bound } from "./bound.ts";
import { Counterexample } from "./counterexample.ts";
import { explore, type ExploreOptions, modelOptions } from "./explore.ts";
import type { CreateNode, ModelNode } from "./model-node.ts";
import { exploreStandard } from "./standard.ts";

const small: Bound = {
  nodes: 3,
  terms: 1,
  entries: 1,
  crashes: 1,
  duplicates: 0,
  heartbeats: 0,
};
const anything = { duplicates: Infinity, heartbeats: Infinity } as const;

function find(bound: Bound, options: ExploreOptions): Counterexample {
  try {
    explore(bound, options);
  } catch (error) {
    if (error instanceof Counterexample) return error;
    throw error;
  }
  throw new Error("nothing was found");
}

longTest("exploreStandard runs each exploration, which reports on its way", () => {
  let progressCount = 0;
  const onProgress = (): void => void (progressCount += 1);
  const larger = { ...small, ...anything, terms: 2, entries: 0, crashes: 0 };
  const reports = exploreStandard(
    [small, larger].map((bound) => ({ bound, options: { onProgress } })),
  );
  expect(reports.map(({ complete, bound }) => complete && bound)).toEqual([small, larger]);
  expect(progressCount).toBeGreaterThan(0);
  expect(progressCount).toBe(Math.floor(Math.max(...reports.map(({ states }) => states)) / 65_536));
});

test("with pre-vote, in which the lower id wins a tie, states that differ in names are kept apart", () => {
  const bound = { ...small, nodes: 2, entries: 0, crashes: 0, ...anything };
  // An empty list of changes adds no step, but rules out renaming.
  const counts = (preVote: boolean) =>
    new Set(
      [bound, { ...bound, changes: [] }].map((each) => explore(each, { raft: { preVote } }).states),
    );
  expect(counts(false).size).toBe(2);
  expect(counts(true).size).toBe(1);
});

test("a schedule of a group that has a leader at first begins there, and shows its changes", () => {
  const changes = [[{ kind: "remove", id: 2 }]] as const;
  const bound = { ...small, nodes: 2, entries: 0, crashes: 0, timeouts: 0, isLed: true, changes };
  const { violation, steps } = find(bound, { flaw: "sends-early" });
  expect(violation.invariant).toBe("I10");
  expect(steps[0]).toBe("change n1 remove=2");
});

test("the largest limits fit into a budget together", () => {
  const most = { ...small, entries: 254, crashes: 254, duplicates: 254, heartbeats: 254 };
  expect(find(most, { flaw: "forgets-vote" }).violation.invariant).toBe("I7");
  expect(() => explore({ ...most, reads: 1 })).toThrow("too large together");
});

test("nodes that hold their messages break nothing in a crash, even if hosts send all at once", () => {
  // A node holds each repeated answer, so any number of duplicates would give no end of states.
  const two = { ...small, nodes: 2, terms: sized(1, 2), duplicates: 1 };
  const flaw = "sends-early";
  for (const bound of sized([two], [two, small])) {
    expect(find(bound, { flaw }).message).toMatch(/^I\d+: /);
    expect(explore(bound, { flaw, raft: { holdMessages: true } }).complete).toBe(true);
  }
});

test("explore covers less when the states run out, and says so", () => {
  const report = explore(small, { statesMax: 1000 });
  expect(report.complete).toBe(false);
  expect(report.states).toBe(1000);
  expect(report.waiting).toBeGreaterThan(0);
  expect(report.depth).toBeGreaterThan(3);
});

longTest("every budget adds schedules", () => {
  const bound: Bound = { ...small, nodes: 2, entries: 0, crashes: 0 };
  const { states } = explore(bound);
  const more: readonly Partial<Bound>[] = [
    { nodes: 3 },
    { terms: 2 },
    { entries: 1 },
    { crashes: 1 },
    { duplicates: 1 },
    { heartbeats: 1 },
    { reads: 1 },
  ];
  for (const part of more) expect(explore({ ...bound, ...part }).states).toBeGreaterThan(states);
  const beating = { ...bound, heartbeats: 1 };
  expect(explore({ ...beating, hasNotices: true }).states).toBeGreaterThan(explore(beating).states);
  const once = explore({ ...bound, crashes: 1 });
  expect(explore({ ...bound, crashes: Infinity }).complete).toBe(true);
  expect(explore({ ...bound, crashes: 1 }, { gatherMax: 2 }).states).toBeGreaterThan(once.states);
  expect(explore({ ...bound, crashes: 1 }, { writesMax: 0 }).states).toBeLessThan(once.states);
});

test("what any number of duplicates covers holds all that one of them does", () => {
  const bound: Bound = { ...small, nodes: 2, ...anything };
  const flaw = "sends-early";
  expect(find(bound, { flaw }).steps.length).toBeLessThanOrEqual(
    find({ ...bound, duplicates: 1, heartbeats: 1 }, { flaw }).steps.length,
  );
});

test.each([
  [{ nodes: 0 }, "nodes"],
  [{ nodes: 5 }, "nodes"],
  [{ terms: 0 }, "terms"],
  [{ entries: -1 }, "entries"],
  [{ reads: Infinity }, "reads"],
  [{ timeouts: -1 }, "timeouts"],
  [{ timeouts: Infinity }, "any number of timeouts"],
  [{ crashes: 1.5 }, "crashes"],
  [{ duplicates: 255 }, "duplicates"],
  [{ heartbeats: Number.NaN }, "heartbeats"],
  [{ heartbeats: Infinity }, "any number of heartbeats"],
])("explore refuses the bound %j", (part, message) => {
  expect(() => explore({ ...small, ...part })).toThrow(message);
});

test("a host that forgets a vote in a crash is found by the shortest schedule", () => {
  const { violation, steps, message } = find(small, { flaw: "forgets-vote" });
  expect(violation.invariant).toBe("I7");
  expect(steps).toEqual(["campaign n1", "persist n1", "crash n1", "start n1"]);
  expect(message).toBe(
    "I7: node 1 starts with vote 0 after it voted for 1 in term 1\n" +
      "within 3 nodes, 1 term, 1 entry, 1 crash, 0 duplicates, 0 heartbeats, by\n" +
      "  campaign n1\n  persist n1\n  crash n1\n  start n1",
  );
});

test("a host that lets promises out early is found", () => {
  const { violation, steps } = find(small, { flaw: "sends-early" });
  expect(violation.invariant).toBe("I6");
  expect(steps).toEqual(["campaign n1", "crash n1 keep=0/1", "start n1"]);
});

test("a disk that keeps nothing is found", () => {
  expect(find(small, { flaw: "lying-disk" }).violation.invariant).toBe("I6");
  const noCrash = find({ ...small, crashes: 0 }, { flaw: "lying-disk" });
  expect(noCrash.violation.invariant).toBe("I10");
});

test("a host that acknowledges what is not committed is found", () => {
  const bound = { ...small, terms: 2, crashes: 0 };
  const { violation, steps } = find(bound, { flaw: "acknowledges-early", writesMax: 0 });
  expect(violation.invariant).toBe("I12");
  expect(steps.filter((step) => step.startsWith("campaign"))).toHaveLength(2);
});

/** Creates nodes that receive altered messages, or show an altered state. */
function meddling(meddle: {
  hear?: (message: Message, raft: RaftNode) => Message;
  show?: (raft: RaftNode, node: ModelNode) => Partial<ModelNode>;
}): CreateNode {
  const wrap = (raft: RaftNode): ModelNode => {
    const node: ModelNode = {
      get id() {
        return raft.id;
      },
      get term() {
        return raft.term;
      },
      get role() {
        return raft.role;
      },
      get lastIndex() {
        return raft.lastIndex;
      },
      get hasReady() {
        return raft.hasReady;
      },
      step: (message) => raft.step(meddle.hear?.(message, raft) ?? message),
      propose: (data) => raft.propose(data),
      tick: () => raft.tick(),
      campaign: () => raft.campaign(),
      ready: () => raft.ready(),
      accept: (ready) => raft.accept(ready),
      persisted: (number) => raft.persisted(number),
      applied: (index) => raft.applied(index),
      status: () => raft.status(),
      entries: (from, to) => raft.entries(from, to),
      check: () => raft.check(),
      fingerprint: (options) => raft.fingerprint(options),
      copy: () => wrap(raft.copy()),
    };
    const shown = meddle.show?.(raft, node) ?? {};
    return Object.defineProperties(node, Object.getOwnPropertyDescriptors(shown));
  };
  return (id, voters, storage) => wrap(new RaftNode(id, voters, { ...modelOptions, storage }));
}

const noCrash: Bound = { ...small, crashes: 0 };

test("I1: nodes that take a refused vote for a granted one", () => {
  const createNode = meddling({
    hear: (message) =>
      message.kind === "request-vote-response" ? { ...message, granted: true } : message,
  });
  const { violation, steps } = find(noCrash, { createNode });
  expect(violation.invariant).toBe("I1");
  expect(steps.at(-1)).toContain("request-vote-response");
});

test("I2: leaders that drop their newest entry when a follower acknowledges", () => {
  const createNode = meddling({
    show: (raft) => ({
      get lastIndex() {
        const { role, commitIndex, lastIndex } = raft;
        return role === "leader" && commitIndex > 0 ? lastIndex - 1 : lastIndex;
      },
    }),
  });
  expect(find(noCrash, { createNode }).violation.invariant).toBe("I2");
});

test("I3: followers that take a command for an empty entry", () => {
  const createNode = meddling({
    hear: (message) => {
      if (message.kind !== "append-entries") return message;
      const entries = message.entries.map((entry) => ({ ...entry, data: new Uint8Array(0) }));
      return { ...message, entries };
    },
  });
  const { violation, steps } = find(noCrash, { createNode });
  expect(violation.invariant).toBe("I3");
  expect(steps).toContain("propose n1");
});

test("I4: voters that do not compare logs", () => {
  const createNode = meddling({
    hear: (message) =>
      message.kind === "request-vote" && message.term > 1
        ? { ...message, last: { term: 1, index: 9 } }
        : message,
  });
  const { violation } = find({ ...noCrash, terms: 2, entries: 0 }, { createNode, writesMax: 0 });
  expect(violation.invariant).toBe("I4");
});

test("I5: nodes that apply something else than what was committed", () => {
  const createNode = meddling({
    show: (raft) => ({
      ready: () => {
        const ready = raft.ready();
        const committed = ready.committed.map((entry) => ({ ...entry, term: entry.term + 1 }));
        return { ...ready, committed };
      },
      accept: () => raft.accept(raft.ready()),
    }),
  });
  const { violation } = find(noCrash, { createNode, writesMax: 0 });
  expect(violation.message).toBe("I5: node 1 takes 2/1 for committed, where 1/1 is");
});

test("I10: followers that take all they have for committed", () => {
  const createNode = meddling({
    hear: (message) =>
      message.kind === "append-entries" ? { ...message, commitIndex: 9 } : message,
  });
  expect(find(noCrash, { createNode }).violation.invariant).toBe("I10");
});

test("I6: nodes that show an older term than before", () => {
  const createNode = meddling({
    show: (raft) => ({ status: () => ({ ...raft.status(), term: Math.max(0, 1 - raft.term) }) }),
  });
  expect(find(noCrash, { createNode }).violation.invariant).toBe("I6");
});

test("I8: nodes that show an older commit index than before", () => {
  const createNode = meddling({
    show: (raft) => ({
      status: () => {
        const status = raft.status();
        return { ...status, commitIndex: status.commitIndex % 2, appliedIndex: 0 };
      },
    }),
  });
  expect(find(noCrash, { createNode }).violation.invariant).toBe("I8");
});

test("a node that throws where it must not breaks the contract", () => {
  const createNode = meddling({
    show: () => ({
      tick: () => {
        throw new Error("no time");
      },
    }),
  });
  const { violation } = find({ ...noCrash, heartbeats: 1 }, { createNode });
  expect(violation).toBeInstanceOf(Violation);
  expect(violation.message).toBe("contract: node 1: Error: no time");
});

test("a correct message that is refused breaks the contract", () => {
  const createNode = meddling({
    hear: (message) => (message.kind === "append-entries" ? { ...message, to: 9 } : message),
  });
  expect(find(noCrash, { createNode }).violation.message).toMatch(
    /^contract: node \d refuses a correct message/,
  );
});
