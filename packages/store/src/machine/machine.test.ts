import { describe, expect, test } from "vitest";
import { DrivenMachine, put, when } from "../../test/driven-machine.ts";
import { endOfKeys, prefixRange } from "../model/keys.ts";
import { valueBytesMax } from "../model/limits.ts";
import type { Comparison, Operation } from "../model/operations.ts";

const all = prefixRange("");
const lease = "00000000000000aa";
const remove = (key: string, end?: string): Operation => ({ kind: "delete", key, end });
const both = (...operations: Operation[]): Operation => when([], operations);
const puts = (count: number): Operation[] => Array.from({ length: count }, (_, n) => put(`k${n}`));
const changes = ({ view: { history } }: DrivenMachine): unknown[] =>
  Array.from({ length: history.end - history.start }, (_, n) =>
    history.at(history.start + n).after.toEntry(),
  );

describe("the revisions of a StoreMachine", () => {
  test("begin at 1, and the first write makes 2", () => {
    expect([
      new DrivenMachine().view.revision,
      new DrivenMachine([put("a")]).view.revision,
    ]).toEqual([1, 2]);
  });

  test("grow by one for all keys of a transaction", () => {
    const store = new DrivenMachine([both(put("a"), both(put("b")))]);
    expect(store.range(all).entries).toMatchObject([{ modRevision: 2 }, { modRevision: 2 }]);
    expect(store.view.revision).toBe(2);
  });

  test("do not grow if no key changes", () => {
    const store = new DrivenMachine([both(remove("a"), { kind: "range", ...all })]);
    store.step({ kind: "grant", id: lease, ttlMs: 1 });
    store.step({ kind: "revoke", id: lease });
    expect(store.view.revision).toBe(1);
  });

  test("and the version of a key start again after a delete, which keeps nothing of it", () => {
    expect(changes(new DrivenMachine([put("a"), put("a"), remove("a"), put("a")]))).toMatchObject([
      { createRevision: 2, modRevision: 2, version: 1 },
      { createRevision: 2, modRevision: 3, version: 2 },
      { createRevision: 0, modRevision: 4, version: 0, key: "a", value: "", lease: "" },
      { createRevision: 5, modRevision: 5, version: 1 },
    ]);
  });
});

describe("a range of a StoreMachine", () => {
  const keys = ["\0", "B", "a", "a\0", "a\xff", "a\xff\xff", "b", "\x80", "\xff"];
  const store = new DrivenMachine(keys.toReversed().map((key) => put(key)));

  test("is in the order of the bytes", () => {
    expect(store.keys(all)).toEqual(keys);
  });

  test("may be open, empty or a prefix", () => {
    expect(store.keys({ key: "b", end: endOfKeys })).toEqual(["b", "\x80", "\xff"]);
    for (const end of ["a", "b"]) expect(store.keys({ key: "b", end })).toEqual([]);
    expect(store.keys(prefixRange("a\xff"))).toEqual(["a\xff", "a\xff\xff"]);
  });

  test("counts all its keys, and has more only if the limit cut it", () => {
    const request = { ...all, count: "also", modRevisionMin: 3, createRevisionMax: 4 } as const;
    expect(store.keys(request)).toEqual(["b", "\x80"]);
    expect(store.range({ ...request, limit: 1 })).toMatchObject({ count: 9, more: true });
    expect(store.range({ ...request, limit: 2 })).toMatchObject({ count: 9, more: false });
  });

  test("is sorted before it is cut, by default ascending", () => {
    expect(store.keys({ ...all, sortBy: "modRevision", limit: 2 })).toEqual(["\xff", "\x80"]);
    expect(store.keys({ ...all, sortBy: "value", descending: true })).toEqual(keys);
  });
});

