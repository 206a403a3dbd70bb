import { type Entry, RaftError } from "@quorate/core";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodePlainResult, encodePlainCommand } from "../src/format/plain.ts";
import { StoreMachine } from "../src/machine/machine.ts";

const key = (text: string): Uint8Array => Buffer.from(text);
const entry = (index: number, data: Uint8Array): Entry => ({
  term: 1,
  index,
  kind: "command",
  data,
});
const put = (index: number, name: string, value: string): Entry =>
  entry(index, encodePlainCommand({ kind: "put", key: key(name), value: Buffer.from(value) }));
const remove = (index: number, name: string): Entry =>
  entry(index, encodePlainCommand({ kind: "delete", key: key(name) }));
const text = (store: StoreMachine, name: string): string | undefined => {
  const answer = store.query({ key: key(name) });
  return answer === undefined ? undefined : Buffer.from(answer.value).toString();
};

test("a store of format 1 tells for each command where the key was put before", () => {
  const store = new StoreMachine();
  const results = store.applyNow([
    put(3, "a", "1"),
    put(5, "a", "2"),
    put(6, "b", ""),
    remove(9, "a"),
    remove(10, "a"),
    put(11, "a", "3"),
  ]);
  const previous = (previousIndex: number): object => ({ kind: "applied", previousIndex });
  expect(results.map(decodePlainResult)).toEqual([0, 3, 0, 5, 0, 0].map(previous));
  expect(store.query({ key: key("a") })?.modifiedIndex).toBe(11);
  expect(text(store, "b")).toBe("");
  expect(text(store, "c")).toBeUndefined();
});

test("a store of format 1 has the digests of release 0.1.0", () => {
  const store = new StoreMachine();
  expect(Buffer.from(store.digest()).toString("hex")).toBe("00000000000000000000000000000000");
  store.applyNow([put(7, "greeting", "hi")]);
  expect(Buffer.from(store.digest()).toString("hex")).toBe("0000000000000001bf03dfb9b949733b");
});

test("a store of format 1 tells its size, and what makes it smaller", async () => {
  const store = new StoreMachine();
  const sizes = [
    put(1, "a", "12"),
    put(2, "a", "1234"),
    put(3, "bc", ""),
    remove(4, "a"),
    remove(5, "a"),
  ].map((one) => {
    store.applyNow([one]);
    return store.memoryBytes();
  });
  const steps = sizes.map((size, at) => Math.sign(size - (sizes[at - 1] ?? 0)));
  expect(steps).toEqual([1, 1, 1, -1, 0]);
  const copy = new StoreMachine();
  copy.applyNow([put(1, "z", "gone")]);
  await copy.snapshots.restore(
    (async function* chunks() {
      yield* store.snapshots.save();
    })(),
  );
  expect(copy.memoryBytes()).toBe(store.memoryBytes());
  expect([put(6, "a", ""), remove(6, "x")].map(({ data }) => store.frees(data))).toEqual([
    false,
    true,
  ]);
  expect(store.frees(Uint8Array.of(1, 7))).toBe(false);
});

test("a store of format 1 keeps keys apart that differ in bytes that are no text", () => {
  const store = new StoreMachine();
  const keys = [[0xff], [0xfe], [0xc3, 0xbf], [0], [0, 0]].map((bytes) => new Uint8Array(bytes));
  store.applyNow(
    keys.map((bytes, at) =>
      entry(at + 1, encodePlainCommand({ kind: "put", key: bytes, value: bytes })),
    ),
  );
  expect(store.keyCount).toBe(keys.length);
  for (const bytes of keys) {
    expect([...(store.query({ key: bytes })?.value ?? [])]).toEqual([...bytes]);
  }
});

