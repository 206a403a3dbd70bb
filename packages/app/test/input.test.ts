import { runInNewContext } from "node:vm";
import type { JobOptions, Store } from "@quorate/coordinate";
import { structured } from "@quorate/node";
import { expect, onTestFinished, test } from "vitest";
import { openStore, type OpenStoreOptions } from "../src/open-store.ts";

async function opened(): Promise<{ store: Store; warnings: string[] }> {
  const warnings: string[] = [];
  const store = await openStore({
    inMemory: true,
    onError: ({ message }) => warnings.push(message),
  });
  onTestFinished(() => store.close());
  return { store, warnings };
}

/** A value from another realm, as under Jest. */
const foreign = (code: string): unknown => runInNewContext(code);
const idle = (): void => {};

test("a schedule with two readings is warned of once, and not as a failure of the job", async () => {
  const { store, warnings } = await opened();
  const failures: unknown[] = [];
  const warningsOf = (cron: string, options: JobOptions = {}): string[] => {
    const onError = (error: unknown): unknown => failures.push(error);
    void store.schedule(cron, "report", idle, { ...options, onError }).stop();
    return warnings.splice(0);
  };
  expect(warningsOf("0 9 1-7 * 1", { days: "either" })).toEqual([]);
  expect(warningsOf("0 9 1-7 * 1", { days: "both" })).toEqual([]);
  for (const cron of ["0 9 1-7 * +1", "0 9 ? * 1", "0 9 1 * *", "0 0 9 * * 1", "@weekly"]) {
    expect(warningsOf(cron, { timezone: "CET" })).toEqual([]);
  }
  expect(warningsOf("0 9 1-7 * 1")).toEqual([
    'invalid_argument: job "report": "0 9 1-7 * 1" runs on each day that matches either the day of the ' +
      "month (1-7) or the weekday (1), as in crontab; node-cron runs it only on days that match both. " +
      'Choose with the option days: "either" or days: "both"',
  ]);
  expect(warningsOf("0 9 1-7 * 1")).toEqual([]);
  expect(warningsOf("*/90 * * * *").join()).toContain("means only its first minute");
  expect(warningsOf("@daily", { timezone: "BST" }).join()).toContain(
    '"BST" is taken for "Asia/Dhaka", but may mean "Europe/London"',
  );
  expect(() => warningsOf("@daily", { timezone: "cdt" })).toThrow(
    'write a name such as "America/Chicago" or "America/Havana"',
  );
  expect(() => warningsOf("0 9 1 * +1", { days: "either" })).toThrow('means days: "both"');
  expect(failures).toEqual([]);
});

class Point {
  x = 1;
  readonly onMove = idle;
  get y(): number {
    return this.x;
  }
}

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

const cycle = { list: [] as unknown[] };
cycle.list.push(cycle);

const kept = 'import { structured } from "quorate", and use store.as(structured)';
const convert = "convert it to plain data, or use store.as({ encode, decode })";

test("JSON that is nested too deeply is refused with the limit, but can be read", async () => {
  const { store } = await opened();
  const textOf = (depth: number): string => `${"[".repeat(depth)}${"]".repeat(depth)}`;
  await store.put("k", JSON.parse(textOf(1000)));
  for (const depth of [1001, 100_000]) {
    await expect(store.put("k", JSON.parse(textOf(depth)))).rejects.toThrow(
      'invalid_argument: cannot store the value of "k": JSON may be nested at most 1000 levels deep',
    );
  }
  await store.as("text").put("k", textOf(1001));
  expect(JSON.stringify((await store.get("k"))?.value)).toBe(textOf(1001));
});

