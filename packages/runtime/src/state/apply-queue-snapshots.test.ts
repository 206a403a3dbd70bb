import { confStateOf } from "@quorate/core";
import { expect, test } from "vitest";
import { newBench, newEntries, result, turns } from "../../test/apply-bench.ts";
import { ApplyQueue, type ExclusiveTask, type Restorable } from "./apply-queue.ts";
import type { StateMachine } from "../api/state-machine.ts";

/** A snapshot at `index` whose state is `texts`. */
function newRestorable(index: number, ...texts: string[]): Restorable {
  return {
    snapshot: { term: 1, index, confState: confStateOf([1]) },
    members: new Uint8Array(0),
    async *chunks() {
      for (const text of texts) yield new TextEncoder().encode(text);
    },
  };
}

/** A machine that reports when each call starts and ends; a restore ends when `finish` is called. */
function newRestoring(): {
  readonly machine: Partial<StateMachine<string, string>>;
  readonly calls: string[];
  finish(): void;
} {
  const calls: string[] = [];
  const held: (() => void)[] = [];
  const machine: Partial<StateMachine<string, string>> = {
    apply: (entries) => {
      calls.push(`apply ${entries.map(({ index }) => index).join()}`);
      return entries.map(() => result);
    },
    query: (query) => {
      calls.push(`query ${query}`);
      return query;
    },
    snapshots: {
      kind: "memory",
      save: () => [],
      restore: async (chunks) => {
        let text = "";
        for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
        calls.push(`restore ${text}`);
        await new Promise<void>((resolve) => held.push(resolve));
        calls.push("restored");
      },
    },
  };
  return { machine, calls, finish: () => held.shift()?.() };
}

test("ApplyQueue.install restores in log order, and overlaps neither applies nor queries", async () => {
  const { machine, calls, finish } = newRestoring();
  const { queue, told, ask } = newBench(machine);
  queue.push(newEntries(1, "command"));
  queue.install(newRestorable(8, "a", "b"));
  queue.push(newEntries(9, "command"));
  queue.run();
  ask("q", 1);
  await turns();
  expect(calls).toEqual(["apply 1", "restore ab"]);
  expect(told).toEqual(["entry 1 result", "applied 1"]);
  finish();
  await turns();
  expect(calls.slice(2)).toEqual(["restored", "query q", "apply 9"]);
  expect(told.slice(2)).toEqual([
    "restored 8",
    "applied 8",
    "answer q at 8",
    "entry 9 result",
    "applied 9",
  ]);
});

test("ApplyQueue.install waits for the queries that run", async () => {
  const { machine, calls, finish } = newRestoring();
  let answer = (): void => {};
  const { queue, told, ask } = newBench({
    ...machine,
    query: () => new Promise((resolve) => (answer = () => resolve("A"))),
  });
  ask("q", 0);
  queue.install(newRestorable(8));
  queue.run();
  await turns();
  expect(calls).toEqual([]);
  answer();
  await turns();
  expect(told).toEqual(["answer A at 0"]);
  expect(calls).toEqual(["restore "]);
  finish();
  await turns();
  expect(told.slice(1)).toEqual(["restored 8", "applied 8"]);
});

test("ApplyQueue lets go of a snapshot that the state machine did not read to its end", async () => {
  let isOpen = false;
  const { queue, told } = newBench({
    snapshots: {
      kind: "memory",
      save: () => [],
      restore: async (chunks) => {
        await chunks[Symbol.asyncIterator]().next();
        expect(isOpen).toBe(true);
      },
    },
  });
  queue.install({
    ...newRestorable(8),
    async *chunks() {
      isOpen = true;
      try {
        yield new Uint8Array(1);
      } finally {
        isOpen = false;
      }
    },
  });
  queue.run();
  await turns();
  expect(told).toEqual(["restored 8", "applied 8"]);
  expect(isOpen).toBe(false);
});

test("ApplyQueue fails if the state machine cannot be restored", async () => {
  const { queue, told } = newBench({
    snapshots: {
      kind: "memory",
      save: () => [],
      restore: () => Promise.reject(new RangeError("no")),
    },
  });
  queue.install(newRestorable(8));
  queue.push(newEntries(9, "command"));
  queue.run();
  await turns();
  expect(told).toEqual(["failed RangeError: no"]);
});

test("ApplyQueue.stop cuts a restore short, and waits for it", async () => {
  let next = (): void => {};
  const errors: unknown[] = [];
  const { queue, told } = newBench({
    snapshots: {
      kind: "memory",
      save: () => [],
      restore: async (chunks) => {
        try {
          for await (const chunk of chunks) expect(chunk).toBeDefined();
        } catch (error) {
          errors.push(error);
          throw error;
        }
      },
    },
  });
  queue.install({
    ...newRestorable(8),
    async *chunks() {
      for (;;) {
        await new Promise<void>((resolve) => (next = resolve));
        yield new Uint8Array(1);
      }
    },
  });
  queue.run();
  await turns();
  next();
  await turns();
  let stopped = false;
  const stopping = queue.stop().then(() => (stopped = true));
  await turns();
  expect(stopped).toBe(false);
  next();
  await stopping;
  expect(errors).toMatchObject([{ code: "closed" }]);
  expect(told).toEqual([]);
});

