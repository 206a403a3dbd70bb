// @module-tag long
// Waiters of a semaphore in several processes: who gets a free place, and what a handover costs.
import { at, RaftError } from "@quorate/core";
import { prefixRange } from "@quorate/store";
import { expect, test, vi } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { mixed, scenarios, semaphore } from "./semaphores.ts";

test.for(scenarios)("every free place is filled in order if %s", async ([, scenario]) => {
  for (let seed = 1; seed <= sized(1, 4, 100); seed++) await scenario(seed);
});

test("a process that is seen to end frees its places long after its waiter began to wait", async () => {
  const { world, askInTurn, end, kill, settle } = await semaphore(3);
  const [a, b, c] = [world.start(), world.start(), world.start()];
  await askInTurn(a, a, a, c, b, c, c);
  end(0, 1);
  expect(await settle(500)).toEqual([2, 3, 4]);
  kill(b);
  expect(await settle(150)).toEqual([2, 3, 5]);
});

test("a waiter whose watch lags does not take a place after its own key is gone", async () => {
  const { a, b, c, world, askInTurn, end, settle } = await mixed(2);
  await askInTurn(a, a, b, c);
  const queue = { sortBy: "createRevision", ...prefixRange("_quorate/locks/") } as const;
  const { key } = at((await world.members.done(c.raw.range(queue))).entries, 2);
  b.delayMs = 300;
  end(0);
  await settle();
  await world.members.done(c.raw.write({ kind: "delete", key }));
  expect(await settle(2000)).toEqual([1, 3]);
  b.delayMs = 0;
  end(1);
  expect(await settle(1000)).toEqual([2, 3]);
});

test("the waiters of a process outlast a failed watch, and each learns of a lasting refusal", async () => {
  const { a, b, calls, askInTurn, end, settle } = await mixed(3);
  const watch = vi.spyOn(b.raw, "watch").mockRejectedValue(new RaftError("compacted", ""));
  await askInTurn(a, a, a, b, b, b);
  end(0);
  expect(await settle()).toEqual([1, 2, 3]);
  watch.mockRejectedValue(new RaftError("permission_denied", ""));
  await settle();
  const refused = { error: { code: "permission_denied" } };
  expect(calls.slice(4)).toMatchObject([refused, refused]);
});

test("waiters that give up together read nothing, and leave no watch", async () => {
  const { a, b, world, askInTurn, end, settle } = await mixed(2);
  const watchCount = (): number => world.members.followers[0].store.status().watchCount;
  await askInTurn(a, a);
  await settle(200);
  const before = watchCount();
  await askInTurn(b, b, b, b, b, b);
  expect(watchCount()).toBe(before + 1);
  const range = vi.spyOn(b.raw, "range");
  end(2, 3, 4, 5, 6, 7);
  await settle();
  expect([range.mock.calls.length, watchCount()]).toEqual([0, before]);
});

test.for([10, sized(30, 100)])(
  "with %i holders, a handover reads no more than a few keys",
  async (holders) => {
    const { a, b, c, calls, ask, end, settle } = await mixed(holders);
    for (let count = 0; count < 3 * holders; count++) ask(at([a, b, c], count % 3));
    let held = await settle(300);
    const counts = { reads: 0, keys: 0 };
    for (const { raw } of [a, b, c]) {
      const range = raw.range.bind(raw);
      raw.range = async (...given) => {
        const page = await range(...given);
        counts.reads += 1;
        counts.keys += page.entries.length;
        return page;
      };
    }
    const handoverCount = 2 * holders;
    for (let count = 0; count < handoverCount; count++) {
      const number = at(held, (7 * count) % holders);
      end(number);
      ask(at(calls, number).process);
      held = await settle(20);
      expect(held).toHaveLength(holders);
    }
    expect(counts.reads / handoverCount).toBeLessThan(4);
    expect(counts.keys / handoverCount).toBeLessThan(20);
  },
);