test("what JSON would lose is refused with its path, and the format that is named keeps it", async () => {
  const { store } = await opened();
  for (const [value, what, remedy] of [
    [{ users: [{ tags: new Set([1]) }] }, "a Set at value.users[0].tags", kept],
    [{ "by id": new Map([[1, 2]]) }, 'a Map at value["by id"]', kept],
    [[1, NaN], "NaN at value[1]", kept],
    [{ most: -Infinity }, "-Infinity at value.most", kept],
    [{ id: 1n }, "a bigint at value.id", kept],
    [[undefined], "undefined at value[0]", kept],
    [{ at: new Date(NaN) }, "an invalid Date at value.at", kept],
    [{ hash: Uint8Array.of(1) }, "a Uint8Array at value.hash", kept],
    [cycle, "a cycle at value.list[0]", kept],
    [new Date(0), "a Date", kept],
    [{ a: { toJSON: () => [NaN] } }, "NaN at value.a[0]", kept],
    [{ a: foreign("new Map()") }, "a Map at value.a", kept],
    [{ a: Float32Array.of(1) }, "a Float32Array at value.a", convert],
    [{ a: Object.assign(new Error("x"), { code: 1 }) }, "an Error at value.a", convert],
    [{ a: /x/ }, "a RegExp at value.a", convert],
    [{ a: Symbol("x") }, "a symbol at value.a", convert],
    [[idle], "a function at value[0]", convert],
    [{ a: new Money() }, "the private fields of an instance of Money at value.a", convert],
    [{ a: Promise.resolve() }, "a Promise at value.a", "await it"],
  ] as const) {
    await expect(store.put("k", value)).rejects.toThrow(
      `invalid_argument: cannot store the value of "k": JSON cannot hold ${what}: ${remedy}`,
    );
    if (remedy !== kept || "a" in value) continue;
    await store.as(structured).put("kept", value);
    expect((await store.as(structured).get("kept"))?.value).toStrictEqual(value);
  }
  await expect(store.get("kept")).rejects.toThrow("use store.as(structured) if that wrote it");
  const value = { seen: new Set() };
  for (const write of [
    () => store.update("k", () => value),
    // oxlint-disable-next-line unicorn/no-thenable -- that is what a transaction calls it
    () => store.transaction({ then: [{ put: "k", value }] }),
  ]) {
    await expect(write()).rejects.toThrow(`a Set at value.seen: ${kept}`);
  }
  await expect(store.join("api", value)).rejects.toThrow(/value.seen: convert it to plain data$/);
  expect(await store.get("k")).toBeUndefined();
});

test("what JSON converts or leaves out without a loss is stored, and read by both formats", async () => {
  const { store } = await opened();
  const twice = { n: 1 };
  const value = {
    at: new Date(0),
    url: new URL("http://localhost/"),
    bytes: Buffer.of(1),
    absent: undefined,
    point: new Point(),
    foreign: foreign("({ empty: {} })"),
    bare: { __proto__: null },
    shared: [twice, twice],
  };
  await store.put("k", value);
  for (const view of [store, store.as(structured)]) {
    expect((await view.get("k"))?.value).toEqual(JSON.parse(JSON.stringify(value)));
  }
  for (const space of ["\t", "\n", "\r\n", " "]) {
    await store.as("text").put("k", `${space}{ "a": 1 }`);
    expect((await store.as(structured).get("k"))?.value).toEqual({ a: 1 });
  }
});

test.for([
  [
    { id: "1" },
    'id must be an integer of at least 1: got the string "1". Convert it with Number(…)',
  ],
  [{ id: "1", inMemory: false, dataDir: "unused", cluster: { 1: "127.0.0.1:1" } }, "Number(…)"],
  [{ callTimeoutMs: "5000" }, "Number(…)"],
  [{ history: { countMax: "10" } }, "Number(…)"],
  [{ tickMs: "10" }, "Number(…)"],
  [{ raft: { preVote: "false" } }, '=== "true"'],
  [{ inMemory: "true" }, '=== "true"'],
] as const)("%j, as from variables, is refused with the remedy", async ([given, remedy]) => {
  const options: OpenStoreOptions = { inMemory: true };
  Object.assign(options, given);
  await expect(openStore(options)).rejects.toThrow(remedy);
});
