import { hasCode } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { openStore } from "../src/open-store.ts";

test("a store pays a retry once after 66,000 other keys, and goes on taking writes without one", async () => {
  const dataDir = await temporaryDirectory();
  const store = await openStore({ dataDir, callTimeoutMs: 60_000, onError: () => {} });
  onTestFinished(() => store.close());
  const pay = (account: string, idempotencyKey: string) =>
    store.increment(account, 50, { idempotencyKey });
  const beganAt = performance.now();
  await pay("ann", "payment");
  let paidCount = 0;
  for (let first = 0; first < 66_000; first += 500) {
    const calls = Array.from({ length: 500 }, async (_, place) => {
      try {
        await pay("others", `other ${first + place}`);
        paidCount += 1;
      } catch (error) {
        if (!hasCode(error, "busy")) throw error;
      }
    });
    await Promise.all(calls);
  }
  const credits = await pay("ann", "payment");
  // On a machine that takes longer than the promised minute, the key may be forgotten.
  expect(performance.now() - beganAt < 60_000 ? [50] : [50, 100]).toContain(credits);
  expect(await store.increment("others", 1)).toBe(50 * paidCount + 1);
}, 600_000);
