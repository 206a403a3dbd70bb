// The core, driven by hand, with its entries in the wire format.
import assert from "node:assert/strict";
import { at, type Entry, RaftNode } from "@quorate/core";
import { decodeEntry, encodeEntry } from "@quorate/wire";

const node = new RaftNode(1, [1]);
const committed: Entry[] = [];
function drive(): void {
  while (node.hasReady) {
    const ready = node.ready();
    committed.push(...ready.committed);
    node.advance(ready);
  }
}

node.campaign();
drive();
node.propose(Uint8Array.of(42));
drive();
const last = at(committed, committed.length - 1);
assert.deepEqual([...decodeEntry(encodeEntry(last)).data], [42]);
