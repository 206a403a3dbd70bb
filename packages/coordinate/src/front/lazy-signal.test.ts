import { expect, test, vi } from "vitest";
import { LazySignal } from "./lazy-signal.ts";

const platform = { newAbortController: () => new AbortController() };

test("the reason is made when it is first read, and the first abort counts", () => {
  const signal = new LazySignal();
  const [kept, removed, makeReason] = [vi.fn(), vi.fn(), vi.fn(() => new Error("first"))];
  signal.addEventListener("abort", removed);
  signal.addEventListener("abort", kept);
  signal.removeEventListener("abort", removed);
  signal.abort(makeReason);
  signal.abort(() => "second");
  expect([kept, removed, makeReason].map(({ mock }) => mock.calls.length)).toEqual([1, 0, 0]);
  expect(signal.reason).toEqual(new Error("first"));
  expect(signal.reason).toBe(signal.reason);
});

test.each(["before", "after"])(
  "the platform's signal agrees if it is made %s the abort",
  (when) => {
    const signal = new LazySignal();
    const early = when === "before" ? signal.onPlatform(platform) : undefined;
    signal.abort(() => new Error("over"));
    const real = signal.onPlatform(platform);
    expect(real).toBe(early ?? signal.onPlatform(platform));
    expect(real.aborted).toBe(true);
    expect(real.reason).toBe(signal.reason);
  },
);
