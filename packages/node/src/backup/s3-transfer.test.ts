import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { Transfer } from "./s3-transfer.ts";

const never = new Promise<never>(() => {});

test("a request that stalls is aborted, even if the client never settles", async () => {
  const clock = new ManualClock();
  const transfer = new Transfer(clock);
  const ending = transfer.wait(never);
  clock.advance(60_000);
  await expect(ending).rejects.toThrow("stalled for 60 s");
  expect(transfer.options.abortSignal.aborted).toBe(true);
});

test("an upload may take any time while its chunks move, and leaves no timer", async () => {
  const clock = new ManualClock();
  const transfer = new Transfer(clock);
  async function* slowly(): AsyncGenerator<Uint8Array> {
    for (let count = 0; count < 10; count++) {
      clock.advance(50_000);
      yield Uint8Array.of(count);
    }
  }
  const sent = await transfer.wait(transfer.streamOf(slowly()).toArray());
  expect(Buffer.concat(sent)).toHaveLength(10);
  expect(transfer.options.abortSignal.aborted).toBe(false);
  expect(clock.timerCount).toBe(0);
});
