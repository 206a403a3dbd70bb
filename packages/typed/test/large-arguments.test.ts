// Arguments that cannot fit into a command are refused before they are copied or encoded.
import { type ArgumentSchema, type Clock, openReplica } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Instances } from "../../forming/test/instances.ts";
import { MemoryGroup, replicaOptionsOf } from "../../runtime/test/memory-group.ts";
import { replicatedOn } from "../src/machine/replicated.ts";
import type { ReplicatedReplica } from "../src/machine/caller.ts";

const commandBytesMax = 1000;

/** A schema that keeps the first three characters of a text. */
const shortening: ArgumentSchema = {
  "~standard": {
    validate: (value) => ({ value: typeof value === "string" ? value.slice(0, 3) : value }),
  },
};

function programOn(clock: Clock) {
  const platform = { clock, isDevelopment: false, findImpurity: () => undefined, warn() {} };
  const keep = (state: { value: unknown }, value: unknown): void => void (state.value = value);
  return replicatedOn(platform, {
    initial: (): { value: unknown } => ({ value: 0 }),
    commands: { keep, keepShort: keep },
    queries: { lengthOf: (_, text: string) => text.length },
    schemas: { keepShort: [shortening] },
  });
}

async function alone() {
  const group = new MemoryGroup<ReplicatedReplica>(
    (process) =>
      openReplica({
        ...replicaOptionsOf(process),
        voters: [1],
        raft: { commandBytesMax },
        stateMachine: programOn(process.clock).newStateMachine(),
      }),
    { close: (replica) => replica.close() },
  );
  return { group, calls: programOn(group.clock).on(await group.start(1)) };
}

const refusal = {
  code: "too_large",
  outcome: "not-applied",
  message: expect.stringContaining("or more") as string,
};

test.for([2000, 20_000])("nothing is read after a part of size %i", async (size) => {
  const { group, calls } = await alone();
  const numbers = Array.from({ length: size }, (_, number) => number);
  let readCount = 0;
  const rest = {
    get field(): number {
      return ++readCount;
    },
  };
  for (const large of [
    "x".repeat(size),
    new Uint8Array(size),
    numbers,
    new Set(numbers),
    new Map(numbers.entries()),
    Array.from({ length: size / 100 }, () => "x".repeat(100)),
  ]) {
    await expect(group.done(calls.keep([large, rest]))).rejects.toMatchObject(refusal);
  }
  expect(readCount).toBe(0);
  await expect(group.done(calls.keepShort(numbers))).rejects.toMatchObject(refusal);
});

test("the limit spares shared bytes, what a schema shortens, and the arguments of queries", async () => {
  const { group, calls } = await alone();
  const [bytes, text] = [new Uint8Array(800), "x".repeat(2000)];
  await group.done(calls.keep([bytes, bytes, bytes]));
  await group.done(calls.keepShort(text));
  expect(await group.done(calls.lengthOf(text))).toBe(2000);
});

test("an instance of a group that forms itself refuses early too", async () => {
  const world = new Instances();
  const program = programOn(world.clock);
  const { instance } = world.spawn({ expect: 1, stateMachine: program.newStateMachine() });
  const calls = program.on(await world.done(instance.joined));
  await expect(world.done(calls.keep("x".repeat(5e6)))).rejects.toMatchObject(refusal);
});
