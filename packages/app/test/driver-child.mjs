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

  iterator: () => new RaftNode(1, [2, 3].values()).confState.voters,
};

console.log(JSON.stringify(ways[process.argv[3]]()));
