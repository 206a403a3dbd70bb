// Drives the bundle's `RaftNode` in the unusual way that its second argument names, and prints the result as
// JSON. The first argument is the entry that gives the class.
import { emptyStorage, newConfChange, newEntry } from "quorate/core";

const { RaftNode } = await import(process.argv[2]);

/** Runs `nodes` for 100 ticks. `handle` gets each Ready before its messages are sent. */
function run(nodes, handle = () => {}) {
  for (let tick = 0; tick < 100; tick++) {
    for (const node of nodes) {
      node.tick();
      const ready = node.ready();
      const messages = [...ready.messages, ...ready.messagesAfterPersist];
      const lost = handle(ready);
      for (const each of messages) if (each !== lost) nodes[each.to - 1].step(each);
      node.advance(ready);
    }
  }
}

const ways = {
  emptied() {
    const [node, applied] = [new RaftNode(1, []), []];
    run([node]);
    node.propose(Uint8Array.of(1));
    run([node], ({ committed }) => void applied.push(...committed.splice(0)));
    return applied.map(({ index }) => index);
  },

  applied() {
    const entries = [1, 2].map((index) =>
      newEntry({ term: 1, index }, "command", Uint8Array.of(1)),
    );
    const storage = { ...emptyStorage, hardState: { term: 1, vote: 0, commitIndex: 2 }, entries };
    return new RaftNode(1, [], { storage, applied: 1 }).ready().committed.map(({ index }) => index);
  },

  reported() {
    const nodes = [new RaftNode(1, []), new RaftNode(2, [], { join: true })];
    const [leader] = nodes;
    run(nodes);
    leader.compact(leader.snapshotPoint());
    leader.proposeChange(newConfChange([{ kind: "add-learner", id: 2 }]));
    let lost;
    run(nodes, ({ messages }) => {
      if (lost !== undefined) return undefined;
      lost = messages.find(({ kind }) => kind === "install-snapshot");
      if (lost !== undefined) leader.reportSnapshot(2, false);
      return lost;
    });
    return [lost.to, nodes[1].appliedIndex];
  },

  restarted() {
    const ofLeader = { from: 1, to: 2, term: 1 };
    const [[, earlier], [node, readId]] = [1, 2].map(() => {
      const follower = new RaftNode(2, [1, 3]);
      follower.step({ kind: "heartbeat", commitIndex: 0, readRound: 0, ...ofLeader });
      return [follower, follower.readIndex()];
    });
    node.step({ kind: "read-index-response", readId: earlier, index: 1, ...ofLeader });
    node.step({ kind: "read-index-response", readId, index: 2, ...ofLeader });
    return node.ready().reads.map(({ index }) => index);
  },
  oneList() {
    const nodes = [1, 2].map((id) => new RaftNode(id, [1, 2]));
    nodes[0].campaign();
    for (let round = 0; round < 10; round++) {
      for (const node of nodes) {
        const ready = node.ready();
        for (const message of ready.messages) nodes[message.to - 1].step(message);
        node.advance(ready);
      }
    }
    return nodes[0].role;
  },
  iterator: () => new RaftNode(1, [2, 3].values()).confState.voters,
};

console.log(JSON.stringify(ways[process.argv[3]]()));
