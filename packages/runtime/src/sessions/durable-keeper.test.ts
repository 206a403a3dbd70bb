// @module-tag long
import { at, type Entry, newEntry } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../../scripts/suite/effort.ts";
import { Database } from "../../test/database.ts";
import { bytesOf } from "../../test/journal.ts";
import { inBackground, runsInBackground } from "../state/background-digest.ts";
import { encodeSessionCommand, type SessionCommand } from "./command.ts";
import { exactlyOnce } from "./exactly-once.ts";
import { sessionCountMax, sessionResultBytesMax, sessionResultCountMax } from "./limits.ts";
import { decodeSessionResult } from "./result.ts";

const open = { kind: "open", stamp: 1, ttlMs: 10 } as const;

function numbered(sequence: number, text = "a", floor = 1): SessionCommand {
  return { kind: "command", stamp: 1, session: 1, sequence, floor, command: bytesOf(text) };
}

function keyed(key: number, text = "a"): SessionCommand {
  return { kind: "once", stamp: 1, ttlMs: 10, key: bytesOf(`${key}`), command: bytesOf(text) };
}

function logOf(commands: readonly SessionCommand[]): Entry[] {
  return commands.map((command, place) =>
    newEntry({ term: 1, index: place + 1 }, "command", encodeSessionCommand(command)),
  );
}

/** How a replica comes to apply an entry: in the batch of the one before, or after this event. */
type Cut = "none" | "batch" | "restart" | "restore";

/** Applies `log`, and returns what must not depend on `cutAt`. A number asks for a result of that size. */
async function outcomeOf(log: readonly Entry[], cutAt: (place: number) => Cut = () => "none") {
  const database = new Database();
  database.resultOf = (text, place) => new Uint8Array(Number(text) || 1).fill(place);
  const inner = Object.assign(database, { memoryBytes: () => 0 });
  let machine = exactlyOnce(inner);
  const results: Uint8Array[] = [];
  for (let end = 1; end <= log.length; end++) {
    const cut = end === log.length ? "batch" : cutAt(end);
    if (cut === "none") continue;
    // The wrapper that is restored has not seen the last batch.
    const applying = cut === "restore" ? exactlyOnce(inner) : machine;
    for (const result of await applying.apply(log.slice(results.length, end))) results.push(result);
    if (cut === "restart") machine = exactlyOnce(inner);
    if (cut === "restore") {
      await machine.snapshots?.restore((await inner.snapshots.pin()).chunks(), end);
    }
  }
  const { commands, records } = database.contents;
  return {
    kinds: results.map((result) => decodeSessionResult(result)?.kind),
    results: results.map((result) => crc32c(result)),
    records: Array.from(records, ([key, value]) => `${key} ${crc32c(value)}`).sort(),
    appliedCount: commands.length,
    digest: await machine.digest?.(),
    memoryBytes: machine.memoryBytes?.(),
  };
}

function logsWith(...texts: string[]): fc.Arbitrary<Entry[]> {
  const stamp = fc.nat(14);
  const small = fc.integer({ min: 1, max: 3 });
  const command = fc.constantFrom(...texts).map(bytesOf);
  const ofSession = fc
    .record({
      kind: fc.constant("command"),
      stamp,
      session: small,
      sequence: small,
      floor: small,
      command,
    })
    .map((drawn) => ({ ...drawn, sequence: drawn.sequence + drawn.floor - 1 }));
  const key = small.map((byte) => Uint8Array.of(byte));
  const any = fc.oneof(
    { arbitrary: ofSession, weight: 10 },
    {
      arbitrary: fc.record({ kind: fc.constant("once"), stamp, ttlMs: small, key, command }),
      weight: 4,
    },
    fc.record({ kind: fc.constant("plain"), command }),
    fc.record({ kind: fc.constant("open"), stamp, ttlMs: small }),
    fc.record({ kind: fc.constant("close"), stamp, session: small }),
  );
  return fc.array(any, { maxLength: 40, size: "max" }).map((rest) => logOf([open, open, ...rest]));
}

function cutsOf(...cuts: Cut[]): fc.Arbitrary<Cut[]> {
  return fc.array(fc.constantFrom(...cuts), { minLength: 42, maxLength: 42 });
}

