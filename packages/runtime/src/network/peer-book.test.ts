import * as fc from "fast-check";
import { expect, test } from "vitest";
import { newIncarnation } from "./incarnation.ts";
import { PeerBook } from "./peer-book.ts";
import type { Introduction, Peer } from "../api/ports.ts";
import { SeededRandom } from "../testing/seeded-random.ts";

const log = (seed: number): Uint8Array => new Uint8Array(16).fill(seed);

function hello(id: number, seed: number = id, address: string = `a${id}`): Introduction {
  return { id, address, incarnation: log(seed) };
}

function peer(id: number, seed?: number, address: string = `a${id}`): Peer {
  return { id, address, incarnation: seed === undefined ? undefined : log(seed) };
}

/** The book of node 1 after it was told `peers`. */
function bookOf(...peers: readonly Peer[]): PeerBook {
  const book = new PeerBook(1, 2);
  book.setPeers(peers);
  return book;
}

test("PeerBook takes everybody for a peer until it is told", () => {
  const book = new PeerBook(1, 0);
  expect([book.knows(1), book.knows(2), book.peers]).toEqual([false, true, []]);
  expect(book.refusal(hello(2))).toBeUndefined();
  expect(book.refusal(hello(1))?.code).toBe("stranger");
  book.admit(hello(2));
  expect(book.refusal(hello(2, 9))?.code).toBe("wrong_identity");
  book.setPeers([peer(1), peer(2)]);
  expect(book.refusal(hello(2, 9))?.code).toBe("wrong_identity");
  expect([book.knows(1), book.knows(2), book.knows(3), book.peers]).toEqual([
    false,
    true,
    false,
    [2],
  ]);
});

test("PeerBook knows a peer by the log of its table, else by the one that it is there with", () => {
  const book = bookOf(peer(2, 2), peer(3));
  expect(book.refusal(hello(2, 5))?.message).toBe(
    "wrong_identity: node 2 has a different log from the one it had before: a node that lost its " +
      "disk must not come back under the same id; give it a new one: quorate member replace 2 NEW HOST:PORT",
  );
  expect(book.refusal(hello(3, 5))).toBeUndefined();
  book.admit(hello(3, 5));
  expect(book.refusal(hello(3, 6))?.message).toBe(
    "wrong_identity: two nodes with different logs claim the id 3, and node 1 was the first to be " +
      "connected with the other one: give each node an id of its own",
  );
  // It was a mistake, perhaps, and has been corrected.
  book.forget(3);
  expect(book.refusal(hello(3, 6))).toBeUndefined();
  // What the group has learned takes precedence over what came first.
  book.setPeers([peer(2, 2), peer(3, 6)]);
  expect(book.refusal(hello(3, 6))).toBeUndefined();
  expect(book.refusal(hello(3, 5))?.code).toBe("wrong_identity");
});

test("PeerBook tells what its table does not say", () => {
  const book = bookOf(peer(2, 2), peer(3), peer(4, 4, ""));
  const news = (node: Introduction): boolean => book.admit(node).isNews;
  expect(news(hello(2))).toBe(false);
  expect(news(hello(2, 2, ""))).toBe(false);
  expect(news(hello(2, 2, "b"))).toBe(true);
  expect(news(hello(3))).toBe(true);
  expect(news(hello(4))).toBe(true);
  expect(news(hello(9))).toBe(true);
});

test("PeerBook finds a node where it said last, and else where the group knows it", () => {
  const book = bookOf(peer(2, 2));
  expect(book.addressesOf(2)).toEqual(["a2"]);
  book.admit(hello(2, 2, "b"));
  expect(book.addressesOf(2)).toEqual(["b", "a2"]);
  book.setPeers([peer(2, 2), peer(3)]);
  expect(book.addressesOf(2)).toEqual(["b", "a2"]);
  book.setPeers([peer(2, 2, "c")]);
  expect(book.addressesOf(2)).toEqual(["b", "c"]);
  book.admit(hello(9));
  expect(book.addressesOf(9)).toEqual(["a9"]);
  expect(book.addressesOf(8)).toEqual([]);
});

test("PeerBook lets so many guests in, and the oldest go for more", () => {
  const book = bookOf();
  expect(book.admit(hello(5)).evicted).toBeUndefined();
  expect(book.admit(hello(6)).evicted).toBeUndefined();
  // A guest that comes again is the newest.
  expect(book.admit(hello(5)).evicted).toBeUndefined();
  expect(book.refusal(hello(5, 50))?.code).toBe("wrong_identity");
  expect(book.admit(hello(7)).evicted).toBe(6);
  expect([5, 6, 7].map((id) => book.knows(id))).toEqual([true, false, true]);
  // A guest that has left is forgotten, and may come back with another log.
  expect([book.forget(5), book.forget(5)]).toEqual([true, false]);
  expect(book.refusal(hello(5, 50))).toBeUndefined();
  const closed = new PeerBook(1, 0);
  closed.setPeers([]);
  expect(closed.refusal(hello(5))?.code).toBe("stranger");
});

test("PeerBook makes a peer of a guest, which stays known by its log", () => {
  const book = bookOf();
  book.admit(hello(5));
  book.setPeers([peer(5)]);
  expect(book.refusal(hello(5, 50))?.code).toBe("wrong_identity");
  expect(book.forget(5)).toBe(false);
});

