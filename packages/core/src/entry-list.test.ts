// @module-tag long
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { AssertionError } from "./assert.ts";
import { type Entry, entryBytes, newEntry } from "./entry.ts";
import { chunkLength, EntryList, looseCount, packedCountMax } from "./entry-list.ts";
import { SeededRandom } from "./random.ts";
import { RaftNode } from "./raft-node.ts";

function command(index: number, length = 4, term = 1): Entry {
  // A part of a larger buffer, as entries from the network are.
  const data = Uint8Array.from({ length: length + 2 }, (_, offset) => index * 7 + offset).subarray(
    1,
    -1,
  );
  return newEntry({ term, index }, "command", data);
}

const textOf = ({ term, index, kind, data, encoded }: Entry): string =>
  `${term}/${index} ${kind} ${data.join()} ${encoded?.join()}`;

test("EntryList is like an array, whatever is added, removed, packed and copied", () => {
  let packedCount = 0;
  for (let seed = 1; seed <= sized(2, 6); seed++) {
    const random = new SeededRandom(seed);
    const near = (): number =>
      random.below(3) * chunkLength + random.below(2) * random.below(chunkLength);
    let first = [1, 1000, 2 ** 40][seed % 3] ?? 1;
    let [list, model, term, applied] = [new EntryList(first), [] as Entry[], 1, first - 1];
    for (let step = 0; step < 60; step++) {
      const last = first + model.length - 1;
      const choice = random.below(7);
      if (choice < 3) {
        for (let count = near(); count > 0; count--) {
          if (random.below(1500) === 0) term += 1;
          const entry = command(first + model.length, random.below(9), term);
          model.push(entry);
          list.push(entry);
        }
      } else if (choice === 3 && applied < last) {
        const from = Math.max(applied + 1, last + 1 - Math.max(1, near()));
        list.truncate(from);
        model.length = from - first;
      } else if (choice === 4) {
        applied = Math.min(last, applied + near());
        list.pack(applied);
      } else if (choice === 5 && applied >= first) {
        const index = Math.min(applied, first + Math.max(0, near() - 1));
        list.drop(index);
        [model, first] = [model.slice(index + 1 - first), index + 1];
      } else {
        const original = list;
        list = list.copy();
        original.push(command(last + 1, 99));
        if (applied < last) original.truncate(applied + 1);
      }
      expect(list.lastIndex).toBe(first + model.length - 1);
      const from = random.below(model.length + 1);
      const part = model.slice(from, from + near() + 1);
      const got = list.slice(first + from, first + from + part.length - 1);
      expect(got.map(textOf).join("\n")).toBe(part.map(textOf).join("\n"));
      expect(part.every((one) => list.termAt(one.index) === one.term)).toBe(true);
      expect(part.every((one) => list.bytesAt(one.index) === entryBytes(one))).toBe(true);
      expect(part.every((one) => list.kindAt(one.index) === one.kind)).toBe(true);
      const renewed = part.filter((one, offset) => got[offset] !== one);
      expect(renewed.filter(({ index }) => index > applied)).toEqual([]);
      packedCount += renewed.length;
      expect(() => list.at(first - 1)).toThrow(AssertionError);
      expect(() => list.at(list.lastIndex + 1)).toThrow(AssertionError);
    }
  }
  expect(packedCount).toBeGreaterThan(3000);
});

test.each([
  ["of another term", command(chunkLength, 4, 2)],
  ["that is no command", newEntry({ term: 1, index: chunkLength }, "no-op")],
  ["with the bytes of a codec", { ...command(chunkLength), encoded: Uint8Array.of(1) }],
  ["that is long", command(chunkLength, 512 * chunkLength)],
])("pack leaves a chunk as it is that has an entry %s", (_, odd) => {
  const list = new EntryList(1);
  for (let index = 1; index < chunkLength; index++) list.push(command(index));
  list.push(odd);
  list.pack(chunkLength);
  expect(list.at(chunkLength)).toBe(odd);
});

test("pack leaves what is too much for one call to the next", () => {
  const last = packedCountMax + chunkLength;
  const entries = Array.from({ length: last }, (_, offset) =>
    newEntry({ term: 1, index: offset + 1 }, "command"),
  );
  const list = new EntryList(1, entries);
  const isLoose = (index: number): boolean => list.at(index) === entries[index - 1];
  list.pack(last);
  expect([isLoose(packedCountMax), isLoose(last)]).toEqual([false, true]);
  list.pack(last);
  expect(isLoose(last)).toBe(false);
});

test("a node packs what it has applied, and sends it to a follower that comes late", () => {
  const nodes = [1, 2, 3].map((id) => new RaftNode(id, [1, 2, 3]));
  const [leader, , late] = nodes as [RaftNode, RaftNode, RaftNode];
  const applied: Entry[] = [];
  const settle = (count: number): void => {
    for (let node; (node = nodes.slice(0, count).find(({ hasReady }) => hasReady));) {
      const ready = node.ready();
      node.advance(ready);
      if (node === late) applied.push(...ready.committed);
      for (const message of [...ready.messages, ...ready.messagesAfterPersist]) {
        if (message.to <= count) nodes[message.to - 1]?.step(message);
      }
    }
  };
  leader.campaign();
  settle(2);
  for (let index = 2; index <= looseCount + 3 * chunkLength; index++) {
    leader.propose(command(index).data);
  }
  const before = leader.entries(1, leader.lastIndex);
  settle(2);
  expect(leader.entries(chunkLength + 1, chunkLength + 1)[0]).not.toBe(before[chunkLength]);
  leader.tick();
  settle(3);
  expect(applied.map(textOf)).toEqual(before.map(textOf));
  for (const node of nodes) node.check();
});