test("a batch takes one transaction, which gets each new command once", async () => {
  const database = new Database();
  const plain = { kind: "plain", command: bytesOf("c") } as const;
  const log = logOf([open, numbered(1), keyed(7, "b"), plain, keyed(7, "b"), numbered(1)]);
  const results = await exactlyOnce(database).apply(log);
  expect(database.transactionCount).toBe(1);
  expect(database.contents).toMatchObject({ index: 6, commands: ["a", "b", "c"] });
  expect([...database.contents.records.keys()]).toEqual(["table", "s1", "k37"]);
  expect(results.slice(4).map(decodeSessionResult)).toEqual([
    { kind: "replayed", index: 3, result: bytesOf("2") },
    { kind: "replayed", index: 2, result: bytesOf("1") },
  ]);
});

test("a batch changes only the records of its sessions, even if it is retried", async () => {
  const changed: string[][] = [];
  const machine = exactlyOnce({
    snapshots: new Database().snapshots,
    query: () => null,
    sessionRecords: async () => [],
    apply(entries, batch) {
      const results = entries.map(({ data }) => data);
      batch.sessionChanges(results);
      changed.push(batch.sessionChanges(results).map(({ key }) => key));
      return results;
    },
  });
  for (const entry of logOf([open, keyed(7), { kind: "plain", command: bytesOf("c") }])) {
    await machine.apply([entry]);
  }
  expect(changed).toEqual([["table", "s1"], ["table", "k37"], []]);
});

test("durable sessions answer as those in memory do, through restarts and restores", async () => {
  const anyCuts = cutsOf("none", "batch", "restart", "restore");
  const property = fc.property(logsWith("a", "b"), anyCuts, async (log, cuts) => {
    let count = 0;
    const inMemory = exactlyOnce({
      apply: (entries) => entries.map(() => Uint8Array.of(++count)),
      query: () => null,
    });
    const outcome = await outcomeOf(log, (place) => at(cuts, place));
    expect(outcome.results).toEqual((await inMemory.apply(log)).map((result) => crc32c(result)));
    expect(outcome).toEqual(await outcomeOf(log));
  });
  await fc.assert(property, { numRuns: sized(40, 1000) });
});

longTest("which large results are dropped depends on neither batches nor restarts", async () => {
  const anyCuts = cutsOf("none", "batch", "restart");
  const property = fc.property(logsWith("400000", "700000"), anyCuts, async (log, cuts) => {
    expect(await outcomeOf(log, (place) => at(cuts, place))).toEqual(await outcomeOf(log));
  });
  await fc.assert(property, { numRuns: 30 });
});

test("a command whose result was dropped is still not applied again", async () => {
  const [half, all] = [`${sessionResultBytesMax / 2}`, `${sessionResultBytesMax}`];
  const commands = [numbered(1, half), numbered(2, half), numbered(3, all), keyed(7, all)];
  const log = logOf([open, ...commands, ...commands]);
  const outcome = await outcomeOf(log, () => "restart");
  expect(outcome.kinds.slice(5)).toEqual(["expired", "replayed", "expired", "expired"]);
  expect(outcome.appliedCount).toBe(4);
  expect(outcome).toEqual(await outcomeOf(log));
});

longTest("the results of the least recently used session make room for others", async () => {
  const keys = [...Array.from({ length: 67 }, (_, key) => key), 0, 67, 0, 1, 2];
  const log = logOf(keys.map((key) => keyed(key, "1000000")));
  const outcome = await outcomeOf(log, (place) =>
    place === 68 || place === 69 ? "restart" : "none",
  );
  expect(outcome.kinds.slice(-3)).toEqual(["replayed", "expired", "replayed"]);
  expect(outcome).toEqual(await outcomeOf(log));
  const evicting = log.slice(0, 69);
  expect(await outcomeOf(evicting, () => "batch")).toEqual(await outcomeOf(evicting));
});

longTest("the record of the least recently used session makes room for another", async () => {
  const keys = [...Array.from({ length: sessionCountMax }, (_, key) => key), 0, -1, 0, 1];
  const log = logOf(keys.map((key) => keyed(key)));
  const outcome = await outcomeOf(log, (place) => (place === log.length - 3 ? "restart" : "none"));
  expect(outcome.kinds.slice(-2)).toEqual(["replayed", "applied"]);
  expect(outcome.records.length).toBe(sessionCountMax + 1);
});

test("a late command of a full session leaves no result behind", async () => {
  const later = Array.from({ length: sessionResultCountMax }, (_, place) => numbered(place + 2));
  const log = logOf([open, ...later, numbered(1), numbered(1)]);
  const outcome = await outcomeOf(log, (place) => (place === log.length - 1 ? "restart" : "none"));
  expect(outcome.kinds.slice(-2)).toEqual(["applied", "expired"]);
  expect(outcome).toEqual(await outcomeOf(log));
});

