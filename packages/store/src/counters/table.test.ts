import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { assert } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { afterEach, expect, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { Hash } from "../state/hash.ts";
import { CounterTable } from "./table.ts";

afterEach(() => void vi.restoreAllMocks());

function tableOf(slotCount: number, seed = 1): CounterTable {
  const table = CounterTable.create(slotCount, seed);
  assert(table !== undefined, "there is shared memory");
  table.publish(2 ** 40, 1000);
  return table;
}

test("a crowded table agrees with a map", () => {
  const keys = Array.from({ length: 15 }, (_, at) => `key ${at}`);
  for (let seed = 1; seed <= 8; seed++) {
    const [table, random, model] = [
      tableOf(16, seed),
      new SeededRandom(seed),
      new Map<string, number>(),
    ];
    for (let step = 0; step < 150; step++) {
      const key = `key ${random.uint32() % keys.length}`;
      if (random.uint32() % 3 > 0) {
        const value = 1001 * (random.uint32() - 2 ** 31);
        table.set(key, !model.has(key), value, 0);
        model.set(key, value);
      } else if (model.delete(key)) table.delete(key);
      expect(keys.map((one) => table.read(one)?.value)).toEqual(
        keys.map((one) => model.get(one) ?? 0),
      );
    }
  }
});

test("keys with one hash are unknown until only one is left and has been written", () => {
  vi.spyOn(Hash.prototype, "bytes").mockReturnThis();
  const table = tableOf(4);
  table.set("a", true, 1, 0);
  table.set("b", true, 2, 0);
  table.set("a", false, 3, 0);
  expect([table.read("a"), table.read("b")]).toEqual([undefined, undefined]);
  table.delete("a");
  expect(table.read("b")).toBeUndefined();
  table.set("b", false, 4, 0);
  expect(table.read("b")?.value).toBe(4);
});

test("keys that share their first hash under every seed do not make searches long", () => {
  let keys = [""];
  while (keys.length < 256) {
    keys = keys.flatMap((key) => [`${key}aaaaaaaa`, `${key}\u00E1aaa\u00E1\`aa`]);
  }
  expect(new Set(keys.map((key) => new Hash().word(7).bytes(key).firstHash)).size).toBe(1);
  const table = tableOf(1024);
  for (const [at, key] of keys.entries()) table.set(key, true, at, 0);
  const load = vi.spyOn(Atomics, "load");
  expect(table.read(keys.at(-1) ?? "")?.value).toBe(255);
  expect(load.mock.calls.length).toBeLessThan(50);
});

test("a reader gets the revision and the time of day, until the table is retired", () => {
  const table = tableOf(4);
  const reader = new CounterTable(table.memory);
  table.set("a", true, 3, 500);
  expect(reader.read("a")).toEqual({ revision: 2 ** 40, value: 3, endWallMs: 1500 });
  table.retire();
  expect([reader.read("a"), reader.read("missing")]).toEqual([undefined, undefined]);
});

longTest(
  "no reading is torn while another thread writes and moves slots",
  async ({ onTestFinished }) => {
    const { build } = await import("rolldown");
    const { output } = await build({
      input: fileURLToPath(new URL("table.ts", import.meta.url)),
      resolve: { conditionNames: ["@quorate/source"] },
      output: { format: "cjs" },
      write: false,
    });
    const program = `${output[0].code}
    const { parentPort, workerData } = require("node:worker_threads");
    const table = new CounterTable(workerData);
    for (const key of "abcdefg") table.set(key, true, 0.1, 0.1);
    parentPort.postMessage("ready");
    for (let count = 1; ; count++) {
      const key = "abcdefg"[count % 7];
      table.delete(key);
      table.set(key, true, count / 3, count / 3);
    }`;
    const table = tableOf(8);
    const worker = new Worker(program, { eval: true, workerData: table.memory });
    onTestFinished(async () => void (await worker.terminate()));
    await once(worker, "message");
    let tornCount = 0;
    for (
      let [readCount, changeCount, last] = [0, 0, 0];
      readCount < 300_000 || changeCount < 20;
      readCount++
    ) {
      const reading = table.read("a");
      if (reading === undefined || reading.value === 0) continue;
      if (reading.endWallMs !== reading.value + 1000 || reading.value < last) tornCount += 1;
      if (reading.value !== last) changeCount += 1;
      last = reading.value;
    }
    expect(tornCount).toBe(0);
  },
);
