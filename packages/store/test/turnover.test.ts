// @module-tag long
import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest, sized } from "../../../scripts/suite/effort.ts";
import { type Stored, Stores } from "./instances.ts";

const put = { kind: "put", key: "key", value: "v" } as const;

/** The size of what the group keeps for sessions, in bytes. */
function sessionBytesOf({ store }: Stored): number {
  return (store.stateMachine.memoryBytes?.() ?? 0) - store.machine.memoryBytes();
}

test("instances that have stopped or were killed leave no session", async () => {
  const world = new Stores();
  const first = at(await world.ready(1, { expect: 1, tickMs: 1000 }), 0);
  await world.done(first.store.write(put));
  const own = sessionBytesOf(first);
  for (let count = sized(2, 12); count > 0; count--) {
    const { store } = at(await world.ready(1, { tickMs: 1000 }), 0);
    await world.done(store.write(put));
    await world.done(store.close());
  }
  expect(sessionBytesOf(first)).toBe(own);

  const killed = at(await world.ready(1, { tickMs: 1000 }), 0);
  await world.done(killed.store.write(put));
  world.kill(killed.pid);
  expect(sessionBytesOf(first)).toBeGreaterThan(own);
  world.clock.setWall(121_000);
  await world.done(first.store.write(put));
  expect(sessionBytesOf(first)).toBe(own);
});

longTest(
  "a learner does not wait for the format of another, to which it has no connection",
  async () => {
    const world = new Stores();
    await world.ready(3, { store: { formatMax: 2 } });
    const { store, warnings } = at(await world.ready(2), 0);
    await world.run(1500);
    expect(store.status().format.waitsFor.map(({ id }) => id)).toEqual([1, 2, 3]);
    expect(warnings).toEqual([]);
  },
);
