import type { Store } from "quorate";
import { expect, test } from "vitest";
import { consumePartitions } from "../../../examples/recipes/partitions.ts";
import { outcomeOf, recipeGroup } from "./group.ts";

const partitions = Array.from({ length: 12 }, (_, number) => String(number));

/** Three instances that take two seconds for each message. */
async function consuming() {
  const group = await recipeGroup();
  const begun: { partition: string; offset: number; instance: number }[] = [];
  const handled: typeof begun = [];
  const start = (store: Store, instance: number) =>
    outcomeOf(
      consumePartitions(store, `web-${instance}`, partitions, async (partition, offset) => {
        begun.push({ partition, offset, instance });
        await group.sleep("2s");
        handled.push({ partition, offset, instance });
        return offset + 1;
      }),
    );
  for (const [instance, store] of group.stores.entries()) void start(store, instance);
  await group.advance("10s");
  const of = (all: typeof begun, name: string) => all.filter(({ partition }) => partition === name);
  return {
    group,
    start,
    owners: () => partitions.map((name) => of(begun, name).at(-1)?.instance),
    offsets: () => partitions.map((name) => of(handled, name).map(({ offset }) => offset)),
  };
}

test("partitions are spread, and only those of a crashed instance move, and move back", async () => {
  const { group, start, owners, offsets } = await consuming();
  const before = owners();
  expect(new Set(before)).toEqual(new Set([0, 1, 2]));
  await group.advance("1s");
  await group.crash(0);
  await group.advance("8s");
  expect(owners()).not.toContain(0);
  expect(owners().map((owner, at) => (before[at] === 0 ? 0 : owner))).toEqual(before);
  await group.restart(0);
  void start(group.stores[0], 0);
  await group.advance("10s");
  expect(owners()).toEqual(before);
  for (const handled of offsets()) {
    expect(handled.length).toBeGreaterThan(8);
    expect(handled).toEqual(handled.map((_, at) => at));
  }
});

test("a frozen consumer repeats one message, and does not move the offset back", async () => {
  const { group, offsets } = await consuming();
  await group.advance("1s");
  await group.pause(0);
  await group.advance("20s");
  await group.resume(0);
  await group.advance("20s");
  const saved = new Map<string, number>();
  const changes = group.stores[1].watch<number>("offsets/", { fromRevision: 1, upToDate: true });
  for await (const change of changes) {
    if (change.kind !== "put") break;
    expect(change.value).toBeGreaterThan(saved.get(change.key) ?? 0);
    saved.set(change.key, change.value);
  }
  expect(saved.size).toBe(partitions.length);
  const repeats = offsets().map((handled) => handled.length - new Set(handled).size);
  expect(Math.max(...repeats)).toBe(1);
  for (const handled of offsets()) expect(new Set(handled).size).toBe(Math.max(...handled) + 1);
});