test("PeerBook prefers the node that is where it belongs to one that only calls", () => {
  const book = bookOf(peer(2));
  book.admit(hello(2, 9));
  expect(book.reach(hello(2, 2))).toBeUndefined();
  expect(book.refusal(hello(2, 9))?.code).toBe("wrong_identity");
  expect(book.refusal(hello(2, 2))).toBeUndefined();
  book.forget(2);
  book.lose(2);
  expect(book.refusal(hello(2, 9))).toBeUndefined();
  // What the group has recorded is not where it belongs, if another one is there.
  book.setPeers([peer(2, 2)]);
  expect(book.reach(hello(2, 9))?.code).toBe("wrong_identity");
});

const [here, elsewhere] = [
  { id: log(1), founders: [1, 2, 3] },
  { id: log(2), founders: [2] },
] as const;

test("PeerBook refuses nodes whose group began elsewhere, unless they are known by their logs", () => {
  const book = bookOf(peer(2), peer(3, 3));
  const stranger = { ...hello(2), origin: elsewhere };
  // Neither has heard yet where this node's group began.
  expect([book.refusal(stranger), book.isForeign(stranger)]).toEqual([undefined, false]);
  expect(book.admit(stranger).isNews).toBe(true);
  // But if either refused the other, only that one belongs to a group.
  expect([book.reject(stranger), book.reject(hello(2))]).toEqual([true, false]);
  book.setOrigin(here);
  expect(book.refusal(stranger)?.message).toBe(
    "wrong_identity: node 2 belongs to a group that node 2 began alone, and node 1 to one that nodes 1, 2 " +
      "and 3 began: they only have the same name. A node changes groups by starting with an empty data " +
      "directory, and --join or `join: true`",
  );
  expect(book.reject(stranger)).toBe(true);
  expect(book.refusal({ ...hello(2), origin: here })).toBeUndefined();
  expect(book.refusal(hello(2))).toBeUndefined();
  expect(book.refusal({ ...hello(3), origin: elsewhere })).toBeUndefined();
  expect(book.refusal({ ...hello(9), origin: elsewhere })?.code).toBe("wrong_identity");
  // It is news when such a node comes back as one of this group.
  book.setPeers([peer(2, 2), peer(3, 3)]);
  expect(book.admit(hello(3)).isNews).toBe(false);
  expect(book.reject({ ...hello(2, 5), origin: elsewhere })).toBe(true);
  expect(book.admit(hello(2)).isNews).toBe(true);
});

test("PeerBook tells groups apart by their founders as long as their logs say no more", () => {
  const book = new PeerBook(1, 2);
  const random = new SeededRandom(1);
  book.setIncarnation(newIncarnation(random, [1]));
  const other = { ...hello(2), incarnation: newIncarnation(random, [1, 2, 3]) };
  expect(book.refusal(other)?.message).toContain(
    "a group of its own, and node 1 to one of its own",
  );
  expect(book.refusal({ ...hello(2), incarnation: newIncarnation(random, []) })).toBeUndefined();
});

test("PeerBook refuses the removed, peers and guests among them, but never itself", () => {
  const book = bookOf(peer(2));
  book.admit(hello(5));
  book.setRemoved([1, 2, 5]);
  expect([2, 5].map((id) => book.knows(id))).toEqual([false, false]);
  expect(book.peers).toEqual([]);
  expect(book.refusal(hello(2))?.message).toBe("removed: node 2 was removed from the group");
  expect(book.refusal(hello(1))?.code).toBe("stranger");
  // A node of another group was never a member, whatever this one was told.
  book.setOrigin(here);
  expect(book.refusal({ ...hello(2), origin: elsewhere })?.code).toBe("wrong_identity");
  expect(book.refusal({ ...hello(2), origin: here })?.code).toBe("removed");
});

test("PeerBook never holds more than its limits, whatever comes and goes", async () => {
  const id = fc.integer({ min: 2, max: 9 });
  const step = fc.oneof(
    fc.record({ kind: fc.constant("peers" as const), ids: fc.uniqueArray(id) }),
    fc.record({ kind: fc.constant("removed" as const), ids: fc.uniqueArray(id) }),
    fc.record({ kind: fc.constant("hello" as const), ids: fc.array(id) }),
    fc.record({ kind: fc.constant("gone" as const), ids: fc.array(id) }),
  );
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const book = bookOf();
      let removed: readonly number[] = [];
      for (const { kind, ids } of steps) {
        if (kind === "peers") book.setPeers(ids.map((each) => peer(each)));
        if (kind === "removed") book.setRemoved((removed = ids));
        for (const each of kind === "hello" ? ids : []) {
          const isRefused = book.refusal(hello(each)) !== undefined;
          expect(isRefused).toBe(removed.includes(each));
          if (isRefused) continue;
          book.admit(hello(each));
          expect(book.knows(each)).toBe(true);
        }
        for (const each of kind === "gone" ? ids : []) book.forget(each);
        const known = [2, 3, 4, 5, 6, 7, 8, 9].filter((each) => book.knows(each));
        const guests = known.filter((each) => !book.peers.includes(each));
        expect(guests.length).toBeLessThanOrEqual(2);
        expect(known.some((each) => removed.includes(each))).toBe(false);
      }
    }),
  );
});
