// @module-tag long
import { inspect } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { encodeData } from "../values/encoder.ts";
import { isObject } from "../values/plain.ts";
import { Transaction } from "./transaction.ts";

type Fields = Record<string, unknown>;
type Act<T> = (target: T, n: number, value: unknown) => unknown;

const keyOf = (n: number): string => ["b", "a", "2", "1"][n % 4] ?? "";
const onArrays: readonly Act<unknown[]>[] = [
  (list, _, value) => list.push(value),
  (list) => list.pop(),
  (list) => list.shift(),
  (list, _, value) => list.unshift(value),
  (list, n, value) => list.splice(n - 2, n % 3, value),
  (list, n) => list.splice(n),
  (list, n) => list.splice(0, n),
  (list, n, value) => (list[n % (list.length + 1)] = value),
  (list, n) => (list.length = Math.min(n, list.length)),
  (list) => list.reverse(),
  (list) => list.sort((a, b) => (typeof a).length - (typeof b).length),
  (list, _, value) => [list.indexOf(value), Object.keys(list), list.filter(isObject), list.flat()],
];
const onMaps: readonly Act<Map<unknown, unknown>>[] = [
  (map, n, value) => map.set(n, value).size,
  (map, n) => [map.delete(n), map.has(n), map.get(n), map.size],
  (map, n, value) => map.delete(n) && map.set(n, value),
  (map) => map.clear(),
  (map, n) => map.forEach((_, key) => (key === n ? map.set(n + 1, 0) : map.delete(key))),
  (map) => [[...map], [...map.keys()], new Map(map)],
];
const onSets: readonly Act<Set<unknown>>[] = [
  (set, n) => set.add(n).size,
  (set, n) => [set.delete(n), set.has(n), [...set], [...set.entries()]],
];
const onObjects: readonly Act<Fields>[] = [
  (object, n, value) => (object[keyOf(n)] = value),
  (object, n) => [Reflect.deleteProperty(object, keyOf(n)), keyOf(n) in object],
  (object, n, value) => [object[keyOf(n)] === value, { ...object }],
];

function stateAtFirst(): object {
  const map = new Map([1, 0, 2].map((n) => [n, { a: n }]));
  return {
    list: [1, { a: 1 }, [2], 3],
    map,
    set: new Set([2, 1]),
    a: { b: 1, a: new Date(1), 2: Uint8Array.of(1) },
  };
}

/** All objects that can be reached from `state`. */
function objectsOf(state: object): object[] {
  const found = new Set([state]);
  for (const object of found) {
    for (const value of object instanceof Map ? object.values() : Object.values(object)) {
      if (isObject(value)) found.add(value);
    }
  }
  return [...found];
}

/** Does one thing to `state` as a command would, and returns what that sees. */
function act(state: object, [where, what, n, which, how]: readonly number[]): string {
  const pick = <T>(list: readonly T[], at = 0): T => list[at % list.length] as T;
  const objects = objectsOf(state);
  const [target, other] = [pick(objects, where), pick(objects, which)];
  const value = pick([n, undefined, other, { a: other }, [other, n], new Map([[0, other]])], how);
  const small = (n ?? 0) % 5;
  if (target instanceof Date) return text(target.setTime(small));
  if (target instanceof Uint8Array) return text(target.fill(small));
  if (Array.isArray(target)) return text(pick(onArrays, what)(target, small, value));
  if (target instanceof Map) return text(pick(onMaps, what)(target, small, value));
  if (target instanceof Set) return text(pick(onSets, what)(target, small, value));
  return text(pick(onObjects, what)(target as Fields, small, value));
}

const text = (value: unknown): string => encodeData(value).join();

test("a Transaction behaves like the state itself, which changes only at commit", async () => {
  const step = fc.array(fc.nat(65), { minLength: 5, maxLength: 5 });
  const command = fc.array(step, { maxLength: 25, size: "max" });
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 4 }), (commands) => {
      const [state, model] = [stateAtFirst(), stateAtFirst()];
      for (const steps of commands) {
        const before = text(state);
        const transaction = new Transaction(state);
        expect(steps.map((one) => act(transaction.state, one))).toEqual(
          steps.map((one) => act(model, one)),
        );
        transaction.prepare();
        expect(text(state)).toBe(before);
        transaction.commit();
        // A proxy that was left in the state could not be cloned.
        expect(text(structuredClone(state))).toBe(text(model));
      }
    }),
    { numRuns: sized(50, 500, 20_000) },
  );
});

