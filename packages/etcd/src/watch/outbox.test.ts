import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { Outbox } from "./outbox.ts";

test("an Outbox makes a message only when the one before has found room, and keeps their order", async () => {
  const made: string[] = [];
  const rooms: (() => void)[] = [];
  const outbox = new Outbox<string>({ send: () => new Promise((resolve) => rooms.push(resolve)) });
  function* making(...messages: string[]): Generator<string> {
    for (const message of messages) {
      made.push(message);
      yield message;
    }
  }
  const sent = Promise.all([outbox.send(making("a", "b")), outbox.send(making("c"))]);
  for (const expected of ["a", "ab", "abc"]) {
    await nextTurn();
    expect(made.join("")).toBe(expected);
    rooms.pop()?.();
  }
  await sent;
});
