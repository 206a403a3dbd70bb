import { expect, test } from "vitest";
import {
  describeReady,
  emptyStorage,
  type Message,
  newConfChange,
  newEntry,
  origin,
  RaftNode,
  type Ready,
} from "../src/index.ts";

/** All Readys of a group that elects, commits and reads. `meddle` gets each just before `advance`. */
function readysOfRun(holdMessages: boolean, meddle: (ready: Ready) => unknown): string[] {
  const nodes = [1, 2, 3].map((id) => new RaftNode(id, [1, 2, 3], { holdMessages }));
  const seen: string[] = [];
  for (let tick = 0; tick < 50; tick++) {
    for (const node of nodes) {
      node.tick();
      if (tick === 40 && node.role === "leader") {
        node.propose(Uint8Array.of(1));
        node.readIndex();
      }
      const ready = node.ready();
      seen.push(describeReady(ready));
      for (const each of [...ready.messages, ...ready.messagesAfterPersist]) {
        nodes[each.to - 1]?.step(each);
      }
      meddle(ready);
      node.advance(ready);
      seen.push(node.fingerprint());
    }
  }
  expect(nodes.map((node) => node.appliedIndex)).toEqual([2, 2, 2]);
  return seen;
}

function drain(array: readonly unknown[]): void {
  (array as unknown[]).splice(0);
}

test.each<[string, (ready: Ready) => unknown]>([
  ["empties committed", (ready) => drain(ready.committed)],
  ["empties entries", (ready) => drain(ready.entries)],
  ["empties messages", (ready) => drain(ready.messages)],
  ["empties messagesAfterPersist", (ready) => drain(ready.messagesAfterPersist)],
  ["empties reads", (ready) => drain(ready.reads)],
  [
    "empties an append",
    (ready) => ready.messages.map((each) => "entries" in each && drain(each.entries)),
  ],
  [
    "replaces fields",
    (ready) => Object.assign(ready, { number: 0, committed: [], hardState: undefined }),
  ],
])("nothing changes if the driver %s before advance", (_, meddle) => {
  for (const holds of [false, true]) {
    expect(readysOfRun(holds, meddle)).toEqual(readysOfRun(holds, () => {}));
  }
});

const entries = [1, 2].map((index) =>
  newEntry({ term: 1, index }, "command", Uint8Array.of(index)),
);
const storage = { ...emptyStorage, hardState: { term: 1, vote: 0, commitIndex: 2 }, entries };
const append = {
  kind: "append-entries",
  from: 2,
  to: 1,
  term: 1,
  prev: origin,
  entries,
  commitIndex: 0,
};

test.each<[unknown[], string]>([
  [[1n, []], "got the bigint 1n. Convert it with Number(…)"],
  [[1, [{ id: 2 }]], "at least 1: got an object"],
  [[1], "peers must be an array"],
  [[{ id: 1, peers: [2] }], "as in new RaftNode(1, [2, 3], options)"],
  [[1, [], null], "options must be an object: got null"],
  [[1, [], { storage, appliedIndex: 1n }], "got the bigint 1n"],
  [[1, [], { storage: { hardState: storage.hardState, entries } }], "storage.base is missing"],
  [
    [1, [], { storage: { ...storage, hardState: { term: 1, vote: 0 } } }],
    "commitIndex are 1, 0, undefined",
  ],
])("the constructor names the mistake in arguments %#", (args, text) => {
  expect(() => Reflect.construct(RaftNode, args)).toThrow(/^invalid_options: /);
  expect(() => Reflect.construct(RaftNode, args)).toThrow(text);
});

test.each<[string, (node: RaftNode) => unknown]>([
  ["stale_ready: a Ready is missing", (node) => node.advance(undefined as never)],
  ["stale_ready: Ready 1 is a copy", (node) => node.advance({ ...node.ready() })],
  ["persisted takes ready.number", (node) => node.persisted(node.ready() as never)],
  ["applied takes an entry's index", (node) => node.applied(entries[0] as never)],
  ["JSON does not keep bytes", (node) => node.step(JSON.parse(JSON.stringify(append)) as Message)],
  ["Uint8Array. Pass one decoded message", (node) => node.step(Uint8Array.of(1) as never)],
  ['got the string "x". Encode it', (node) => node.propose("x" as never)],
])("a call says: %s", (text, call) => {
  expect(() => call(new RaftNode(1, [2, 3]))).toThrow(text);
});

test("peers from an iterator do not make a group of one", () => {
  expect(new RaftNode(1, [2, 3].values() as never).confState.voters).toEqual([1, 2, 3]);
});

test("the option applied is obeyed, and checked as appliedIndex is", () => {
  expect(new RaftNode(1, [], { storage, applied: 1 }).ready().committed).toEqual([entries[1]]);
  expect(() => new RaftNode(1, [], { storage, applied: 3 })).toThrow("the end of the log: got 3");
  expect(() => new RaftNode(1, [], { storage, applied: 1, appliedIndex: 2 })).toThrow("differ");
});

test.each([
  { ok: true, when: "after" },
  { ok: false, when: "after" },
  { ok: true, when: "before" },
  { ok: false, when: "before" },
])(
  "a new member gets a lost snapshot again, if it is reported $ok $when advance",
  ({ ok, when }) => {
    const [leader, joiner] = [new RaftNode(1, []), new RaftNode(2, [], { join: true })];
    let snapshotCount = 0;
    const isLost = ({ kind }: Message): boolean =>
      kind === "install-snapshot" && ++snapshotCount === 1;
    const work = (node: RaftNode, peer: RaftNode): void => {
      const ready = node.ready();
      const lost = ready.messages.find(isLost);
      for (const each of [...ready.messages, ...ready.messagesAfterPersist]) {
        if (each !== lost) peer.step(each);
      }
      if (lost && when === "before") node.reportSnapshot(2, ok);
      node.advance(ready);
      if (lost && when === "after") node.reportSnapshot(2, ok);
    };
    leader.campaign();
    while (leader.hasReady) work(leader, joiner);
    leader.compact(leader.snapshotPoint());
    leader.proposeChange(newConfChange([{ kind: "add-learner", id: 2 }]));
    // After a wrong report of success, the leader waits for up to one election timeout.
    for (let tick = 0; tick <= 10; tick++) {
      leader.tick();
      while (leader.hasReady || joiner.hasReady) {
        work(leader, joiner);
        work(joiner, leader);
      }
    }
    expect([snapshotCount, joiner.appliedIndex]).toEqual([2, 2]);
  },
);