test("a store of format 1 answers a malformed command with a result and changes nothing", () => {
  const store = new StoreMachine();
  store.applyNow([put(1, "a", "1")]);
  const results = store.applyNow([entry(2, new Uint8Array([1, 7])), put(3, "b", "2")]);
  expect(results.map((result) => decodePlainResult(result)?.kind)).toEqual([
    "malformed",
    "applied",
  ]);
  expect(text(store, "a")).toBe("1");
  expect(text(store, "b")).toBe("2");
});

test("a store of format 1 stops at a command of a later version, which others may carry out", () => {
  expect(() => new StoreMachine().applyNow([entry(4, new Uint8Array([3, 1]))])).toThrow(
    "unsupported_version",
  );
});

test("a store of format 1 hands out a value that no later command changes, a long one without copying it", () => {
  const store = new StoreMachine();
  const old = "old".repeat(10_000);
  store.applyNow([put(1, "a", old)]);
  const before = store.query({ key: key("a") });
  expect(store.query({ key: key("a") })?.value).toBe(before?.value);
  store.applyNow([put(2, "a", "new"), remove(3, "a")]);
  expect(Buffer.from(before?.value ?? []).toString()).toBe(old);
});

test("a store of format 1 does not hold on to the bytes that the command arrived in", () => {
  const store = new StoreMachine();
  const arrived = put(1, "a", "kept");
  store.applyNow([arrived]);
  arrived.data.fill(0);
  expect(text(store, "a")).toBe("kept");
});

test("a store of format 1 agrees with a plain map, whatever the commands", async () => {
  const name = fc.constantFrom("a", "b", "c", "ab");
  const step = fc.oneof(
    fc.record({ kind: fc.constant("put" as const), name, value: fc.string({ maxLength: 5 }) }),
    fc.record({ kind: fc.constant("delete" as const), name }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 50 }), (steps) => {
      const store = new StoreMachine();
      const model = new Map<string, string>();
      steps.forEach((s, at) => {
        const [result] = store.applyNow([
          s.kind === "put" ? put(at + 1, s.name, s.value) : remove(at + 1, s.name),
        ]);
        const decoded = decodePlainResult(result ?? new Uint8Array(0));
        expect(decoded?.kind === "applied" && decoded.previousIndex > 0).toBe(model.has(s.name));
        if (s.kind === "put") model.set(s.name, s.value);
        else model.delete(s.name);
      });
      expect(store.keyCount).toBe(model.size);
      for (const n of ["a", "b", "c", "ab"]) expect(text(store, n)).toBe(model.get(n));
    }),
  );
});

async function* chunksOf(bytes: Uint8Array, length: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += length) yield bytes.subarray(at, at + length);
}

async function saved(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(chunks));
}

test("a store of format 1 saves the state of the moment, and restores it elsewhere, whatever comes after", async () => {
  const store = new StoreMachine();
  store.applyNow([put(1, "a", "1"), put(2, "b", "2"), put(3, "c", "3")]);
  const chunks = store.snapshots.save();
  store.applyNow([put(4, "a", "later"), remove(5, "b"), put(6, "d", "4")]);

  const other = new StoreMachine();
  other.applyNow([put(1, "z", "gone")]);
  await other.snapshots.restore(chunksOf(await saved(chunks), 3));
  expect(other.keyCount).toBe(3);
  expect(["a", "b", "c", "d", "z"].map((name) => text(other, name))).toEqual([
    "1",
    "2",
    "3",
    undefined,
    undefined,
  ]);
  expect(other.query({ key: key("c") })?.modifiedIndex).toBe(3);
  const [result] = other.applyNow([put(7, "b", "new")]);
  expect(decodePlainResult(result ?? new Uint8Array(0))).toEqual({
    kind: "applied",
    previousIndex: 2,
  });
  expect(text(store, "a")).toBe("later");
});

test("a store of format 1 goes on saving the old state while a new one takes its place", async () => {
  const store = new StoreMachine();
  store.applyNow([put(1, "a", "old")]);
  const chunks = store.snapshots.save();
  await store.snapshots.restore(chunksOf(await saved(new StoreMachine().snapshots.save()), 100));
  store.applyNow([put(2, "a", "new")]);
  const other = new StoreMachine();
  await other.snapshots.restore(chunksOf(await saved(chunks), 100));
  expect(text(other, "a")).toBe("old");
});

