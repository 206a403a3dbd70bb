import {
  type AbortSignalLike,
  type CallOptions,
  encodeSessionCommand,
  exactlyOnce,
  openSession,
  type Proposer,
} from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster, Watched } from "../cluster.ts";
import { bytesOf, Journal, textOf } from "../journal.ts";

/** A value of a type that only JavaScript would pass. */
function untyped<T>(value: unknown): T {
  return value as T;
}

test("calls with a signal or a timeout of the wrong type are refused, and hurt nobody else", async () => {
  const cluster = await Cluster.ready(1);
  const { replica } = cluster.leader;
  const wrong = [
    { signal: untyped<AbortSignalLike>(null) },
    { signal: untyped<AbortSignalLike>("abort") },
    { signal: untyped<AbortSignalLike>({ aborted: false }) },
    { timeoutMs: untyped<number>("5") },
    { timeoutMs: untyped<number>(null) },
  ];
  for (const options of wrong) {
    const calls = [
      new Watched(replica.propose(bytesOf("a"), options)),
      new Watched(replica.read("all", options)),
    ];
    await cluster.settle();
    expect(calls.map(({ code }) => code)).toEqual(["invalid_argument", "invalid_argument"]);
  }
  expect(replica.status().pending).toEqual({ proposals: 0, reads: 0, calls: 0 });
  expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
  await cluster.close();
});

test.each([
  undefined,
  null,
  1,
  [1],
  { length: 1 },
  new ArrayBuffer(1),
  new DataView(new ArrayBuffer(1)),
])("a command that is %j is refused, and hurts nobody else", async (command) => {
  const cluster = await Cluster.ready(1);
  const { replica } = cluster.leader;
  const call = new Watched(replica.propose(untyped<Uint8Array>(command)));
  await cluster.settle();
  expect(call.code).toBe("invalid_argument");
  expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
  await cluster.close();
});

test("a string is proposed as its UTF-8, also in a session", async () => {
  const cluster = new Cluster(1, { stateMachine: exactlyOnce(new Journal()) });
  const { replica } = await cluster.start(1);
  const first = new Watched(replica.propose("größer 😀"));
  await cluster.until(() => first.isSettled);
  expect(textOf(first.value.result)).toBe("1:größer 😀");

  const opening = new Watched(openSession(replica, { clock: cluster.clock }));
  await cluster.until(() => opening.isSettled);
  const second = new Watched(opening.value.propose("größer"));
  const wrong = new Watched(opening.value.propose(untyped<string>([1])));
  await cluster.until(() => second.isSettled && wrong.isSettled);
  expect(textOf(second.value.result)).toBe("2:größer");
  expect(wrong.code).toBe("invalid_argument");
  await cluster.close();
});

test("the fields of a command of a session may be strings", () => {
  const once = { kind: "once", stamp: 1, ttlMs: 1 } as const;
  const strings = { ...once, key: untyped<Uint8Array>("ä"), command: untyped<Uint8Array>("a") };
  const bytes = { ...once, key: bytesOf("ä"), command: bytesOf("a") };
  expect(encodeSessionCommand(strings)).toEqual(encodeSessionCommand(bytes));
  const wrong = { ...bytes, key: untyped<Uint8Array>(7) };
  expect(() => encodeSessionCommand(wrong)).toThrow("key must be a Uint8Array or a string");
});

test("a signal that throws fails its own call, before anything happened", async () => {
  const cluster = await Cluster.ready(1);
  const { replica } = cluster.leader;
  const cause = new Error("no listeners here");
  const signal: AbortSignalLike = {
    aborted: false,
    addEventListener: () => {
      throw cause;
    },
    removeEventListener: () => {},
  };
  const write = new Watched(replica.propose(bytesOf("a"), { signal }));
  const read = new Watched(replica.read("all", { signal }));
  await cluster.settle();
  expect([write.code, read.code]).toEqual(["invalid_argument", "invalid_argument"]);
  expect(write.error.cause).toBe(cause);
  expect(replica.status().pending).toEqual({ proposals: 0, reads: 0, calls: 0 });
  expect(await cluster.write(cluster.leader, "b")).toBe("1:b");
  await cluster.close();
});

test("a signal that throws when a call is over changes nothing", async () => {
  const cluster = await Cluster.ready(1);
  const { replica } = cluster.leader;
  const signal: AbortSignalLike = {
    aborted: false,
    addEventListener: () => {},
    removeEventListener: () => {
      throw new Error("no");
    },
  };
  const write = new Watched(replica.propose(bytesOf("a"), { signal }));
  const read = new Watched(replica.read("all", { signal }));
  await cluster.until(() => write.isSettled && read.isSettled);
  expect([write.code, read.code]).toEqual(["resolved", "resolved"]);
  expect(replica.status().state).toBe("running");
  await cluster.close();
});

test("a command whose memory was given away fails its own call", async () => {
  const cluster = await Cluster.ready(1);
  const { replica } = cluster.leader;
  const memory = new ArrayBuffer(4);
  const command = new Uint8Array(memory);
  structuredClone(memory, { transfer: [memory] });
  const call = new Watched(replica.propose(command));
  await cluster.settle();
  expect(call.code).toBe("invalid_argument");
  expect(replica.status().pending.proposals).toBe(0);
  expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
  await cluster.close();
});

test("a command is copied, a Buffer too: its owner may write to it at once", async () => {
  const cluster = await Cluster.ready(3);
  for (const { replica } of cluster.nodes) {
    const command = Buffer.from("before");
    const call = new Watched(replica.propose(command));
    command.write("after!");
    await cluster.until(() => call.isSettled);
    expect(textOf(call.value.result)).toMatch(/^\d:before$/);
  }
  await cluster.until(() => cluster.nodes.every(({ journal }) => journal.commands.length === 3));
  for (const { journal } of cluster.nodes) {
    expect(journal.commands).toEqual(["before", "before", "before"]);
  }
  await cluster.close();
});

test("options, listeners and replicas of the wrong type are refused, and shown as they are", async () => {
  const cluster = await Cluster.ready(1);
  const { replica } = cluster.leader;
  const calls = [5000, null].flatMap((options) => [
    new Watched(replica.propose("a", untyped<CallOptions>(options))),
    new Watched(replica.read("all", untyped<CallOptions>(options))),
    new Watched(replica.transferLeadership(1, untyped<CallOptions>(options))),
  ]);
  const opening = openSession(untyped<Proposer>(Promise.resolve(replica)), {
    clock: cluster.clock,
  });
  const forgotten = new Watched(opening);
  await cluster.settle();
  for (const { error } of calls) {
    expect(error.message).toContain("invalid_argument: options must be an object, such as");
  }
  expect(forgotten.error.message).toBe(
    "invalid_argument: a session needs a replica: await startReplica(…) first",
  );
  expect(() => replica.subscribe(untyped<() => void>(undefined))).toThrow("must be a function");
  const text = new Watched(replica.members.remove(untyped<number>("1")));
  await cluster.settle();
  expect(text.error.message).toContain('got the string "1"');
  expect(await cluster.write(cluster.leader, "a")).toBe("1:a");
  await cluster.close();
});