function change<State extends object>(state: State, work: (draft: State) => unknown): unknown {
  const transaction = new Transaction(state);
  work(transaction.state as State);
  transaction.prepare();
  const paths = transaction.paths();
  transaction.commit();
  return paths;
}

test.for([Map, Set])(
  "iterators of a %o see the same as plain ones, however many begin",
  async (kind) => {
    type Keys = Map<number, unknown> | Set<number>;
    const keysAtFirst = (): Keys => {
      const keys = Array.from({ length: 60 }, (_, key) => key);
      return kind === Map ? new Map(keys.entries()) : new Set(keys);
    };
    const play = (keys: Keys, steps: readonly (readonly [number, number])[]): unknown[] => {
      // After so many iterations, a draft keeps its own list of the keys that remain.
      for (let count = 0; count < 20; count++) keys.delete(keys.keys().next().value ?? 0);
      const iterators = [keys.keys(), keys.keys(), keys.keys()];
      return steps.map(([what, n]) => {
        if (what === 0) return keys.delete(n);
        if (what === 1) return (keys instanceof Map ? keys.set(n, 0) : keys.add(n)).size;
        if (what === 2) return (iterators[n % 3] = keys.keys()).next();
        if (what === 3) return n < 10 ? keys.clear() : [...keys];
        const next = iterators[n % 3]?.next();
        return what === 4 ? keys.delete(next?.value ?? 0) : next;
      });
    };
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(7), fc.nat(70)), { maxLength: 120, size: "max" }),
        (steps) => {
          const [state, model] = [{ keys: keysAtFirst() }, { keys: keysAtFirst() }];
          change(state, ({ keys }) => expect(play(keys, steps)).toEqual(play(model.keys, steps)));
          expect(text(state)).toBe(text(model));
        },
      ),
      { numRuns: sized(30, 500, 20_000) },
    );
  },
);

test.for([200, 2000])("deleting the oldest key %i times reads each key a few times", (count) => {
  const numbers = Array.from({ length: 10 * count }, (_, key) => key);
  for (const base of [new Map(numbers.entries()), new Set(numbers)]) {
    let readCount = 0;
    Object.assign(base, {
      *keys() {
        for (const key of numbers) {
          readCount += 1;
          yield key;
        }
      },
    });
    change({ base }, (draft) => {
      while (draft.base.size > 9 * count) draft.base.delete(draft.base.keys().next().value ?? 0);
    });
    expect([base.has(count - 1), base.has(count)]).toEqual([false, true]);
    expect(readCount).toBeLessThan(count + 200);
  }
});

test("taking items from the front of an array reads no other item before the commit", () => {
  const read: string[] = [];
  const items = Array.from({ length: 1000 }, (_, item) => item);
  const list = new Proxy(items, {
    get(target, key): unknown {
      if (typeof key === "string" && /^\d/.test(key)) read.push(key);
      return Reflect.get(target, key);
    },
  });
  const transaction = new Transaction({ list });
  const draft = (transaction.state as { list: number[] }).list;
  const seen = [draft.shift(), draft.push(-1), draft.splice(0, 2), draft[0]];
  transaction.prepare();
  expect([seen, read.join()]).toEqual([[0, 1000, [1, 2], 3], "0,1,2,3"]);
  transaction.commit();
  expect([items.length, items[0], items.at(-1)]).toEqual([998, 3, -1]);
});

test("a Transaction takes a new object as it is at the end, and keeps a copy", () => {
  const state: { list?: number[] } = {};
  const own: number[] = [];
  change(state, (draft) => (draft.list ??= own).push(1));
  own.push(2);
  expect(state).toEqual({ list: [1] });
});

test("a Transaction says where it has written, and not where it has read", () => {
  const state = { read: { a: 1 }, map: new Map([[7, { n: 0 }]]), list: [1], queue: [1, 2] };
  const paths = change(state, ({ read, map, list, queue }) => {
    map.forEach((item) => (item.n = read.a));
    list.push(queue.shift() ?? 0);
  });
  expect(paths).toEqual([["list", 1], ["queue"], ["map", 7, "n"]]);
});

test("a Transaction keeps the order of more changes than it lists in an array", () => {
  const [state, model] = [
    { k3: 0, k1: 0 },
    { k3: 0, k1: 0 },
  ];
  const work = (object: Fields): void => {
    for (let n = 0; n < 100; n++) {
      if (n % 3 === 0) Reflect.deleteProperty(object, `k${n % 7}`);
      object[`k${n % 40}`] = n;
    }
  };
  change(state, work);
  work(model);
  expect(Object.entries(state)).toEqual(Object.entries(model));
});

