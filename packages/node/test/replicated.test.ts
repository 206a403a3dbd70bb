import { randomUUID } from "node:crypto";
import { join } from "node:path";
import {
  type CallOptions,
  exactlyOnce,
  RaftError,
  replicated,
  type ReplicatedOptions,
  type ReplicatedReplica,
  startReplica,
} from "quorate";
import { simulateApp } from "quorate/sim";
import { freePorts } from "quorate/testing";
import { expect, expectTypeOf, onTestFinished, test } from "vitest";
import { z } from "zod";
import { longTest } from "../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "./processes.ts";

class OutOfStock extends Error {
  readonly left: number;
  constructor(left: number) {
    super(`only ${left} left`);
    this.left = left;
  }
}

const sources: Record<string, () => unknown> = {
  "uses Date.now()": () => Date.now(),
  "uses new Date()": () => new Date(),
  "uses Math.random()": () => Math.random(),
  "uses performance.now()": () => performance.now(),
  "uses crypto.randomUUID()": () => crypto.randomUUID(),
  "did not do the same twice": () => ({ id: randomUUID() }),
};

const stock = replicated({
  initial: () => ({ items: { apple: 1000 } as Record<string, number>, stamps: [] as unknown[] }),
  commands: {
    take(state, item: string, n: number) {
      const left = (state.items[item] = (state.items[item] ?? 0) - n);
      if (left < 0) throw new OutOfStock(left + n);
      return left;
    },
    stamp: (state, source: string) => state.stamps.push(sources[source]?.() ?? new Date(0)),
  },
  queries: { left: (state, item: string) => state.items[item] ?? 0 },
  errors: { OutOfStock },
  schemas: { take: [z.string().trim(), z.int().positive()] },
});
const longTimeout = { timeoutMs: 120_000 };

/** The function that starts, or starts again, a member of a new group of `count`. */
async function group(count: number): Promise<(id: number) => Promise<ReplicatedReplica>> {
  const directory = await temporaryDirectory();
  const cluster = new Map(
    (await freePorts(count)).map((port, at) => [at + 1, `127.0.0.1:${port}`]),
  );
  const small = { tickMs: 20, segmentBytes: 65_536, reserveBytes: 0, digestEveryCount: 8 };
  return async (id) => {
    const dataDir = join(directory, String(id));
    const replica = await startReplica({
      ...small,
      id,
      cluster,
      dataDir,
      stateMachine: stock,
      leadsAlone: true,
    });
    onTestFinished(() => replica.close());
    return replica;
  };
}

longTest(
  "each command counts once while members stop and start, and a listener misses none",
  async () => {
    const start = await group(3);
    const [first, ...others] = await Promise.all([start(1), start(2), start(3)]);
    const { take, left } = stock.on(first, longTimeout);
    const heard: number[] = [];
    await stock.onApplied(first, (change) => {
      if (change.kind === "applied" && change.command === "take") heard.push(change.result);
    });
    const results: number[] = [];
    for (const other of others) {
      await expect(stock.on(other, longTimeout).take("pear", 1)).rejects.toStrictEqual(
        new OutOfStock(0),
      );
      await other.snapshot(longTimeout);
      const taken = Promise.all(Array.from({ length: 50 }, () => take("apple", 1)));
      await other.close();
      results.push(...(await taken));
      expect(await stock.on(await start(other.id), longTimeout).left("apple")).toBe(
        1000 - results.length,
      );
    }
    expect(await left("pear")).toBe(0);
    expect(heard).toEqual(Array.from({ length: 100 }, (_, at) => 999 - at));
    expect(results.toSorted((a, b) => b - a)).toEqual(heard);
  },
);

test("a command whose answer is lost is repeated, and takes effect once", async () => {
  const replica = await (await group(1))(1);
  const propose = replica.propose.bind(replica);
  let count = 0;
  replica.propose = async (command: Uint8Array | string, options?: CallOptions) => {
    const applied = await propose(command, options);
    if (count++ % 2 === 0) throw new RaftError("leadership_lost", "the answer is lost");
    return applied;
  };
  expect(await stock.on(replica, longTimeout).take("apple", 1)).toBe(999);
  expect(await stock.on(replica, longTimeout).left("apple")).toBe(999);
});