test("a digest includes the saved sessions before anything is applied", async () => {
  const database = new Database();
  const machine = exactlyOnce(database);
  const empty = await machine.digest?.();
  await machine.apply(logOf([open]));
  expect(await machine.digest?.()).not.toEqual(empty);
  expect(await exactlyOnce(database).digest?.()).toEqual(await machine.digest?.());
});

test.each([2, 3])(
  "a transaction that fails at step %i leaves nothing in the wrapper",
  async (step) => {
    const database = new Database();
    let stepCount = 0;
    database.onStep = () => {
      if (++stepCount === step) throw new Error("rolled back");
    };
    const machine = exactlyOnce(database);
    const log = logOf([open, numbered(1)]);
    await expect(machine.apply(log)).rejects.toThrow("rolled back");
    expect(await machine.apply(log)).toEqual(await exactlyOnce(new Database()).apply(log));
    expect(database.query()).toEqual(["a"]);
  },
);

test("a machine that does not ask for the changes of the sessions fails", async () => {
  const machine = exactlyOnce(Object.assign(new Database(), { apply: () => [] }));
  await expect(machine.apply(logOf([open]))).rejects.toThrow("must call batch.sessionChanges");
});

test("a machine whose applied index is behind its sessions fails", async () => {
  const database = new Database();
  const log = logOf([keyed(7), open]);
  await exactlyOnce(database).apply(log);
  await expect(exactlyOnce(database).apply(log.slice(1))).rejects.toThrow("must save batch.index");
});

test.each(["memory", "durable"])("%s sessions keep no bytes of a command", async (kind) => {
  const echo = {
    apply: (entries: readonly Entry[]) => entries.map(({ data }) => data),
    query() {},
  };
  const database = new Database();
  database.resultOf = (text) => bytesOf(text);
  const promise = { keepsCommands: false };
  expect(exactlyOnce(echo)).not.toHaveProperty("keepsCommands");
  const machine =
    kind === "memory"
      ? exactlyOnce({ ...echo, ...promise })
      : exactlyOnce(Object.assign(database, promise));
  expect(machine.keepsCommands).toBe(false);
  const results: Uint8Array[] = [];
  for (const entry of logOf([open, numbered(1), keyed(1), numbered(1), keyed(1)])) {
    results.push(...(await machine.apply([entry])));
    entry.data.fill(0xdd);
  }
  const replayed = { kind: "replayed", result: bytesOf("a") };
  expect(results.slice(3).map(decodeSessionResult)).toMatchObject([replayed, replayed]);
});

/** A database with one session, whose digest runs in the background, and whose records are read slowly. */
async function slowDatabase() {
  const log = logOf([open, numbered(1), keyed(1)]);
  const database = new Database();
  await exactlyOnce(database).apply(log.slice(0, 2));
  const expected = await exactlyOnce(database).digest?.();
  const gate = Promise.withResolvers<void>();
  const machine = exactlyOnce({
    snapshots: database.snapshots,
    apply: database.apply.bind(database),
    query: () => [],
    digest: inBackground(async () => database.digest()),
    sessionRecords: () => gate.promise.then(() => database.sessionRecords()),
  });
  return { database, machine, expected, rest: log.slice(2), readRecords: gate.resolve };
}

test.each(["read", "not yet read"])(
  "a digest in the background is of the state at its call, if the sessions are %s",
  async (when) => {
    const { machine, expected, rest, readRecords } = await slowDatabase();
    expect(runsInBackground(machine.digest)).toBe(true);
    if (when === "read") {
      readRecords();
      await machine.digest?.();
    }
    const [digest, applying] = [machine.digest?.(), machine.apply(rest)];
    readRecords();
    await applying;
    expect(await digest).toEqual(expected);
    expect(await machine.digest?.()).not.toEqual(expected);
  },
);

test("a restore waits until a digest in the background has read the sessions", async () => {
  const { machine, expected, readRecords } = await slowDatabase();
  const empty = new Database();
  const chunks = (await empty.snapshots.pin()).chunks();
  const [digest, restoring] = [machine.digest?.(), machine.snapshots?.restore(chunks, 9)];
  readRecords();
  await restoring;
  expect(await digest).toEqual(expected);
  expect(await machine.digest?.()).toEqual(await exactlyOnce(empty).digest?.());
});

test("a digest that the inner machine skips is skipped", async () => {
  const skipping = Object.assign(new Database(), { digest: inBackground(async () => undefined) });
  expect(await exactlyOnce(skipping).digest?.()).toBeUndefined();
});
