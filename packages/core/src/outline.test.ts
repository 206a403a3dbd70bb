import { expect, test } from "vitest";
import { type Entry, newEntry, origin } from "./entry.ts";
import { Log } from "./log.ts";
import { isHollow, Outline } from "./outline.ts";
import { RaftNode } from "./raft-node.ts";
import { SeededRandom } from "./random.ts";

/** Entries from 1 on, of many terms, kinds and lengths. */
function drawEntries(random: SeededRandom, count: number): Entry[] {
  let term = 1;
  return Array.from({ length: count }, (_, offset) => {
    // Only every other thousand has anything but commands, so that the others are packed.
    const luck = (random.uint32() % 200) + (offset % 2000 < 1000 ? 0 : 2);
    const id = { term: luck === 0 ? ++term : term, index: offset + 1 };
    if (luck === 0) return newEntry(id, "no-op");
    return newEntry(id, luck === 1 ? "conf-change" : "command", new Uint8Array(luck).fill(7));
  });
}

/** All that the protocol may know of `entries`. */
function outlined(entries: readonly Entry[]): string {
  return entries
    .map(({ term, index, kind, data }) => {
      return `${term}/${index} ${kind} ${kind === "command" ? data.length : data.join()}`;
    })
    .join("\n");
}

test.each([1, 2, 3, 4])("a log that evicts answers like one that does not, seed %i", (seed) => {
  const random = new SeededRandom(seed, 1);
  const between = (low: number, high: number): number => low + (random.uint32() % (high - low + 1));
  const all = drawEntries(random, 6000);
  const whole = new Log(origin, all);
  let log = new Log(origin, all);
  for (let applied = 0; applied < all.length;) {
    applied = Math.min(all.length, applied + between(1, 200));
    // Entries are evicted both from packs and before they are packed.
    if (seed % 2 === 1) log.applied(applied);
    log.evict(between(Math.max(0, applied - 300), applied));
    if (between(0, 9) === 0) {
      const index = between(whole.base.index, applied);
      for (const each of [whole, log]) each.compact(index);
    }
    log = log.copy();
    const from = between(whole.base.index, applied);
    const [to, bytesMax] = [between(from, all.length), between(0, 30_000)];
    const answers = (of: Log): unknown[] => [
      outlined(of.slice(from + 1, to, bytesMax)),
      outlined([of.entryAt(of.lastIndex)].slice(0, of.lastIndex - of.base.index)),
      [
        of.termAt(from),
        of.bytesBetween(from, to),
        of.lastAtMost(to, whole.termAt(from) ?? 0).index,
      ],
      [of.hasChange(from, to), of.hasChange(from, Math.min(from + 50, to))],
    ];
    if (whole.base.index < all.length) expect(answers(log)).toEqual(answers(whole));
  }
});

test("exactly the evicted commands are hollow, until the log is compacted or restored", () => {
  const all = drawEntries(new SeededRandom(1, 1), 1000);
  const log = new Log(origin, all);
  expect(log.evictedIndex).toBe(0);
  log.evict(600);
  const commands = all.slice(0, 600).filter(({ kind }) => kind === "command");
  expect(outlined(log.slice(1, 1000).filter(isHollow))).toBe(outlined(commands));
  expect(log.slice(601, 1000)).toEqual(all.slice(600));
  log.compact(599);
  expect(log.evictedIndex).toBe(600);
  log.compact(600);
  expect(log.evictedIndex).toBe(0);
  log.evict(1000);
  log.restore({ term: 99, index: 2000 });
  expect([log.evictedIndex, log.lastIndex]).toEqual([0, 2000]);
});

test("an outline holds on to no buffer of an entry, and a copy goes its own way", () => {
  const frame = new Uint8Array(1000);
  const outline = new Outline(1);
  outline.push(newEntry({ term: 1, index: 1 }, "conf-change", frame.subarray(10, 20)));
  expect(outline.at(1).data.buffer.byteLength).toBe(10);
  const copy = outline.copy();
  outline.push(newEntry({ term: 1, index: 2 }, "command", frame));
  copy.push(newEntry({ term: 2, index: 2 }, "command", frame.subarray(1)));
  expect(outlined([outline.at(2), copy.at(2)])).toBe("1/2 command 1000\n2/2 command 999");
});

test("a follower takes a repetition of an evicted command, but not one of another length", () => {
  const node = new RaftNode(2, [1]);
  const append = (data: Uint8Array): void => {
    const entries = [newEntry({ term: 1, index: 1 }, "command", data)];
    const kind = "append-entries";
    node.step({ kind, from: 1, to: 2, term: 1, prev: origin, entries, commitIndex: 1 });
  };
  append(Uint8Array.of(1, 2));
  expect(() => node.evict(1)).toThrow("only applied entries are evicted");
  while (node.hasReady) node.advance(node.ready());
  node.evict(1);
  append(Uint8Array.of(1, 2));
  expect(() => append(Uint8Array.of(1))).toThrow(/^diverged: /);
});
