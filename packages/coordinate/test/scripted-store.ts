import { setImmediate as settled } from "node:timers/promises";
import { ManualClock, SeededRandom } from "@quorate/runtime/testing";
import type { RawStore } from "@quorate/store";
import { vi } from "vitest";
import { storeOn } from "../src/facade/view.ts";
import type { StorePlatform } from "../src/front/platform.ts";

/** What a raw store answers to a write. */
export const written = { revision: 2, index: 2, isReplay: false };
/** A call that is never answered. */
export const never = (): Promise<never> => new Promise(() => {});

/** A store over a raw one whose answers, and their times, the test decides. */
export function scripted() {
  const clock = new ManualClock();
  const raw = {
    range: vi
      .fn<RawStore["range"]>()
      .mockResolvedValue({ entries: [], more: false, count: undefined, revision: 1 }),
    scan: vi.fn<RawStore["scan"]>(),
    write: vi
      .fn<RawStore["write"]>()
      .mockResolvedValue({ ...written, result: { kind: "put", previous: undefined } }),
    watch: vi.fn<RawStore["watch"]>(never),
    grant: vi.fn<RawStore["grant"]>().mockResolvedValue(written),
    renew: vi.fn<RawStore["renew"]>(never),
    revoke: vi.fn<RawStore["revoke"]>().mockResolvedValue(written),
    increment: never,
    compact: never,
    limitHistory: never,
    lease: never,
    leases: never,
    close: () => Promise.resolve(),
  };
  const platform: StorePlatform = {
    clock,
    random: new SeededRandom(1),
    encodeText: String,
    decodeText: String,
    newAbortController: () => new AbortController(),
  };
  const store = storeOn(platform, raw);
  const pass = async (ms: number): Promise<void> => {
    await settled();
    for (let passed = 0; passed < ms; passed += 10) {
      clock.advance(10);
      await settled();
    }
  };
  const after = <T>(ms: number, value: T): Promise<T> =>
    new Promise((resolve) => void clock.setTimer(ms, () => resolve(value)));
  return { clock, platform, raw, store, pass, after };
}
