import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { WatchSender } from "./sender.ts";

test("WatchSender keeps the order, and makes a message only when the one before has room", async () => {
  const made: string[] = [];
  const rooms: (() => void)[] = [];
  const sender = new WatchSender<string>({
    send: () => new Promise((resolve) => rooms.push(resolve)),
  });
  const making = (...messages: string[]) =>
    messages.map((message) => () => {
      made.push(message);
      return message;
    });
  const sent = Promise.all([sender.send(making("a", "b")), sender.send(making("c"))]);
  for (const expected of ["a", "ab", "abc"]) {
    await nextIteration();
    expect(made.join("")).toBe(expected);
    rooms.pop()?.();
  }
  await sent;
});