test("a store of format 1 refuses a snapshot with a key twice, or one that is damaged", async () => {
  const store = new StoreMachine();
  store.applyNow([put(1, "a", "1")]);
  const bytes = await saved(store.snapshots.save());
  const record = bytes.subarray(1, -10);
  const twice = Buffer.concat([bytes.subarray(0, 1), record, record, bytes.subarray(-10)]);
  twice[twice.length - 1] = 2;
  for (const damaged of [twice, bytes.subarray(0, -1), Buffer.from([9])]) {
    const restored = store.snapshots.restore(chunksOf(damaged, 7));
    await expect(restored).rejects.toBeInstanceOf(RaftError);
  }
});

test("a store of format 1 restores what any commands led to", async () => {
  const name = fc.constantFrom("a", "b", "c", "ab", "\u00ff");
  const step = fc.record({ name, value: fc.option(fc.string({ maxLength: 5 })) });
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 30 }),
      fc.integer({ min: 1, max: 50 }),
      async (steps, cut) => {
        const store = new StoreMachine();
        store.applyNow(
          steps.map((s, at) =>
            s.value === null ? remove(at + 1, s.name) : put(at + 1, s.name, s.value),
          ),
        );
        const other = new StoreMachine();
        await other.snapshots.restore(chunksOf(await saved(store.snapshots.save()), cut));
        expect(other.keyCount).toBe(store.keyCount);
        for (const n of ["a", "b", "c", "ab", "\u00ff"]) {
          expect(other.query({ key: key(n) })).toEqual(store.query({ key: key(n) }));
        }
      },
    ),
  );
});

test("a store of format 1 has one digest for one state, by commands or by a restore", async () => {
  const [store, other, restored] = [new StoreMachine(), new StoreMachine(), new StoreMachine()];
  store.applyNow([put(1, "a", "1"), put(2, "b", "2"), put(3, "a", "3"), remove(4, "c")]);
  other.applyNow([put(2, "b", "2"), put(3, "a", "3"), put(4, "c", "4"), remove(5, "c")]);
  expect(store.digest()).toEqual(other.digest());
  const chunks = [...(store.snapshots.save() as Iterable<Uint8Array>)];
  restored.applyNow([put(1, "z", "26")]);
  await restored.snapshots.restore(
    (async function* () {
      yield* chunks;
    })(),
  );
  expect(restored.digest()).toEqual(store.digest());
  for (const each of [store, restored]) each.applyNow([remove(6, "a"), put(7, "d", "4")]);
  expect(restored.digest()).toEqual(store.digest());
  other.applyNow([remove(6, "a"), put(7, "d", "5")]);
  expect(other.digest()).not.toEqual(store.digest());
});

test("a store of format 1 keeps out of the log what it could only throw at", () => {
  const store = new StoreMachine();
  expect(store.commandFlaw(encodePlainCommand({ kind: "delete", key: key("a") }))).toBeUndefined();
  expect(store.commandFlaw(Uint8Array.of())).toBeUndefined();
  expect(store.applyNow([entry(1, Uint8Array.of())]).map(decodePlainResult)).toEqual([
    { kind: "malformed" },
  ]);

  const text = key("put a 1");
  expect(store.commandFlaw(text)).toContain("call the methods of the store");
  expect(() => store.applyNow([entry(2, text)])).toThrow("unsupported_version");
});

test("a store of format 1 saves the bytes that the format shows", async () => {
  const store = new StoreMachine();
  store.applyNow([put(7, "a", "hi")]);
  const example = "01 0001 00000002 0000000000000007 61 6869 0000 0000000000000001";
  const bytes = Buffer.from(await saved(store.snapshots.save()));
  expect(bytes.toString("hex")).toBe(example.replaceAll(" ", ""));
});
