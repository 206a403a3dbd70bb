import { expect } from "vitest";
import { until } from "../../node/test/until.ts";
import { linesOf, type Service } from "./service.ts";

/** Every instance writes, a lock is taken, and every instance has all keys that were ever acknowledged. */
export async function expectWhole(service: Service): Promise<void> {
  const { running } = service;
  const counts = running.map((instance) => linesOf(instance, "wrote").length);
  const lockCount = service.lines("locked").length;
  await until("all write", () =>
    running.every((instance, at) => linesOf(instance, "wrote").length > (counts[at] ?? 0)),
  );
  await until("a lock is taken", () => service.lines("locked").length > lockCount);
  const written = service.lines("wrote").map(({ key }) => key);
  for (const { keys } of await Promise.all(running.map((instance) => service.stateOf(instance)))) {
    const stored = new Set(keys);
    expect(written.filter((key) => !stored.has(key))).toEqual([]);
  }
}

/** Whoever asks for the lock after another has got it gets a higher fence. */
export function expectGrowingFences(service: Service): void {
  const locks = service.lines("locked");
  expect(new Set(locks.map(({ fence }) => fence)).size).toBe(locks.length);
  const shrunk = locks.filter((later) =>
    locks.some(({ to, fence }) => to < later.from && fence > later.fence),
  );
  expect(shrunk).toEqual([]);
}
