import { expect } from "vitest";
import { until } from "../../../node/test/until.ts";
import { type Check, refused } from "./check.ts";

/** Far longer than any case, on any machine. */
const ttlMs = 600_000;

/** Locks. */
export function lockCases(check: Check): void {
  check(
    "lets one at a time have a lock, with a growing fence",
    ["lock", "tryLock"],
    async (store) => {
      const first = await store.lock("a", { ttlMs });
      expect(await store.tryLock("a", { ttlMs })).toBeUndefined();
      await refused(store.lock("a", { ttlMs, timeoutMs: 20 }), "unavailable");
      await refused(store.lock("a", { ttlMs, signal: AbortSignal.abort() }), "aborted");
      await refused(store.lock(""), "invalid_argument");
      const waiting = store.lock("a", { ttlMs });
      await first.release();
      expect(first.signal.aborted).toBe(true);
      expect((await waiting).fence).toBeGreaterThan(first.fence);
    },
  );

  check("tells the work under a lock that its key was deleted", ["withLock"], async (store) => {
    expect(await store.withLock("a", () => 7, { ttlMs })).toBe(7);
    const lost = store.withLock(
      "a",
      async ({ key, signal }) => {
        const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
        await Promise.all([aborted, store.delete(key)]);
      },
      { ttlMs },
    );
    await expect(lost).rejects.toMatchObject({ code: "lease_not_found", outcome: "unknown" });
  });
}

/** Leaders, presence and jobs. */
export function serviceCases(check: Check): void {
  check("lets candidates lead one after the other", ["lead"], async (store) => {
    const steps: string[] = [];
    const work = async ({ fence }: { readonly fence: number }): Promise<number> => {
      steps.push("begins");
      await store.put("leader", fence);
      steps.push("ends");
      return fence;
    };
    const fences = await Promise.all([
      store.lead("a", work, { ttlMs }),
      store.lead("a", work, { ttlMs }),
    ]);
    expect(steps).toEqual(["begins", "ends", "begins", "ends"]);
    expect(new Set(fences).size).toBe(2);
    expect(await store.lead("a", work, { signal: AbortSignal.abort() })).toBeUndefined();
  });

  check("lists those that have joined, until they leave", ["join", "members"], async (store) => {
    const first = await store.join("a", { port: 1 }, { ttlMs });
    const second = await store.join("a", { port: 2 }, { ttlMs });
    expect(await store.members("a")).toEqual([
      { id: first.id, value: { port: 1 } },
      { id: second.id, value: { port: 2 } },
    ]);
    const counts = [];
    for await (const { length } of store.members("a").watch()) {
      if (counts.push(length) === 2) break;
      await first.leave();
    }
    expect(counts).toEqual([2, 1]);
  });

  check("runs a job, and tells of its last run", ["schedule", "jobs"], async (store) => {
    expect(() => store.schedule("soon", "a", () => {})).toThrow("invalid_argument");
    const slots: number[] = [];
    const job = store.schedule("* * * * * *", "a", ({ slot }) => slots.push(slot), { ttlMs });
    await until("it has run", () => slots.length > 0);
    await job.stop();
    expect(await store.jobs()).toMatchObject([
      { name: "a", last: { slot: slots.at(-1), outcome: "succeeded", result: slots.length } },
    ]);
  });
}

/** Looking at what processes do, and steering their jobs. */
export function oversightCases(check: Check): void {
  const steering = ["job", "runJob", "pauseJob", "resumeJob", "forgetJob"] as const;
  check("runs, pauses, resumes and forgets a job", steering, async (store) => {
    const job = store.schedule("0 0 0 1 1 * 2999", "b", ({ slot }) => slot, { ttlMs });
    await until("it is scheduled", async () => (await store.job("b"))?.processes.length === 1);
    expect((await store.pauseJob("b")).nextSlot).toBeUndefined();
    const slot = await store.runJob("b");
    await until("it has run", async () => (await store.job("b"))?.last?.result === slot);
    expect((await store.resumeJob("b")).nextSlot).toBe(Date.UTC(2999, 0));
    await job.stop();
    await store.forgetJob("b");
    await expect(store.runJob("b")).rejects.toMatchObject({ code: "key_not_found" });
  });

  check("tells who holds what", ["locks", "leaders", "presence", "leases"], async (store) => {
    const [{ fence }] = await Promise.all([
      store.lock("é", { ttlMs }),
      store.join("é", "ü", { ttlMs }),
    ]);
    const who = { process: expect.stringMatching(`:${process.pid}$`) as unknown };
    const { items } = await store.locks({ name: "é" });
    expect(items).toMatchObject([{ name: "é", holders: [{ ...who, fence }] }]);
    const leaders = await store.lead("é", () => store.leaders({ name: "é" }), { ttlMs });
    expect(leaders?.items).toMatchObject([{ holders: [who] }]);
    const present = await store.presence({ name: "é" });
    expect(present.items).toMatchObject([{ members: [{ ...who, value: "ü" }] }]);
    const id = items[0]?.holders[0]?.lease;
    expect((await store.leases()).items).toContainEqual(expect.objectContaining({ id, ttlMs }));
  });
}