test("bad arguments and commands that are not repeatable are refused, with the reason", async () => {
  const { take, stamp } = stock.on(await (await group(1))(1), longTimeout);
  expectTypeOf(take).toEqualTypeOf<(item: string, n: number) => Promise<number>>();
  await expect(take("apple", 0.5)).rejects.toThrow("invalid_argument: argument 2 of take");
  await expect(stamp(/a/ as never)).rejects.toThrow("an instance of RegExp cannot be replicated");
  const globals = (): unknown[] => [
    Date,
    Date.now,
    Math.random,
    performance.now,
    crypto.randomUUID,
  ];
  const before = globals();
  for (const reason of Object.keys(sources)) {
    await expect(stamp(reason)).rejects.toThrow(`the command stamp ${reason}`);
  }
  expect(globals()).toEqual(before);
  expect([await stamp("a given date"), await take(" apple ", 1)]).toEqual([1, 999]);
});

test("without a majority, each command ends by its own deadline or signal, as not applied", async () => {
  const replica = await (await group(3))(1);
  const endOf = (options: object): Promise<unknown> =>
    stock
      .on(replica, options)
      .take("apple", 1)
      .catch((error: unknown) => error);
  const waiting = endOf(longTimeout);
  const outcome = "not-applied";
  expect(await endOf({ timeoutMs: 20 })).toMatchObject({ code: "unavailable", outcome });
  expect(await endOf({ ...longTimeout, signal: AbortSignal.timeout(20) })).toMatchObject({
    code: "aborted",
    outcome,
  });
  expect(await stock.on(replica, { ...longTimeout, consistency: "local" }).left("apple")).toBe(
    1000,
  );
  await replica.close();
  expect(await waiting).toMatchObject({ code: "closed", outcome });
});

test.for([
  [{ initial: {} }, "initial must be a function"],
  [{ initial: (): number => 0 }, "initial must return an object"],
  [{ initial: () => ({ a: /a/ }) }, "in the initial state, an instance of RegExp"],
  [{ commands: { a: 1 } }, "commands.a must be a function"],
  [{ commands: { a: async () => {} } }, "commands.a must not be async"],
  [{ queries: { a: () => 1 } }, "both a command and a query"],
  [{ schemas: { b: [] } }, "schemas.b is for no command"],
  [{ schemas: { a: z.string() } }, "schemas.a must be an array"],
  [{ errors: { Map } }, "errors.Map must be a class that extends Error"],
  [{ frees: ["b"] }, "frees names b"],
] as const)("replicated says what is wrong with its options: %#", ([wrong, message]) => {
  expect(() =>
    replicated({ initial: () => ({}), commands: { a: () => 1 }, ...(wrong as object) }),
  ).toThrow(message);
});

test("exactlyOnce refuses typed state, which it could not apply", () => {
  expect(() => exactlyOnce(stock as never)).toThrow("has sessions without it");
});

test.for([stock, () => stock])("simulateApp says how to give it typed state: %#", async (given) => {
  const options = { stateMachine: given as never, workload: () => stock.calls.left("apple") };
  await expect(simulateApp(options)).rejects.toThrow("give its newStateMachine");
});

longTest("typed state is linearizable under the faults of the simulator", async () => {
  const { take, left } = stock.calls;
  let runCount = 0;
  await simulateApp({
    stateMachine: stock.newStateMachine,
    workload: (draw, number) => (draw.chance(600) ? take("apple", number) : left("apple")),
    seeds: 2,
    stateMachineFaults: true,
    onRun: () => void runCount++,
  });
  expect(runCount).toBe(4);
});

const counter = { initial: () => ({ n: 0 }), queries: { n: (state: { n: number }) => state.n } };
const add = (state: { n: number }, n: number): number => (state.n += n);
const oldCounter = replicated({ ...counter, commands: { add } });
const newCounter = replicated({
  ...counter,
  commands: { add, set: (state, n: number) => (state.n = n) },
});

