// A change of members at a `RaftNode`, with nothing but the main entry.
import assert from "node:assert/strict";
import { type ConfChange, decodeConfChange, isJoint, newConfChange, RaftNode } from "quorate";

const nodes = [
  new RaftNode(1, [1]),
  new RaftNode(2, [1], { join: true }),
  new RaftNode(3, [1], { join: true }),
];
const applied: (readonly [changeCount: number, isJoint: boolean])[] = [];

function settle(): void {
  for (let node; (node = nodes.find(({ hasReady }) => hasReady));) {
    const ready = node.ready();
    for (const { kind, data } of node === nodes[0] ? ready.committed : []) {
      if (kind !== "conf-change") continue;
      const { change, result } = decodeConfChange(data);
      assert.ok(result);
      applied.push([change.changes.length, isJoint(result)]);
    }
    node.advance(ready);
    for (const message of ready.messages) nodes[message.to - 1].step(message);
  }
}

nodes[0].campaign();
settle();
const both: ConfChange = newConfChange([
  { kind: "add-voter", id: 2 },
  { kind: "add-voter", id: 3 },
]);
nodes[0].proposeChange(both);
settle();
assert.deepEqual(applied, [
  [2, true],
  [0, false],
]);
