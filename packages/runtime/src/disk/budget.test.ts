import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { DiskBudget } from "./budget.ts";

const mebi = 1024 * 1024;

/** What is on a disk, in MiB. `written` is undefined unless a snapshot is being taken. */
interface Sizes {
  readonly free: number;
  readonly state: number;
  readonly log: number;
  readonly reserve: number;
  readonly written?: number;
}

/** What the budget makes of `sizes`, with limits in MiB. */
async function planFor({ free, state, log, reserve: reserved, written }: Sizes): Promise<object> {
  let segment = 0;
  const reserve = { looseBytes: reserved * mebi, limitBytes: Infinity, shrink: async () => {} };
  const components = fakeComponents({
    options: { stateMachine: { snapshots: { kind: "memory" } } },
    log: { bytes: log * mebi, limitSegments: (bytes) => (segment = bytes / mebi) },
    store: {
      newest: { snapshot: { index: 1 }, contentBytes: state * mebi },
      bytes: state * mebi,
      unfinishedBytes: (written ?? 0) * mebi,
    },
    reserve,
    snapshots: {
      snapshotter: { isBusy: written !== undefined },
      compactor: { bytesAfter: () => log * mebi },
    },
  });
  const budget = new DiskBudget(components, async () => free * mebi);
  await budget.update();
  const { isStale, isTight, isSpent } = budget;
  expect(isStale).toBe(false);
  return { segment, reserve: reserve.limitBytes / mebi, isTight, isSpent };
}

test.each<[string, Sizes, object]>([
  [
    "limits nothing on a disk that does not say what is free",
    { free: Infinity, state: 20, log: 200, reserve: 64, written: 1 },
    { segment: Infinity, reserve: Infinity, isTight: false, isSpent: false },
  ],
  [
    "keeps room for segments beside the reserve",
    { free: 34, state: 20, log: 10, reserve: 30 },
    { segment: 2, reserve: 56, isTight: false, isSpent: false },
  ],
  [
    "asks for a snapshot while writes still fit beside it",
    { free: 24, state: 20, log: 24, reserve: 40 },
    { isTight: true, isSpent: false },
  ],
  [
    "frees the reserve only a little ahead of a snapshot",
    { free: 8, state: 20, log: 24, reserve: 40, written: 12 },
    { reserve: 34, isTight: false, isSpent: false },
  ],
  [
    "holds writes back from what a snapshot may need",
    { free: 8, state: 20, log: 36, reserve: 40, written: 4 },
    { isSpent: true },
  ],
  [
    "gives nothing to a snapshot that cannot fit",
    { free: 64, state: 1000, log: 100, reserve: 64, written: 4 },
    { reserve: 1100, isTight: false, isSpent: false },
  ],
  [
    "writes no large state for the sake of a short log",
    { free: 940, state: 1000, log: 10, reserve: 64 },
    { isTight: false, isSpent: false },
  ],
])("DiskBudget %s", async (_, sizes, plan) => {
  expect(await planFor(sizes)).toMatchObject(plan);
});
