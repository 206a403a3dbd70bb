import { describe, expect, test } from "vitest";
import { RequestSignal } from "./request-signal.ts";

describe("RequestSignal", () => {
  test("calls each listener once, in order, when it is already aborted", () => {
    const signal = new RequestSignal();
    const calls: string[] = [];
    const first = (): void => void calls.push(`first ${signal.aborted}`);
    signal.addEventListener("abort", first);
    signal.addEventListener("abort", () => calls.push("second"));
    signal.addEventListener("abort", first);
    expect(signal.aborted).toBe(false);
    signal.abort();
    signal.abort();
    expect(calls).toEqual(["first true", "second"]);
  });

  test("does not call a listener that was removed, even by an earlier one", () => {
    const signal = new RequestSignal();
    const calls: string[] = [];
    const early = (): void => void calls.push("early");
    const late = (): void => void calls.push("late");
    signal.addEventListener("abort", early);
    signal.addEventListener("abort", () => signal.removeEventListener("abort", late));
    signal.addEventListener("abort", late);
    signal.addEventListener("abort", () => calls.push("kept"));
    signal.removeEventListener("abort", early);
    signal.abort();
    expect(calls).toEqual(["kept"]);
  });
});
