import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { condaProgram, redis } from "../../scripts/processes/installed.ts";
import { testProcesses } from "../../scripts/processes/of-test.ts";
import { bench } from "./redis-bench.ts";

test("says how to install Redis if there is none, and ends well", async () => {
  const { status, stdout, report } = await bench(["--only", "limits"]);
  expect(status).toBe(0);
  expect(stdout).toMatch(
    /missing: Redis: .*no-redis.*apt install.*brew install.*conda-forge.*REDIS_BIN/,
  );
  expect(report().figures).toEqual([]);
});

test.each([
  [["--only", "limit"], /^--only takes some of limits,visitors,.*,expiry, not "limit"/],
  [["--seconds", "0"], /^--seconds takes a number above 0, not 0/],
  [["--keys", "1.5"], /^--keys takes a whole number, not 1.5/],
  [["--against", "no-checkout"], /^there is no .*no-checkout.*: run npm ci in that checkout/],
])("refuses %o", async (args, message) => {
  const { status, stderr } = await bench(args);
  expect(stderr).toMatch(message);
  expect(status).toBe(2);
});

test("measures beside both kinds of a real Redis", async () => {
  const { status, stdout, report } = await bench(
    ["--only", "limits,lone-lock"],
    await condaProgram(redis),
  );
  expect(status).toBe(0);
  expect(stdout).toContain("target, to replicated Redis");
  const values = report().figures.flatMap((figure) => [figure, ...(figure.peers ?? [])]);
  expect(values.map(({ name }) => name)).toEqual(
    ["rate limits of known visitors", "one lock and its release"].flatMap((row) => [
      row,
      "plain Redis",
      "replicated Redis",
    ]),
  );
  expect(values.filter(({ value, failedCount }) => !(value > 0 && failedCount === 0))).toEqual([]);
});

test("measures keys that expire together, although there is no Redis", async () => {
  const { status, report } = await bench(["--only", "limits,expiry", "--keys", "200"]);
  expect(status).toBe(0);
  const { figures, missing } = report();
  expect(missing).toMatchObject([{ name: "Redis" }]);
  expect(figures).toMatchObject(
    ["s", "ms", "ms", "ms"].map((unit) => ({ group: "expiry", unit, failedCount: 0 })),
  );
});

test("takes turns with another checkout, and counts none of its failed calls as work", async () => {
  const checkout = testProcesses().directory();
  mkdirSync(join(checkout, "dist"));
  const library = new URL("../../dist/index.mjs", import.meta.url).href;
  writeFileSync(
    join(checkout, "dist/index.mjs"),
    `import * as library from ${JSON.stringify(library)};
    export async function openStore(options) {
      const store = await library.openStore(options);
      store.withLock = () => Promise.reject(new Error("no locks today"));
      return store;
    }`,
  );
  const { stdout, stderr, report } = await bench(["--only", "locks", "--against", checkout]);
  expect(stderr).toContain("a call has failed: no locks today");
  expect(stdout).toContain("- Failed calls of the other checkout in");
  expect(report().figures).toMatchObject([
    { failedCount: 0, peers: [{ name: "the other checkout", value: 0 }] },
  ]);
});