/** An exclusive task that reports when it runs, or is stopped. */
function newExclusiveTask(
  told: string[],
  work: () => void | Promise<void> = () => {},
): ExclusiveTask {
  return {
    run: () => {
      told.push("task");
      return work();
    },
    onStopped: () => told.push("task stopped"),
  };
}

test("ApplyQueue.interrupt runs between applies, ahead of what waits", async () => {
  const applies: (() => void)[] = [];
  const { queue, told } = newBench({
    apply: (entries) =>
      new Promise((resolve) => applies.push(() => resolve(entries.map(() => result)))),
  });
  queue.push(newEntries(1, "command"));
  queue.run();
  queue.push(newEntries(2, "command"));
  queue.interrupt(newExclusiveTask(told));
  queue.run();
  expect(told).toEqual([]);
  applies.shift()?.();
  await turns();
  expect(told).toEqual(["entry 1 result", "applied 1", "task"]);
  expect(applies).toHaveLength(1);
});

test("ApplyQueue applies nothing before an exclusive task has ended", async () => {
  const { queue, told } = newBench({});
  const { promise: slow, resolve: end } = Promise.withResolvers<void>();
  queue.interrupt(newExclusiveTask(told, () => slow));
  queue.push(newEntries(1, "command"));
  queue.run();
  await turns();
  expect(told).toEqual(["task"]);
  end();
  await turns();
  expect(told).toEqual(["task", "entry 1 result", "applied 1"]);
});

test("ApplyQueue tells exclusive tasks that wait of its end, however it comes", async () => {
  const { queue, told } = newBench({
    apply: () => {
      throw new RangeError("no");
    },
  });
  queue.push(newEntries(1, "command"));
  queue.run();
  queue.interrupt(newExclusiveTask(told));
  expect(told).toEqual(["failed RangeError: no", "task stopped"]);

  const other = newBench({ apply: () => new Promise(() => {}) });
  other.queue.push(newEntries(1, "command"));
  other.queue.run();
  other.queue.interrupt(newExclusiveTask(other.told));
  void other.queue.stop();
  expect(other.told).toEqual(["task stopped"]);
});

test("ApplyQueue starts where the state machine is", () => {
  const told: string[] = [];
  const machine = { apply: () => [], query: () => "A" };
  const host = {
    onEntriesApplied: () => {},
    onApplied: () => {},
    onRestored: () => {},
    onMachineFailed: () => {},
    resume: (work: () => void) => work(),
  };
  const queue = new ApplyQueue<string, string>(machine, host, 7);
  queue.ask({
    query: "q",
    readIndex: 7,
    onAnswer: (index) => told.push(`answer at ${index}`),
    onError: () => {},
  });
  queue.run();
  expect(told).toEqual(["answer at 7"]);
});

test("ApplyQueue takes an exclusive task from within onApplied, and overlaps nothing for it", async () => {
  const told: string[] = [];
  const applies: (() => void)[] = [];
  const machine: StateMachine<string, string> = {
    apply: (entries) => {
      told.push("apply");
      return new Promise((resolve) => {
        applies.push(() => resolve(entries.map(() => result)));
      });
    },
    query: (query) => {
      told.push(query);
      return query;
    },
  };
  const queue: ApplyQueue<string, string> = new ApplyQueue(machine, {
    onEntriesApplied: () => {},
    onApplied: () => {
      queue.interrupt(newExclusiveTask(told));
      queue.run();
      told.push("told");
    },
    onRestored: () => {},
    onMachineFailed: () => {},
    resume: (work) => work(),
  });
  queue.push(newEntries(1, "command"));
  queue.run();
  queue.push(newEntries(2, "command"));
  queue.ask({ query: "query", readIndex: 1, onAnswer: () => {}, onError: () => {} });
  applies.shift()?.();
  await turns();
  expect(told).toEqual(["apply", "told", "query", "task", "apply"]);
});

test("ApplyQueue applies nothing while an exclusive task or a query runs that comes back to it", () => {
  const calls: string[] = [];
  const { queue, ask } = newBench({
    apply: (entries) => {
      calls.push(`apply ${entries.map(({ index }) => index).join()}`);
      return entries.map(() => result);
    },
    query: (query) => {
      calls.push("query begins");
      queue.push(newEntries(2, "command"));
      queue.run();
      calls.push("query ends");
      return query;
    },
  });
  queue.push(newEntries(1, "command"));
  queue.interrupt({
    run: () => {
      calls.push("task begins");
      queue.run();
      calls.push("task ends");
    },
    onStopped: () => {},
  });
  queue.run();
  ask("q", 1);
  queue.run();
  expect(calls).toEqual([
    "task begins",
    "task ends",
    "apply 1",
    "query begins",
    "query ends",
    "apply 2",
  ]);
});

test("ApplyQueue.stop called by an exclusive task or a query waits until that is over", async () => {
  for (const loop of ["task", "query"]) {
    const told: string[] = [];
    const stop = (): void => {
      void queue.stop().then(() => told.push("stopped"));
    };
    const { queue, ask } = newBench({
      query: (query) => {
        stop();
        return query;
      },
    });
    if (loop === "task") queue.interrupt({ run: stop, onStopped: () => {} });
    else ask("q", 0);
    queue.run();
    await turns();
    expect(told).toEqual(["stopped"]);
  }
});