describe("a transaction of a StoreMachine", () => {
  test("is checked for its size, then for empty keys, then for duplicates", () => {
    const invalid = [put("a"), put("a"), put("")];
    expect(() => new DrivenMachine([both(...invalid, ...puts(126))])).toThrow(/too many/);
    expect(() => new DrivenMachine([both(...invalid, ...puts(125))])).toThrow(/empty/);
  });

  test("leaves nested ones the rest of 128 operations", () => {
    expect(new DrivenMachine([both(put("a"), both(...puts(126)))]).machine.keyCount).toBe(127);
    expect(() => new DrivenMachine([both(put("a"), both(...puts(127)))])).toThrow(/too many/);
  });

  test("must not write a key that it puts again, in any order or depth", () => {
    for (const other of [put("b"), remove("a", "c"), both(put("b")), when([], [], [remove("b")])]) {
      expect(() => new DrivenMachine([both(put("b"), other)])).toThrow(/twice/);
      expect(() => new DrivenMachine([both(other, put("b"))])).toThrow(/twice/);
    }
  });

  test("may put a key in both branches, and delete one twice", () => {
    const store = new DrivenMachine([both(when([], [put("a")], [put("a")]))]);
    const result = store.write(both(remove("a"), remove("a", "b")));
    expect(result).toMatchObject({ results: [{ count: 1 }, { count: 0 }] });
  });

  test.each(["=", "!=", "<", ">"] as const)("finds no value, and else 0, in no key: %s", (is) => {
    const store = new DrivenMachine([put("deleted"), remove("deleted")]);
    for (const range of [{ key: "deleted" }, { key: "never" }, all]) {
      const ofValue = store.write(when([{ ...range, is, target: "value", operand: "" }]));
      expect(ofValue).toMatchObject({ succeeded: false });
      for (const target of ["version", "createRevision", "modRevision"] as const) {
        const result = store.write(when([{ ...range, is, target, operand: 0 }]));
        expect(result).toMatchObject({ succeeded: is === "=" });
      }
    }
  });

  test("compares all keys of a range", () => {
    const store = new DrivenMachine([put("a"), put("b", "other"), put("c")]);
    const same = when([{ ...all, is: "=", target: "value", operand: "v" }], [], [put("b")]);
    expect(store.write(same)).toMatchObject({ succeeded: false });
    expect(store.write(same)).toMatchObject({ succeeded: true });
  });

  test("compares with the state before it, while its operations see earlier ones", () => {
    const isAbsent: Comparison = { key: "a", is: "=", target: "version", operand: 0 };
    const get: Operation = { kind: "range", key: "a" };
    expect(new DrivenMachine().write(both(get, put("a"), when([isAbsent], [get])))).toMatchObject({
      results: [{ entries: [] }, {}, { succeeded: true, results: [{ entries: [{ key: "a" }] }] }],
    });
  });

  test.each<[string, Operation]>([
    ["lease_not_found", put("z", "v", lease)],
    ["key_not_found", { kind: "put", key: "z", value: "", keepValue: true }],
    ["compacted", { kind: "range", key: "a", revision: 2 }],
    ["future_revision", { kind: "range", key: "a", revision: 4 }],
    ["too_large", both(...puts(4).map((): Operation => ({ kind: "range", key: "big" })))],
  ])("fails as a whole with %s", (code, last) => {
    const store = new DrivenMachine([put("a"), put("big", "x".repeat(valueBytesMax))]);
    store.step({ kind: "compact", revision: 3 });
    const look = (): unknown => [store.keys(all), store.machine.digest(), store.machine.figures()];
    const before = look();
    expect(() => store.write(both(remove("a"), put("c"), last))).toThrow(code);
    expect(look()).toEqual(before);
  });
});

describe("a lease of a StoreMachine", () => {
  test("ends with the keys that still have it, in order and at one revision", () => {
    const store = new DrivenMachine();
    store.step({ kind: "grant", id: lease, ttlMs: 1 });
    store.write(both(...["c", "b", "a"].map((key) => put(key, "v", lease))));
    store.write(put("b"));
    store.step({ kind: "expire", id: lease, serial: 1, term: 1 });
    const deletes = ["a", "c"].map((key) => ({ key, version: 0, modRevision: 4 }));
    expect(changes(store).slice(4)).toMatchObject(deletes);
  });

  test("outlasts the expiry of another grant or term", () => {
    const store = new DrivenMachine();
    for (const kind of ["grant", "revoke", "grant"] as const) {
      store.step({ kind, id: lease, ttlMs: 1 });
    }
    store.step({ kind: "expire", id: lease, serial: 1, term: 1 });
    store.step({ kind: "expire", id: lease, serial: 2, term: 2 });
    expect(store.view.leases.weight).toBe(1);
  });
});

describe("a compaction of a StoreMachine", () => {
  const store = new DrivenMachine([
    put("a", "1"),
    put("a", "2"),
    put("b"),
    remove("b"),
    put("a", "3"),
  ]);
  store.step({ kind: "compact", revision: 5 });

  test("must be after the last one, and not in the future", () => {
    expect(() => store.step({ kind: "compact", revision: 4 })).toThrow(/^compacted/);
    expect(() => store.step({ kind: "compact", revision: 5 })).toThrow(/^compacted/);
    expect(() => store.step({ kind: "compact", revision: 7 })).toThrow(/^future_revision/);
  });

  test("uses no revision, and leaves its own readable", () => {
    expect(store.range({ ...all, revision: 5 }).entries).toMatchObject([{ key: "a", value: "2" }]);
    expect(() => store.range({ ...all, revision: 4 })).toThrow(/^compacted/);
    expect(() => store.range({ ...all, revision: 7 })).toThrow(/^future_revision/);
  });

  test("keeps a delete at its revision for watches", () => {
    expect(changes(store)).toMatchObject([{ key: "b", version: 0 }, { value: "3" }]);
  });
});