test("a Transaction copies a result with the changes that were made for it", () => {
  const state = { list: [{ n: 2 }, { n: 1 }] };
  const [plain, changed] = [new Transaction(state), new Transaction(state)];
  const { list } = plain.state as typeof state;
  const [items, first] = plain.copy([list, list[0]]) as [object[], object];
  expect([items, first === items[0], first === state.list[0]]).toEqual([state.list, true, false]);
  (changed.state as typeof state).list.pop();
  expect(changed.copy(changed.state)).toEqual({ list: [{ n: 2 }] });
});

test("a Transaction takes __proto__ for a key like any other", () => {
  const state: Record<string, Fields> = {};
  change(state, (draft) => ((draft["__proto__"] ??= {})["isAdmin"] = true));
  expect(JSON.stringify(state)).toBe('{"__proto__":{"isAdmin":true}}');
  expect("isAdmin" in state).toBe(false);
});

test("a Transaction refuses what a snapshot would lose", () => {
  const state = { list: [1], map: new Map<unknown, unknown>() };
  const works: ((draft: typeof state) => unknown)[] = [
    (draft) => Object.freeze(draft.list),
    (draft) => Object.assign(draft.list, { name: 1 }),
    (draft) => Object.assign(draft.map, { name: 1 }),
    (draft) => Object.assign(draft, { [Symbol("s")]: 1 }),
    (draft) => draft.map.set({}, 1),
    (draft) => draft.map.set(1, () => 1),
    (draft) => draft.map.set(1, [/a/]),
  ];
  for (const work of works) expect(() => change(state, work)).toThrow(TypeError);
  expect(() => change(state, (draft) => (draft.list[1e9] = 1))).toThrow(RangeError);
  expect(state).toEqual({ list: [1], map: new Map() });
});

test("a Transaction is printed with its changes", () => {
  const [draft, plain] = [new Transaction(stateAtFirst()).state, stateAtFirst()].map((state) => {
    const { list, map } = state as { list: unknown[]; map: Map<number, unknown> };
    list.push(7);
    map.delete(1);
    const texts = [inspect(list), inspect(map), inspect(Object.assign(state, { b: 1 }))];
    list.push(state);
    return [...texts, inspect(state, { depth: null }), Reflect.ownKeys(map), "size" in map];
  });
  expect(draft).toEqual(plain);
});

test("a Transaction has iterators that go on after a loop has left them", () => {
  change({ set: new Set([1, 2, 3]) }, ({ set }) => {
    for (const items of [set.keys(), set.values(), set.entries(), set[Symbol.iterator]()]) {
      const [first] = items;
      expect([first, ...items]).toHaveLength(3);
    }
  });
});

test("a draft that outlives its Transaction cannot change the state", () => {
  const state = { old: { n: 0 }, map: new Map<number, { n: number }>(), moved: { n: 0 } };
  const kept: (typeof state)[] = [];
  change(state, (draft) => {
    draft.moved = draft.old;
    draft.map.set(1, { n: 0 });
    kept.push(draft);
  });
  const before = text(state);
  for (const { moved, map } of kept) for (const item of [moved, ...map.values()]) item.n += 1;
  expect(text(state)).toBe(before);
});

test("a Transaction keeps an object of the state that a getter returns, and makes no copy", () => {
  const state: Fields = { old: {} };
  change(state, (draft) => {
    draft["moved"] = draft["old"];
    draft["added"] = {
      get item() {
        return draft["moved"];
      },
    };
  });
  expect((state["added"] as Fields)["item"]).toBe(state["old"]);
});

test("a Transaction names the first of two faults, as replicas of earlier versions do", () => {
  const faulty = { set: new Set([{}]), pattern: /a/ };
  expect(() => change({}, (draft) => Object.assign(draft, { faulty }))).toThrow("members of a Set");
  const long = { list: Object.assign([], { length: 2 ** 30 }), pattern: /a/ };
  expect(() => change({}, (draft) => Object.assign(draft, { long }))).toThrow(RangeError);
  const shifted = (list: unknown[]): void => {
    list.shift();
    list[1] = () => 1;
    list[0] = /a/;
  };
  expect(() => change({ list: [1, 2, 3] }, ({ list }) => shifted(list))).toThrow("RegExp");
});
