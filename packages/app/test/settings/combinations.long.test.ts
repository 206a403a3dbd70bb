// Neither the thread nor the socket may change what a store does, whatever its options are.
import type { Store } from "@quorate/coordinate";
import { afterAll, expect, onTestFailed, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { until } from "../../../node/test/until.ts";
import { storeSuite } from "../store-suite/suite.ts";
import { combinations, openerOf } from "./combinations.ts";

test("the combinations have every pair of values", () => {
  const countOf = (...columns: number[]): number =>
    new Set(combinations.map((row) => columns.map((column) => row[column]).join())).size;
  for (const one of combinations[0].keys()) {
    for (let other = 0; other < one; other++) {
      expect(countOf(one, other)).toBe(countOf(one) * countOf(other));
    }
  }
});

test.concurrent.for(combinations)(
  "each option has its effect: %s, %s, %s, %s, %s",
  async (row, context) => {
    const [, target, thread] = row;
    const open = openerOf(row, context.onTestFinished);
    const calls = new Set<string>();
    const { member, store } = await open({
      clusterId: "shop",
      lossWaitMs: 7000,
      raft: { commandBytesMax: 100_000 },
      mayFound: async () => calls.add("mayFound").size > 0,
      onForming: ({ kind }) => void calls.add(kind),
      observer: { onApplied: () => void calls.add("onApplied") },
    });
    context.expect("elsewhere" in member.raw).toBe(thread === "thread");
    context
      .expect(member.replica.status().forming?.recovery)
      .toMatchObject({ lossWaitMs: 7000, hasBackupTarget: target !== "none" });
    await store.increment("count");
    await context
      .expect(store.put("large", "x".repeat(200_000)))
      .rejects.toMatchObject({ outcome: "not-applied" });
    await until("all functions were called", () =>
      ["mayFound", "founded", "onApplied"].every((name) => calls.has(name)),
    );
    if (target === "none") return;
    await store.close();
    await member.close();
    const next = await open({ clusterId: "shop" });
    context.expect(await next.store.increment("count")).toBe(2);
  },
);

const closers: (() => Promise<void>)[] = [];
let unused = new Map<number, Store>();

async function closeAll(): Promise<void> {
  for (const close of closers.splice(0).toReversed()) await close();
}

afterAll(closeAll);

/** Founding a group is mostly waiting, so the stores of all combinations are opened together. */
async function emptyStore(rowNumber: number): Promise<Store> {
  const store = unused.get(rowNumber);
  unused.delete(rowNumber);
  if (store !== undefined) return store;
  await closeAll();
  const opening = combinations.map((row) => openerOf(row, (close) => closers.push(close))());
  unused = new Map((await Promise.all(opening)).map((opened, at) => [at, opened.store]));
  return emptyStore(rowNumber);
}

// The cases take turns with the combinations. With THOROUGH=1, each case has each of them.
for (let round = 0; round < sized(1, 1, combinations.length); round++) {
  storeSuite(`an instance, in round ${round}`, (caseNumber) => {
    const rowNumber = (caseNumber + round) % combinations.length;
    onTestFailed(
      () => void process.stderr.write(`It ran with ${String(combinations[rowNumber])}\n`),
    );
    return emptyStore(rowNumber);
  });
}
