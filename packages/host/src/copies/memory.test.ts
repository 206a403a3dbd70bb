import { expect, test } from "vitest";
import { SharedMemory } from "./memory.ts";

test("the caches of all copies count for at most half of a host's memory", () => {
  const memory = new SharedMemory(1000);
  const caches = Array.from({ length: 5 }, () => memory.share(() => {}));
  for (const share of caches) share.onUse(400, 0, 400);
  const other = memory.share(() => {});
  other.onUse(500, 0);
  expect(memory.isFull).toBe(false);
  other.onUse(501, 0);
  expect(memory.isFull).toBe(true);
  for (const share of caches.slice(1)) share.end();
  expect(memory.isFull).toBe(false);
  other.onUse(601, 0);
  expect(memory.isFull).toBe(true);
});
