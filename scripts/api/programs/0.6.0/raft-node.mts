// The `RaftNode` of the main entry, and the same loop on that of `quorate/core` with `holdMessages`.
import assert from "node:assert/strict";
import {
  emptyStorage,
  type HardState,
  type Message,
  RaftNode,
  type ReadState,
  type Ready,
  type Storage,
} from "quorate";
import { RaftNode as CoreNode } from "quorate/core";

const ids = [1, 2, 3];
const leader = new RaftNode(1, ids);
const follower = new RaftNode(2, ids, { seed: 7 });
const nodes: CoreNode[] = [leader, follower, new CoreNode(3, ids, { holdMessages: true })];
const reads: ReadState[] = [];
let storage: Storage = emptyStorage;

function settle(): void {
  for (let node; (node = nodes.find(({ hasReady }) => hasReady));) {
    const ready: Ready = node.ready();
    const messages: readonly Message[] = ready.messages;
    if (node === follower) {
      const hardState: HardState = ready.hardState ?? storage.hardState;
      storage = { ...storage, hardState, entries: [...storage.entries, ...ready.entries] };
    }
    reads.push(...ready.reads);
    node.advance(ready);
    for (const message of messages) nodes[message.to - 1].step(message);
  }
}

leader.campaign();
settle();
const index = leader.propose(Uint8Array.of(1));
settle();
const readId = follower.readIndex();
settle();
assert.deepEqual(reads, [{ readId, index }]);

const copies: RaftNode[] = [leader.copy(), RaftNode.fromImage(leader.image())];
for (const copy of copies) {
  assert.ok(copy instanceof RaftNode);
  assert.equal(copy.fingerprint(), leader.fingerprint());
}

const restart = (): RaftNode => new RaftNode(2, ids, { storage, applied: index, seed: 8 });
assert.deepEqual(restart().ready().committed, []);
assert.deepEqual(restart().image(), restart().image());
assert.throws(() => new RaftNode(1, ids, { electionTick: 5 } as object), {
  code: "invalid_options",
});
