import { AssertionError, ignoreError, orElse, processWide, RaftError } from "@quorate/core";
import { expect, onTestFinished, test, vi } from "vitest";
import { allEnded } from "./all-ended.ts";

test("of ignored errors, each failed assertion is printed once, and none is thrown", async () => {
  const unheard = processWide("unheard", () => ({}));
  const usual = { ...unheard };
  Object.assign(unheard, { listener: undefined, printed: new Set() });
  const error = vi.fn<(text: string, defect: Error) => void>();
  vi.stubGlobal("console", { error });
  onTestFinished(() => {
    vi.unstubAllGlobals();
    Object.assign(unheard, usual);
  });
  for (const harmless of [new RaftError("closed", "a"), new TypeError("a"), undefined]) {
    ignoreError(harmless);
  }
  ignoreError(new AssertionError("b"));
  ignoreError(new AssertionError("b"));
  expect(orElse(7)(new AssertionError("c"))).toBe(7);
  await allEnded([undefined, Promise.reject(new AssertionError("d"))]);
  expect(error.mock.calls.map(([, { message }]) => message)).toEqual(["b", "c", "d"]);
});
