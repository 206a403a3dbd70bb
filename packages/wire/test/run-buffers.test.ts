import { expect, test } from "vitest";
import { Runs, RunWriter } from "../src/runs.ts";

function setUp() {
  const done = new Map<ArrayBufferLike, number>();
  const writer = new RunWriter(new Runs(), (buffer, count) => void done.set(buffer, count));
  const copy = (length: number, index: number) => writer.copy(new Uint8Array(length), 1, index);
  return { writer, done, copy };
}

test("the buffer of a long command is done when the command is appended", () => {
  const { writer, done, copy } = setUp();
  const data = copy(20_000, 1);
  expect(done.size).toBe(0);
  writer.onAppended(data, 1, 1);
  expect(done.get(data.buffer)).toBe(1);
});

test.each([
  ["is done when it is full", 2, 2],
  ["is never done if a command still waits", undefined, undefined],
  ["is never done if a command has become another entry", 3, undefined],
])("a shared buffer %s", (_, index, count) => {
  const { writer, done, copy } = setUp();
  writer.onAppended(copy(100, 1), 1, 1);
  const second = copy(100, 2);
  if (index !== undefined) writer.onAppended(second, 1, index);
  expect(done.size).toBe(0);
  const next = copy(400, 4);
  expect(done.get(second.buffer)).toBe(count);
  writer.onAppended(next, 1, 4);
  copy(400, 5);
  expect(done.get(next.buffer)).toBe(1);
});