test("a new version says that its command closes the way back, and the old one what it lacks", async () => {
  const told: string[] = [];
  const options = {
    id: 1,
    cluster: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
    dataDir: await temporaryDirectory(),
    leadsAlone: true,
    segmentBytes: 65_536,
    reserveBytes: 0,
    onError: (error: Error) => told.push(error.message),
  };
  const start = async (stateMachine: typeof oldCounter): Promise<ReplicatedReplica> => {
    const replica = await startReplica({ ...options, stateMachine });
    onTestFinished(() => replica.close());
    return replica;
  };
  const first = await start(oldCounter);
  await oldCounter.on(first, longTimeout).add(1);
  await first.close();
  const second = await start(newCounter as never);
  await newCounter.on(second, longTimeout).set(5);
  await second.close();
  expect(told).toEqual([expect.stringContaining("adds the command set")]);
  await start(oldCounter);
  await expect
    .poll(() => told[1], { timeout: 60_000 })
    .toMatch(/has no command set, which the group has used at entry \d+: start this node with/);
});

longTest("under the faults of the simulator, a deploy stops no old member", async () => {
  const ends = new Set<string>();
  let startCount = 0;
  await simulateApp({
    // Nodes 1 and 2 begin with the old version, and get the new one when they restart.
    stateMachine: () => (++startCount <= 2 ? oldCounter : newCounter).newStateMachine(),
    model: newCounter.newStateMachine,
    workload: (_, number) => newCounter.calls.add(number),
    // A member that the group has never heard of does not count.
    prepared(call, { number, records }) {
      const hasWritten = (id: number): boolean =>
        records.some(({ node, ending }) => node === id && ending.kind === "applied");
      const isNew = number % 2 === 0 && number < 10_000 && [1, 2].every(hasWritten);
      return isNew ? { ...newCounter.calls.set(number), label: "set" } : call;
    },
    check({ calls }) {
      startCount = 0;
      for (const { call, ending } of calls) {
        if (call.label === "set") ends.add(ending.kind === "failed" ? ending.code : ending.kind);
      }
    },
    // In few runs do both old members restart early enough for the new command to be applied.
    seeds: 13,
    shrinkRunsMax: 0,
  });
  expect([...ends]).toEqual(expect.arrayContaining(["unsupported_version", "applied"]));
});

test("at the limit on memory, one command that frees enough lets the others in again", async () => {
  const list = replicated({
    initial: () => ({ texts: [] as string[] }),
    commands: {
      add: (state, length = 1) => state.texts.push("x".repeat(length)),
      clear: (state) => void (state.texts = []),
    },
    frees: ["clear"],
  });
  const replica = await startReplica({
    id: 1,
    cluster: { 1: `127.0.0.1:${(await freePorts(1))[0]}` },
    dataDir: await temporaryDirectory(),
    stateMachine: list,
    leadsAlone: true,
    segmentBytes: 65_536,
    memoryBytesMax: 2 ** 21,
  });
  onTestFinished(() => replica.close());
  const { add, clear } = list.on(replica, longTimeout);
  await add(2 ** 21);
  await replica.snapshot(longTimeout);
  expect(replica.status().memory.stateBytes).toBeGreaterThan(2 ** 21);
  await expect(add()).rejects.toThrow("no memory");
  await clear();
  await expect.poll(() => add(), { timeout: 20_000 }).toBe(1);
});

test("the type of the state comes from initial alone, and frees takes only names of commands", () => {
  const { calls } = replicated({
    initial: () => ({ n: 0, tags: [""] }),
    commands: {
      count: (state: { n: number }) => state.n++,
      tag: (state, ...tags: string[]) => state.tags.push(...tags),
    },
    frees: ["count"],
  });
  expectTypeOf(calls.tag).parameters.toEqualTypeOf<string[]>();
  type Frees = ReplicatedOptions<object, { a: () => void }, unknown>["frees"];
  expectTypeOf<Frees>().toEqualTypeOf<readonly "a"[] | undefined>();
});
